// From the query of an alert to one that returns its value and its threshold, also while it does not fire. Pure.

import { pieceOf, slice, split } from './sql-text.js';

/**
 * @typedef {object} Threshold
 * @property {string} sql its last two columns are the value and the threshold
 * @property {string} name of the value @property {'above' | 'below' | 'at'} side where the alert fires
 * @property {string} limit as the query writes it
 */
/** @typedef {import('./sql-text.js').Piece} Piece */

/** The rows that are nearest to firing. */
const mostRows = 200;
const comparison = /(?<![-<>@#!])(>=|<=|>|<|=)(?![<>@=])/;

/** @param {string} text */
const squeezed = (text) => text.replace(/\s/g, '').toLowerCase();

/** The name of the column that shows an expression, or ''. @param {Piece} select @param {string} expression */
function aliasIn(select, expression) {
  const list = split(select, /\bselect\b/gi).at(-1) ?? select;
  for (const column of split(list, /,/g)) {
    const [shown, alias = shown] = split(column, /\bas\b/gi);
    if (squeezed(shown.text) === squeezed(expression)) return alias.text.trim().replace(/^"|"$/g, '');
  }
  return '';
}

/** @param {Piece} condition @param {Piece} select */
function comparisonIn(condition, select) {
  const found = comparison.exec(condition.top);
  if (!found) return [];
  const { 0: sign, index } = found;
  const sides = [condition.text.slice(0, index).trim(), condition.text.slice(index + sign.length).trim()];
  const isTurned = Number.isFinite(Number(sides[0]));
  const [value, limit] = isTurned ? sides.reverse() : sides;
  if (limit.startsWith("'")) return [];
  const alias = aliasIn(select, value);
  /** @type {Threshold['side']} */
  const side = sign === '=' ? 'at' : sign.startsWith('>') !== isTurned ? 'above' : 'below';
  // Beside another comparison, that of count(*) only asks for enough events.
  const rank = Number(alias !== '') + 2 * Number(squeezed(value) !== 'count(*)');
  return [{ condition, value, limit, side, name: alias || value, rank }];
}

/**
 * Takes one comparison out of HAVING, or out of the WHERE around a subquery. The other conditions stay.
 * @param {string} sql @returns {Threshold | null} null: the query has no plain threshold
 */
export function thresholdOf(sql) {
  const query = pieceOf(sql);
  if (/\b(union|intersect|except|distinct|window)\b/i.test(query.top)) return null;
  const [body] = split(query, /\b(order\s+by|limit|offset)\b/gi);
  const wraps = /\bfrom\s*\(/i.test(body.top) && !/\b(group|having)\b/i.test(body.top);
  const keyword = wraps ? 'WHERE' : 'HAVING';
  const [head, clause] = split(body, new RegExp(`\\b${keyword}\\b`, 'gi'));
  const from = head.top.search(/\bfrom\b/i);
  if (!clause || from < 0 || /\b(or|between|case|not)\b/i.test(clause.top)) return null;
  const select = slice(head, 0, from);
  const conditions = split(clause, /\band\b/gi);
  const [chosen] = conditions.flatMap((one) => comparisonIn(one, select)).sort((a, b) => b.rank - a.rank);
  if (!chosen) return null;
  const { value, limit, side, name } = chosen;
  const others = conditions.filter((one) => one !== chosen.condition).map(({ text }) => text.trim());
  const parts = [
    `${select.text.trim()}, ${value} AS "alert value", ${limit} AS "alert threshold"`,
    head.text.slice(from).trim(),
    others.length ? `${keyword} ${others.join(' AND ')}` : '',
    `ORDER BY "alert value" ${side === 'above' ? 'DESC' : 'ASC'} NULLS LAST LIMIT ${mostRows}`,
  ];
  return { sql: parts.filter(Boolean).join(' '), name, side, limit };
}
