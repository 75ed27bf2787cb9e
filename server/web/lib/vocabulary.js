// The fields and values that the events of a bucket have, for suggestions.

import { ask } from './api.js';
import { readEvents } from './events.js';
import { escapedLike } from './filter-sql.js';
import { canHave } from './filter.js';
import { fieldsOf } from './sample.js';
import { among, sql, text } from './sql.js';

/** Suggestions read no more than the end of a long range. */
const maxSeconds = 3600;
const sampled = 400;
const maxValues = 8;
const longestValue = 200;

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
    return [...new Set(['type', 'subtype', ...names, 'dc', 'cell'])];
  }

  return {
    /** The commonest first, from a sample. None if the node does not answer: the page reports that. */
    fields: () =>
      (known ??= readFields().catch(() => {
        known = null;
        return [];
      })),

    /** The commonest values that contain `part`. @param {string} field @param {string} part @param {AbortSignal} signal @returns {Promise<string[]>} */
    async values(field, part, signal) {
      const value = text(field);
      const where = [
        sql`${value} ILIKE ${`%${escapedLike(part)}%`}`,
        sql`length(${value}) <= ${longestValue}`,
      ];
      const { rows } = await ask(
        sql`SELECT ${value} AS value, count(*) ${among({ ...recent(), where })} GROUP BY 1 ORDER BY 2 DESC, 1 LIMIT ${maxValues}`,
        signal,
      );
      return rows.map(([one]) => one);
    },
  };
}
