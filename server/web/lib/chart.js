// Rows of counts over a time range, and what the node finds unusual in them. The page itself detects nothing.

import { ask, every, messageOf, post } from './api.js';
import { countsOf, rowName } from './counts.js';
import { whereOf } from './filter-sql.js';
import { withoutLateRows } from './news.js';
import { among, join, sql, written } from './sql.js';
import { stepFor } from './time.js';

/** @typedef {{name: string, counts: number[], sum: number}} Row events in each step */
/**
 * @typedef {object} Chart
 * @property {number} from @property {number} to @property {number} step seconds
 * @property {number} whole how many steps are complete; later ones may still grow
 * @property {boolean} live @property {boolean} partial @property {string[]} warnings
 * @property {boolean} final no step can grow
 * @property {Row[]} rows
 */
/** @typedef {{bucket: string, where: import('./sql.js').Sql[], by: string, bars?: number}} Source `by`: a field; '' makes one row; `bars`: at most so many */
/** @typedef {import('./news.js').Verdict} Verdict */

/** Judging reads events, while counting mostly does not. It pauses this long, and so many times as long as it took. */
const leastPauseMs = 5000;
const pauseFactor = 5;

/** @param {import('./view.js').Range} range @param {Source} source */
function stepsOf(range, { bars = 240 }) {
  const step = stepFor(range.span, Math.max(60, Math.min(bars, innerWidth / 6)));
  return { from: Math.floor(range.from / step) * step, to: Math.ceil(range.to / step) * step, step };
}

/** The source as `/v1/anomalies` and an alert take it. @param {Source} source */
export const judgedEvents = ({ bucket, where, by }) => ({
  bucket,
  ...(where.length ? { where: written(join(where, ' AND ')) } : {}),
  ...(by ? { by: written(rowName(by)) } : {}),
});

/** @param {Source} source @returns {(range: import('./view.js').Range, signal: AbortSignal) => Promise<Chart>} */
export function counterOf(source) {
  const counts = countsOf(source);
  return async (range, signal) => {
    const { from, to, step } = stepsOf(range, source);
    const steps = (to - from) / step;
    const { names, openFrom, partial, warnings } = await counts.read({ from, to, step }, signal);
    const rows = [...names].map(([name, byStart]) => {
      const counts = Array.from({ length: steps }, (_, at) => byStart.get(from + at * step) ?? 0);
      return { name, counts, sum: counts.reduce((a, b) => a + b, 0) };
    });
    const whole = Math.max(0, Math.min(steps, Math.floor((openFrom - from) / step)));
    const final = !range.live && openFrom >= range.to && !partial;
    return {
      from,
      to,
      step,
      whole,
      live: range.live,
      final,
      partial,
      warnings,
      rows: rows.filter(({ sum }) => sum > 0),
    };
  };
}

/**
 * Of the fields that the node takes as a duration, only `duration` does not name milliseconds.
 * @param {Source} source @param {import('./view.js').Range} range @param {AbortSignal} signal
 */
async function durationUnitOf({ bucket, where }, { from, to }, signal) {
  const events = {
    bucket,
    from: Math.floor(from),
    to: Math.ceil(to),
    where: [...where, ...whereOf('duration:*')],
  };
  const { rows, partial } = await ask(sql`SELECT epoch ${among(events)} LIMIT 1`, signal);
  return rows.length || partial ? '' : 'ms';
}

/**
 * Counts and judges until it is ended. `draw` gets null for the verdict until the first one comes.
 * @param {Source & {range: () => import('./view.js').Range, seconds: number}} of `seconds`: between two counts
 * @param {(chart: Chart, verdict: Verdict | null, signal: AbortSignal) => Promise<void> | void} draw
 * @param {(error: Error | null) => void} failed
 * @returns {() => void} ends it
 */
export function watchChart({ range, seconds, ...source }, draw, failed) {
  const count = counterOf(source);
  /** @type {Chart | null} */
  let chart = null;
  /** @type {Verdict | null} */
  let verdict = null;
  let judgeAt = 0;
  /** @type {string | undefined} */
  let unit;
  /** Counts that failed are not drawn again as if they were fresh. */
  let counting = true;

  const endCounting = every(
    seconds,
    async (signal) => {
      if (!chart?.final) chart = await count(range(), signal);
      await draw(chart, withoutLateRows(verdict, chart), signal);
    },
    (error) => {
      counting = !error;
      failed(error);
    },
  );
  const endJudging = every(
    seconds,
    async (signal) => {
      if (Date.now() < judgeAt) return;
      const [began, isLast] = [Date.now(), chart?.final];
      try {
        /** @type {Verdict} */
        const next = await post(
          'v1/anomalies',
          { ...judgedEvents(source), ...stepsOf(range(), source) },
          signal,
        );
        for (const change of next.changes.filter(({ measure }) => measure === 'duration'))
          change.unit = unit ??= await durationUnitOf(source, range(), signal).catch(() => undefined);
        verdict = next;
      } catch (error) {
        verdict = { trouble: messageOf(error), changes: [], series: [], partial: false, series_left_out: 0 };
      }
      const isFinal = isLast && !verdict?.trouble && !verdict?.partial;
      judgeAt = isFinal ? Infinity : Date.now() + Math.max(leastPauseMs, pauseFactor * (Date.now() - began));
      if (chart && counting && !signal.aborted) await draw(chart, withoutLateRows(verdict, chart), signal);
    },
    (error) => error && failed(error),
  );
  return () => {
    endCounting();
    endJudging();
  };
}
