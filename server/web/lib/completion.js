// What is being typed in a filter, and the text after a suggestion is taken. Pure.

import { fieldPattern, literal, writtenField } from './filter.js';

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
  const start = text.slice(0, from) + (field === null ? `${writtenField(chosen)}:` : literal(chosen));
  return { text: start + text.slice(to), caret: start.length };
}
