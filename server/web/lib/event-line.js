// What the row of an event says: its message, and the fields that add something to it. Pure.

import { withoutColours } from './dom.js';
import { jsonText } from './json.js';
import { columnOfField } from './log-columns.js';
import { isId, leavesOf } from './sample.js';
import { failureOf, isSpan } from './span-tree.js';
import { durationField, levelField, messageField, statusField } from './sql.js';
import { hasLines } from './traces.js';

/** @typedef {import('./events.js').Read} Read */
/**
 * @typedef {object} LineField
 * @property {string} name @property {any} value @property {number} place in the row, the lowest first
 * @property {boolean} isOutcome a status or a duration, which every row shows
 * @property {boolean} isRepeat the row has its content as the message, the level, or the time
 */

/** Whether a value is a time, in any unit or spelling, that is near `time`. @param {unknown} value @param {number} time */
function isTimeNear(value, time) {
  const isNear = (/** @type {number} */ seconds) => Math.abs(seconds - time) < 2;
  const text = String(value);
  if (/^\d{10}[\d.]*$/.test(text)) return [1, 1e3, 1e6, 1e9].some((unit) => isNear(Number(text) / unit));
  if (!/^\d{4}-\d\d-\d\d[T ]\d\d:\d\d\S*$/.test(text)) return false;
  const iso = text.replace(' ', 'T').replace(',', '.');
  return [iso, `${iso}Z`].some((one) => isNear(Date.parse(one) / 1000));
}

/** @param {string} name @param {string} column that the field gives */
function placeOf(name, column) {
  const place = [statusField, durationField, messageField].indexOf(column);
  if (place >= 0) return place;
  // Deep fields are details, such as the headers of a request.
  return isId(name) || column ? 5 : name.split('.').length > 2 ? 4 : 3;
}

/** @param {Read} read one with an event @returns {{message: string, isException: boolean, fields: LineField[]}} */
export function lineOfEvent(read) {
  const { event, columns = {}, time, type, subtype } = read;
  const said = withoutColours(columns[messageField] ?? '').trim();
  const leaves = leavesOf(event);
  // A line of JSON without a message is its own message, and the row has its fields.
  const message = said.startsWith('{"') && !leaves.some(([, value]) => value === said) ? '' : said;
  let isException = false;
  const fields = leaves.map(([name, written]) => {
    const value = typeof written === 'string' ? withoutColours(written) : written;
    const column = columnOfField(name, value);
    const text = typeof value === 'string' ? value.trim() : null;
    const isTrace = message !== '' && hasLines(text) && text !== message && text.includes(message);
    isException ||= isTrace;
    const isRepeat = isTrace
      ? [message, 'Traceback ('].some((start) => text.startsWith(start))
      : (column === messageField && message.includes(text ?? String(value))) ||
        (column === levelField && Boolean(columns[levelField])) ||
        (isSpan(read) && name === 'name' && text === message) ||
        (name === 'status_message' && failureOf(read) !== '') ||
        isTimeNear(value, time);
    const isOutcome = column === statusField || column === durationField;
    return { name, value, place: placeOf(name, column), isOutcome, isRepeat };
  });
  /** @param {string} name @param {unknown} value @param {number} place */
  const add = (name, value, place) =>
    fields.unshift({ name, value, place, isOutcome: place < 2, isRepeat: false });
  if (message) add('type', `${type} ${subtype}`.trim(), 3);
  const duration = columns[durationField] ?? null;
  if (duration !== null && !fields.some(({ place }) => place === 1) && !message.includes(String(duration)))
    add('duration', `${duration} ms`, 1);
  return { message, isException, fields };
}

/** Finds the fields that have one value in all rows. */
export function commonFields() {
  /** The JSON of each. @type {Map<string, {json: string, value: unknown}>} */
  let same = new Map();
  let rows = 0;
  return {
    /** Returns whether earlier rows must be drawn again. @param {LineField[]} fields of one more row */
    add(fields) {
      const before = same.size;
      const own = fields
        .filter(({ name, isRepeat, isOutcome }) => !isRepeat && !isOutcome && (rows === 0 || same.has(name)))
        .map(({ name, value }) => /** @type {const} */ ([name, { json: jsonText(value), value }]));
      same = new Map(own.filter(([name, { json }]) => rows === 0 || same.get(name)?.json === json));
      return ++rows === 2 || same.size < before;
    },
    /** @param {string} name */
    has: (name) => rows > 1 && same.has(name),
    all: () => (rows > 1 ? [...same].map(([name, { value }]) => ({ name, value })) : []),
  };
}
