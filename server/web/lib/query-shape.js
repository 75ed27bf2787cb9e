// What the text of a query tells about the rows that its result lacks. Pure.

import { isTime } from './series.js';
import { hasParameter, pieceOf, slice, split } from './sql-text.js';

/** @typedef {import('./sql-text.js').Piece} Piece */
/**
 * @typedef {object} Shape
 * @property {number} step the seconds of a bin; 0: unknown
 * @property {number[]} totals the columns that count or add, and are therefore 0 where a row is missing
 * @property {number[]} [keys] the columns by which it groups
 * @property {boolean} usesRange it begins at $1 @property {boolean} hasOwnEnd it ends at another time than $2 or now
 * @property {number} cutAt its LIMIT, if the result has reached that; otherwise 0
 */

const units = /** @type {Record<string, number>} */ ({ s: 1, m: 60, h: 3600, d: 86400, w: 604800 });
const binWidth =
  /\bdate_(?:bin|trunc)\s*\(\s*(?:interval\s*)?'(\d*)\s*(s|sec|second|m|min|minute|h|hour|d|day|w|week)s?'/i;
const ownEnd = /\b(time|epoch)\s*(<=?\s*(?![=\s]|\$2|now\(\)(?!\s*-))|=|between\s+(?!\$1\s+and\s+\$2))/i;

/** @param {string} sql without comments @param {number} step of $3 */
function binSecondsOf(sql, step) {
  if (/\bdate_bin\s*\(\s*\$3/i.test(sql)) return step;
  const [, count, unit] = binWidth.exec(sql) ?? [];
  if (unit) return Number(count || 1) * units[unit[0].toLowerCase()];
  return Number(/\bepoch\s*%\s*(\d+)/i.exec(sql)?.[1] ?? /\bselect\s+epoch\s*,[^]*\bgroup\s+by/i.test(sql));
}

/** The seconds of the bins that a query states without $3; 0: it has none. @param {string} sql */
export const ownBinSecondsOf = (sql) => binSecondsOf(pieceOf(sql).text, 0);

/**
 * The start of the query's own bin around an instant, in its zone and from its origin; null: it has no such call.
 * @param {string} sql @returns {((instant: string) => string) | null}
 */
export function ownBinOf(sql) {
  const call =
    /\b(date_(?:bin|trunc)\s*\(\s*(?:interval\s*)?'[^']*'\s*,\s*)"?time"?(\s+at\s+time\s+zone\s+'[^']*')?(\s*(?:,[^()$]*)?\))/i;
  const [, start, zone = '', end] = call.exec(pieceOf(sql).text) ?? [];
  // AT TIME ZONE gives a local time, and turns that back into an instant.
  return start ? (instant) => `(${start}(${instant})${zone}${end}${zone})` : null;
}

/**
 * The key whose values are the starts of bins, as times or as seconds since 1970.
 * @param {import('./api.js').Answer} answer @param {string[]} keys its columns @param {number} seconds of a bin; 0: unknown
 */
export function binColumnOf({ columns, rows }, keys, seconds) {
  const valuesOf = (/** @type {string} */ key) => rows.map((row) => row[columns.indexOf(key)]);
  const isStart = (/** @type {unknown} */ one) =>
    typeof one === 'number' && one > 1e9 && one < 1e10 && one % seconds === 0;
  return keys.find((key) => valuesOf(key).every(isTime)) ?? keys.find((key) => valuesOf(key).every(isStart));
}

/** Whether an expression is a count or a sum, perhaps rounded or scaled. @param {string} expression @returns {boolean} */
function isTotal(expression) {
  const piece = pieceOf(expression.trim());
  const scaled =
    /^(\w+)\s*\((\?*)\)(\s*filter\s*\(\?*\))?(\s*::\s*\w+|\s*[*/]\s*[\d.]+)*(\s+(as\s+)?[\w?]+)?$/di;
  const found = scaled.exec(piece.top);
  if (!found?.indices?.[2]) return false;
  if (/^(count|sum|approx_count_distinct)$/i.test(found[1])) return true;
  const [first, second] = split(pieceOf(piece.text.slice(...found.indices[2])), /,/g);
  const keepsZero =
    /^round$/i.test(found[1]) || (/^coalesce$/i.test(found[1]) && second?.text.trim() === '0');
  return keepsZero && isTotal(first.text);
}

/** The outputs that GROUP BY names by their place, their name, or their expression. @param {Piece} select @param {Piece[]} outputs @param {string[]} columns */
function keysOf(select, outputs, columns) {
  const clause = /\bgroup\s+by\b(.*?)(\b(having|window|order|limit|offset)\b|$)/dis.exec(select.top)
    ?.indices?.[1];
  const plain = (/** @type {string} */ text) => text.replace(/[\s"]/g, '').toLowerCase();
  const keys = clause ? split(slice(select, ...clause), /,/g).map(({ text }) => plain(text)) : [];
  return columns.flatMap((name, at) => {
    const expression = outputs[at] ? split(outputs[at], /\bas\b/gi)[0].text : name;
    return [String(at + 1), name, expression].some((one) => keys.includes(plain(one))) ? at : [];
  });
}

/** @param {string} sql @param {import('./api.js').Answer} answer @param {number} step the seconds of $3 @returns {Shape} */
export function shapeOf(sql, { columns, rows, partial }, step) {
  const query = pieceOf(sql);
  const limit = Number(/\blimit\s+(\d+)/i.exec(query.top)?.[1] ?? Infinity);
  const select = split(query, /\bselect\b/gi).at(-1) ?? query;
  const outputs = split(slice(select, 0, select.top.search(/\bfrom\b|$/i)), /,/g);
  // These leave out rows that have events.
  const dropsRows =
    partial || rows.length >= limit || /\b(having|offset|union|intersect|except)\b/i.test(query.top);
  const hasTotals = !dropsRows && outputs.length === columns.length;
  return {
    step: binSecondsOf(query.text, step),
    totals: hasTotals ? outputs.flatMap(({ text }, at) => (isTotal(text) ? at : [])) : [],
    keys: keysOf(select, outputs, columns),
    usesRange: hasParameter(sql, '$1'),
    hasOwnEnd: ownEnd.test(query.text),
    cutAt: rows.length >= limit ? limit : 0,
  };
}
