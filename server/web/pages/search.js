// The events that match a filter: how many and when, their fields, and the events themselves. The page scans its
// range for the list and, unless that has all matches, once more for the chart.

import { alertButton } from '../lib/alert-dialog.js';
import { messageOf } from '../lib/api.js';
import { explainFields } from '../lib/banner.js';
import { countLane } from '../lib/chart-lanes.js';
import { counterOf } from '../lib/chart.js';
import { chosenColumns, columnsChooser } from '../lib/columns.js';
import { h, patch } from '../lib/dom.js';
import { openDownloadDialog } from '../lib/download.js';
import { spanTime } from '../lib/event-list.js';
import { facetsView } from '../lib/facets.js';
import { fieldNames } from '../lib/field-names.js';
import { filterBar, refuseFilter } from '../lib/filter-bar.js';
import { checkedTerms } from '../lib/filter-check.js';
import { notUnderstood } from '../lib/filter-form.js';
import { whereOf } from '../lib/filter-sql.js';
import { having } from '../lib/filter.js';
import { findJsonLines, noteJsonLines } from '../lib/json-lines.js';
import { lanesView } from '../lib/lanes.js';
import { levels } from '../lib/levels.js';
import { markerOf } from '../lib/marks.js';
import { inSeconds, sampleOfChart } from '../lib/match-sample.js';
import { messagesView } from '../lib/messages.js';
import { of } from '../lib/numbers.js';
import { widerRanges } from '../lib/range-dialog.js';
import { resultsView } from '../lib/results.js';
import { saveButton } from '../lib/save-dialog.js';
import { traceIdIn } from '../lib/span-tree.js';
import { builtIn, isFiledUnder, levelField, messageField, sql } from '../lib/sql.js';
import { precise } from '../lib/time.js';
import { bucketOf, columnsOf, fixRange, go, link, note, refresh } from '../lib/view.js';

export const title = 'Search';
export const bucketed = true;
/** So many fields are open from the start if that needs no scan, each with at most so many values. */
const mostOpen = 4;
const mostValuesOfOpen = 8;
const usualEventCharacters = 1000;

/** @typedef {import('../lib/chart.js').Chart} Chart */
/** @typedef {Required<import('../lib/sql.js').Events>} Events */

/** The event that the address points at. @param {URLSearchParams} params @returns {import('../lib/events.js').Cursor | null} */
function aroundOf(params) {
  const [at, rank] = params.get('around')?.split(',') ?? [];
  return Date.parse(at) ? { at, rank: Number(rank) || null } : null;
}

/** @param {HTMLElement} main @param {URLSearchParams} params */
export function open(main, params) {
  const bar = filterBar('search', params);
  if (!bar.isValid) return refuseFilter(main, bar.element);
  const end = new AbortController();
  const filter = params.get('q') ?? '';
  const range = fixRange(params);
  const around = aroundOf(params);
  const events = { bucket: bucketOf(params), from: range.from, to: range.to, where: whereOf(filter) };
  const list = listOf(events, params, end.signal);
  const fields = checkedTerms(filter).map(({ field }) => field);
  const facets = facetsView({ filter, ...list }, end.signal);
  const headline = h('h1', { class: 'headline' }, 'Reading…');
  explainFields([levelField]); // events need not have a level
  const zoom = (/** @type {number} */ from, /** @type {number} */ to) => go('search', { from, to });
  const lanes = lanesView(events.bucket, { zoom, select: zoom });
  lanes.element.classList.add('plain');
  // On a narrow screen, the fields stand below the list.
  const toFields = h(
    'button',
    { class: 'to-fields', onclick: () => facets.element.scrollIntoView() },
    'Fields',
  );
  if (!around) list.tools.prepend(toFields);
  const found = h('div', {}, !around && lanes.element, list.tools, list.element);
  const body = around ? found : h('div', { class: 'beside' }, facets.element, found);
  bar.tools.append(
    range.live ? h('button', { onclick: refresh }, 'Refresh') : '',
    saveButton('search'),
    alertButton(),
  );
  main.replaceChildren(headline, bar.element, body);

  /** The headline, the chart, and the fields have the same counts. @param {Chart} chart @param {Events} these @param {string[]} opened */
  function draw(chart, these, opened) {
    const all = totalOf(chart);
    patch(headline, headlineOf(chart, params));
    body.hidden = all === 0 && !chart.partial;
    lanes.element.hidden = all === 0;
    if (all === 0) return;
    const lane = countLane(chart, link('now', { q: filter }), (level) => onlyOf(filter)(levelField, level));
    lanes.show({ ...chart, what: '', lanes: [lane] });
    facets.show({ events: these, all, levels: lane.stack ? levelCounts(chart) : null }, opened);
  }

  /** Its bars take the place of the chart. @param {import('../lib/span-tree.js').Trace} trace */
  function showTrace({ from, ms, spans, orphans }) {
    lanes.element.hidden = true;
    list.tools.querySelector('.order')?.remove();
    headline.append(
      ` A trace of ${of(spans, 'span')} in ${spanTime(ms)}.`,
      orphans ? h('small', {}, ` ${of(orphans, 'span has', 'spans have')} no parent in this range.`) : '',
    );
    // A parent that has not ended yet will be stored under its earlier start. A live range stays,
    // so that the next id can be pasted.
    if (!orphans && !range.live && !end.signal.aborted)
      note('search', { from: Math.floor(from), to: Math.floor(from + ms / 1000) + 1 });
  }

  async function count() {
    const isSearch = !fields.every(isFiledUnder);
    const page = isSearch ? await list.firstPage : null;
    const these = page?.isAll
      ? inSeconds(
          page.events.map(({ time }) => time),
          events,
        )
      : events;
    // The first and the last bar may reach beyond the range.
    const where = [
      sql`epoch >= ${Math.floor(these.from)} AND epoch < ${Math.ceil(these.to)}`,
      ...these.where,
    ];
    const countBy = (/** @type {string} */ by) =>
      counterOf({ bucket: events.bucket, where, by, withSeconds: by !== '' })(range, end.signal);
    // Stored counts come at once. If the levels fail, the plain bars stay.
    const chart = await (isSearch ? countBy(levelField).catch(() => countBy('')) : countBy(''));
    bar.check([], end.signal, chart.partial ? undefined : totalOf(chart));
    const { isAll, trace } = (await list.firstPage) ?? {};
    const opened = isAll ? fieldsToOpen(list.names.all()) : [];
    draw(chart, these, opened);
    if (trace) showTrace(trace);
    if (totalOf(chart) === 0) return;
    const byLevel = isSearch ? chart : await countBy(levelField).catch(() => chart);
    if (!isSearch) draw(byLevel, these, opened);
    // Without the sample, the names are those of the list.
    if (!isAll) list.addNames(await sampleOfChart(byLevel, events, end.signal).catch(() => []));
  }

  // This reads a column of the whole range, so the page's own queries come first.
  const namesFields = [...fields, ...columnsOf(params)].some((one) => one && !builtIn(one));
  function findLines() {
    if (namesFields && !end.signal.aborted) findJsonLines(params);
  }
  if (around) {
    patch(headline, aroundHeadline(around, filter));
    list.firstPage?.then(findLines);
  } else
    count().then(findLines, (error) => {
      lanes.element.hidden = true;
      body.hidden = bar.isRefused(error);
      patch(headline, body.hidden ? notUnderstood : messageOf(error));
    });
  return () => end.abort();
}

