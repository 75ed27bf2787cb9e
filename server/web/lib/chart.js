// Rows of counts over a time range, and what the node finds unusual in them. The page itself detects nothing.

import { every, firstAnswer, messageOf, Overdue, post } from './api.js';
import { countsOf, rowName } from './counts.js';
import { withLateness } from './lateness.js';
import { startBeforeChanges, withoutLateRows } from './news.js';
import { withRecentLevels } from './recent-levels.js';
import { join, written } from './sql.js';
import { now, stepFor } from './time.js';

/** @typedef {{name: string, counts: number[], sum: number, whole?: number, seconds?: number[]}} Row events in each step; `whole`: as of Chart, for this row; `seconds`: on request, one with an event for each step that was read */
/**
 * @typedef {object} Chart
 * @property {number} from @property {number} to @property {number} step seconds
 * @property {number} whole how many steps have had their time; rates come from these
 * @property {number} complete how many steps no writer adds to; later ones are drawn as growing
 * @property {number} [heldSince] the first second for which a writer is overdue
 * @property {boolean} live @property {boolean} partial @property {string[]} warnings
 * @property {number} readAt when the counts were asked for
 * @property {boolean} final no step can grow
 * @property {boolean} [isExtended] it begins before the chosen range, as a change does
 * @property {Row[]} rows
 */
/**
 * @typedef {object} Source
 * @property {string} bucket @property {import('./sql.js').Sql[]} where
 * @property {string | import('./sql.js').Sql} by a field or an expression; '' makes one row
 * @property {{errors?: string, duration?: string}} [measures] SQL in place of the node's defaults
 * @property {number} [bars] at most so many @property {boolean} [withSeconds] rows get their `seconds`
 */
/** @typedef {import('./news.js').Verdict} Verdict */

/** Judging reads events, while counting mostly does not. It pauses this long, and so many times as long as it took. */
const leastPauseMs = 5000;
const pauseFactor = 5;
/** A chart that begins earlier to show a change does so for at least this time, and at most so much earlier. */
const reachMs = 300000;
const longestReach = 6 * 3600;
/** A range is counted again for so many seconds after its end, and longer if its events are late. */
const secondsUntilFinal = 60;
/** Rates wait for a live writer as long as the node's readers do. A shorter delay is not mentioned. */
const writerWaitSeconds = 120;
const leastHeldSeconds = 10;

/** @param {import('./view.js').Range} range @param {Pick<Source, 'bars'>} source */
export function stepsOf(range, { bars = 240 }) {
  const step = stepFor(range.span, Math.max(60, Math.min(bars, innerWidth / 6)));
  return { from: Math.floor(range.from / step) * step, to: Math.ceil(range.to / step) * step, step };
}

/** The source as `/v1/anomalies` and an alert take it. @param {Source} source */
export const judgedEvents = ({ bucket, where, by, measures }) => ({
  bucket,
  ...measures,
  ...(where.length ? { where: written(join(where, ' AND ')) } : {}),
  ...(by ? { by: written(rowName(by)) } : {}),
});

/** @param {Source} source @returns {(range: import('./view.js').Range, signal: AbortSignal, lateSeconds?: number) => Promise<Chart>} */
export function counterOf(source) {
  const counts = countsOf(source);
  return async (range, signal, lateSeconds = 0) => {
    const readAt = now();
    const { from, to, step } = stepsOf(range, source);
    const steps = (to - from) / step;
    const counted = await counts.read({ from, to, step }, signal, lateSeconds);
    const { names, seconds, openFrom, settledTo, partial, warnings } = counted;
    const rows = [...names].map(([name, byStart]) => {
      const counts = Array.from({ length: steps }, (_, at) => byStart.get(from + at * step) ?? 0);
      const sum = counts.reduce((a, b) => a + b, 0);
      return { name, counts, sum, seconds: seconds.get(name)?.sort((a, b) => a - b) };
    });
    const stepsUntil = (/** @type {number} */ time) =>
      Math.max(0, Math.min(steps, Math.floor((time - from) / step)));
    const final = !range.live && openFrom >= range.to + secondsUntilFinal + 2 * lateSeconds && !partial;
    return {
      from,
      to,
      step,
      whole: stepsUntil(Math.max(openFrom, settledTo + 1 - writerWaitSeconds)),
      heldSince: range.live && openFrom + leastHeldSeconds <= settledTo ? openFrom : undefined,
      complete: stepsUntil(openFrom),
      readAt,
      live: range.live,
      isExtended: range.isExtended,
      final,
      partial,
      warnings,
      rows: rows.filter(({ sum }) => sum > 0),
    };
  };
}

