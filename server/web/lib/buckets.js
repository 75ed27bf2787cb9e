// What a bucket is for: events of people, the groups of a view, or the store itself.

import { call } from './api.js';
import { name as quoted, question, sql } from './sql.js';

const defining = new Set(['views', 'hooks', 'groups', 'alert-rules', 'saved-items']);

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
 * All buckets, and the SELECT of the views that the user may see.
 * @param {AbortSignal} [signal]
 * @returns {Promise<{buckets: any[], views: Map<string, string>}>}
 */
export async function readBuckets(signal) {
  const [{ buckets }, { views }] = await Promise.all([
    call('v1/buckets', { signal }),
    call('v1/views', { signal }).catch(() => ({ views: [] })),
  ]);
  return { buckets, views: new Map(views.map((/** @type {any} */ view) => [view.name, view.sql])) };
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
