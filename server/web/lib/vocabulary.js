// The fields and values that the events of a bucket have, for suggestions.

import { probe } from './api.js';
import { readEvents } from './events.js';
import { escapedLike } from './filter-sql.js';
import { canHave } from './filter.js';
import { levels } from './levels.js';
import { elementTexts, fieldsOf } from './sample.js';
import { among, anyElement, field as fieldIn, levelField, sql, text } from './sql.js';

/** Suggestions read no more than the end of a long range. */
const maxSeconds = 3600;
const sampled = 400;
const maxValues = 8;
const maxTypes = 30;
const longestValue = 200;
/** The elements of arrays come from so many of the commonest arrays, each with at most so many characters. */
const maxArrays = 50;
const longestArray = 4000;

/** @typedef {ReturnType<typeof vocabularyOf>} Vocabulary */

/** @param {string} bucket @param {() => {from: number, to: number}} range */
export function vocabularyOf(bucket, range) {
  const recent = () => {
    const { from, to } = range();
    return { bucket, from: Math.max(from, to - maxSeconds), to };
  };
  /** @type {Promise<string[]> | null} */
  let known = null;

  async function readFields() {
    const { events } = await readEvents(recent(), 'random()', sampled);
    const fields = fieldsOf(events.map(({ event }) => event).filter(Boolean)).sort(
      (a, b) => b.count - a.count,
    );
    const names = fields.map(({ name }) => name).filter((name) => canHave(name, ''));
    return [...new Set(['type', 'subtype', ...names, levelField, 'dc', 'cell'])];
  }

  return {
    /** The commonest first, from a sample. None if the node does not answer: the page reports that. */
    fields: () =>
      (known ??= readFields().catch(() => {
        known = null;
        return [];
      })),

    /** The types of events, the rarest first. None if the node does not answer. @returns {Promise<string[]>} */
    rareTypes: () =>
      probe(
        sql`SELECT type ${among({ bucket, ...range() })} GROUP BY 1 ORDER BY count(*) LIMIT ${maxTypes}`,
      ).then(
        ({ rows }) => rows.flat(),
        () => [],
      ),

    /** The commonest values that contain `part`. @param {string} field @param {string} part @param {AbortSignal} signal @returns {Promise<string[]>} */
    async values(field, part, signal) {
      if (field === levelField) return levels.filter((one) => one.includes(part.toLowerCase()));
      const value = text(field);
      const fits = (/** @type {import('./sql.js').Place} */ { text }) =>
        sql`(${text} ILIKE ${`%${escapedLike(part)}%`} AND length(${text}) <= ${longestValue})`;
      const where = [anyElement(field, fits), sql`length(${value}) <= ${longestArray}`];
      const { rows } = await probe(
        sql`SELECT ${value} AS spelling, ${fieldIn(field)} AS value, count(*) ${among({ ...recent(), where })}
          GROUP BY 1, 2 ORDER BY 3 DESC, 1 LIMIT ${maxArrays}`,
        signal,
      );
      return commonest(rows, part);
    },
  };
}

/** @param {any[][]} rows each a value as text, the value, and its count @param {string} part of the wanted elements */
function commonest(rows, part) {
  const fits = (/** @type {string} */ one) =>
    one.length <= longestValue && one.toLowerCase().includes(part.toLowerCase());
  /** @type {Map<string, number>} */
  const counts = new Map();
  for (const [spelling, value, events] of rows)
    for (const one of Array.isArray(value) ? elementTexts(value).filter(fits) : [spelling])
      counts.set(one, (counts.get(one) ?? 0) + events);
  return [...counts]
    .sort((a, b) => b[1] - a[1])
    .slice(0, maxValues)
    .map(([one]) => one);
}
