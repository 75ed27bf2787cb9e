// Finds the terms of a filter that no event matches, and what may have been meant. A misspelt field would
// otherwise look like an empty time, and behind a minus like no filter at all.

import { ask } from './api.js';
import { nearestField } from './completion.js';
import { conditionOf, whereOf } from './filter-sql.js';
import { errorOf, inQuotes, literal, parse, termsOf } from './filter.js';
import { errorsFilter } from './news.js';
import { among, join, sql } from './sql.js';

/** @typedef {import('./filter.js').Term} Term */
/** @typedef {{term: string, lacks: string | null, instead: {term: string, filter: string, events: number} | null}} Miss `lacks`: a field that no event has */

const maxTerms = 16;

/** Other readings of a term, the likeliest first. @param {string} filter @param {Term} term @param {string[]} fields */
export function readingsOf(filter, term, fields) {
  const typed = filter.slice(term.from, term.to);
  const readings = [];
  const near = term.field && nearestField(fields, term.field);
  if (near) readings.push(near + typed.slice(term.field.length));
  // The sign != would be lost.
  if (term.kind === 'match' && !typed.slice(term.field.length).trimStart().startsWith('!')) {
    const [{ kind, text }, ...more] = term.patterns;
    if (term.field && kind === 'exact' && more.length === 0) {
      const [upper, lower] = [text.toUpperCase(), text.toLowerCase()];
      for (const cased of new Set([upper, lower, upper.slice(0, 1) + lower.slice(1)]))
        if (cased !== text) readings.push(`${term.field}:${literal(cased)}`);
    }
    if (term.field && kind !== 'regex' && !/\s/.test(text) && more.length === 0)
      readings.push(
        `${term.field}:${text}*`,
        `${term.field}:*${text}*`,
        `${term.field}:${text.replace(/x+$/i, '*')}`,
      );
    if (kind !== 'regex' && /^\/.+\/$/.test(text)) readings.push(`${term.field}~${text}`);
    if (term.field) readings.push(inQuotes(typed));
  }
  return readings.filter((one) => !errorOf(one));
}

/** The number of all events, and of those that meet each condition. @param {import('./sql.js').Events} range @param {import('./sql.js').Sql[]} conditions @param {AbortSignal} signal */
async function countEach(range, conditions, signal) {
  const counts = conditions.map((one) => sql`count(*) FILTER (WHERE ${one})`);
  const { rows, partial } = await ask(
    sql`SELECT ${join([sql`count(*)`, ...counts], ', ')} ${among(range)}`,
    signal,
  );
  const [all = 0, ...each] = /** @type {number[]} */ (rows[0] ?? []);
  return { all, each, partial };
}

/**
 * @param {string} filter a valid one @param {{bucket: string, from: number, to: number}} range
 * @param {import('./vocabulary.js').Vocabulary} vocabulary @param {AbortSignal} signal
 * @returns {Promise<Miss[]>}
 */
export async function missesOf(filter, range, vocabulary, signal) {
  // The page's own filter for errors names more fields than most events have.
  const own = filter.indexOf(errorsFilter);
  const terms = termsOf(parse(filter))
    .map(({ term }) => term)
    .filter(({ from }) => own < 0 || from < own || from >= own + errorsFilter.length)
    .slice(0, maxTerms);
  if (terms.length === 0) return [];
  const { all, each, partial } = await countEach(range, terms.map(conditionOf), signal);
  const missed = terms.filter((_, at) => each[at] === 0);
  if (all === 0 || partial || missed.length === 0) return [];

  const fields = await vocabulary.fields();
  const tried = missed.map((term) => [
    term.field ? `${term.field}:*` : '*',
    ...readingsOf(filter, term, fields),
  ]);
  const conditions = tried.flat().map((one) => join(whereOf(one), ' AND '));
  const { each: found } = await countEach(range, conditions, signal);
  return missed.map((term, at) => {
    const [withField, ...counts] = found.splice(0, tried[at].length);
    const best = counts.findIndex((events) => events > 0);
    const reading = tried[at][best + 1];
    return {
      term: filter.slice(term.from, term.to),
      lacks: withField === 0 ? term.field : null,
      instead:
        best < 0
          ? null
          : {
              term: reading,
              filter: filter.slice(0, term.from) + reading + filter.slice(term.to),
              events: counts[best],
            },
    };
  });
}
