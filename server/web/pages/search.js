// The events that match a filter: how many and when, and the events themselves in pages and columns.

import { alertButton } from '../lib/alert-dialog.js';
import { messageOf } from '../lib/api.js';
import { countLane } from '../lib/chart-lanes.js';
import { counterOf } from '../lib/chart.js';
import { h, patch } from '../lib/dom.js';
import { fieldsView } from '../lib/fields.js';
import { filterBar, refuseFilter } from '../lib/filter-bar.js';
import { checkedTerms } from '../lib/filter-check.js';
import { notUnderstood } from '../lib/filter-form.js';
import { whereOf } from '../lib/filter-sql.js';
import { having } from '../lib/filter.js';
import { lanesView } from '../lib/lanes.js';
import { markerOf } from '../lib/marks.js';
import { messagesView } from '../lib/messages.js';
import { of } from '../lib/numbers.js';
import { resultsView } from '../lib/results.js';
import { fieldsOf } from '../lib/sample.js';
import { saveButton } from '../lib/save-dialog.js';
import { isFiledUnder, join, levelField, sql } from '../lib/sql.js';
import { precise } from '../lib/time.js';
import { bucketOf, columnsOf, go, link, note, rangeOf, refresh } from '../lib/view.js';
import { unknownFieldIn, warningList } from '../lib/warnings.js';

export const title = 'Search';
export const bucketed = true;
const maxOffered = 60;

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
  const bucket = bucketOf(params);
  const range = rangeOf(params);
  const around = aroundOf(params);
  const events = { bucket, from: range.from, to: range.to, where: whereOf(filter) };
  const list = params.has('group')
    ? groupedList(events, filter, end.signal)
    : eventList(events, params, end.signal);
  const fieldsPlace = h('section', { class: 'fields', 'aria-label': 'Fields' });
  const body = around ? list.element : h('div', { class: 'beside' }, fieldsPlace, list.element);
  const headline = h('h1', { class: 'headline' }, 'Reading…');
  const warnings = warningList();
  const zoom = (/** @type {number} */ from, /** @type {number} */ to) => go('search', { from, to });
  const lanes = lanesView(bucket, { zoom, select: zoom });
  lanes.element.classList.add('plain');
  bar.tools.append(
    ...list.tools,
    range.live ? h('button', { onclick: refresh }, 'Refresh') : '',
    saveButton('search'),
    alertButton(),
  );
  main.replaceChildren(headline, bar.element, warnings.element, around ? '' : lanes.element, body);

  /** @param {import('../lib/chart.js').Chart} chart */
  function draw(chart) {
    if (chart.rows.length === 0) return;
    const lane = countLane(chart, link('now', { q: filter }), (level) => onlyOf(filter)(levelField, level));
    lanes.show({ ...chart, what: '', lanes: [lane] });
  }

  async function count() {
    if (around) {
      patch(headline, `The events around ${precise(Date.parse(around.at) / 1000)}`);
      return void bar.check([], end.signal);
    }
    const fields = checkedTerms(filter).map(({ field }) => field);
    const isSearch = !fields.every(isFiledUnder);
    const page = isSearch ? await list.firstPage : null;
    const these = page?.isAll ? inSecondsOf(page.events, events) : events;
    // The first and the last bar may reach beyond the range.
    const bounds = sql`epoch >= ${Math.floor(these.from)} AND epoch < ${Math.ceil(these.to)}`;
    const where = [bounds, ...these.where];
    const countBy = (/** @type {string} */ by) => counterOf({ bucket, where, by })(range, end.signal);
    // If the levels fail, the plain bars stay.
    const chart = await (isSearch ? countBy(levelField).catch(() => countBy('')) : countBy(''));
    const found = chart.rows.reduce((all, { sum }) => all + sum, 0);
    patch(
      headline,
      filter ? `${of(found, 'event matches', 'events match')}.` : `${of(found, 'event')}.`,
      chart.partial ? h('small', {}, ' Some events cannot be read now, so there may be more.') : '',
    );
    // Events need not have a level, unless the filter asks for one.
    const ofFilter = chart.warnings.filter((one) => fields.includes(levelField) || !unknownFieldIn(one));
    warnings.show(bar.otherWarnings(page?.isAll ? page.warnings : ofFilter));
    lanes.element.hidden = found === 0;
    draw(chart);
    if (found && !isSearch) countBy(levelField).then(draw, () => {});
    bar.check([], end.signal, chart.partial ? undefined : found);
    // To count the fields of all matches would be one more scan.
    const sample = (await list.firstPage)?.events;
    if (!sample) return;
    const title = found > sample.length ? 'in the seconds of the listed events' : '';
    fieldsView(fieldsPlace, { only: onlyOf(filter) })
      .read({ these: inSecondsOf(sample, events), others: null, sample, title }, filter, () => true, end.signal)
      .catch((error) => patch(fieldsPlace, h('p', { class: 'wrong' }, messageOf(error))));
  }
  count().catch((error) => {
    lanes.element.hidden = true;
    body.hidden = bar.isRefused(error);
    patch(headline, body.hidden ? notUnderstood : messageOf(error));
  });
  return () => end.abort();
}