/** A range that can begin earlier than the chosen one. @param {() => import('./view.js').Range} chosen */
function reachingRange(chosen) {
  let reach = { from: Infinity, until: 0 };
  function range() {
    const { from, to, ...rest } = chosen();
    const start = Math.max(from - longestReach, reach.from);
    return start < from && Date.now() < reach.until
      ? { ...rest, from: start, to, span: to - start, isExtended: true }
      : { ...rest, from, to };
  }
  /** Returns whether the range has grown by much. @param {Verdict} verdict */
  function follow(verdict) {
    const [before, from] = [range(), startBeforeChanges(verdict, chosen())];
    if (from < chosen().from) reach = { from: Math.min(from, before.from), until: Date.now() + reachMs };
    return before.from - range().from > before.span / 20;
  }
  return { range, follow };
}

/**
 * Counts and judges until it is ended. `draw` gets null for the verdict until the first one comes.
 * @param {Source & {range: () => import('./view.js').Range, seconds: number, reachesBack: boolean, subject?: string}} of
 *   `seconds`: between two counts; `reachesBack`: the chart begins earlier than the range if a change does;
 *   `subject`: as of `every`
 * @param {(chart: Chart, verdict: Verdict | null, signal: AbortSignal) => Promise<void> | void} draw
 * @param {(error: Error | null) => void} failed
 * @returns {() => void} ends it
 */
export function watchChart({ range: chosen, seconds, reachesBack, subject, ...source }, draw, failed) {
  const { range, follow } = reachingRange(chosen);
  const count = counterOf(source);
  /** @type {Chart | null} */
  let chart = null;
  /** @type {Verdict | null} */
  let verdict = null;
  let judgeAt = 0;
  /** Counts that failed are not drawn again as if they were fresh. */
  let counting = true;

  /** @param {AbortSignal} signal */
  async function judge(signal) {
    const request = { ...judgedEvents(source), ...stepsOf(range(), source), levels: true };
    /** @type {Verdict} */
    const next = await post('v1/anomalies', { ...request, partial: true }, signal);
    for (const change of next.changes) {
      if (typeof source.by === 'string') change.by = source.by;
      if (change.measure === 'duration') change.unit = next.duration_unit;
    }
    return withRecentLevels(next, source, request.to, signal);
  }

  /** @param {Chart} counted @param {AbortSignal} signal */
  function drawJudged(counted, signal) {
    if (!verdict) return draw(counted, null, signal);
    return draw(withLateness(counted, verdict), withoutLateRows(verdict, counted), signal);
  }

  const endCounting = every(
    seconds,
    async (signal) => {
      const lateSeconds = Math.max(0, ...(verdict?.series.map((one) => one.late_seconds ?? 0) ?? []));
      if (!chart?.final) chart = await count(range(), signal, lateSeconds);
      await drawJudged(chart, signal);
    },
    (error) => {
      counting = !error;
      failed(error);
    },
    { subject },
  );
  const endJudging = every(
    seconds,
    async (signal) => {
      if (Date.now() < judgeAt) return;
      await firstAnswer; // the first sentence needs only the counts
      const [began, isLast] = [Date.now(), chart?.final];
      try {
        let next = await judge(signal);
        if (reachesBack && follow(next))
          [next, chart] = await Promise.all([judge(signal), count(range(), signal)]);
        verdict = next;
      } catch (error) {
        verdict = { trouble: messageOf(error), changes: [], series: [], partial: false, series_left_out: 0 };
      }
      const isFinal = isLast && !verdict?.trouble && !verdict?.partial;
      judgeAt = isFinal ? Infinity : Date.now() + Math.max(leastPauseMs, pauseFactor * (Date.now() - began));
      if (chart && counting && !signal.aborted) await drawJudged(chart, signal);
    },
    (error) => error && !(error instanceof Overdue) && failed(error),
    { subject },
  );
  return () => {
    endCounting();
    endJudging();
  };
}
