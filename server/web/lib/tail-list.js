// The list of Tail: the newest events by second. It scrolls to new events unless the user holds it.

import { h, patch } from './dom.js';
import { eventRows } from './event-list.js';
import { readOf } from './events.js';
import { addLogColumns } from './log-columns.js';
import { of } from './numbers.js';
import { now, second } from './time.js';
import { link, view } from './view.js';

/** What is older goes, so that a page that is left open stays small. */
const mostBeats = 120;
const mostRows = 1500;
const mostOfSecond = 100;
/** Events come in many small pieces: they are drawn together. */
const drawMs = 100;
/** The status counts the events of so many seconds. */
const stateSeconds = 10;
/** The status says so if no second has become complete for this long. */
const stalledSeconds = 20;

/** @typedef {import('./events.js').Line} Line */
/** @typedef {import('./follow.js').Head} Head */
/** @typedef {import('./event-list.js').Make} Make */
/** @typedef {{read: import('./events.js').Read, row: HTMLElement | null}} Entry `row`: once it is drawn */
/**
 * A second: `all` events came, and these are shown. Or a time that was left out; `all` is Infinity if it is unknown.
 * `order`: in which they came. `drawn`: `all` when it was last drawn. `lacks`: why it may have more events.
 * @typedef {{time: number, order: number, all: number, drawn: number, entries: Entry[], leftOut?: number, lacks?: string, section: HTMLElement | null}} Beat
 */

/** @param {string} bucket @param {() => void} changed called when the list is held or resumed */
export function tailList(bucket, changed) {
  let store = beatStore(bucket);
  /** The newest second that has come. */
  let reached = 0;
  let began = 0;
  /** The writers that the newest second lacks. @type {string[] | undefined} */
  let without;
  /** How many events came while the list was held. */
  let missed = 0;
  let drawing = 0;
  const { list, hold, follow, isHeld } = holdableList(() => {
    if (!isHeld()) missed = 0;
    draw();
    changed();
  });

  const element = h('div', { class: 'tail-list' }, list);
  let maker = eventRows(element, {});
  const reads = () => store.beats.flatMap(({ entries }) => entries.map(({ read }) => read));

  function draw() {
    if (!isHeld()) drawBeats(list, store.beats, maker.rowsOf);
  }

  /** Draws all events anew, and resumes the list. @param {Make} make how to show them */
  function showAs(make) {
    maker = eventRows(element, make);
    element.replaceChildren(maker.head, list);
    for (const beat of store.beats) {
      beat.section = null;
      for (const entry of beat.entries) entry.row = null;
    }
    follow(true);
  }

  /** Empties and resumes the list. @param {Make} make how to show events */
  function reset(make) {
    [store, reached, began, without] = [beatStore(bucket), 0, now(), undefined];
    showAs(make);
  }

  async function drawNew() {
    const isNew = (/** @type {import('./events.js').Read} */ { columns }) => !columns;
    await addLogColumns(reads().filter(isNew));
    draw();
    drawing = reads().some(isNew) ? setTimeout(drawNew, drawMs) : 0;
  }

  /** @param {Head} head @param {Line[]} lines */
  function add(head, lines) {
    if (head.second > reached) [reached, without] = [head.second, head.without];
    const added = store.add(head, lines);
    if (isHeld()) missed += added;
    drawing ||= setTimeout(drawNew, drawMs);
  }

  /** @param {number} from @param {number} to @param {number} all the number of events that were skipped */
  function addGap(from, to, all) {
    // Just before the second itself.
    Object.assign(store.beatAt(from - 0.5), { all, leftOut: to });
    draw();
  }

  /** The status in words; empty before the first event. */
  function status() {
    if (isHeld()) return missed ? `Paused. ${of(missed, 'new event')} since.` : 'Paused.';
    if (now() - Math.max(reached, began) > stalledSeconds)
      return `Waiting for the node to complete the seconds since ${second(reached || began)}.`;
    const found = store.beats
      .filter(({ time, leftOut }) => !leftOut && time > reached - stateSeconds)
      .reduce((sum, { all }) => sum + all, 0);
    const counted = `${of(found, 'event')} in the last ${stateSeconds} seconds`;
    if (without) return `${counted}; ${without.join(', ')} may still send more`;
    return store.beats.some(({ all }) => all) ? counted : '';
  }

  /** Space works anywhere but on a control. @param {KeyboardEvent} event */
  function holdAtSpace(event) {
    const target = /** @type {HTMLElement} */ (event.target);
    if (event.key !== ' ' || target.closest('input, select, button, summary, dialog')) return;
    event.preventDefault();
    follow(isHeld());
  }
  addEventListener('keydown', holdAtSpace);

  function close() {
    clearTimeout(drawing);
    removeEventListener('keydown', holdAtSpace);
  }
  return { element, hold, reads, showAs, reset, add, addGap, status, close };
}

/** A list that its button, scrolling up, or opening an event holds. @param {() => void} changed */
function holdableList(changed) {
  let held = false;
  /** Whether the user may have scrolled since the list was held: drawing and resizing scroll it too. */
  let touched = false;
  const hold = h('button', { onclick: () => follow(held), title: 'Or press Space' });
  const list = h('div', { class: 'beats', tabindex: 0, role: 'region', 'aria-label': 'Events' });

  /** @param {boolean} on */
  function follow(on) {
    held = !on;
    touched = false;
    patch(hold, held ? 'Resume' : 'Pause');
    changed();
  }
  for (const input of ['wheel', 'touchmove', 'pointerdown', 'keydown'])
    list.addEventListener(input, () => (touched = true), { capture: true, passive: true });
  list.addEventListener('scroll', () => {
    const end = list.scrollHeight - list.scrollTop - list.clientHeight < 40;
    if (end ? !held || !touched : held || !list.matches(':hover, :focus-within')) return;
    follow(end);
    touched = true; // the scroll bar may still be dragged
  });
  list.addEventListener(
    'toggle',
    (event) => {
      if (/** @type {HTMLDetailsElement} */ (event.target).open) follow(false);
    },
    true,
  );
  return { list, hold, follow, isHeld: () => held };
}

