// All events of a search as a file. The node counts them, and then returns them in parts of a few megabytes.

import { asCsv } from './answer-table.js';
import { askAs, probe } from './api.js';
import { choice, labelled, openDialog } from './dialog.js';
import { h, patch, say } from './dom.js';
import { count, of } from './numbers.js';
import { fileNameOf, fileWriter } from './save-file.js';
import { among, field, isLogColumn, join, levelField, messageField, name, sql, stepOf } from './sql.js';
import { inPageWords, isAboutMissing } from './warnings.js';

/** @typedef {Required<import('./sql.js').Events>} Events */
/** @typedef {{range: Events, events: number}} Part */

const charactersOfPart = 4e6;
const mostOfPart = 10000;
const stepsOfCount = 2000;
const incomplete = 'Some events cannot be read now.';

/** The number of events in each step. @param {Events} range @param {number} step @param {AbortSignal} signal @returns {Promise<number[][]>} */
async function countSteps(range, step, signal) {
  const answer = await probe(
    sql`SELECT ${stepOf(step)}, count(*) ${among(range)} GROUP BY 1 ORDER BY 1`,
    signal,
  );
  if (answer.partial || answer.read.unreadable)
    throw new Error(inPageWords(answer.warnings?.find(isAboutMissing) ?? incomplete));
  return answer.rows;
}

/**
 * Divides a range into parts of about `size` events, the oldest first. No event is in two parts or in none, also
 * if it has a twin.
 * @param {Events} range in whole seconds @param {number} size @param {AbortSignal} signal @returns {Promise<Part[]>}
 */
async function partsOf(range, size, signal) {
  const seconds = Math.ceil((range.to - range.from) / stepsOfCount);
  // The node has stored counts for whole minutes.
  const step = seconds > 3 ? Math.ceil(seconds / 60) * 60 : seconds;
  /** @type {Part[]} */
  const parts = [];
  /** @type {Part | null} */
  let open = null;
  for (const [start, events] of await countSteps(range, step, signal)) {
    const own = { ...range, from: Math.max(start, range.from), to: Math.min(start + step, range.to) };
    if (open && open.events + events <= size) {
      open.range.to = own.to;
      open.events += events;
    } else if (events <= size) parts.push((open = { range: own, events }));
    else {
      open = null;
      parts.push(...(step > 1 ? await partsOf(own, size, signal) : sharesOf(own, events, size)));
    }
  }
  return parts;
}

/** random() is the same for an event in every query, so it divides a second. @param {Events} range @param {number} events @param {number} size @returns {Part[]} */
function sharesOf(range, events, size) {
  const shares = Math.ceil(events / size);
  return Array.from({ length: shares }, (_, at) => ({
    range: { ...range, where: [...range.where, sql`floor(random() * ${shares}) = ${at}`] },
    events: events / shares,
  }));
}

/** @param {string[]} columns none: the events as they are stored @param {Events} range @param {AbortSignal} signal */
async function readPart(columns, range, signal) {
  const rest = sql`${among(range)} ORDER BY time`;
  if (columns.length === 0) {
    const lines = (await askAs('application/x-ndjson', sql`SELECT event ${rest}`, signal))
      .split('\n')
      .slice(0, -1);
    return {
      text: lines.map((line) => `${line.slice('{"event":'.length, -1)}\n`).join(''),
      events: lines.length,
    };
  }
  const values = columns.map((one, at) => {
    const value = one === 'time' || one === 'event' || isLogColumn(one) ? name(one) : field(one);
    return sql`${value} AS ${name(`column ${at}`)}`;
  });
  const csv = await askAs('text/csv', sql`SELECT ${join(values, ', ')} ${rest}`, signal);
  const text = csv.slice(csv.indexOf('\n') + 1);
  return { text, events: text.replace(/"[^"]*"/g, '').split('\n').length - 1 };
}

/**
 * Writes the events of a range, and returns their number. Throws if it may lack one.
 * @param {{range: Events, columns: string[], size: number}} of `columns`: of CSV, or none; `size`: events in a part
 * @param {(text: string) => Promise<unknown>} write @param {(done: number, all: number) => void} progress
 * @param {AbortSignal} signal
 */
async function writeEvents({ range, columns, size }, write, progress, signal) {
  const parts = await partsOf(
    { ...range, from: Math.floor(range.from), to: Math.ceil(range.to) },
    size,
    signal,
  );
  const all = parts.reduce((sum, { events }) => sum + events, 0);
  if (columns.length) await write(`${asCsv({ columns, rows: [] })}\r\n`);
  let done = 0;
  for (const part of parts) {
    progress(done, all);
    const { text, events } = await readPart(columns, part.range, signal);
    // Events may have expired or been deleted since they were counted.
    if (events < part.events) {
      const left = await countSteps(part.range, part.range.to - part.range.from, signal);
      if (left.reduce((sum, [, some]) => sum + some, 0) > events) throw new Error(incomplete);
    }
    await write(text);
    done += events;
  }
  return done;
}

/** @param {Events} range @param {string[]} chosen the columns of the list @param {number} characters of a typical event */
export function openDownloadDialog(range, chosen, characters) {
  const columns = ['time', ...(chosen.length ? chosen : ['type', levelField, messageField, 'event'])];
  const format = choice([
    ['ndjson', 'NDJSON: the events as they are stored'],
    ['csv', `CSV: ${columns.join(', ')}`],
  ]);
  format.value = chosen.length ? 'csv' : 'ndjson';
  const bar = h('progress', { 'aria-label': 'Progress', hidden: true });
  const state = h(
    'p',
    { class: 'none' },
    'The oldest event comes first. If events are missing, no file is saved.',
  );
  const end = new AbortController();

  /** @param {number} done @param {number} all */
  function progress(done, all) {
    Object.assign(bar, { max: all, value: done });
    patch(state, `${count(done)} of ${of(all, 'event')}`);
  }

  async function submit() {
    const kind = format.value;
    bar.hidden = false;
    bar.removeAttribute('value');
    patch(state, 'Counting…');
    const size = Math.max(10, Math.min(mostOfPart, Math.floor(charactersOfPart / characters)));
    const file = await fileWriter();
    try {
      const wanted = { range, columns: kind === 'csv' ? columns : [], size };
      const events = await writeEvents(wanted, file.write, progress, end.signal);
      end.signal.throwIfAborted();
      await file.save(fileNameOf(range.bucket, range.from, kind));
      say(`Downloaded ${of(events, 'event')}`);
    } catch (error) {
      await file.discard();
      bar.hidden = true;
      patch(state, 'The download has failed, and no file was saved.');
      throw error;
    }
  }
  const dialog = openDialog(
    { title: 'Download all matches', action: 'Download', submit },
    labelled('Format', format),
    bar,
    state,
  );
  dialog.addEventListener('close', () => end.abort());
}
