// The value of an alert over time. The node runs the alert's query as of earlier times, without its threshold.

import { isSample } from './alerts.js';
import { askPart, every } from './api.js';
import { patch } from './dom.js';
import { lasting, withUnit } from './numbers.js';
import { panelFrame } from './panels.js';
import { mostSeries, plotView } from './plot.js';
import { isTime } from './series.js';
import { thresholdOf } from './threshold.js';
import { now, stepFor } from './time.js';

/** @typedef {Map<string, {value: number | null, limit: number | null}>} Sample the rows of one time, by name */

const mostSamples = 60;
/** Newer seconds may still grow. */
const lagSeconds = 6;
/** A slow query is drawn after each such time, and earlier times are given up after the second. */
const drawEveryMs = 700;
const mostMs = 20000;

/** A row is known by its labels, in the order of their texts. @param {unknown[]} labels */
const rowName = (labels) => labels.map(String).sort().join(', ');

/** @param {import('./api.js').Answer} answer @param {boolean} hasThreshold @returns {Sample} */
function sampleOf({ columns, rows }, hasThreshold) {
  const isLabel = (/** @type {unknown} */ one) =>
    typeof one === 'boolean' || (typeof one === 'string' && one !== '' && !isTime(one));
  const numberOf = (/** @type {unknown} */ one) =>
    typeof one === 'number' || typeof one === 'bigint' ? Number(one) : null;
  return new Map(
    rows.map((all) => {
      const row = all.filter((one, at) => numberOf(one) !== null || !isSample(columns[at]));
      const [value, limit] = hasThreshold
        ? row.slice(-2).map(numberOf)
        : [row.map(numberOf).find((one) => one !== null) ?? 1, null];
      return [rowName((hasThreshold ? row.slice(0, -2) : row).filter(isLabel)), { value, limit }];
    }),
  );
}

/**
 * The rows that fire or have fired, and then those that are nearest to it.
 * @param {(Sample | undefined)[]} samples the oldest first @param {string[]} fired names @param {string} valueName
 */
function linesOf(samples, fired, valueName) {
  const names = [...new Set([...fired, ...samples.toReversed().flatMap((one) => [...(one?.keys() ?? [])])])];
  const series = names.slice(0, mostSeries).map((name) => ({
    name: name || valueName,
    values: samples.map((one) => one?.get(name)?.value ?? null),
    colour: fired.includes(name) ? '--changed' : '--strike',
  }));
  const limits = samples.map((one) => one?.get(names[0])?.limit ?? null);
  // A constant also holds while there is no row.
  const known = new Set(samples.flatMap((one) => [...(one?.values() ?? [])].map(({ limit }) => limit)));
  return {
    series,
    leftOut: names.length - series.length,
    limits: known.size === 1 ? limits.fill([...known][0]) : limits,
  };
}

/**
 * @param {any} alert one with a query
 * @param {() => {span: number, labels: Record<string, string>[], moments: import('./moments.js').Moment[]}} state
 *   `labels`: of the rows that fire or have fired, the chosen one first
 * @returns {import('./panels.js').PanelView}
 */
export function valuePanel(alert, state) {
  const threshold = thresholdOf(alert.sql);
  const title = threshold ? `${threshold.name}, against its threshold` : 'The rows of the query';
  const { element, says, failed } = panelFrame('value', title);
  const plot = plotView(alert.buckets[0] ?? 'events');
  plot.element.hidden = true;
  element.append(plot.element);
  element.setAttribute('aria-busy', 'true');
  /** @type {Map<number, Sample>} */
  const samples = new Map();
  let name = threshold?.name ?? 'row';
  let spentMs = 0;
  let isPartial = false;

  /** @param {number[]} times @param {number} step */
  function draw(times, step) {
    const { labels, moments } = state();
    const fired = labels.map((one) => rowName(Object.values(one)));
    const { limits, ...lines } = linesOf(
      times.map((time) => samples.get(time)),
      fired,
      name,
    );
    plot.element.hidden = lines.series.length === 0;
    plot.show({
      ...lines,
      from: times[0] - step / 2,
      step,
      limit: threshold ? { name: `fires ${threshold.side}`, values: limits } : undefined,
      textOf: (value) => withUnit(name, value),
      // The alert may have fired since the newest time.
      moments: moments.map((one) => ({ ...one, time: Math.min(one.time, times[times.length - 1]) })),
    });
    patch(
      says,
      plot.element.hidden
        ? 'The query has no rows in this range.'
        : `The query's result every ${lasting(step)}, from the events that are stored now.`,
      spentMs > mostMs && !samples.has(times[0]) && ' Earlier times are left out, because the query is slow.',
      isPartial && ' The times with missing events are left out.',
    );
  }

  /** @param {AbortSignal} signal */
  async function read(signal) {
    const { span } = state();
    const step = stepFor(span, mostSamples);
    const last = Math.floor((now() - Math.max(lagSeconds, alert.delay_seconds ?? 0)) / step) * step;
    const times = Array.from({ length: Math.floor(span / step) }, (_, at) => last - at * step).reverse();
    for (const time of samples.keys()) if (!times.includes(time)) samples.delete(time);
    let drawnAt = Date.now();
    isPartial = false;
    for (const time of times.toReversed().filter((one) => !samples.has(one))) {
      if (spentMs > mostMs && time !== last) break;
      const began = Date.now();
      const answer = await askPart({ sql: threshold?.sql ?? alert.sql, parameters: [], as_of: time }, signal);
      if (time !== last) spentMs += Date.now() - began;
      if (answer.partial) isPartial = true;
      else samples.set(time, sampleOf(answer, threshold !== null));
      if (!threshold) name = answer.columns.find((_, at) => typeof answer.rows[0]?.[at] === 'number') ?? name;
      if (Date.now() - drawnAt < drawEveryMs) continue;
      draw(times, step);
      drawnAt = Date.now();
    }
    draw(times, step);
    element.removeAttribute('aria-busy');
  }
  return { element, close: every(3, read, failed) };
}
