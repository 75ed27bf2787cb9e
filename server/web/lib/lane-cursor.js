// The cursor over the rows of a chart. A pointer or the keys move it in time, and select a range.

import { h } from './dom.js';
import { second, when } from './time.js';

/** @typedef {import('./lanes.js').Lanes} Lanes */

/** A screen reader hears of the first lanes, among which are those that changed. */
const mostRead = 4;

/** Steps by key. @type {Record<string, number>} */
const moves = { ArrowLeft: -1, ArrowRight: 1, PageUp: -10, PageDown: 10, Home: -1e9, End: 1e9 };

/** @param {Lanes | null} model */
export const stepsIn = (model) => model?.lanes[0]?.values.length ?? 0;

/**
 * @param {Record<'zoom' | 'select', (from: number, to: number) => void>} act
 * @param {(step: number | null) => void} moved gets the step under the cursor
 */
export function laneCursor(act, moved) {
  /** @type {Lanes | null} */
  let model = null;
  /** @type {number | null} */
  let cursor = null;
  /** @type {number | null} where a selection began */
  let anchor = null;
  const { element: over, drawCursor, drawRange } = overlay();

  /** @param {number | null} place of a step */
  function point(place) {
    cursor = place === null || !model ? null : Math.max(0, Math.min(stepsIn(model) - 1, place));
    if (cursor === null) anchor = null;
    if (model) drawCursor(model, cursor, anchor);
    moved(cursor);
  }

  function choose() {
    if (!model || cursor === null) return;
    const isRange = anchor !== null && anchor !== cursor;
    const [first, last] = isRange
      ? [Math.min(cursor, anchor ?? 0), Math.max(cursor, anchor ?? 0)]
      : [cursor - 10, cursor + 10];
    const { from, step } = model;
    point(null);
    act[isRange ? 'select' : 'zoom'](from + Math.max(0, first) * step, from + (last + 1) * step);
  }

  over.onkeydown = (event) => {
    const move = moves[event.key];
    if (move) {
      const at = cursor ?? (model ? model.whole : 0);
      if (!event.shiftKey) anchor = null;
      else anchor ??= at;
      point(at + move);
    } else if (event.key === 'Enter') choose();
    else if (event.key === 'Escape') point(null);
    else return;
    event.preventDefault();
  };
  over.onblur = () => point(null);

  const placeOf = (/** @type {PointerEvent} */ event) => {
    const box = over.getBoundingClientRect();
    return Math.floor(((event.clientX - box.left) / box.width) * stepsIn(model));
  };
  over.addEventListener('pointermove', (event) => point(placeOf(event)));
  over.addEventListener('pointerleave', () => anchor === null && point(null));
  over.addEventListener('pointerdown', (event) => {
    anchor = placeOf(event);
    over.setPointerCapture(event.pointerId);
  });
  over.addEventListener('pointercancel', () => point(null));
  over.addEventListener('pointerup', (event) => {
    const dragged = anchor !== null && anchor !== cursor;
    anchor = dragged ? anchor : null;
    if (dragged) choose();
    // A finger only looks; a click goes into the row.
    else if (event.pointerType === 'mouse' && model) {
      const box = over.getBoundingClientRect();
      const lane = model.lanes[Math.floor(((event.clientY - box.top) / box.height) * model.lanes.length)];
      if (lane) location.hash = lane.href;
    }
  });

  /** @param {Lanes} next */
  function show(next) {
    model = next;
    drawRange(next);
    point(cursor);
  }
  return { element: over, show };
}

/** The elements of the cursor, of the range that is being dragged, and of the selection. */
function overlay() {
  const line = h('div', { class: 'cursor', hidden: true });
  const band = h('div', { class: 'band', hidden: true });
  const selected = h('div', { class: 'band selected', hidden: true });
  const over = h(
    'div',
    {
      class: 'over',
      tabindex: 0,
      role: 'slider',
      'aria-label': 'Time',
      'aria-valuenow': 0,
      'aria-description':
        'Arrow keys move in time, and with Shift they select. Enter takes the selection, or zooms in.',
    },
    selected,
    band,
    line,
  );

  /** @param {Lanes} model @param {number | null} cursor @param {number | null} anchor */
  function drawCursor(model, cursor, anchor) {
    line.hidden = cursor === null;
    band.hidden = anchor === null || anchor === cursor;
    if (cursor === null) return;
    const { from, step, lanes } = model;
    const all = stepsIn(model);
    line.style.left = `${(100 * (cursor + 0.5)) / all}%`;
    line.dataset.time = when(from + cursor * step);
    line.classList.toggle('late', cursor > all / 2);
    const [first, last] = [Math.min(cursor, anchor ?? cursor), Math.max(cursor, anchor ?? cursor) + 1];
    band.style.left = `${(100 * first) / all}%`;
    band.style.width = `${(100 * (last - first)) / all}%`;
    const read = lanes.slice(0, mostRead).map(({ name, measure, values, textOf }) => {
      const level = values[cursor];
      return `${name} ${measure === 'count' ? 'rate' : measure} ${level === null ? 'unknown' : textOf(level)}`;
    });
    over.setAttribute('aria-valuetext', `${second(from + cursor * step)}: ${read.join(', ')}`);
    over.setAttribute('aria-valuenow', String(from + cursor * step));
  }

  /** @param {Lanes} model */
  function drawRange(model) {
    const share = (/** @type {number} */ time) =>
      100 * Math.max(0, Math.min(1, (time - model.from) / (stepsIn(model) * model.step)));
    selected.hidden = !model.selection;
    if (model.selection)
      selected.style.inset = `0 ${100 - share(model.selection.to)}% 0 ${share(model.selection.from)}%`;
    over.setAttribute('aria-valuemin', String(model.from));
    over.setAttribute('aria-valuemax', String(model.from + stepsIn(model) * model.step));
  }
  return { element: over, drawCursor, drawRange };
}
