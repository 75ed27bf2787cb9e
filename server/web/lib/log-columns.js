// The level, the message, and the other columns of log lines. Only the node knows how loggers spell them, so the
// page asks it.

import { reach } from './api.js';
import { jsonText, setLineFields } from './json.js';
import { leavesOf } from './sample.js';
import { durationField, levelField, messageField, statusField, traceField } from './sql.js';

/** @typedef {Record<string, any>} LogColumns by their names in SQL */

/** One request has at most so many events, and characters of their JSON. */
const mostEvents = 1000;
const mostCharacters = 80000;
const mostRemembered = 5000;
const longestProbe = 100;

/** @typedef {{bucket?: string, type: string, subtype: string}} Filed where an event is stored */

/** @param {string[]} events their JSON @param {Filed[]} filed @returns {Promise<LogColumns[]>} */
async function askColumns(events, filed = []) {
  const bucket = JSON.stringify(filed[0]?.bucket ?? '');
  const types = JSON.stringify(filed, ['type', 'subtype']);
  const response = await reach('v1/levels', {
    method: 'POST',
    headers: { 'content-type': 'application/json' },
    body: `{"columns":true,"bucket":${bucket},"filed":${types},"events":[${events.join(',')}]}`,
  });
  const { columns = [], message_fields: names = [] } = await response.json();
  setLineFields(names);
  return columns;
}

/** @type {Promise<unknown> | null} */
let asked = null;

/** Resolves when the fields that may hold a log line are known, or the request has failed. */
export const knowLineFields = () => (asked ??= askColumns([]).catch(() => (asked = null)));

/** The node refuses a huge event, so that loses its long fields. @param {any} event */
function shortJson(event) {
  const json = jsonText(event);
  if (json.length <= mostCharacters) return json;
  const short = jsonText(
    Object.fromEntries(Object.entries(event).filter(([, one]) => jsonText(one).length < 2000)),
  );
  return short.length <= mostCharacters ? short : '{}';
}

/**
 * An event whose request fails gets no columns. With `filed`, the definitions of the events' bucket apply.
 * @param {any[]} events @param {Filed[]} filed @returns {Promise<(LogColumns | undefined)[]>}
 */
export async function columnsOfEvents(events, filed = []) {
  /** @type {string[][]} */
  const requests = [];
  let characters = Infinity;
  for (const json of events.map(shortJson)) {
    characters += json.length;
    if (characters > mostCharacters || requests[requests.length - 1].length === mostEvents) {
      requests.push([]);
      characters = json.length;
    }
    requests[requests.length - 1].push(json);
  }
  const left = [...filed];
  const answers = await Promise.all(
    requests.map((some) => askColumns(some, left.splice(0, some.length)).catch(() => [])),
  );
  return requests.flatMap((some, at) => some.map((_, place) => answers[at][place]));
}

/** The column that each field gives, by the field's type and name; '': none. @type {Map<string, string>} */
const given = new Map();
/** @param {string} name @param {unknown} value */
const keyOf = (name, value) => `${typeof value} ${name}`;

/** The column that a field gives, such as `_level`, as far as `learnFields` has found; '': none. @param {string} name @param {unknown} value */
export const columnOfField = (name, value) => given.get(keyOf(name, value)) ?? '';

/** Shows the node each new field of some events by itself, to learn which column it gives. @param {any[]} events */
export async function learnFields(events) {
  await knowLineFields();
  if (given.size > mostRemembered) given.clear();
  /** @type {Map<string, unknown>} */
  const probes = new Map();
  for (const [name, value] of events.flatMap(leavesOf)) {
    const key = keyOf(name, value);
    if (typeof value === 'object' || given.has(key) || probes.has(key) || probes.size === mostEvents)
      continue;
    const short = typeof value === 'string' ? value.slice(0, longestProbe).split('\n')[0] : value;
    probes.set(
      key,
      name.split('.').reduceRight((inner, member) => ({ [member]: inner }), short),
    );
  }
  const found = await columnsOfEvents([...probes.values()]);
  // A message or a status can give a level too.
  const columns = [messageField, statusField, durationField, traceField, levelField];
  [...probes.keys()].forEach((key, at) => {
    const own = found[at];
    if (own) given.set(key, columns.find((one) => own[one] !== null) ?? '');
  });
}

/** Gives events the columns that their rows need. @param {import('./events.js').Read[]} reads */
export async function addLogColumns(reads) {
  const whole = reads.filter(({ event, brief }) => event ?? brief);
  const events = whole.map(({ event, brief }) => event ?? brief);
  const [found] = await Promise.all([columnsOfEvents(events, whole), learnFields(events)]);
  for (const read of reads) Object.assign(read, { columns: {}, brief: undefined });
  whole.forEach((read, at) => (read.columns = found[at] ?? {}));
}