/** @param {Chart} chart */
const totalOf = ({ rows }) => rows.reduce((all, { sum }) => all + sum, 0);

/** @param {Chart} chart @param {URLSearchParams} params */
function headlineOf(chart, params) {
  const all = totalOf(chart);
  return [
    params.get('q') ? `${of(all, 'event matches', 'events match')}.` : `${of(all, 'event')}.`,
    chart.partial && h('small', {}, ' There may be more: some events cannot be read.'),
    all === 0 && widerRanges('search', params),
  ];
}

/** @param {import('../lib/events.js').Cursor} around @param {string} filter */
const aroundHeadline = ({ at }, filter) => [
  `The events around ${precise(Date.parse(at) / 1000)}`,
  filter &&
    h('small', { class: 'actions' }, h('a', { href: link('search', { q: null }) }, 'Show all sources')),
];

/** @param {Chart} chart by level @returns {import('../lib/facets.js').Counted} */
const levelCounts = (chart) => ({
  values: chart.rows
    .toSorted((a, b) => levels.indexOf(a.name) - levels.indexOf(b.name))
    .map(({ name, sum }) => [name, sum]),
  all: totalOf(chart),
  remark: '',
});

/** The fields that divide the events into a few groups. @param {import('../lib/field-names.js').Named[]} fields */
const fieldsToOpen = (fields) =>
  fields
    .filter(({ distinct = 0, count = 0 }) => distinct > 1 && distinct < count && distinct <= mostValuesOfOpen)
    .sort((a, b) => (b.count ?? 0) - (a.count ?? 0))
    .slice(0, mostOpen)
    .map(({ name }) => name);

/** The address of the search with one more value. @param {string} filter */
const onlyOf = (filter) => (/** @type {string} */ field, /** @type {string} */ value) =>
  link('search', { q: having(filter, field, value) });

/** The events or their groups, with the buttons above them. @param {Events} range @param {URLSearchParams} params @param {AbortSignal} signal */
function listOf(range, params, signal) {
  const filter = params.get('q') ?? '';
  const oldestFirst = params.get('order') === 'oldest';
  const make = {
    filter: onlyOf(filter),
    marks: markerOf(filter),
    columns: columnsOf(params),
    dated: range.to - range.from > 43200,
  };
  const results = params.has('group')
    ? null
    : resultsView({ range, oldestFirst, around: aroundOf(params), traceId: traceIdIn(filter) }, make, signal);
  const shown = () => results?.events() ?? [];
  const names = fieldNames(range, signal);
  /** @param {import('../lib/events.js').Read[]} reads @param {boolean} [isAll] */
  function addNames(reads, isAll) {
    noteJsonLines(range.bucket, reads);
    names.add(reads, isAll);
  }
  const firstPage = results?.firstPage.then((page) => {
    addNames(shown(), page?.isAll);
    return page;
  });
  const columns = chosenColumns(
    () => shown().some((one) => one.columns?.[messageField]),
    (chosen) => results?.showColumns(chosen),
  );
  function download() {
    const characters = shown().reduce((sum, { size }) => sum + size / shown().length, 0);
    openDownloadDialog(range, columns.all(), characters || usualEventCharacters);
  }
  /** @param {string} text @param {import('../lib/view.js').Changes} changes */
  const button = (text, changes) =>
    h('button', { class: 'order' in changes && 'order', onclick: () => go('search', changes) }, text);
  const tools = h(
    'div',
    { class: 'actions list-tools' },
    results
      ? [
          columnsChooser(columns, names),
          button(oldestFirst ? 'Newest first' : 'Oldest first', { order: oldestFirst ? null : 'oldest' }),
          button('Group messages', { group: 'message', around: null }),
        ]
      : button('List events', { group: null }),
    h('button', { onclick: download }, 'Download'),
  );
  const element =
    results?.element ?? messagesView(range, filter, (q) => link('search', { q, group: null }), signal);
  return { element, tools, firstPage, names, addNames, columns };
}