/** Keeps a limited number of seconds and events. What goes before it was drawn is counted in a gap. @param {string} bucket */
export function beatStore(bucket) {
  /** By their time, the oldest first. @type {Beat[]} */
  const beats = [];
  let made = 0;
  /** @type {Beat | undefined} */
  let gap;
  /** What the last second lacked. Only the first of the seconds that lack the same has a row for it. */
  let lacked = '';

  /** Returns how many events are new. @param {Head} head @param {Line[]} lines */
  function add({ second: time, late, replaces, partial, without }, lines) {
    const lacks = without ? `the events of ${without.join(', ')}` : partial ? 'events' : '';
    const beginsToLack = lacks !== '' && (lacks !== lacked || late || replaces);
    if (!late && !replaces) lacked = lacks;
    if (lines.length === 0 && !beginsToLack && !beats.some((one) => one.time === time)) return 0;
    const beat = beatAt(time);
    const before = beat.all;
    if (!late) Object.assign(beat, { all: 0, drawn: 0, entries: [], section: null });
    if (beginsToLack) beat.lacks = lacks;
    // Some of all types: they come one type after the other.
    const step = Math.max(1, lines.length / Math.max(1, mostOfSecond - beat.entries.length));
    for (let at = 0; at < lines.length && beat.entries.length < mostOfSecond; at += step)
      beat.entries.push({ read: readOf(bucket, lines[Math.floor(at)]), row: null });
    beat.entries.sort((a, b) => a.read.time - b.read.time);
    beat.all += lines.length;
    if (beat.all === 0 && !beat.lacks) beats.splice(beats.indexOf(beat), 1);
    evict();
    return Math.max(0, beat.all - before);
  }

  function evict() {
    let rows = beats.reduce((sum, { entries }) => sum + entries.length, 0);
    const gone = [];
    // Not by their time: a late event would go before it is drawn.
    while (beats.length > mostBeats || (rows > mostRows && beats.length > 1)) {
      const oldest = beats.reduce((one, other) => (other.order < one.order ? other : one));
      rows -= oldest.entries.length;
      gone.push(...beats.splice(beats.indexOf(oldest), 1));
    }
    addToGap(gone.filter(({ all, drawn }) => all > drawn));
  }

  /** @param {Beat[]} gone */
  function addToGap(gone) {
    if (gone.length === 0) return;
    if (gap && !gap.drawn && beats.includes(gap)) gone.push(...beats.splice(beats.indexOf(gap), 1));
    gap = beatAt(Math.min(...gone.map(({ time }) => Math.ceil(time))) - 0.5);
    gap.all += gone.reduce((sum, { all, drawn }) => sum + (all > drawn ? all - drawn : 0), 0);
    gap.leftOut = Math.max(gap.leftOut ?? 0, ...gone.map(({ time, leftOut }) => leftOut ?? time + 1));
  }

  /** @param {number} time @returns {Beat} */
  function beatAt(time) {
    const after = beats.findLastIndex((one) => one.time <= time) + 1;
    if (beats[after - 1]?.time === time) return beats[after - 1];
    const beat = { time, order: ++made, all: 0, drawn: 0, entries: [], section: null };
    beats.splice(after, 0, beat);
    return beat;
  }
  return { beats, add, beatAt };
}

/** @param {HTMLElement} list @param {Beat[]} beats @param {ReturnType<typeof eventRows>['rowsOf']} rowsOf */
function drawBeats(list, beats, rowsOf) {
  const fresh = beats.flatMap(({ entries }) => entries.filter(({ read, row }) => read.columns && !row));
  rowsOf(fresh.map(({ read }) => read)).forEach((row, at) => (fresh[at].row = row));
  const sections = new Set(beats.map(({ section }) => section));
  for (const section of [...list.children])
    if (!sections.has(/** @type {HTMLElement} */ (section))) section.remove();
  beats.forEach((beat, at) => {
    const section = (beat.section ??= h(
      'section',
      { class: 'beat' },
      h('h2', {}, second(Math.ceil(beat.time))),
      h('div', {}, h('div'), h('p')),
    ));
    if (list.children[at] !== section) list.insertBefore(section, list.children[at] ?? null);
    const [rows, more] = section.children[1].children;
    beat.entries
      .flatMap(({ row }) => row ?? [])
      .forEach((row, place) => row.parentNode || rows.insertBefore(row, rows.children[place] ?? null));
    patch(more, moreOf(beat));
    beat.drawn = beat.all;
  });
  list.scrollTop = list.scrollHeight;
}

/** Links to the events that are not shown. @param {Beat} beat */
function moreOf({ time, all, entries, leftOut, lacks }) {
  /** @param {string} text @param {number | null} to */
  const search = (text, to) =>
    h('a', { href: link('search', { from: Math.ceil(time), to, q: view().params.get('q') }) }, text);
  if (leftOut)
    return search(
      `${all < Infinity ? of(all, 'event') : 'Events'} until ${second(leftOut)} not shown`,
      leftOut,
    );
  return [
    all > entries.length && search(`${of(all - entries.length, 'more event')} in this second`, time + 1),
    ' ',
    lacks && search(`From here on, seconds may lack ${lacks}`, null),
  ];
}
