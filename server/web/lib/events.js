// Reads events with their second and type. Of a very large one only the start comes at first.

import { chunkLines, probe } from './api.js';
import { jsonText, parseJson } from './json.js';
import { addLogColumns, knowLineFields } from './log-columns.js';
import { among, field, isLogColumn, join, levelField, messageField, name, sql } from './sql.js';

/** @typedef {{at: string, rank: number | null}} Cursor the place of an event: its exact time, and its order among those of that time */
/**
 * @typedef {object} Read
 * @property {number} time seconds since 1970, as exactly as the event says
 * @property {Cursor} [cursor] only of events that a query found
 * @property {string} [bucket] @property {string} type @property {string} subtype as it was filed
 * @property {any} event null: too large to come along
 * @property {Map<string, any>} [values] of the fields that were asked for
 * @property {import('./log-columns.js').LogColumns} [columns] once `addLogColumns` has added them
 * @property {any} [brief] of a large event, the short parts that give its columns
 * @property {string} start of its text, when it is too large
 * @property {number} size characters of its text
 * @property {(signal?: AbortSignal) => Promise<any>} whole the event, read when it is wanted
 */

const wholeCharacters = 32768;
const startCharacters = 400;

const columns = sql`time, type, subtype, length(event::text) AS size,
  CASE WHEN length(event::text) <= ${wholeCharacters} THEN event END AS event,
  CASE WHEN length(event::text) > ${wholeCharacters} THEN left(event::text, ${startCharacters}) END AS start,
  random() AS rank`;

/** random() is the same for an event in every query, so it orders the events of one time. */
const orders = {
  time: sql`time, random()`,
  'time DESC': sql`time DESC, random() DESC`,
  'random()': sql`random()`,
};

/**
 * The condition for the events that come after one in an order. Without a rank, the cursor is all events of its time.
 * @param {Cursor} cursor @param {'time' | 'time DESC'} order @param {boolean} including
 */
export function behind({ at, rank }, order, including) {
  const sign = order === 'time' ? sql`>` : sql`<`;
  const last = including ? sql`${sign}=` : sign;
  if (rank === null) return sql`time ${last} ${at}`;
  return sql`time ${sign}= ${at} AND (time ${sign} ${at} OR random() ${last} ${rank})`;
}

/** @typedef {import('./sql.js').Events & {fields?: string[]}} Range */
/** @typedef {keyof typeof orders} Order */

/**
 * @param {Range} range @param {Order} order @param {number} limit
 * @param {(query: import('./sql.js').Sql) => Promise<import('./api.js').Answer>} run
 */
async function read(range, order, limit, run) {
  const fields = range.fields?.filter((one) => !isLogColumn(one)) ?? [];
  const known = knowLineFields();
  const chosen = fields.map(
    (one) => sql`CASE WHEN length(event::text) <= ${wholeCharacters} THEN ${field(one)} END`,
  );
  const answer = await run(
    sql`SELECT ${join([columns, ...chosen], ', ')} ${among(range)} ORDER BY ${orders[order]} LIMIT ${limit}`,
  );
  await known;
  /** @type {Read[]} */
  const events = answer.rows.map(([at, type, subtype, size, event, start, rank, ...rest]) => {
    const values = new Map(fields.map((one, place) => [one, rest[place]]));
    const time = Date.parse(at) / 1000;
    const whole = async (/** @type {AbortSignal | undefined} */ signal) =>
      event ??
      (
        await probe(
          sql`SELECT event FROM bucket.${name(range.bucket)} WHERE epoch = ${Math.floor(time)} AND type = ${type}
            AND length(event::text) = ${size} AND left(event::text, ${startCharacters}) = ${start} LIMIT 1`,
          signal,
        )
      ).rows[0]?.[0];
    const { bucket } = range;
    return { time, cursor: { at, rank }, bucket, type, subtype, event, values, start, size, whole };
  });
  return { events, answer };
}

/** Events from which a page learns of fields. @param {Range} range @param {Order} order @param {number} limit @param {AbortSignal} [signal] */
export const readEvents = (range, order, limit, signal) =>
  read(range, order, limit, (query) => probe(query, signal));

/** The node finds the level and the message of events that have not come along. @param {Range} range @param {Read[]} reads @param {AbortSignal} signal */
async function addColumnsOfLarge({ bucket, where = [] }, reads, signal) {
  const large = reads.filter(({ event }) => !event);
  if (large.length === 0) return;
  const seconds = large.map(({ time }) => Math.floor(time));
  const isIn = sql`epoch IN (${join(
    [...new Set(seconds)].map((one) => sql`${one}`),
    ', ',
  )})`;
  const range = { bucket, from: Math.min(...seconds), to: Math.max(...seconds) + 1 };
  // Without them, the row has the start of the event.
  const answer = await probe(
    sql`SELECT random(), _level, left(_message::text, ${startCharacters})
      ${among({ ...range, where: [isIn, sql`length(event::text) > ${wholeCharacters}`, ...where] })}`,
    signal,
  ).catch(() => null);
  const found = new Map(
    answer?.rows.map(([rank, level, message]) => [rank, { [levelField]: level, [messageField]: message }]),
  );
  for (const one of large) one.columns = found.get(one.cursor?.rank) ?? {};
}

/**
 * Events that are shown as rows.
 * @param {Range} range @param {Order} order @param {number} limit @param {AbortSignal} signal
 * @param {typeof import('./api.js').ask} ask that, or `askPart`
 */
export async function readRows(range, order, limit, signal, ask) {
  const found = await read(range, order, limit, (query) => ask(query, signal));
  await addLogColumns(found.events);
  await addColumnsOfLarge(range, found.events, signal);
  signal.throwIfAborted();
  return found;
}

/** @typedef {{key: string, text: string}} Line an event as it was sent, and the chunk that holds it */

/** What is no object stands in one. @param {string} text */
function parsed(text) {
  try {
    const event = parseJson(text);
    if (event && typeof event === 'object') return event;
  } catch {
    // Whoever stored it did not send JSON.
  }
  return { text };
}

/** @param {any} said @returns {number} seconds */
const secondsOf = (said) => (typeof said === 'string' ? Date.parse(said) / 1000 : Number(said));

/** The start of a large one is kept, as above. @param {string} bucket @param {Line} line @returns {Read} */
export function readOf(bucket, { key, text }) {
  // EPOCH:DC:CELL:TYPE:SUBTYPE:chunkN
  const [epoch, , , type, subtype] = key.split(':');
  const size = text.length;
  const event = parsed(text);
  const time = [event.timestamp, event['@timestamp'], event.time]
    .map(secondsOf)
    .find((time) => Math.floor(time) === Number(epoch));
  const filed = { time: time ?? Number(epoch), bucket, type, subtype, size };
  if (size <= wholeCharacters) return { ...filed, event, start: '', whole: async () => event };
  // A copy: a part of a text keeps all of it in memory.
  const start = JSON.parse(JSON.stringify(text.slice(0, startCharacters)));
  const whole = async (/** @type {AbortSignal | undefined} */ signal) => {
    const lines = await chunkLines(bucket, key, signal);
    const line = lines.find((one) => one.length === size && one.startsWith(start));
    return line && parsed(line);
  };
  // A stack trace has its exception at one of its ends.
  const cut = (/** @type {string} */ _, /** @type {unknown} */ value) =>
    typeof value === 'string' && value.length > 4000
      ? `${value.slice(0, 2000)}…${value.slice(-2000)}`
      : value;
  return { ...filed, event: null, brief: JSON.parse(jsonText(event), cut), start, whole };
}
