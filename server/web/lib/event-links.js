// Where an open event leads: to its trace, to its neighbours, and to its second.

import { h } from './dom.js';
import { canHave, having, inQuotes, literal } from './filter.js';
import { leavesOf } from './sample.js';
import { traceField } from './sql.js';
import { start, view } from './view.js';

/** How far from an event its trace and its neighbours are looked for. */
const nearSeconds = 3600;
/** A shorter id, such as a counter of requests, would be found inside other values. */
const shortestUniqueId = 8;

const shipper = '((resource|labels|kubernetes|k8s)\\.)*_?';
/** An event's source is the first field of each of these kinds. `req.headers.host` is not one. */
const sourceNames = [
  new RegExp(`^${shipper}pod([._]?name)?$`),
  new RegExp(`^${shipper}container([._]?name)?$`),
  new RegExp(`^${shipper}(host([._]?name)?|instance)$`, 'i'),
  /^(_file|labels\.filename|(attributes\.)?log\.file\.(path|name))$/,
];

/** The filter for the events of the same pod, container, host, and file; '': the event names none. @param {any} event */
export function sourceFilterOf(event) {
  const fields = leavesOf(event).filter(([name, value]) => typeof value === 'string' && canHave(name, value));
  return sourceNames
    .flatMap((pattern) => fields.filter(([name]) => pattern.test(name)).slice(0, 1))
    .map(([name, value]) => `${name}:${literal(value)}`)
    .join(' ');
}

/** The filter for the events that have a trace id in any field. @param {string} id @param {any} event that has it */
export const traceFilterOf = (id, event) =>
  id.length < shortestUniqueId ? having(sourceFilterOf(event), traceField, id) : inQuotes(id);

/**
 * @param {import('./events.js').Read} read @param {any} event @param {string | null} traceId
 * @param {string} [bucket] if it is not the page's
 */
export function eventLinks({ time, cursor }, event, traceId, bucket) {
  const second = Math.floor(time);
  /** @type {import('./view.js').Changes} */
  const inBucket = bucket ? { bucket } : {};
  const near = {
    ...inBucket,
    from: second - nearSeconds,
    to: second + nearSeconds,
    columns: view().params.get('columns'),
  };
  const around = cursor ? `${cursor.at},${cursor.rank}` : new Date(Math.round(time * 1000)).toISOString();
  const trace = traceId && canHave(traceField, traceId) && traceFilterOf(traceId, event);
  return [
    trace && h('a', { href: start('search', { ...near, q: trace, order: 'oldest' }) }, 'Its trace'),
    h('a', { href: start('search', { ...near, q: sourceFilterOf(event), around }) }, 'Events around it'),
    h('a', { href: start('time', { ...inBucket, second }) }, 'Its second'),
  ];
}
