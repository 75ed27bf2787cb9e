// The fields of a search. An open one shows its commonest values, which the node counts in all matches.

import { ask, askPart, messageOf } from './api.js';
import { canBeColumn } from './columns.js';
import { longestName, rowName } from './counts.js';
import { h, patch, visible } from './dom.js';
import { fieldFinder } from './field-names.js';
import { allOf, canHave, having, literal, writtenField } from './filter.js';
import { parseJson } from './json.js';
import { count, percent, withUnit } from './numbers.js';
import { elementTexts, measured } from './sample.js';
import { among, field as fieldIn, levelField, sql, text } from './sql.js';
import { link } from './view.js';

/** @typedef {import('./field-names.js').Named} Named */
/** @typedef {import('./sql.js').Events} Events */
/** @typedef {{values: [value: string | null, events: number][], all: number, remark: string}} Counted the commonest first */
/**
 * @typedef {object} Matches
 * @property {Events} events @property {number} all their number
 * @property {Counted | null} levels as the chart has counted them
 */

const firstValues = 5;
/** One query has the values for some presses of the button for more. */
const valuesOfQuery = 100;
const mostValues = 1000;
const mostArrays = 5000;

/** The fields that a person has opened or closed stay so in the next search, by bucket and name. @type {Map<string, boolean>} */
const chosen = new Map();

/** @param {string | null} json of a value @returns {(string | null)[]} */
function elementsOf(json) {
  try {
    return json?.startsWith('[') ? elementTexts(parseJson(json)) : [json];
  } catch {
    return [json];
  }
}

/** The values of arrays are their elements. @param {Named} field @param {Matches} matches @param {number} wanted @param {AbortSignal} signal @returns {Promise<Counted>} */
async function countValues({ name, hasArrays }, { events, all }, wanted, signal) {
  const limit = hasArrays ? mostArrays : wanted + 1;
  const { rows } = await ask(
    sql`SELECT ${hasArrays ? text(name) : rowName(name)}, count(*) ${among(events)}
      GROUP BY 1 ORDER BY 2 DESC, 1 LIMIT ${limit}`,
    signal,
  );
  /** @type {Map<string | null, number>} */
  const counts = new Map();
  for (const [value, events] of rows)
    for (const one of hasArrays ? elementsOf(value) : [value])
      counts.set(one, (counts.get(one) ?? 0) + events);
  const remark =
    hasArrays && rows.length === limit ? `Counted in the ${count(limit)} commonest lists only.` : '';
  return { values: [...counts].sort((a, b) => b[1] - a[1]), all, remark };
}

/** @param {string} name @param {Events} events @param {AbortSignal} signal */
async function percentilesOf(name, events, signal) {
  const value = fieldIn(name);
  const at = (/** @type {number} */ part) => sql`approx_percentile(${part}, ${value})`;
  const { rows, estimated_columns: estimated } = await askPart(
    sql`SELECT ${at(0.5)}, ${at(0.95)}, ${at(0.99)} ${among(events)}`,
    signal,
  );
  const parts = ['median', 'p95', 'p99'].map(
    (label, place) => `${label} ${estimated?.length ? '≈' : ''}${withUnit(name, Number(rows[0][place]))}`,
  );
  return parts.join(' · ');
}

/** @param {string} name @param {string} filter @param {Counted['values'][0]} counted @param {number} all */
function valueItem(name, filter, [value, events], all) {
  const label = value === null ? '(none)' : value || '""';
  const canFilter = canHave(name, value ?? '') && label.length < longestName;
  const without = value === null ? `${writtenField(name)}:*` : `-${writtenField(name)}:${literal(value)}`;
  const share = Math.min(1, events / (all || 1));
  const kind = value === null ? 'value none' : 'value';
  return h(
    'li',
    { css: { '--share': share }, class: name === levelField && `level-${value}` },
    canFilter
      ? h('a', { class: kind, href: link('search', { q: having(filter, name, value) }), title: label }, label)
      : h('span', { class: kind, title: label }, label),
    h('span', { class: 'number', title: `${percent(share)} of the matches` }, count(events)),
    canFilter &&
      h(
        'a',
        {
          class: 'exclude',
          href: link('search', { q: allOf(filter, without) }),
          title: 'Exclude this value',
          'aria-label': `Exclude ${label}`,
        },
        '−',
      ),
  );
}

