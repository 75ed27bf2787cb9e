// The lanes of a chart: the rate of each row with its errors, and below it each other measure that has changed. Pure.

import { others } from './counts.js';
import { levels } from './levels.js';
import { firstRecentStep, lastingRateChange, newsOf, recentRate, shownName, totalRate } from './news.js';
import { brief, count, finePercent, lasting, tenths } from './numbers.js';

/** @typedef {import('./chart.js').Chart} Chart */
/** @typedef {import('./chart.js').Row} Row */
/** @typedef {import('./lanes.js').Lane} Lane */
/** @typedef {import('./news.js').Change} Change */
/** @typedef {import('./news.js').Verdict} Verdict */

/** So many changes get a sentence and a lane. */
export const mostChanges = 6;
const mostRows = 12;
const allEvents = 'all events';

/** The events a second of a row. @param {Row} row @param {Chart} chart @param {string} href @returns {Lane} */
const rateLane = ({ name, counts }, chart, href) => ({
  name: name === '' && chart.rows.length === 1 ? allEvents : shownName(name),
  href,
  measure: 'count',
  values: counts.map((one) => one / chart.step),
  now: recentRate(counts, chart),
  whole: chart.whole,
  recent: {
    from: chart.from + firstRecentStep(counts, chart) * chart.step,
    to: chart.from + chart.whole * chart.step,
  },
  textOf: (value) => `${tenths(value)}/s`,
});

/**
 * The number of events in each step, stacked by level if some event has one.
 * @param {Chart} chart with one row, or with a row for each level @param {string} href
 * @param {(level: string) => string} hrefOf @returns {Lane}
 */
export function countLane({ rows, step }, href, hrefOf) {
  const stack = levels.flatMap((level) =>
    rows.filter(({ name }) => name === level).map(({ counts }) => ({ level, href: hrefOf(level), counts })),
  );
  return {
    name: 'events',
    per: `per ${lasting(step)}`,
    href,
    measure: 'count',
    values: rows[0].counts.map((_, at) => rows.reduce((sum, { counts }) => sum + counts[at], 0)),
    now: rows.reduce((all, { sum }) => all + sum, 0),
    textOf: count,
    stack: stack.some(({ level }) => level !== 'none') ? stack : undefined,
  };
}

/**
 * The node's level for each step of the chart; null where it has none.
 * @param {Chart} chart @param {Verdict | null} verdict @param {string | null} series @param {'errors' | 'duration'} measure
 */
function levelsOf({ from, to, step }, verdict, series, measure) {
  const levels = verdict?.series.find((one) => one.series === series)?.levels?.[measure] ?? [];
  const { from: first = 0, step: judged = 1 } = verdict ?? {};
  return Array.from(
    { length: (to - from) / step },
    (_, at) => levels[Math.floor((from + at * step - first) / judged)] ?? null,
  );
}

/**
 * In how many steps the errors of a series are known. Without any errors in the verdict, none are drawn.
 * @param {Chart} chart @param {Verdict | null} verdict @param {string | null} series
 */
function knownStepsOf({ from, step }, verdict, series) {
  if (!verdict?.series.some(({ levels }) => levels?.errors?.length)) return Infinity;
  if (!verdict.series.some((one) => one.series === series)) return 0;
  return Math.ceil(((verdict.levelsTo ?? verdict.to ?? Infinity) - from) / step);
}

/** @param {Change[]} changes @param {Chart} chart */
const stepsOfChanges = (changes, { from, step }) =>
  changes.map(({ start, end }) => ({
    first: (start - from) / step,
    limit: ((end ?? Infinity) - from) / step,
  }));

/** What a lane shows of the changes of its measure. @param {Change[]} changes at least one @param {Chart} chart */
function changedPart(changes, chart) {
  const { usual, usual_low: low = usual, usual_high: high = usual } = changes[0];
  return {
    usual,
    band: { low, high },
    marked: stepsOfChanges(changes, chart),
    ongoing: changes.some(({ end }) => end === null),
  };
}

/** A change of a rate that lasts has the figures of its sentence. @param {Change[]} changes of a row @param {Verdict | null} verdict */
function lastingPart(changes, verdict) {
  const change = lastingRateChange(changes);
  if (!change) return {};
  const to = verdict?.to;
  return { now: change.level, usual: change.usual, recent: to ? { from: change.start, to } : undefined };
}

