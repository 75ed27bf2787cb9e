// The spans and log lines of one trace, as a tree. Pure.

import { parse } from './filter.js';
import { durationField, traceField } from './sql.js';

/** @typedef {import('./events.js').Read} Read */
/** @typedef {{depth: number, start: number, ms: number | null}} TracePlace `start`: milliseconds into the trace; `ms` is null for a log line */
/**
 * @typedef {object} Trace
 * @property {Map<Read, TracePlace>} places in the order of the tree
 * @property {number} from its first second @property {number} ms @property {number} spans
 * @property {number} orphans spans whose parent is missing
 */

/** The id of a trace, if a filter asks for nothing else; otherwise ''. @param {string} filter a valid one */
export function traceIdIn(filter) {
  const [term, ...others] = parse(filter);
  const text =
    term?.kind === 'match' && others.length === 0 && term.patterns.length === 1 && term.patterns[0].text;
  return text && /^([0-9a-f]{16}){1,2}$/i.test(text) ? text.toLowerCase() : '';
}

/** @param {Read} read */
export const isSpan = ({ event }) => typeof event?.span_kind === 'string';

/** Why a span has failed: its status message, or else its last exception; '': it names no reason. @param {Read} read */
export function failureOf(read) {
  if (!isSpan(read) || read.event.span_status !== 'error') return '';
  const { status_message: message, events } = read.event;
  const thrown = Array.isArray(events)
    ? events.findLast((one) => one?.name === 'exception')?.attributes
    : null;
  return String(message ?? thrown?.['exception.message'] ?? thrown?.['exception.type'] ?? '');
}

/** `time` has only milliseconds. @param {Read} read */
const exactTime = ({ time, cursor }) =>
  cursor ? Math.floor(time) + Number(/\.\d+/.exec(cursor.at)?.[0] ?? 0) : time;

/** The id of the span to which an event belongs. @param {Read} read */
const parentIdOf = (read) =>
  isSpan(read)
    ? read.event.parent_span_id
    : (read.event?.span_id ?? read.event?.spanId ?? read.event?.span?.id);

/** @param {Read[]} reads with their log columns @param {string} id @returns {Trace | null} null: none is a span of this trace */
export function traceOf(reads, id) {
  const sorted = reads.toSorted(
    (a, b) => exactTime(a) - exactTime(b) || Number(isSpan(a)) - Number(isSpan(b)),
  );
  const spans = sorted.filter(isSpan);
  if (!spans.some(({ columns }) => String(columns?.[traceField]).toLowerCase() === id)) return null;
  const byId = new Map(spans.filter(({ event }) => event.span_id).map((one) => [one.event.span_id, one]));
  /** @type {Map<Read | undefined, Read[]>} */
  const children = new Map([undefined, ...spans].map((one) => [one, []]));
  for (const read of sorted) children.get(byId.get(parentIdOf(read)))?.push(read);

  const from = exactTime(sorted[0]);
  /** @type {Trace['places']} */
  const places = new Map();
  /** @param {Read} read @param {number} depth */
  function place(read, depth) {
    if (places.has(read)) return;
    const ms = isSpan(read) ? Math.max(0, Number(read.columns?.[durationField]) || 0) : null;
    places.set(read, { depth, start: 1000 * (exactTime(read) - from), ms });
    for (const child of children.get(read) ?? []) place(child, depth + 1);
  }
  const roots = children.get(undefined) ?? [];
  // No root leads to spans that are their own ancestors.
  for (const read of [...roots, ...sorted]) place(read, 0);
  const ms = Math.max(...[...places.values()].map((one) => one.start + (one.ms ?? 0)));
  return { places, from, ms, spans: spans.length, orphans: roots.filter(isSpan).filter(parentIdOf).length };
}
