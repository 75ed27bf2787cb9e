// A chart as the pages show it: a sentence, the other changes, and the rows.

import { longestName, none, others } from './counts.js';
import { h, patch } from './dom.js';
import { canHave, having, wanted } from './filter.js';
import { lanesView } from './lanes.js';
import { amountOf, briefly, calm, measureNames, newsOf, shownName, told } from './news.js';
import { of } from './numbers.js';

/** @typedef {import('./chart.js').Chart} Chart */
/** @typedef {import('./news.js').Change} Change */
/** @typedef {import('./news.js').Verdict} Verdict */

const mostLanes = 12;
const mostTold = 5;
const firstEvent = `echo '{"type":"WEB","user":7}' | carillon load --time now -`;

/** The field that splits the rows of a chart. @param {URLSearchParams} params with a valid filter */
export function splitOf(params) {
  return params.get('by') || (wanted(params.get('q') ?? '', 'type') === undefined ? 'type' : 'subtype');
}

/** The filter for the events of one row. @param {string} filter @param {string} by @param {string | null} name */
export const filterOfRow = (filter, by, name) =>
  name === null || name === others || name.length >= longestName || !canHave(by, name)
    ? filter
    : having(filter, by, name === none ? null : name);

/**
 * @param {{filter: string, by: string, hrefOf: (filter: string) => string}} of `hrefOf`: the address of Now with a filter
 * @param {Parameters<typeof lanesView>[0]} act
 */
export function chartView({ filter, by, hrefOf }, act) {
  const lanes = lanesView(act);
  const more = h('ul', { class: 'more-news' });
  const hrefOfRow = (/** @type {string | null} */ name) => hrefOf(filterOfRow(filter, by, name));

  /** @param {Change} change @param {number} step */
  function linked(change, step) {
    const [subject, rest] = told(change, step);
    return [
      h('mark', {}, change.series === null ? subject : h('a', { href: hrefOfRow(change.series) }, subject)),
      rest,
    ];
  }

  /** @param {Chart} chart @param {Verdict | null} verdict @returns {import('./dom.js').Child[]} */
  function sentence(chart, verdict) {
    const [first] = newsOf(verdict);
    const partial =
      (chart.partial || (first && verdict?.partial)) &&
      h('small', {}, ' Some events cannot be read now, so there may be more than these.');
    if (chart.rows.length === 0)
      return first
        ? [...linked(first, chart.step), partial]
        : [
            'No events here. ',
            filter
              ? h('small', {}, 'Try a longer time, or a wider filter.')
              : h('small', {}, 'Try a longer time, or send one: ', h('code', {}, firstEvent)),
            partial,
          ];
    const amount = `${amountOf(chart, wanted(filter, 'type'))} `;
    if (first) return [amount, ...linked(first, chart.step), partial];
    const [usual, limits] = verdict ? calm(verdict) : ['', ''];
    return [amount + usual, limits && h('small', {}, ` ${limits}`), partial];
  }

  /** @param {Chart} chart @param {Verdict | null} verdict @param {{from: number, to: number} | null} [selection] */
  function show(chart, verdict, selection = null) {
    const news = newsOf(verdict);
    // With a selection, the sentence is about the selection.
    const rest = news.slice(selection ? 0 : 1);
    patch(
      more,
      ...rest.slice(0, mostTold).map((change) => h('li', {}, linked(change, chart.step))),
      rest.length > mostTold &&
        h('li', { class: 'none' }, `${of(rest.length - mostTold, 'smaller change')} more.`),
      ...chart.warnings.map((warning) => h('li', { class: 'warning' }, `Warning: ${warning}`)),
    );
    const rows = withSilent(chart, verdict);
    const shown = shownOf(rows, news).map((row) => ({
      ...laneOf(row, chart, verdict),
      href: hrefOfRow(row.name),
    }));
    lanes.element.hidden = rows.length === 0;
    lanes.show({ ...chart, what: by, lanes: shown, leftOut: rows.length - shown.length, selection });
  }
  return { sentence, show, more, lanes: lanes.element };
}

/** The rows of a chart, and those that have been silent for all of its time. @param {Chart} chart @param {Verdict | null} verdict */
function withSilent({ rows, from, to, step }, verdict) {
  const silent = new Set(
    verdict?.changes.flatMap(({ kind, series }) => (kind === 'silent' ? (series ?? []) : [])),
  );
  if (rows.some(({ name }) => name === others)) return rows;
  for (const { name } of rows) silent.delete(name);
  return [
    ...rows,
    ...[...silent].map((name) => ({ name, counts: Array((to - from) / step).fill(0), sum: 0 })),
  ];
}

/** The changed and the busiest, by name: a row keeps its place while numbers change. @param {import('./chart.js').Row[]} rows @param {Change[]} news */
function shownOf(rows, news) {
  const changed = new Set(news.slice(0, mostTold + 1).map(({ series }) => series));
  return [...rows]
    .sort((a, b) => Number(changed.has(b.name)) - Number(changed.has(a.name)) || b.sum - a.sum)
    .slice(0, mostLanes)
    .sort((a, b) => (a.name.toLowerCase() < b.name.toLowerCase() ? -1 : 1));
}

/** @param {import('./chart.js').Row} row @param {Chart} chart @param {Verdict | null} verdict */
function laneOf({ name, counts }, { from, step, rows }, verdict) {
  const changes = newsOf(verdict).filter(
    ({ series }) => series === name || (series === null && rows.length === 1),
  );
  return {
    name: name === '' && rows.length === 1 ? 'all events' : shownName(name),
    counts,
    usual: changes.some(({ measure, kind }) => measure === 'count' && kind === 'new')
      ? 0
      : verdict?.series.find(({ series }) => series === name)?.usual_rate,
    marked: changes.map(({ start, end }) => ({
      first: (start - from) / step,
      limit: ((end ?? Infinity) - from) / step,
    })),
    note: changes.length ? briefly(changes[0]) : '',
    ongoing: changes.some(({ end }) => end === null),
  };
}

/** For each row, what the node has judged, and why not the rest. @param {Verdict} verdict */
export const judgedList = ({ series, series_left_out: leftOut, warnings = [] }) => [
  ...series.map(({ series: name, judged, not_judged: not }) =>
    h(
      'li',
      {},
      h('b', {}, h('bdi', {}, name === null ? 'All events' : shownName(name))),
      ` ${judged.map((measure) => measureNames[measure]).join(', ') || 'nothing'}`,
      h('small', {}, ...not.map(({ measure, reason }) => ` Not ${measureNames[measure]}: ${reason}.`)),
    ),
  ),
  leftOut > 0 && h('li', {}, `${of(leftOut, 'rarer row is', 'rarer rows are')} not judged.`),
  ...warnings.map((warning) => h('li', {}, `Warning: ${warning}`)),
];
