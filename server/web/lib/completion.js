// What is being typed in a filter, and the text after a suggestion is taken. Pure.

import { fieldPattern, literal } from './filter.js';

/** @typedef {{field: string | null, prefix: string, from: number, to: number}} Typing `field`: null while its name is typed */

const value = new RegExp(
  `(?:^|[\\s(-])(${fieldPattern})(?::|!?=)(?:(?:"[^"]*"|[^\\s",]+),)*("[^"]*|[^\\s",()]*)$`,
  'u',
);
const name = new RegExp(`(?:^|[\\s(])-?(${fieldPattern}|)$`, 'u');

/** @param {string} text @param {number} caret @returns {Typing | null} null: nothing can be suggested there */
export function typingAt(text, caret) {
  const before = text.slice(0, caret);
  if (/^[^\s)]/.test(text.slice(caret))) return null;
  const [, field, begun] = value.exec(before) ?? [];
  if (field) return { field, prefix: begun.replace(/^"/, ''), from: caret - begun.length, to: caret };
  const prefix = name.exec(before)?.[1];
  const inQuotes = before.replace(/\\./gs, '').split('"').length % 2 === 0;
  return prefix === undefined || inQuotes
    ? null
    : { field: null, prefix, from: caret - prefix.length, to: caret };
}

/** The fields that contain `prefix`; those that begin with it come first. @param {string[]} fields @param {string} prefix */
export function fieldsFor(fields, prefix) {
  const place = (/** @type {string} */ field) => field.toLowerCase().indexOf(prefix.toLowerCase());
  return [...fields.filter((one) => place(one) === 0), ...fields.filter((one) => place(one) > 0)];
}

/** @param {string} text @param {Typing} typing @param {string} chosen @returns {{text: string, caret: number}} */
export function completed(text, { field, from, to }, chosen) {
  const start = text.slice(0, from) + (field === null ? `${chosen}:` : literal(chosen));
  return { text: start + text.slice(to), caret: start.length };
}

/** The number of letters to insert, remove, or replace. @param {string} a @param {string} b */
function distance(a, b) {
  let row = Array.from({ length: b.length + 1 }, (_, at) => at);
  for (let i = 0; i < a.length; ++i) {
    const next = [i + 1];
    for (let j = 0; j < b.length; ++j)
      next.push(Math.min(next[j] + 1, row[j + 1] + 1, row[j] + Number(a[i] !== b[j])));
    row = next;
  }
  return row[b.length];
}

/** The field that a misspelt or shortened name may mean. @param {string[]} fields @param {string} wrong */
export function nearestField(fields, wrong) {
  const lower = wrong.toLowerCase();
  const far = (/** @type {string} */ field) =>
    field.toLowerCase().endsWith(`.${lower}`) ? 0 : distance(field.toLowerCase(), lower);
  return fields
    .filter((field) => field !== wrong && far(field) <= (wrong.length > 4 ? 2 : 1))
    .sort((a, b) => far(a) - far(b))[0];
}
