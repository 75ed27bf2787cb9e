// The node's warnings about a query. The node decides which fields are unknown, and which names are near.

import { h, patch } from './dom.js';

/** @typedef {{field: string, nearest: string[]}} UnknownField names as a filter writes them */

const sqlName = /(?:"[^"]*"|[^";?\s])+/.source;
const unknown = new RegExp(`^no event in the range has the field (${sqlName})(?:;|$)`);
const hint = /; did you mean (.*)\?$/s;
const suggested = new RegExp(`(?:^| or )(${sqlName})`, 'g');

/** @param {string} name as SQL writes it */
const unquoted = (name) => name.replace(/"((?:[^"]|"")*)"/g, (_, inner) => inner.replaceAll('""', '"'));

/** @param {string} warning @returns {UnknownField | null} null: the warning has another subject */
export function unknownFieldIn(warning) {
  const name = unknown.exec(warning)?.[1];
  if (!name) return null;
  const names = hint.exec(warning)?.[1] ?? '';
  return { field: unquoted(name), nearest: [...names.matchAll(suggested)].map(([, one]) => unquoted(one)) };
}

/** A warning whose suggested names have no quotes of SQL, so that a filter can take them. @param {string} warning */
export function withPlainNames(warning) {
  const names = [...new Set(unknownFieldIn(warning)?.nearest)];
  return names.length ? warning.replace(hint, () => `; did you mean ${names.join(' or ')}?`) : warning;
}

/** Whether a warning reports one of these fields as unknown. @param {string} warning @param {string[]} fields */
export const isAboutAny = (warning, fields) => fields.some((one) => one === unknownFieldIn(warning)?.field);

/** The warnings of several queries, without repeats that differ only in their counts or hints. @param {string[]} warnings */
export function distinctWarnings(warnings) {
  const subjects = warnings.map(
    (one) => unknownFieldIn(one)?.field ?? one.replace(/\d+ (value|chunk)s?/, ''),
  );
  return warnings.filter((_, at) => subjects.indexOf(subjects[at]) === at);
}

/** All that an answer says about itself. @param {{partial?: boolean, warnings?: string[]}} answer */
export const noticesOf = ({ partial, warnings = [] }) =>
  partial ? ['some events cannot be read now, and are missing here', ...warnings] : warnings;

/** A list that is hidden while it is empty. @param {string} [lead] precedes each warning */
export function warningList(lead = 'Warning') {
  const element = h('ul', {
    class: 'warnings',
    'aria-live': 'polite',
    'aria-label': 'Warnings',
    hidden: true,
  });
  /** @param {string[]} [warnings] */
  function show(warnings = []) {
    element.hidden = warnings.length === 0;
    patch(element, ...warnings.map((one) => h('li', {}, `${lead}: ${one}`)));
  }
  return { element, show };
}
