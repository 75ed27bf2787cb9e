// Moments as lines across a chart: the events of a type that the user has picked, such as releases, and the times
// that the chart's page adds.

import { probe } from './api.js';
import { h, patch } from './dom.js';
import { among, sql } from './sql.js';
import { full, kept } from './time.js';
import { go, view } from './view.js';

/** @typedef {{time: number, text: string, until?: number}} Moment `until`: it is a span of an alert */

const mostMoments = 30;
const rereadMs = 10000;
/** A label needs about so many pixels for each character. */
const characterPixels = 6.5;

/** The type whose events are marked; '': none. The browser keeps it for links that lack it. */
export const markedType = () => view().params.get('marks') ?? kept()?.getItem('marks') ?? '';

/** @param {string} type */
export function setMarkedType(type) {
  kept()?.setItem('marks', type);
  go(view().page, { marks: type });
}

/** @param {import('./sql.js').Events} range @param {string} type @returns {Promise<Moment[]>} */
async function readMoments(range, type) {
  const { rows } = await probe(
    sql`SELECT epoch, left(coalesce(version::text, name::text, message::text, subtype), 40)
      ${among({ ...range, where: [sql`type = ${type}`] })} ORDER BY time DESC LIMIT ${mostMoments}`,
  );
  return rows.map(([time, text]) => ({ time, text: `${type} ${text ?? ''}`.trim() }));
}

/** A layer that lies over a chart. @param {string} bucket */
export function momentsView(bucket) {
  const element = h('div', { class: 'moments' });
  const type = markedType();
  /** @type {Moment[]} */
  let events = [];
  let readAt = 0;
  let shown = { from: 0, to: 0, added: /** @type {Moment[]} */ ([]) };

  function draw() {
    const { from, to, added } = shown;
    const share = (/** @type {number} */ time) => Math.max(0, Math.min(1, (time - from) / (to - from)));
    const inside = [...added, ...events]
      .filter(({ time, until = time }) => until >= from && time < to)
      .sort((a, b) => a.time - b.time);
    const width = inside.length ? element.clientWidth : 0;
    let freeFrom = 0;
    const lines = inside.map(({ time, text, until }) => {
      const [left, pixels] = [share(time) * width, (text.length + 2) * characterPixels];
      const endsHere = left + pixels > width;
      const start = endsHere ? left - pixels : left;
      const hasRoom = start >= freeFrom;
      if (hasRoom) freeFrom = start + pixels;
      const css = { left: `${100 * share(time)}%`, right: `${100 - 100 * share(until ?? time)}%` };
      return h(
        'div',
        { class: until ? 'fired' : null, css, title: `${text}, ${full(time)}` },
        h('bdi', { class: hasRoom ? endsHere && 'before' : 'unseen' }, text),
      );
    });
    patch(element, lines);
  }

  /** @param {number} from @param {number} to @param {Moment[]} [added] */
  function show(from, to, added = []) {
    const hasGrown = from < shown.from;
    shown = { from, to, added };
    draw();
    if (!type || (!hasGrown && Date.now() - readAt < rereadMs)) return;
    readAt = Date.now();
    readMoments({ bucket, from, to }, type).then(
      (found) => {
        events = found;
        draw();
      },
      () => {}, // the chart's own query reports a failure
    );
  }
  return { element, show };
}
