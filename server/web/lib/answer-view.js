// The answer to a query as Query and the boards show it: its lines or its one number, and its table.

import { answerTable, largeNumber } from './answer-table.js';
import { ask } from './api.js';
import { bucketsIn } from './buckets.js';
import { stepsOf } from './chart.js';
import { h, patch } from './dom.js';
import { awaitedFrom, queryLateness } from './lateness.js';
import { count } from './numbers.js';
import { plotView } from './plot.js';
import { shapeOf } from './query-shape.js';
import { seriesOf } from './series.js';
import { hasParameter } from './sql-text.js';
import { now, stepFor } from './time.js';
import { bucketOf, view } from './view.js';
import { openFrom } from './writers.js';

/** The chart of a panel has at most so many bars. Lines are drawn over the same time. */
export const barsOfPanel = 120;

/** A query with $3 begins with a whole step. @param {import('./view.js').Range} range @param {string} sql */
function askedOf({ from, to, span }, sql) {
  const step = stepFor(span, 200);
  const unit = hasParameter(sql, '$3') ? step : 1;
  return { from: Math.floor(from / unit) * unit, to: Math.ceil(to), step };
}

/** $1, $2, and $3. @param {import('./view.js').Range} range @param {string} sql */
export function parametersOf(range, sql) {
  const { from, to, step } = askedOf(range, sql);
  return [...[from, to].map((time) => new Date(time * 1000).toISOString()), `${step} s`];
}

/** @typedef {import('./api.js').Answer & {openFrom: number}} Result */

/** Runs a query that somebody has written. @param {string} sql @param {import('./view.js').Range} range @param {AbortSignal} signal @returns {Promise<Result>} */
export async function askOver(sql, range, signal) {
  const answer = await ask({ sql, parameters: parametersOf(range, sql) }, signal);
  // A table that is no bucket is a type of `events`.
  const buckets = () => bucketsIn(sql).then((named) => (named.length ? named : ['events']));
  const result = { ...answer, openFrom: await openFrom(answer, Infinity, buckets) };
  signal.throwIfAborted();
  return result;
}

/** @param {string} label of the table @param {boolean} [brief] lines need no table */
export function answerView(label, brief = false) {
  const remarks = h('p', { class: 'remark' });
  const plot = plotView(bucketOf(view().params));
  plot.element.hidden = true;
  const table = h('div', { class: 'wide answer', tabindex: 0, role: 'region', 'aria-label': label });
  let drawLines = () => {};
  const latenessOf = queryLateness(() => drawLines());

  /** @param {Result} answer @param {string} sql its query @param {import('./view.js').Range} range */
  function show(answer, sql, range) {
    const asked = askedOf(range, sql);
    const shape = shapeOf(sql, answer, asked.step);
    const estimated = (answer.estimated_columns ?? []).map((at) => answer.columns[at]);
    patch(
      remarks,
      estimated.length > 0 && `Estimated: ${estimated.join(', ')}. `,
      shape.cutAt > 1 && `The result ends at its LIMIT of ${count(shape.cutAt)} rows.`,
    );
    const axis = stepsOf(range, { bars: barsOfPanel });
    const lines = seriesOf(answer, shape, { axis, asked, openFrom: answer.openFrom });
    plot.element.hidden = !lines;
    const readAt = now();
    drawLines = () => {
      if (!lines) return;
      const awaited = range.live ? awaitedFrom(readAt, latenessOf(sql)) : Infinity;
      const late = awaited < answer.openFrom && seriesOf(answer, shape, { axis, asked, openFrom: awaited });
      plot.show(late || lines);
    };
    drawLines();
    table.hidden = brief && Boolean(lines);
    // Not patched: a folded value holds its own content.
    if (!table.hidden && !(brief && table.querySelector('details[open]')))
      table.replaceChildren(largeNumber(answer) ?? answerTable(answer));
  }
  return { elements: [plot.element, table, remarks], show };
}