/** The errors or the durations of a series. @param {Change[]} changes of them @param {Chart} chart @param {Verdict} verdict @param {Lane} rate @returns {Lane} */
function measureLane(changes, chart, verdict, { name, href }) {
  const { series, unit } = changes[0];
  const measure = changes[0].measure === 'errors' ? 'errors' : 'duration';
  const values = levelsOf(chart, verdict, series, measure);
  const recent = verdict.series.find((one) => one.series === series)?.recent;
  // A change that lasts has one figure, which is that of its sentence.
  const lasts = typeof recent?.[measure] === 'number' && changes.find(({ end }) => end === null);
  return {
    name,
    href,
    measure,
    values,
    barSeconds: verdict.step,
    now: lasts ? lasts.level : (recent?.[measure] ?? null),
    recent: lasts && recent ? { from: lasts.start, to: recent.to } : recent,
    whole: recent && (recent.to - chart.from) / chart.step,
    textOf: measure === 'errors' ? finePercent : (value) => `${brief(value)} ${unit ?? ''}`.trim(),
    ...changedPart(changes, chart),
  };
}

/**
 * @param {Chart} chart @param {Verdict | null} verdict
 * @param {(name: string | null) => string} hrefOf the address of a row; null: all events
 * @returns {{lanes: Lane[], leftOut: number}}
 */
export function lanesOf(chart, verdict, hrefOf) {
  const news = newsOf(verdict);
  const told = news.slice(0, mostChanges);
  const rows = withSilent(chart, news);

  /** @param {Row} row @param {string | null} series @param {Change[]} changes of the row */
  function lanesOfRow(row, series, changes) {
    const [counts, errors, durations] = ['count', 'errors', 'duration'].map((wanted) =>
      changes.filter(({ measure }) => measure === wanted),
    );
    /** @type {Lane} */
    const rate = {
      ...rateLane(row, { ...chart, whole: row.whole ?? chart.whole }, hrefOf(series)),
      usual: verdict?.series.find((one) => one.series === series)?.usual_rate,
      errors: {
        shares: levelsOf(chart, verdict, series, 'errors'),
        known: knownStepsOf(chart, verdict, series),
        marked: stepsOfChanges(errors, chart),
      },
      ...(counts.length ? changedPart(counts, chart) : {}),
      ...lastingPart(counts, verdict),
    };
    const changed = [errors, durations].filter((some) => some.some((one) => told.includes(one)));
    return [rate, ...(verdict ? changed.map((some) => measureLane(some, chart, verdict, rate)) : [])];
  }

  const isOnlyRow = rows.length === 1;
  // The node has judged no row if the events are not split.
  const isSplit = verdict?.series.length !== 1 || !isOnlyRow;
  const shown = shownOf(rows, told);
  const lanes = shown.flatMap((row) =>
    lanesOfRow(
      row,
      isSplit ? row.name : null,
      news.filter(({ series }) => series === row.name || (series === null && isOnlyRow)),
    ),
  );
  // That all events began is the age of the store, and shows in each row.
  const ofAll = told.filter(
    ({ series, measure, kind }) => series === null && (measure !== 'count' || kind !== 'new'),
  );
  if (rows.length > 1 && ofAll.length) {
    const counts = rows[0].counts.map((_, at) => rows.reduce((sum, row) => sum + row.counts[at], 0));
    lanes.unshift(...lanesOfRow({ name: allEvents, counts, sum: 0 }, null, ofAll));
    if (!lastingRateChange(ofAll)) lanes[0] = { ...lanes[0], now: totalRate(chart, news), recent: undefined };
  }
  return { lanes, leftOut: rows.length - shown.length };
}

/** The rows of a chart, and those that have been silent for all of its time. @param {Chart} chart @param {Change[]} news */
function withSilent({ rows, from, to, step }, news) {
  if (rows.some(({ name }) => name === others)) return rows;
  const silent = new Set(news.flatMap(({ kind, series }) => (kind === 'silent' ? (series ?? []) : [])));
  for (const { name } of rows) silent.delete(name);
  return [
    ...rows,
    ...[...silent].map((name) => ({ name, counts: Array((to - from) / step).fill(0), sum: 0 })),
  ];
}

/** The changed rows and then the busiest, each by name: a row keeps its place while numbers change. @param {Row[]} rows @param {Change[]} news */
function shownOf(rows, news) {
  const changed = new Set(news.map(({ series }) => series));
  const byChange = (/** @type {Row} */ a, /** @type {Row} */ b) =>
    Number(changed.has(b.name)) - Number(changed.has(a.name));
  return [...rows]
    .sort((a, b) => byChange(a, b) || b.sum - a.sum)
    .slice(0, mostRows)
    .sort((a, b) => byChange(a, b) || (a.name.toLowerCase() < b.name.toLowerCase() ? -1 : 1));
}
