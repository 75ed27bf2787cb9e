// The node's warnings about a query. The node decides which fields are unknown, and which names are near. Pure.

import { when } from './time.js';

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

/** A warning whose suggested names have quotes only where a filter needs them too. @param {string} warning */
export function withPlainNames(warning) {
  const names = [...new Set(unknownFieldIn(warning)?.nearest)].map((one) =>
    /[\s";?]/.test(one) ? `"${one.replaceAll('"', '""')}"` : one,
  );
  return names.length ? warning.replace(hint, () => `; did you mean ${names.join(' or ')}?`) : warning;
}

/** Whether a warning reports one of these fields as unknown. @param {string} warning @param {string[]} fields */
export const isAboutAny = (warning, fields) => fields.some((one) => one === unknownFieldIn(warning)?.field);

/** Whether a warning names the range and the cause of a partial answer. @param {string} warning */
export const isAboutMissing = (warning) => warning.includes(' may be missing');

const isoTime = /(?<![\w'"])\d{4}-\d\d-\d\dT\d\d:\d\d:\d\d(\.\d+)?Z(?![\w'"])/g;

/** Is equal for warnings that differ only in their counts, times, or hints. @param {string} warning */
export const topicOf = (warning) =>
  unknownFieldIn(warning)?.field ?? warning.replace(/\d+ (value|chunk)s?/, '').replace(isoTime, '');

/** The first warning of each topic. @param {string[]} warnings */
export function distinctWarnings(warnings) {
  const topics = warnings.map(topicOf);
  return warnings.filter((_, at) => topics.indexOf(topics[at]) === at);
}

/** What the node says to users of the command line, and what a page offers instead. @type {[RegExp, string][]} */
const controls = [
  [/, or accept a partial result \(--partial, partial=1\)/, ''],
  [/time > now\(\) - interval '1 hour', or allow a full scan \(--all, [^)]*\)/, 'time >= $$1 AND time < $$2'],
  [/see carillon (seconds --writers|bucket list and carillon types)/, 'see the page Data'],
  [/see carillon ring status/, 'see the page Ring'],
  [/a table \(carillon export --table\) or a backup \([^)]*\)/, 'an exported table or a backup'],
  [/given up with --accept-loss/, 'given up, and the loss was accepted'],
  [/--delay (\d+)s sees them/, 'under Edit, a Delay of $1 s sees them'],
  [/the wait of --for/, 'the wait under Fire'],
  [/`(carillon[^`]*)`/g, '$1'],
];

/** A message of the node with the page's controls in place of flags, and with times in the page's zone. @param {string} message */
export function inPageWords(message) {
  // A quoted query, and the arguments of a command, stay as they are.
  const [own, ...quoted] = message.split(/(?=, at character \d+: )/);
  const named = controls.reduce((text, [flag, control]) => text.replace(flag, control), own);
  const local = named.replace(isoTime, (time, _, at) =>
    /--\w+ $/.test(named.slice(0, at)) ? time : when(Date.parse(time) / 1000),
  );
  return local + quoted.join('');
}