/** Counts and shows the values of a field. @param {HTMLElement} place @param {Named} field @param {string} filter @param {Matches} matches @param {AbortSignal} signal */
async function showValues(place, field, filter, matches, signal) {
  const { name } = field;
  let asked = valuesOfQuery;
  const isMeasure = field.values && measured(/** @type {import('./sample.js').Field} */ (field));
  let [counted, spread] = await Promise.all([
    (name === levelField && matches.levels) || countValues(field, matches, asked, signal),
    isMeasure && percentilesOf(name, matches.events, signal),
  ]);
  /** @param {number} shown */
  async function draw(shown) {
    if (shown > asked && counted.values.length > asked)
      counted = await countValues(field, matches, (asked = mostValues), signal);
    const { values, all, remark } = counted;
    const more = () => draw(Math.min(mostValues, shown * 4)).catch((error) => showError(place, error));
    patch(
      place,
      spread && h('p', { class: 'remark' }, spread),
      h('ul', {}, ...values.slice(0, shown).map((one) => valueItem(name, filter, one, all))),
      values.length > shown &&
        (shown < mostValues
          ? h('button', { class: 'quiet small', onclick: more }, 'More values')
          : h('p', { class: 'remark' }, 'Rarer values are not listed.')),
      remark && h('p', { class: 'remark' }, remark),
    );
  }
  await draw(firstValues);
}

/** @param {HTMLElement} place @param {unknown} error */
const showError = (place, error) => patch(place, h('p', { class: 'wrong' }, messageOf(error)));

/**
 * @param {{filter: string, names: import('./field-names.js').FieldNames, columns: import('./columns.js').Columns}} of
 * @param {AbortSignal} signal
 */
export function facetsView({ filter, names, columns }, signal) {
  const element = h('section', { class: 'fields facets', 'aria-label': 'Fields' });
  /** @type {Matches} */
  let matches;
  /** @type {string[]} */
  let first = [];
  /** @type {string[]} */
  let open = [];

  /** @param {Named} field */
  function itemOf(field) {
    const { name, top = [] } = field;
    const key = JSON.stringify([matches.events.bucket, name]);
    const values = h('div', { class: 'counted' });
    /** @param {boolean} isOpen */
    function show(isOpen) {
      opener.setAttribute('aria-expanded', String(isOpen));
      values.hidden = !isOpen;
      if (!isOpen || values.querySelector('ul')) return;
      patch(values, h('p', { class: 'none' }, 'Counting…'));
      showValues(values, field, filter, matches, signal).catch((error) => showError(values, error));
    }
    function toggle() {
      chosen.set(key, Boolean(values.hidden));
      show(Boolean(values.hidden));
    }
    const opener = h(
      'button',
      { class: 'opener', title: name, 'aria-label': name, onclick: toggle },
      h('bdi', {}, name),
      h('small', { 'data-examples': visible(top.join(', ')) }),
    );
    const column = h('button', {
      class: 'as-column',
      title: 'Show as a column',
      'aria-label': `Column ${name}`,
      disabled: !canBeColumn(name),
      onclick: () => columns.toggle(name),
    });
    columns.watch(() => column.setAttribute('aria-pressed', String(columns.all().includes(name))));
    show(chosen.get(key) ?? open.includes(name));
    return h('div', { class: 'facet' }, opener, column, values);
  }

  /** @type {ReturnType<typeof fieldFinder> | null} */
  let finder = null;
  /**
   * May be called again when the levels are known.
   * @param {Matches} found @param {string[]} opened these fields are open, unless a person has closed them
   */
  function show(found, opened) {
    [matches, open] = [found, [levelField, ...opened]];
    first = [...(found.levels ? [levelField] : []), ...opened, 'type'];
    if (!finder) {
      finder = fieldFinder(names, () => first, itemOf);
      element.append(h('h2', {}, 'Fields'), ...finder.elements);
    }
    finder.draw();
  }
  return { element, show };
}
