// What a bucket is for: events of people, the groups of a view, or the store itself.

import { ask, call } from './api.js';
import { name as quoted, question, sql } from './sql.js';

const own = new Set(['dictionaries', 'views', 'hooks', 'groups']);

/** Dictionaries to unpack events with, ids that were seen, and definitions. @param {string} name */
export const ofStore = (name) => own.has(name) || name.startsWith('claims-');

/**
 * All buckets, and the SELECT of those that are views. Who may not read the definitions knows of no views.
 * @param {AbortSignal} [signal]
 * @returns {Promise<{buckets: any[], views: Map<string, string>}>}
 */
export async function readBuckets(signal) {
  const { buckets } = await call('v1/buckets', { signal });
  const defined = buckets.some((/** @type {any} */ { name }) => name === 'views')
    ? await ask(sql`SELECT name, sql FROM views WHERE epoch = 0 AND type = 'view'`, signal).catch(() => null)
    : null;
  return { buckets, views: new Map(defined?.rows.map(([name, select]) => [name, select])) };
}

/** A first question to a view, over a time that fits its bins. @param {string} name @param {string} select */
export function questionTo(name, select) {
  const all = question(sql`SELECT * FROM ${quoted(name)}`).sql;
  const [, bin, time] = /\bdate_(?:bin|trunc)\s*\(([^)]*)\)\s+AS\s+("[^"]+"|\w+)/i.exec(select) ?? [];
  if (!time) return `${all} LIMIT 1000`;
  const first = /day|week|month|quarter|year/i.test(bin) ? "'-90d'" : /h(our)?s?'/i.test(bin) ? "'-2d'" : '$1';
  return `${all} WHERE ${time} >= ${first}\nORDER BY ${time} DESC LIMIT 10000`;
}