/**
 * The same events, for queries that read only the seconds of the `matches`.
 * @param {import('../lib/events.js').Read[]} matches all that there are @param {Required<import('../lib/sql.js').Events>} events
 */
function inSecondsOf(matches, events) {
  const seconds = [...new Set(matches.map(({ time }) => Math.floor(time)))];
  if (seconds.length === 0) return { ...events, to: Math.floor(events.from) };
  const listed = seconds.map((one) => sql`${one}`);
  return {
    ...events,
    from: Math.min(...seconds),
    to: Math.max(...seconds) + 1,
    where: [sql`epoch IN (${join(listed, ', ')})`, ...events.where],
  };
}

/** The address of the search with one more value. @param {string} filter */
const onlyOf = (filter) => (/** @type {string} */ field, /** @type {string} */ value) =>
  link('search', { q: having(filter, field, value) });

/** @param {import('../lib/sql.js').Events} range @param {URLSearchParams} params @param {AbortSignal} signal */
function eventList(range, params, signal) {
  const filter = params.get('q') ?? '';
  const oldestFirst = params.get('order') === 'oldest';
  const results = resultsView(
    { range, oldestFirst, around: aroundOf(params) },
    {
      filter: onlyOf(filter),
      marks: markerOf(filter),
      columns: columnsOf(params),
      dated: range.to - range.from > 43200,
    },
    signal,
  );
  const tools = [
    columnsChooser(params, results),
    h(
      'button',
      { onclick: () => go('search', { order: oldestFirst ? null : 'oldest' }) },
      oldestFirst ? 'Newest first' : 'Oldest first',
    ),
    h('button', { onclick: () => go('search', { group: 'message', around: null }) }, 'Group messages'),
  ];
  return { element: results.element, tools, firstPage: results.firstPage };
}

/** @param {import('../lib/sql.js').Events} range @param {string} filter @param {AbortSignal} signal */
const groupedList = (range, filter, signal) => ({
  element: messagesView(range, filter, (q) => link('search', { q, group: null }), signal),
  tools: [h('button', { onclick: () => go('search', { group: null }) }, 'List events')],
  firstPage: null,
});

/** @param {URLSearchParams} params @param {ReturnType<typeof resultsView>} results */
function columnsChooser(params, results) {
  let columns = columnsOf(params);
  const list = h('div', { class: 'menu' });
  /** @param {string} name @param {boolean} wanted */
  const choose = (name, wanted) => {
    columns = [...columns.filter((one) => one !== name), ...(wanted ? [name] : [])];
    note('search', { columns: columns.join(',') });
    results.showColumns(columns);
  };
  const element = h('details', { class: 'chooser' }, h('summary', {}, 'Columns'), list);
  element.addEventListener('toggle', async () => {
    if (!element.open) return;
    await results.ready;
    const fields = fieldsOf(results.events().flatMap(({ event }) => event ?? [])).sort(
      (a, b) => b.count - a.count,
    );
    const names = fields.map(({ name }) => name).filter((name) => !name.includes(',') && name !== 'subtype');
    const boxes = [...new Set([...columns, ...names.slice(0, maxOffered)])].sort().map((name) => {
      const box = h('input', {
        type: 'checkbox',
        checked: columns.includes(name),
        onchange: () => choose(name, box.checked),
      });
      return h('label', {}, box, h('bdi', {}, name));
    });
    list.replaceChildren(
      ...(boxes.length ? boxes : [h('p', { class: 'none' }, 'These events have no fields.')]),
    );
  });
  return element;
}
