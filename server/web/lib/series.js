// Rows by time as lines: one for each group and value, over the chosen range. A step without a row is 0 for a count
// or a sum, and a gap otherwise. Pure.

import { mostSeries } from './plot.js';

/** @typedef {{from: number, to: number}} Span */
/** @typedef {import('./query-shape.js').Shape} Shape */

const timeForm = /^\d{4}-\d\d-\d\dT\d\d:\d\d:\d\d(\.\d+)?Z$/;
const mostSteps = 100000;
/** Of rows whose step the query does not state. */
const mostGuessedSteps = 5000;

/** Is this what the node gives for a time? @param {any} value */
export const isTime = (value) => typeof value === 'string' && timeForm.test(value);

/** The stated step if the times lie on it, or else their least distance; 0: they are no series. @param {number[]} times @param {number} stated */
function stepOf(times, stated) {
  // A local day may have an hour more or less.
  const isOnStep = (/** @type {number} */ time) =>
    Math.abs((((time - times[0]) / stated + 0.5) % 1) - 0.5) < 0.05;
  const least = times.reduce(
    (found, time, at) => (at ? Math.min(found, time - times[at - 1]) : found),
    Infinity,
  );
  if (stated && least > 0.9 * stated && times.every(isOnStep)) return stated;
  return times.length >= 3 && (times[times.length - 1] - times[0]) / least < mostGuessedSteps ? least : 0;
}

/** The chosen range, unless the query has rows outside it. @param {number[]} times @param {number} step @param {Span} chosen @param {Shape} shape */
function axisOf(times, step, chosen, { hasOwnEnd }) {
  const [first, last] = [times[0], times[times.length - 1]];
  if (times.length === 0 || (first + step > chosen.from && last < chosen.to)) return chosen;
  return { from: first, to: hasOwnEnd ? last + step : Math.max(last + step, chosen.to) };
}

/** The end of the last row, if no pause between the rows was as long as the one since. @param {number[]} times @param {number} step @param {number} until */
function silentFrom(times, step, until) {
  const pause = times.reduce(
    (longest, time, at) => (at ? Math.max(longest, time - times[at - 1]) : longest),
    step,
  );
  const end = times[times.length - 1] + step;
  return until - end > pause ? end : undefined;
}

/**
 * The values of each line by time; null if rows share their time and their group.
 * @param {import('./api.js').Answer} answer @param {string[]} kinds of its columns
 */
function pointsOf({ columns, rows }, kinds) {
  const placesOf = (/** @type {string} */ kind) => kinds.flatMap((one, at) => (one === kind ? [at] : []));
  const [[time], values, groups] = ['time', 'number', 'text'].map(placesOf);
  /** @type {Map<string, {name: string, column: number, weight: number, points: Map<number, number | null>}>} */
  const lines = new Map();
  for (const row of rows.filter((one) => one[time] !== null)) {
    const group = groups.map((at) => row[at] ?? '(none)').join(' ');
    const second = typeof row[time] === 'number' ? row[time] : Date.parse(row[time]) / 1000;
    for (const column of values) {
      const name = [group, values.length > 1 || !group ? columns[column] : ''].filter(Boolean).join(' ');
      const line = lines.get(name) ?? { name, column, weight: 0, points: new Map() };
      if (line.points.has(second)) return null;
      lines.set(name, line);
      line.points.set(second, row[column]);
      line.weight += Math.abs(row[column] ?? 0);
    }
  }
  return [...lines.values()].sort((a, b) => b.weight - a.weight);
}

/**
 * @param {import('./api.js').Answer} answer @param {Shape} shape of its query
 * @param {{axis: Span, asked: Span, openFrom: number}} range `asked`: $1 and $2; `openFrom`: the first second that may still grow
 * @returns {import('./plot.js').Plot | null} null: this is nothing to draw
 */
export function seriesOf(answer, shape, { axis: chosen, asked, openFrom }) {
  const { columns, rows } = answer;
  const kinds = kindsOf(answer, shape);
  const isSeries = kinds.includes('time') && kinds.includes('number') && !kinds.includes('other');
  if (rows.length ? !isSeries : !shape.usesRange) return null;
  const empty = shape.totals.map((column) => ({ name: columns[column], column, points: new Map() }));
  const lines = rows.length ? pointsOf(answer, kinds) : empty;
  const times = [...new Set(lines?.flatMap(({ points }) => [...points.keys()]))].sort((a, b) => a - b);
  const step = stepOf(times, shape.step);
  if (!lines || !step) return null;

  const axis = axisOf(times, step, chosen, shape);
  const origin = times[0] ?? 0;
  const from = origin + Math.floor((axis.from - origin) / step) * step;
  const steps = Math.ceil((axis.to - from) / step);
  if (steps > mostSteps) return null;
  const ended = shape.usesRange ? Math.min(openFrom, asked.to) : openFrom;
  const whole = Math.max(0, Math.min(steps, Math.floor((ended - from) / step)));
  // The query has looked for events from the first to the last of these times.
  const isOpenEnded = !shape.hasOwnEnd && !shape.cutAt && !answer.partial;
  const first = shape.usesRange ? Math.min(asked.from, times[0] ?? Infinity) : origin;
  const last = Math.min(from + whole * step, isOpenEnded ? Infinity : (times.at(-1) ?? 0));
  const series = lines.slice(0, mostSeries).map(({ name, column, points }) => {
    const isTotal = step === shape.step && shape.totals.includes(column);
    const isZero = (/** @type {number} */ time) => isTotal && time >= first && time < last;
    const values = Array.from({ length: steps }, (_, at) => (isZero(from + at * step) ? 0 : null));
    /** @type {import('./plot.js').Series} */
    const line = { name, values };
    for (const [time, value] of points)
      if (value !== null) line.values[Math.round((time - from) / step)] = value;
    const own = [...points.keys()].sort((a, b) => a - b);
    return { ...line, silentFrom: silentFrom(own, step, last) };
  });
  const leftOut = lines.length - series.length;
  const silent = times.length ? silentFrom(times, step, last) : isOpenEnded ? axis.from : undefined;
  const isStartCut = shape.usesRange && from < asked.from && from + step > asked.from;
  return { from, step, whole, isStartCut, axis, series, leftOut, silentFrom: silent };
}

/** A number by which the rows are grouped, such as a status, names a line. @param {import('./api.js').Answer} answer @param {Shape} shape */
function kindsOf(answer, { keys = [], step }) {
  const kinds = answer.columns.map((name, at) => kindOf(name, answer.rows, at));
  const numbers = kinds.flatMap((kind, at) => (kind === 'number' ? at : []));
  const stated = numbers.filter((at) => keys.includes(at));
  // A subquery may have grouped the rows.
  const isAmbiguous = !stated.length && step > 0 && kinds.includes('time') && !pointsOf(answer, kinds);
  const groups = isAmbiguous ? numbers.slice(0, 1) : stated;
  return kinds.map((kind, at) => (groups.includes(at) && groups.length < numbers.length ? 'text' : kind));
}

/** @param {string} name @param {any[][]} rows @param {number} at */
function kindOf(name, rows, at) {
  const values = rows.map((row) => row[at]).filter((value) => value !== null);
  if (values.length === 0) return 'nothing';
  if (values.every(isTime) || name === 'epoch') return 'time';
  if (values.every((value) => typeof value === 'number')) return 'number';
  return values.every((value) => typeof value !== 'object') ? 'text' : 'other';
}
