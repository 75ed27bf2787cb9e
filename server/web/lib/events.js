// Reads events with their second and type. Of a very large one only the start comes at first.

import { ask, chunkLines } from './api.js';
import { among, name, sql } from './sql.js';

/**
 * @typedef {object} Read
 * @property {number} time seconds since 1970, as exactly as the event says
 * @property {string} type @property {string} subtype as it was filed
 * @property {any} event null: too large to come along
 * @property {string} start of its text, when it is too large
 * @property {number} size characters of its text
 * @property {(signal?: AbortSignal) => Promise<any>} whole the event, read when it is wanted
 */

const wholeCharacters = 32768;
const startCharacters = 400;

const columns = sql`time, type, subtype, length(event::text) AS size,
  CASE WHEN length(event::text) <= ${wholeCharacters} THEN event END AS event,
  CASE WHEN length(event::text) > ${wholeCharacters} THEN left(event::text, ${startCharacters}) END AS start`;

/**
 * @param {Parameters<typeof among>[0]} range @param {'time' | 'time DESC' | 'random()'} order @param {number} limit
 * @param {AbortSignal} signal
 * @returns {Promise<{events: Read[], answer: import('./api.js').Answer}>}
 */
export async function readEvents(range, order, limit, signal) {
  const orders = { time: sql`time`, 'time DESC': sql`time DESC`, 'random()': sql`random()` };
  const answer = await ask(
    sql`SELECT ${columns} ${among(range)} ORDER BY ${orders[order]} LIMIT ${limit}`,
    signal,
  );
  const events = answer.rows.map(([at, type, subtype, size, event, start]) => {
    const time = Date.parse(at) / 1000;
    const whole = async (/** @type {AbortSignal | undefined} */ signal) =>
      event ??
      (
        await ask(
          sql`SELECT event FROM ${name(range.bucket)} WHERE epoch = ${Math.floor(time)} AND type = ${type}
            AND length(event::text) = ${size} AND left(event::text, ${startCharacters}) = ${start} LIMIT 1`,
          signal,
        )
      ).rows[0]?.[0];
    return { time, type, subtype, event, start, size, whole };
  });
  return { events, answer };
}

/** @typedef {{key: string, text: string}} Line an event as it was sent, and the chunk that holds it */

/** What is no object stands in one. @param {string} text */
function parsed(text) {
  try {
    const event = JSON.parse(text);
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
  const filed = { time: time ?? Number(epoch), type, subtype, size };
  if (size <= wholeCharacters) return { ...filed, event, start: '', whole: async () => event };
  // A copy: a part of a text keeps all of it in memory.
  const start = JSON.parse(JSON.stringify(text.slice(0, startCharacters)));
  const whole = async (/** @type {AbortSignal | undefined} */ signal) => {
    const lines = await chunkLines(bucket, key, signal);
    const line = lines.find((one) => one.length === size && one.startsWith(start));
    return line && parsed(line);
  };
  return { ...filed, event: null, start, whole };
}
