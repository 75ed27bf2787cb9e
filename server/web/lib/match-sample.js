// Queries that read only some seconds of a search, so that they do not scan its range again.

import { readEvents } from './events.js';
import { join, levelField, sql, text } from './sql.js';

/** @typedef {Required<import('./sql.js').Events>} Events */

const secondsOfLevel = 16;
const eventsOfLevel = 60;
const mostEvents = 400;

/** @param {number[]} seconds */
const isIn = (seconds) =>
  sql`epoch IN (${join(
    seconds.map((one) => sql`${one}`),
    ', ',
  )})`;

/** The events that lie in the seconds of some times. @param {number[]} times @param {Events} events @returns {Events} */
export function inSeconds(times, events) {
  const seconds = [...new Set(times.map(Math.floor))];
  if (seconds.length === 0) return { ...events, to: Math.floor(events.from) };
  const where = [isIn(seconds), ...events.where];
  return { ...events, from: Math.min(...seconds), to: Math.max(...seconds) + 1, where };
}

/**
 * Some events of each level, from all over the range. The newest events alone would lack the fields of errors, and
 * those of a service that has stopped.
 * @param {import('./chart.js').Chart} chart by level, with the seconds of its rows @param {Events} events
 * @param {AbortSignal} signal
 */
export async function sampleOfChart({ rows, step }, events, signal) {
  const parts = rows.flatMap(({ name, sum, seconds: all = [] }) => {
    const seconds = all.filter((_, at) => at % Math.ceil(all.length / secondsOfLevel) === 0);
    const expected = seconds.length * Math.max(1, sum / all.length / step);
    return seconds.length ? [{ name, seconds, share: eventsOfLevel / expected }] : [];
  });
  if (parts.length === 0) return [];
  const conditions = parts.map(
    ({ name, seconds, share }) =>
      sql`(${isIn(seconds)} AND ${text(levelField)} = ${name} AND random() < ${share})`,
  );
  const range = inSeconds(
    parts.flatMap(({ seconds }) => seconds),
    events,
  );
  range.where.push(sql`(${join(conditions, ' OR ')})`);
  return (await readEvents(range, 'random()', mostEvents, signal)).events;
}
