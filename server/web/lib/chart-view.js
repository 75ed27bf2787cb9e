// A chart as the pages show it: a sentence, the other changes, and the rows.

import { lanesOf, mostChanges } from './chart-lanes.js';
import { longestName, none, others } from './counts.js';
import { h, patch } from './dom.js';
import { canHave, having, wanted } from './filter.js';
import { lanesView } from './lanes.js';
import { amountOf, calm, measureNames, newsOf, shownName, told } from './news.js';
import { of } from './numbers.js';
import { when } from './time.js';

/** @typedef {import('./chart.js').Chart} Chart */
/** @typedef {import('./news.js').Change} Change */
/** @typedef {import('./news.js').Verdict} Verdict */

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
 * @param {{bucket: string, filter: string, by: string, hrefOf: (filter: string) => string}} of `hrefOf`: the address of Now with a filter
 * @param {Parameters<typeof lanesView>[1]} act
 */
export function chartView({ bucket, filter, by, hrefOf }, act) {
  const lanes = lanesView(bucket, act);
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
    const news = newsOf(verdict);
    const [first] = news;
    const partial =
      (chart.partial || (first && verdict?.partial)) &&
      h('small', {}, ' There may be more: some events cannot be read.');
    if (chart.rows.length === 0)
      return first
        ? [...linked(first, chart.step), partial]
        : [
            'No events in this range. ',
            filter
              ? h('small', {}, 'Try a longer time range, or a wider filter.')
              : h('small', {}, 'Try a longer time range, or send an event: ', h('code', {}, firstEvent)),
            partial,
          ];
    const amount = `${amountOf(chart, wanted(filter, 'type'), news)} `;
    const held = chart.heldSince
      ? h('small', {}, ` Seconds from ${when(chart.heldSince)} on wait for a writer.`)
      : null;
    const isAllSilent = first?.series === null && first.kind === 'silent' && first.end === null;
    if (first) return [!isAllSilent && amount, ...linked(first, chart.step), held, partial];
    const [usual, limits] = verdict ? calm(verdict) : ['', ''];
    return [amount + usual, limits && h('small', {}, ` ${limits}`), held, partial];
  }

  /** @param {Chart} chart @param {Verdict | null} verdict @param {Pick<import('./lanes.js').Lanes, 'selection' | 'moments'>} [added] */
  function show(chart, verdict, added = {}) {
    const news = newsOf(verdict);
    // With a selection, the sentence is about the selection.
    const untold = news.length - mostChanges;
    patch(
      more,
      ...news.slice(added.selection ? 0 : 1, mostChanges).map((one) => h('li', {}, linked(one, chart.step))),
      untold > 0 &&
        h('li', { class: 'none' }, `${of(untold, 'smaller change is', 'smaller changes are')} not listed.`),
    );
    const shown = lanesOf(chart, verdict, hrefOfRow);
    lanes.element.hidden = shown.lanes.length === 0;
    lanes.show({ ...chart, ...shown, ...added, what: by });
  }
  return { sentence, show, more, lanes: lanes.element };
}

/** For each row, what the node has judged, and why not the rest. @param {Verdict} verdict */
export const judgedList = ({ series, series_left_out: leftOut }) => [
  ...series.map(({ series: name, judged, not_judged: not }) =>
    h(
      'li',
      {},
      h('b', {}, h('bdi', {}, name === null ? 'All events' : shownName(name))),
      ` ${judged.map((measure) => measureNames[measure]).join(', ') || 'nothing'}`,
      h(
        'small',
        {},
        ...not.map(({ measure, reason }) => ` Not evaluated: ${measureNames[measure]} (${reason}).`),
      ),
    ),
  ),
  leftOut > 0 && h('li', {}, `${of(leftOut, 'rarer row is', 'rarer rows are')} not evaluated.`),
];
