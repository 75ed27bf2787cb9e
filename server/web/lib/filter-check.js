// Finds the terms of a filter that no event matches, and what may have been meant. A misspelt field would
// otherwise look like an empty time, and behind a minus like no filter at all.

import { probe } from './api.js';
import { conditionOf, whereOf } from './filter-sql.js';
import { afterField, canHave, errorOf, inQuotes, literal, parse, termsOf, writtenField } from './filter.js';
import { levels } from './levels.js';
import { among, join, levelField, sql } from './sql.js';
import { isAboutAny, unknownFieldIn } from './warnings.js';

/** @typedef {import('./filter.js').Term} Term */
/** @typedef {{term: string, warning: string | undefined, instead: {term: string, filter: string, events: number} | null}} Miss `warning`: the node's, if no event has the field */

const maxTerms = 16;

/** Other readings of a term, the likeliest first. @param {string} filter @param {Term} term @param {string[]} nearest other fields */
function readingsOf(filter, term, nearest) {
  const typed = filter.slice(term.from, term.to);
  const [name, rest] = [term.field && writtenField(term.field), afterField(filter, term)];
  const readings = nearest.filter((one) => canHave(one, '')).map((one) => writtenField(one) + rest);
  // The sign != would be lost.
  if (term.kind === 'match' && !rest.trimStart().startsWith('!')) {
    const [{ kind, text }, ...more] = term.patterns;
    if (term.field && kind === 'exact' && more.length === 0) {
      const [upper, lower] = [text.toUpperCase(), text.toLowerCase()];
      for (const cased of new Set([upper, lower, upper.slice(0, 1) + lower.slice(1)]))
        if (cased !== text) readings.push(`${name}:${literal(cased)}`);
      // The events may spell their level as a number, or in another field.
      const level = lower.length > 2 && levels.find((one) => one.startsWith(lower));
      if (level && /level|severity/i.test(term.field)) readings.push(`${levelField}:${level}`);
    }
    if (term.field && kind !== 'regex' && !/\s/.test(text) && more.length === 0)
      readings.push(`${name}:${text}*`, `${name}:*${text}*`, `${name}:${text.replace(/x+$/i, '*')}`);
    if (kind !== 'regex' && /^\/.+\/$/.test(text)) readings.push(`${name}~${text}`);
    if (term.field) readings.push(inQuotes(typed));
  }
  return readings.filter((one) => !errorOf(one));
}

/** The number of all events, and of those that meet each condition. @param {import('./sql.js').Events} range @param {import('./sql.js').Sql[]} conditions @param {AbortSignal} signal */
async function countEach(range, conditions, signal) {
  const counts = conditions.map((one) => sql`count(*) FILTER (WHERE ${one})`);
  const {
    rows,
    partial,
    warnings = [],
  } = await probe(sql`SELECT ${join([sql`count(*)`, ...counts], ', ')} ${among(range)}`, signal);
  const [all = 0, ...each] = /** @type {number[]} */ (rows[0] ?? []);
  return { all, each, partial, warnings };
}

/** @param {string} filter a valid one */
export const checkedTerms = (filter) =>
  termsOf(parse(filter))
    .map(({ term }) => term)
    .slice(0, maxTerms);

/**
 * The node's warnings about the fields of a filter that no event has; null if the range cannot tell.
 * @param {string} filter a valid one @param {import('./sql.js').Events} range @param {AbortSignal} signal
 */
export async function unknownFieldsOf(filter, range, signal) {
  const conditions = checkedTerms(filter).flatMap(({ field }) =>
    field && field !== levelField ? whereOf(`${writtenField(field)}:*`) : [],
  );
  if (conditions.length === 0) return [];
  const { all, partial, warnings } = await countEach(range, conditions, signal);
  return all === 0 || partial ? null : warnings.filter(unknownFieldIn);
}

/** The places of the terms that every event of a filter matches. @param {import('./filter.js').Filter[]} parts @returns {number[]} */
const requiredIn = (parts) =>
  parts.flatMap((one) => {
    if (one.kind === 'match' || one.kind === 'compare') return [one.from];
    return one.kind === 'and' ? requiredIn(one.parts) : [];
  });

/**
 * @param {string} filter a valid one @param {{bucket: string, from: number, to: number}} range
 * @param {AbortSignal} signal
 * @param {number} [matches] of the whole filter, if they are known; they spare a search for some terms
 * @returns {Promise<Miss[]>}
 */
export async function missesOf(filter, range, signal, matches) {
  const required = requiredIn(parse(filter));
  const terms = checkedTerms(filter).filter(({ from }) => !(matches && required.includes(from)));
  if (terms.length === 0) return [];
  // A term with a field is counted all the same, for the node's warning about that field.
  const isMissed = matches === 0 && terms.length === 1 && required.length === 1 && !terms[0].field;
  const counted = isMissed ? [] : terms.map(conditionOf);
  const { all, each, partial, warnings } = await countEach(range, counted, signal);
  const missed = terms.filter((_, at) => !each[at]);
  if (all === 0 || partial || missed.length === 0) return [];

  const reported = missed.map(({ field }) => warnings.find((one) => isAboutAny(one, [field])));
  const tried = missed.map((term, at) =>
    readingsOf(filter, term, unknownFieldIn(reported[at] ?? '')?.nearest ?? []),
  );
  const conditions = tried.flat().map((one) => join(whereOf(one), ' AND '));
  const found = conditions.length ? (await countEach(range, conditions, signal)).each : [];
  return missed.map((term, at) => {
    const counts = found.splice(0, tried[at].length);
    const best = counts.findIndex((events) => events > 0);
    const reading = tried[at][best];
    return {
      term: filter.slice(term.from, term.to),
      warning: reported[at],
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
