// What a filter means in SQL. A term about a field that an event lacks is false, and its negation is true. Pure.

import { parse } from './filter.js';
import { anyElement, field, join, levelField, sql, text, written } from './sql.js';

/** @typedef {import('./sql.js').Sql} Sql */
/** @typedef {import('./filter.js').Pattern} Pattern */

const signs = { '<': sql`<`, '<=': sql`<=`, '>': sql`>`, '>=': sql`>=` };

/** A pattern of LIKE that matches only this. @param {string} value */
export const escapedLike = (value) => value.replace(/[\\%_]/g, '\\$&');

/** @param {Pattern} pattern */
const piecesOf = ({ kind, text }) => (kind === 'wildcard' ? text.split('*') : [text]);

/** @param {Sql} subject @param {Pattern & {kind: 'regex'}} pattern */
const searched = (subject, { text, ignoresCase }) =>
  ignoresCase ? sql`${subject} ~* ${text}` : sql`${subject} ~ ${text}`;

/** A regular expression that matches this text. @param {string} text */
export const escapedRegex = (text) => text.replace(/[\\^$.*+?()[\]{}|/]/g, '\\$&');

/** Rows hide colour codes, which stand around words. `carillon read --grep` has the same rule. */
const colourCodes = '([[:cntrl:]]\\[[0-9;]*m)*';
const wordBorder = /(?<=[ :="[\]()])|(?=[ :="[\]()])/;
const longestColoured = 200;

/** Anywhere in the event, whose strings the node decodes. @param {Pattern} pattern */
function anywhere(pattern) {
  if (pattern.kind === 'regex') return searched(sql`event::text`, pattern);
  const pieces = piecesOf(pattern).map(escapedLike);
  const plain = sql`event::text ILIKE ${`%${pieces.join('%')}%`}`;
  if (pattern.kind !== 'exact' || !pattern.text.includes(' ') || pattern.text.length > longestColoured)
    return plain;
  const words = pattern.text.split(wordBorder);
  return sql`(${plain} OR event::text ~* ${words.map(escapedRegex).join(colourCodes)})`;
}

/** Adds the level that a row prints as this value. The value stays, for an event's own `_level`. @param {Pattern} pattern @returns {Pattern[]} */
function withPrintedLevel(pattern) {
  const text = pattern.text.toLowerCase().replace(/^warn$/, 'warning');
  return pattern.kind === 'exact' && text !== pattern.text ? [pattern, { kind: 'exact', text }] : [pattern];
}

/** @param {Sql[]} pieces */
const anyOf = (pieces) => (pieces.length === 1 ? pieces[0] : sql`(${join(pieces, ' OR ')})`);

/** @param {Sql} subject @param {Pattern[]} patterns */
function matchesAny(subject, patterns) {
  const exact = patterns.filter(({ kind }) => kind === 'exact').map((one) => sql`${one.text}`);
  const pieces = patterns.flatMap((one) => {
    if (one.kind === 'exact') return [];
    if (one.kind === 'regex') return searched(subject, one);
    return sql`${subject} ILIKE ${piecesOf(one).map(escapedLike).join('%')}`;
  });
  if (exact.length === 1) pieces.unshift(sql`${subject} = ${exact[0]}`);
  if (exact.length > 1) pieces.unshift(sql`${subject} IN (${join(exact, ', ')})`);
  return anyOf(pieces);
}

const fraction = /^-?\d+(\.\d+|(\.\d+)?e[+-]\d+)$/i;
/** Patterns that may spell the JSON of a whole array, as the name of a chart's row does. */
const spellsArray = { exact: /^\[/, wildcard: /^\[|"/, regex: /\\\[|"/ };

/** @param {string} path @param {Pattern[]} patterns */
export function inField(path, patterns) {
  if (patterns.some((one) => one.kind === 'wildcard' && one.text === '*'))
    return sql`${field(path)} IS NOT NULL`;
  // As a number, a fraction has several spellings. As a string, 1.10 is not 1.1.
  const fractions = patterns.filter((one) => one.kind === 'exact' && fraction.test(one.text));
  const inElement = anyElement(path, (place) =>
    anyOf([
      matchesAny(place.text, patterns),
      ...fractions.map(
        (one) => sql`(jsonb_typeof(${place.value}) = 'number' AND ${place.value} = ${one.text}::numeric)`,
      ),
    ]),
  );
  const whole = patterns.filter((one) => spellsArray[one.kind].test(one.text));
  return whole.length ? anyOf([inElement, matchesAny(text(path), whole)]) : inElement;
}

/** A condition that can stand beside AND and OR as it is. @param {import('./filter.js').Filter} filter @returns {Sql} */
export function conditionOf(filter) {
  switch (filter.kind) {
    case 'match':
      if (filter.field === levelField) return inField(levelField, filter.patterns.flatMap(withPrintedLevel));
      return filter.field ? inField(filter.field, filter.patterns) : anywhere(filter.patterns[0]);
    case 'compare':
      return anyElement(filter.field, ({ value }) => sql`${value} ${signs[filter.sign]} ${filter.value}`);
    case 'not':
      return sql`(${conditionOf(filter.part)}) IS NOT TRUE`;
    case 'or':
      return anyOf(filter.parts.map(conditionOf));
    case 'and':
      return filter.parts.length === 1
        ? conditionOf(filter.parts[0])
        : sql`(${join(filter.parts.map(conditionOf), ' AND ')})`;
  }
}

/** The conditions that an event must meet; none for an empty filter. Throws a FilterError. @param {string} filter */
export const whereOf = (filter) => parse(filter).map(conditionOf);

/** The same as one text with its values in it; '' for an empty filter. @param {string} filter */
export const writtenWhere = (filter) => written(join(whereOf(filter), ' AND '));
