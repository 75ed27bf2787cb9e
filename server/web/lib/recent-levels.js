// The errors and durations of the seconds that the node has not judged yet. It waits up to a minute for
// writers, but the events that are there are drawn.

import { askPart } from './api.js';
import { none, rowName } from './counts.js';
import { among, expression, sql, stepOf } from './sql.js';
import { now } from './time.js';

/** @typedef {import('./news.js').Verdict} Verdict */
const mostRows = 20000;

/**
 * The verdict with the levels of these rows, and of all events together. Pure.
 * @param {Verdict} verdict
 * @param {any[][]} rows start of a step, name, events, errors, durations, sum of their logarithms
 * @param {number} to the second before which they were read
 * @returns {Verdict}
 */
export function withLevelsOf(verdict, rows, to) {
  const { from = 0, step = 1 } = verdict;
  /** @type {Map<string | null, Map<number, number[]>>} */
  const sums = new Map();
  for (const [start, name, ...numbers] of rows) {
    for (const series of [null, name ?? none]) {
      const steps = sums.get(series) ?? new Map();
      const before = steps.get(start) ?? [0, 0, 0, 0];
      const after = numbers.map((one, at) => before[at] + (one ?? 0));
      sums.set(series, steps.set(start, after));
    }
  }
  const series = verdict.series.map((one) => {
    const [errors, duration] = [[...(one.levels?.errors ?? [])], [...(one.levels?.duration ?? [])]];
    for (const [start, [events, failed, timed, logarithms]] of sums.get(one.series) ?? []) {
      if (events) errors[(start - from) / step] = failed / events;
      if (timed) duration[(start - from) / step] = Math.exp(logarithms / timed);
    }
    return { ...one, levels: { errors, duration } };
  });
  return { ...verdict, series, levelsTo: to };
}

/**
 * Reads the levels from the end of a verdict to `end`. If that fails, they stay unknown.
 * @param {Verdict} verdict @param {import('./chart.js').Source} source @param {number} end @param {AbortSignal} signal
 * @returns {Promise<Verdict>}
 */
export async function withRecentLevels(verdict, { bucket, where, by }, end, signal) {
  const { to: from = end, step = 1 } = verdict;
  const to = Math.min(end, Math.floor(now()));
  const hasLevels = verdict.series.some(({ levels }) => levels?.errors || levels?.duration);
  if (from >= to || !hasLevels) return verdict;
  const [errors, duration] = [verdict.errors, verdict.duration].map((one) => expression(one ?? 'null'));
  const logarithm = sql`CASE WHEN ${duration} > 0 THEN ln(${duration}) END`;
  const answer = await askPart(
    sql`SELECT ${stepOf(step)}, ${by ? rowName(by) : sql`null`}, count(*), count(*) FILTER (WHERE ${errors}),
      count(${logarithm}), sum(${logarithm}) ${among({ bucket, from, to, where })} GROUP BY 1, 2 LIMIT ${mostRows}`,
    signal,
  ).catch(() => null);
  return answer && answer.rows.length < mostRows ? withLevelsOf(verdict, answer.rows, to) : verdict;
}
