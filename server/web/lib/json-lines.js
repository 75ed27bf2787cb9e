// Log lines that are JSON within a string, as Loki's protocol and Docker's drivers deliver them. A filter that looks
// into them costs more, and gets no warning of a misspelt field. So it does that only in a bucket that has them.

import { probe } from './api.js';
import { whereOf } from './filter-sql.js';
import { errorOf, having, wanted } from './filter.js';
import { jsonLineOf, lineFields } from './json.js';
import { knowLineFields } from './log-columns.js';
import { among, isJsonLineIn, join, name, setJsonLineFields, sql } from './sql.js';
import { bucketOf, rangeOf, refresh } from './view.js';

/** The fields that hold such lines, by bucket. @type {Map<string, string[]>} */
const found = new Map();
/** The ranges that were searched, by bucket and type. @type {Map<string, {from: number, to: number}>} */
const searched = new Map();
/** Events may come so late. */
const lateSeconds = 60;

/** Precedes the queries of a page. @param {string | null} bucket null: the page may show any */
export function useJsonLinesOf(bucket) {
  const names = bucket === null ? [...found.values()].flat() : (found.get(bucket) ?? []);
  setJsonLineFields(lineFields().filter((one) => names.includes(one)));
}

/** Opens the page anew if one of the fields is new. @param {string} bucket @param {string[]} names */
function add(bucket, names) {
  const known = found.get(bucket) ?? [];
  if (names.every((one) => known.includes(one))) return;
  found.set(bucket, [...new Set([...known, ...names])]);
  refresh();
}

/** Takes note of such lines among events that a page has read. @param {string} bucket @param {import('./events.js').Read[]} reads */
export const noteJsonLines = (bucket, reads) =>
  add(
    bucket,
    reads.flatMap(({ event }) => jsonLineOf(event)?.[0] ?? []),
  );

/** Looks for such lines among the events of a page or a panel. @param {URLSearchParams} params */
export async function findJsonLines(params) {
  const [bucket, filter, { from, to }] = [bucketOf(params), params.get('q') ?? '', rangeOf(params)];
  await knowLineFields();
  if (errorOf(filter) || lineFields().length === 0) return;
  const type = wanted(filter, 'type');
  const key = JSON.stringify([bucket, type]);
  const old = searched.get(key);
  const continues = old && old.from <= from && from <= old.to;
  const start = continues ? Math.max(from, old.to - lateSeconds) : from;
  if (start >= to) return;
  const where = [...whereOf(type === undefined ? '' : having('', 'type', type)), isJsonLineIn(lineFields())];
  // An object looks the same as a string of JSON, once it is text.
  const names = lineFields().map(
    (one) => sql`CASE WHEN jsonb_typeof(event.${name(one)}) = 'string' THEN ${one}
      WHEN event.${name(one)} IS NOT NULL THEN '' END`,
  );
  // The page's own query reports a failure.
  const answer = await probe(
    sql`SELECT coalesce(${join(names, ', ')}) ${among({ bucket, from: start, to, where })} GROUP BY 1`,
  ).catch(() => null);
  if (!answer) return;
  if (!answer.partial) searched.set(key, { from: continues ? old.from : from, to });
  add(bucket, answer.rows.flat().filter(Boolean));
}
