// A chart, a search, or a query in a small frame that refreshes itself. Its title leads to the whole page.

import { answerView, askOver, barsOfPanel } from './answer-view.js';
import { ask, every, messageOf } from './api.js';
import { chartView, splitOf } from './chart-view.js';
import { watchChart } from './chart.js';
import { h, patch } from './dom.js';
import { eventList } from './event-list.js';
import { readRows } from './events.js';
import { whereOf } from './filter-sql.js';
import { errorOf, having } from './filter.js';
import { findJsonLines } from './json-lines.js';
import { markerOf } from './marks.js';
import { lasting } from './numbers.js';
import { address, bucketOf, columnsOf, rangeOf } from './view.js';

/** @typedef {{element: HTMLElement, close: () => void}} PanelView */

const latestEvents = 10;
/** The list says how old its newest event is after this share of the range. */
const oldShare = 0.1;

/** A longer range costs more and changes less. @param {URLSearchParams} params */
export const refreshSecondsOf = (params) =>
  Math.min(300, Math.max(5, Math.round(rangeOf(params).span / 360)));

/** @param {string} kind @param {import('./dom.js').Child} title */
export function panelFrame(kind, title) {
  const says = h('p', { class: 'says' }, 'Reading…');
  const element = h('section', { class: `panel of-${kind}` }, h('h2', {}, title), says);
  /** @param {Error | null} error */
  const failed = (error) => {
    element.classList.toggle('stale', Boolean(error));
    says.classList.toggle('wrong', Boolean(error));
    if (error) patch(says, messageOf(error));
  };
  return { element, says, failed };
}

/** @param {string} page @param {string} title @param {URLSearchParams} params */
function frameOf(page, title, params) {
  const { element, says, failed } = panelFrame(page, h('a', { href: address(page, params) }, title));
  const wrong = errorOf(params.get('q') ?? '');
  if (wrong) failed(new Error(`The filter is invalid. ${wrong.message}`));
  if (page !== 'query' && ['q', 'by', 'columns'].some((one) => params.get(one))) findJsonLines(params);
  return { element, says, failed, isValid: !wrong };
}

/**
 * @param {string} title @param {URLSearchParams} params of Now
 * @param {{source?: import('./chart.js').Source, moments?: () => import('./moments.js').Moment[], leastRows?: number}} [ofAlert]
 *   `source`: the events, of which `params` only come near; `leastRows`: with fewer the panel is hidden
 * @returns {PanelView}
 */
export function chartPanel(title, params, { source, moments, leastRows = 0 } = {}) {
  const { element, says, failed, isValid } = frameOf('now', title, params);
  if (!isValid) return { element, close: () => {} };
  const filter = params.get('q') ?? '';
  const by = source ? (params.get('by') ?? '') : splitOf(params);
  const open = (/** @type {import('./view.js').Changes} */ changes) =>
    (location.hash = address('now', params, changes));
  const chart = chartView(
    { bucket: bucketOf(params), filter, by, hrefOf: (q) => address('now', params, { q, by: null }) },
    { zoom: (from, to) => open({ from, to }), select: (from, to) => open({ select: `${from}-${to}` }) },
  );
  chart.lanes.hidden = true;
  element.hidden = leastRows > 0;
  element.append(chart.more, chart.lanes);
  const close = watchChart(
    {
      bucket: bucketOf(params),
      where: whereOf(filter),
      by,
      ...source,
      bars: barsOfPanel,
      range: () => rangeOf(params),
      seconds: refreshSecondsOf(params),
      reachesBack: false, // the panels of a page share their axis
      subject: title,
    },
    (counted, verdict) => {
      element.hidden = counted.rows.length < leastRows;
      patch(says, chart.sentence(counted, verdict));
      chart.show(counted, verdict, { moments: moments?.() });
    },
    failed,
  );
  return { element, close };
}

/** @param {string} title @param {URLSearchParams} params of Search @returns {PanelView} */
function searchPanel(title, params) {
  const { element, says, failed, isValid } = frameOf('search', title, params);
  if (!isValid) return { element, close: () => {} };
  const [bucket, filter, columns] = [bucketOf(params), params.get('q') ?? '', columnsOf(params)];
  const only = (/** @type {string} */ field, /** @type {string} */ value) =>
    address('search', params, { q: having(filter, field, value) });
  const rows = h('div', { class: 'results' });
  element.append(rows);
  /** @param {AbortSignal} signal */
  async function read(signal) {
    // Do not pull away what a person reads.
    if (rows.querySelector('details[open]')) return;
    const { from, to, span, live } = rangeOf(params);
    const { events, answer } = await readRows(
      { bucket, from, to, where: whereOf(filter), fields: columns },
      'time DESC',
      latestEvents,
      signal,
      ask,
    );
    const age = Math.round(to - (events[0]?.time ?? 0));
    const silence =
      live && age > oldShare * span && h('mark', {}, `The newest event is ${lasting(age)} old.`);
    // Missing events prove no silence.
    patch(says, !answer.partial && (events.length ? silence : 'No events match in this range.'));
    const make = { bucket, columns, filter: only, marks: markerOf(filter), dated: span > 43200 };
    rows.replaceChildren(events.length ? eventList(events, make) : '');
  }
  return { element, close: every(refreshSecondsOf(params), read, failed, { subject: title }) };
}

/** @param {string} title @param {URLSearchParams} params of Query @returns {PanelView} */
function queryPanel(title, params) {
  const { element, says, failed } = frameOf('query', title, params);
  const shown = answerView(title, true);
  element.append(...shown.elements);
  /** @param {AbortSignal} signal */
  async function read(signal) {
    const [sql, range] = [params.get('sql') ?? '', rangeOf(params)];
    const answer = await askOver(sql, range, signal);
    patch(says);
    shown.show(answer, sql, range);
  }
  return { element, close: every(refreshSecondsOf(params), read, failed, { subject: title }) };
}

export const panelViews = { chart: chartPanel, search: searchPanel, query: queryPanel };
