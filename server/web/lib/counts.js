// How many events there are in each step of time, by the values of a field. A live page asks for the newest
// steps each time, and for all steps as often as that is cheap.

import { ask, askPart } from './api.js';
import { among, join, sql, stepOf, text } from './sql.js';
import { openFrom } from './writers.js';

/** @typedef {{from: number, to: number, step: number}} Steps `from` and `to` lie on steps */
/** @typedef {{names: Map<string, Map<number, number>>, seconds: Map<string, number[]>, openFrom: number, settledTo: number, partial: boolean, warnings: string[]}} Counts counts by name and start of a step; `seconds`: as of Row; the first second that may still grow; `settledTo`: as of Answer */

/** With more, the rarest values are counted as one. */
const mostRows = 20000;
const mostNames = 60;
/** Late events and deletions change old steps. All are read again after so many times as long as that took. */
const again = { factor: 50, leastMs: 5000, mostMs: 60000 };
/** A sealed second still gets the events that a sender has batched. */
const leastOpenSeconds = 15;
/** Longer names are cut. */
export const longestName = 200;
export const others = '(others)';
/** The name of the events that lack the field. */
export const none = '(none)';

/** The name of the row in which an event is counted. @param {string | import('./sql.js').Sql} by a field, or an expression */
export const rowName = (by) =>
  sql`left(${typeof by === 'string' ? text(by) : sql`${by}::text`}, ${longestName})`;

/** @param {import('./chart.js').Source} of */
export function countsOf({ bucket, by, where, withSeconds }) {
  /** @type {Counts} */
  let kept = {
    names: new Map(),
    seconds: new Map(),
    openFrom: 0,
    settledTo: 0,
    partial: false,
    warnings: [],
  };
  let step = 0;
  let first = 0;
  let allDueAt = 0;
  /** The commonest values, when there are too many. @type {import('./sql.js').Sql | null} */
  let common = null;
  const firstSecond = withSeconds ? sql`, min(epoch)` : sql``;
  const value = by ? rowName(by) : sql`${'events'}::text`;

  /** @param {Steps} steps @param {AbortSignal} signal @param {number} lateSeconds @returns {Promise<Counts>} */
  async function read(steps, signal, lateSeconds) {
    const began = Date.now();
    const all = step !== steps.step || steps.from < first || began >= allDueAt;
    const open = Math.min(kept.openFrom, steps.to) - Math.max(leastOpenSeconds, 2 * lateSeconds);
    const from = all ? steps.from : Math.max(steps.from, Math.floor(open / step) * step);
    const range = { bucket, from, to: steps.to, where };
    const count = () =>
      (all ? ask : askPart)(
        sql`SELECT ${stepOf(steps.step)} AS start, ${common ?? value} AS name, count(*) AS events${firstSecond}
          ${among(range)} GROUP BY 1, 2 LIMIT ${mostRows}`,
        signal,
      );
    let answer = await count();
    if (answer.rows.length === mostRows) {
      common = await commonest({ ...range, from: steps.from }, signal);
      answer = await count();
    }
    const growsFrom = await openFrom(answer, steps.to, () => [bucket]);
    const names = all ? new Map() : kept.names;
    const seconds = new Map();
    for (const counts of names.values())
      for (const start of counts.keys()) if (start < steps.from || start >= from) counts.delete(start);
    for (const [start, found, events, second] of answer.rows) {
      const key = found ?? (common ? others : none);
      names.set(key, (names.get(key) ?? new Map()).set(start, events));
      if (second) seconds.set(key, [...(seconds.get(key) ?? []), second]);
    }
    const pauseMs = Math.min(again.mostMs, Math.max(again.leastMs, again.factor * (Date.now() - began)));
    if (all) [step, allDueAt] = [steps.step, Date.now() + pauseMs];
    first = steps.from;
    // Counts that lack some events are not kept.
    if (answer.partial) allDueAt = 0;
    kept = {
      names,
      seconds,
      openFrom: growsFrom,
      settledTo: answer.settled_to,
      partial: answer.partial,
      warnings: all ? (answer.warnings ?? []) : kept.warnings,
    };
    return kept;
  }

  /** @param {Parameters<typeof among>[0]} range @param {AbortSignal} signal */
  async function commonest(range, signal) {
    const { rows } = await askPart(
      sql`SELECT ${value} AS name, count(*) AS events ${among(range)} GROUP BY 1 ORDER BY 2 DESC LIMIT ${mostNames}`,
      signal,
    );
    const known = rows.map(([one]) => one).filter((one) => one !== null);
    return sql`CASE WHEN ${value} IN (${join(
      known.map((one) => sql`${one}`),
      ', ',
    )}) THEN ${value} END`;
  }
  /** @type {Promise<unknown>} */
  let reading = Promise.resolve();
  return {
    /** Each read continues from what the one before has kept. @type {typeof read} */
    read(steps, signal, lateSeconds) {
      const next = reading.then(() => read(steps, signal, lateSeconds));
      reading = next.catch(() => {}); // its caller reports it
      return next;
    },
  };
}
