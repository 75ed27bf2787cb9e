// The names of the fields that some events have, and a list in which a person finds one.

import { messageOf } from './api.js';
import { h, patch } from './dom.js';
import { readEvents } from './events.js';
import { canHave } from './filter.js';
import { jsonText } from './json.js';
import { count } from './numbers.js';
import { fieldsOf } from './sample.js';
import { sql } from './sql.js';

/** @typedef {import('./events.js').Read} Read */
/** @typedef {{name: string} & Partial<import('./sample.js').Field>} Named only a field of the sample has more than a name */
/** @typedef {ReturnType<typeof fieldNames>} FieldNames */

const mostListed = 200;
const eventsOfSearch = 50;
const mostSearches = 4;

const escaped = (/** @type {string} */ text) => text.replace(/[\\^$.*+?()[\]{}|]/g, '\\$&');

/**
 * The condition for events that have a key with `part` in it, other than those that `events` have.
 * @param {string} part @param {any[]} events
 */
function hasOtherKey(part, events) {
  // Within a line of JSON, the quotes have backslashes.
  const key = `${escaped(part)}[^"]*":`;
  const keys = new Set(events.flatMap((event) => jsonText(event).match(/(?<=")[^"\\]+(?=\\?":)/g) ?? []));
  const known = [...keys].filter((one) => one.toLowerCase().includes(part.toLowerCase()));
  const hasKey = sql`event::text ~* ${key}`;
  if (known.length === 0) return hasKey;
  const knownKey = `"(${known.map(escaped).join('|')})\\\\?":`;
  return sql`${hasKey} AND regexp_replace(event::text, ${knownKey}, '', 'g') ~* ${key}`;
}

/** @param {import('./sql.js').Events | null} range in which `search` looks; null: there is none @param {AbortSignal} [signal] */
export function fieldNames(range, signal) {
  /** @type {any[]} */
  let events = [];
  /** @type {Named[]} */
  let fields = [];
  let isComplete = false;
  /** @type {(() => void)[]} */
  const listeners = [];

  /** @param {Read[]} reads @param {boolean} [isAll] they are all events of the range, and replace the others */
  function add(reads, isAll = false) {
    const whole = reads.flatMap(({ event }) => event ?? []);
    events = isAll ? whole : [...events, ...whole];
    isComplete = isAll && whole.length === reads.length;
    const isRare = (/** @type {{count: number}} */ { count }) => Number(count < events.length / 2);
    fields = fieldsOf(events).sort(
      (a, b) => isRare(a) - isRare(b) || (a.name.toLowerCase() < b.name.toLowerCase() ? -1 : 1),
    );
    for (const listener of listeners) listener();
  }

  /** Adds the fields whose last key contains `part`. Returns whether these are all. @param {string} part */
  async function search(part) {
    for (let round = 0; range && round < mostSearches; ++round) {
      const where = [...(range.where ?? []), hasOtherKey(part.split('.').at(-1) || part, events)];
      const found = await readEvents({ ...range, where }, 'time DESC', eventsOfSearch, signal);
      add(found.events);
      if (found.events.length < eventsOfSearch)
        return !found.answer.partial && found.events.every(({ event }) => event);
    }
    return false;
  }
  return {
    add,
    search: range && search,
    all: () => fields,
    /** The number of events that the names come from; null: from all. */
    sampleSize: () => (isComplete ? null : events.length),
    /** @param {() => void} listener */
    watch: (listener) => void listeners.push(listener),
  };
}

/**
 * A box that finds a field, above the fields that it finds. A name that is typed in full is offered in any case.
 * @param {FieldNames} names @param {() => string[]} first the names that precede those of the events
 * @param {(field: Named) => HTMLElement} itemOf called once for each field
 */
export function fieldFinder(names, first, itemOf) {
  const input = h('input', {
    type: 'search',
    placeholder: 'Find a field',
    'aria-label': 'Find a field',
    spellcheck: 'false',
    autocapitalize: 'off',
    oninput: () => draw(),
    onkeydown: (/** @type {KeyboardEvent} */ { key }) => void (key === 'Enter' && search()),
  });
  const list = h('div', { class: 'found' });
  const note = h('p', { class: 'remark', role: 'status' });
  /** @type {Map<string, HTMLElement>} */
  const items = new Map();
  /** What the search of all matches has said of each text. @type {Map<string, string>} */
  const searched = new Map();

  async function search() {
    const part = input.value.trim();
    if (!part || !names.search || names.sampleSize() === null) return;
    searched.set(part, 'Reading all matches…');
    draw();
    const said = await names
      .search(part)
      .then((isAll) => (isAll ? 'All matches were read.' : 'There may be more such fields.'), messageOf);
    searched.set(part, said);
    draw();
  }

  /** @param {string} part @param {number} leftOut */
  function noteOf(part, leftOut) {
    const size = names.sampleSize();
    const more = leftOut > 0 && `${count(leftOut)} more fields are not listed. `;
    if (size === null || searched.has(part)) return [more, searched.get(part)];
    return [
      more,
      `Names and examples come from a sample of ${count(size)} events. `,
      part && names.search && h('button', { class: 'small', onclick: search }, 'Look in all matches'),
    ];
  }

  function draw() {
    const part = input.value.trim();
    const known = new Map(names.all().map((one) => [one.name, one]));
    const all = [...new Set([...first(), ...known.keys()])];
    const found = all.filter((name) => name.toLowerCase().includes(part.toLowerCase()));
    const typed = canHave(part, '') && !all.includes(part) && (!found.length || searched.has(part));
    const shown = [...found.slice(0, mostListed), ...(typed ? [part] : [])].map((name) => {
      const item = items.get(name) ?? itemOf(known.get(name) ?? { name });
      if (all.includes(name)) items.set(name, item);
      return item;
    });
    // An item that stays keeps its focus.
    for (const item of [...list.children])
      if (!shown.includes(/** @type {HTMLElement} */ (item))) item.remove();
    shown.forEach(
      (item, at) => list.children[at] === item || list.insertBefore(item, list.children[at] ?? null),
    );
    patch(note, noteOf(part, found.length - mostListed));
  }
  names.watch(draw);
  return { elements: [input, note, list], draw };
}
