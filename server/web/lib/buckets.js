// What a bucket is for: events of people, the groups of a view, or the store itself.

import { call, probe } from './api.js';
import { among, name as quoted, question, sql } from './sql.js';
import { now } from './time.js';

const defining = new Set(['views', 'hooks', 'groups', 'alert-rules', 'saved-items']);
/** The cluster creates these for events. */
const builtInBuckets = new Set(['events', 'rollups', 'alert_history']);

/**
 * Dictionaries to unpack events with, ids that were seen, and definitions. With a ttl, a bucket named `groups` is a user's.
 * @param {{name: string, ttl: string, max_chunk_bytes: number}} bucket
 */
export const ofStore = ({ name, ttl, max_chunk_bytes }) =>
  name === 'dictionaries' ||
  (name === 'copy-status' && ttl === '15d') ||
  (name === 'alert-state' && ttl === '3d') ||
  /^claims-\d+s$/.test(name) ||
  (defining.has(name) && ttl === 'forever') ||
  (name === 'jobs' && max_chunk_bytes === 1048573);

/**
 * The buckets and the SELECT of the views that the user may see, and where the user is an admin.
 * @param {AbortSignal} [signal]
 * @returns {Promise<{buckets: any[], views: Map<string, string>, admin: string[]}>}
 */
export async function readBuckets(signal) {
  const [{ buckets, admin = [] }, { views }] = await Promise.all([
    call('v1/buckets', { signal }),
    call('v1/views', { signal }).catch(() => ({ views: [] })),
  ]);
  const selects = new Map(views.map((/** @type {any} */ view) => [view.name, view.sql]));
  return { buckets, views: selects, admin };
}

/** The buckets and views that a query reads. @param {string} query @returns {Promise<string[]>} */
export async function bucketsIn(query) {
  const isSource = (/** @type {string} */ name) =>
    new RegExp(`(\\bfrom|\\bjoin|,)\\s*(bucket\\.)?"?${name.replaceAll('.', '\\.')}(?![\\w.-])`, 'i').test(
      query,
    );
  /** @type {{buckets: {name: string}[]}} */
  const { buckets } = await call('v1/buckets');
  return buckets.map(({ name }) => name).filter(isSource);
}

/** The names without those of built-in buckets that have no events. @param {string[]} names @param {AbortSignal} signal */
export async function withoutUnused(names, signal) {
  const isUnused = (/** @type {string} */ bucket) =>
    builtInBuckets.has(bucket) &&
    probe(
      sql`SELECT count(*) ${among({ bucket, from: 0, to: Math.ceil(now() / 3600) * 3600 })}`,
      signal,
    ).then(
      ({ rows, partial }) => !rows[0]?.[0] && !partial,
      () => false,
    );
  const unused = await Promise.all(names.map(isUnused));
  return names.filter((_, at) => !unused[at]);
}

/** A first question to a view, over a time that fits its bins. @param {string} name @param {string} select */
export function questionTo(name, select) {
  const all = question(sql`SELECT * FROM ${quoted(name)}`).sql;
  const [, bin, time] = /\bdate_(?:bin|trunc)\s*\(([^)]*)\)\s+AS\s+("[^"]+"|\w+)/i.exec(select) ?? [];
  if (!time) return `${all} LIMIT 1000`;
  const first = /day|week|month|quarter|year/i.test(bin)
    ? "'-90d'"
    : /h(our)?s?'/i.test(bin)
      ? "'-2d'"
      : '$1';
  return `${all} WHERE ${time} >= ${first}\nORDER BY ${time} DESC LIMIT 10000`;
}
