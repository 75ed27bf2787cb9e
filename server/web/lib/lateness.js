// Which steps still wait for late events. The node measures how late the events of a series arrive.

import { leadOf } from './alert-sql.js';
import { call, post } from './api.js';
import { writtenWhere } from './filter-sql.js';
import { pieceOf } from './sql-text.js';
import { sql, written } from './sql.js';

/** @typedef {import('./chart.js').Chart} Chart */

/** The node's figure covers nine of ten events, and they take a moment to be stored. */
const margin = { factor: 1.15, seconds: 2 };
/** The lateness of a query is asked for again after this time, and so many times as long as it took. */
const again = { leastMs: 60000, factor: 200 };

/** The first second whose events may be on their way at `time`. @param {number} time @param {number} [lateSeconds] */
export const awaitedFrom = (time, lateSeconds) =>
  lateSeconds ? time - margin.factor * lateSeconds - margin.seconds : Infinity;

/** The chart with the number of complete steps of each row. @param {Chart} chart @param {import('./news.js').Verdict} verdict @returns {Chart} */
export function withLateness(chart, { series }) {
  const rows = chart.rows.map((row) => {
    const own = series.find((one) => one.series === row.name) ?? series[0];
    const arrived = Math.floor((awaitedFrom(chart.readAt, own?.late_seconds) - chart.from) / chart.step);
    // A row that has only just begun shows what it has.
    const hasArrived = arrived > row.counts.findIndex((one) => one > 0) + 1;
    return { ...row, whole: hasArrived ? Math.min(chart.whole, arrived) : chart.whole };
  });
  return { ...chart, rows, whole: Math.min(chart.whole, ...rows.map(({ whole }) => whole)) };
}

/** Of the first table of a query, and the conditions that a filter can express. @param {string} query @returns {Promise<number>} */
async function askLateness(query) {
  const table = /\bfrom\s+(?:bucket\.)?(?:"([^"]+)"|(\w+)\b)(?!\s*\))/i.exec(pieceOf(query).text);
  const name = table?.[1] ?? table?.[2].toLowerCase();
  /** @type {{buckets: {name: string}[]}} */
  const { buckets } = await call('v1/buckets');
  const bucket = [name, 'events'].find((wanted) => buckets.some((one) => one.name === wanted));
  if (!name || !bucket) return 0;
  const { filter } = leadOf({ sql: query, link: '', buckets: [bucket] }, {});
  const ofType = bucket !== name && written(sql`lower(type) = ${name.toLowerCase()}`);
  const where = [ofType, writtenWhere(filter)].filter(Boolean).join(' AND ');
  return (await post('v1/anomalies', { bucket, where, only_lateness: true })).late_seconds;
}

/** Returns a function that gives the last known lateness of a query's events. @param {() => void} changed */
export function queryLateness(changed) {
  let known = { query: '', seconds: 0, dueAt: 0 };
  async function update() {
    const [asked, began] = [known, Date.now()];
    asked.dueAt = Infinity;
    // The query itself reports a node that fails.
    const seconds = await askLateness(asked.query).catch(() => asked.seconds);
    asked.dueAt = Date.now() + Math.max(again.leastMs, again.factor * (Date.now() - began));
    if (seconds === asked.seconds) return;
    asked.seconds = seconds;
    changed();
  }
  return (/** @type {string} */ query) => {
    if (query !== known.query) known = { query, seconds: 0, dueAt: 0 };
    if (Date.now() >= known.dueAt) update();
    return known.seconds;
  };
}
