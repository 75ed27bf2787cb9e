// The node's stream of complete seconds. Where it breaks off, the next response resumes at the cursor of the last
// second, so that no event is lost and none comes twice.

import { noAnswer, reach } from './api.js';
import { join, written } from './sql.js';
import { now } from './time.js';

/**
 * @typedef {object} Head precedes the events of a second
 * @property {number} second @property {number} count @property {string} cursor
 * @property {boolean} [late] the events add to their second; otherwise they are all that it has
 * @property {boolean} [replaces] the second was sent before
 * @property {string[]} [without] the writers that have not sealed it in time
 * @property {boolean} [partial] @property {string} [notice] why
 */
/** @typedef {import('./events.js').Line} Line */

/** A reader begins so far back. */
const firstSeconds = 30;
/** How long a second waits for a slow writer. Its events then come as late ones. */
const wait = '5s';
/** A reader that is further behind goes on with what is new. */
const mostMissed = 120;
/** So does one that is still this far behind after some seconds, in which it has read more events than a list keeps. */
const busy = { behind: 25, seconds: 5, events: 1500 };
/** A node sends a space after 10 s without a head, so a longer silence means a dead connection. */
const maxSilenceMs = 30000;

/** {"epoch":1797609849,"key":"1797609849:...","event":{...}} @param {string} line @returns {Line} */
export function lineOf(line) {
  const start = line.indexOf('"key":"') + 7;
  const end = line.indexOf('"', start);
  return { key: line.slice(start, end), text: line.slice(end + 10, -1) };
}

/** Whole seconds out of pieces that end anywhere. @param {(head: Head, lines: Line[]) => void} take */
export function secondsReader(take) {
  let open = '';
  /** @type {Head | null} */
  let head = null;
  /** @type {Line[]} */
  let lines = [];
  return (/** @type {string} */ piece) => {
    const whole = piece.split('\n');
    whole[0] = open + whole[0];
    open = whole.pop() ?? '';
    for (const line of whole) {
      if (head) lines.push(lineOf(line));
      else head = JSON.parse(line);
      if (head?.count !== lines.length) continue;
      take(head, lines);
      [head, lines] = [null, []];
    }
  };
}

/**
 * @param {{bucket: string, where: import('./sql.js').Sql[]}} of
 * @param {{begin: () => void, take: (head: Head, lines: Line[]) => void, skip: (from: number, to: number) => void}} to
 *   `begin`: a response begins; `skip`: these seconds are left out
 */
export function follower({ bucket, where }, { begin, take, skip }) {
  let from = Math.floor(now()) - firstSeconds;
  let cursor = '';
  /** The first second that has not come. */
  let next = from;
  let compresses = true;

  /** Leaves out the seconds until `to`. @param {number} to */
  function jump(to) {
    skip(next, to);
    [cursor, from, next] = ['', to, to];
  }

  /** @param {AbortSignal} signal */
  function request(signal) {
    const query = new URLSearchParams({
      complete: '1',
      with: 'key',
      wait,
      bucket,
      from: String(from),
      cursor,
    });
    if (where.length) query.set('where', written(join(where, ' AND ')));
    if (compresses) query.set('compress', '1');
    return reach(`v1/events?${query}`, { signal });
  }

  /** Reads one response, until it ends, the page is hidden, or `signal` ends it. @param {AbortSignal} signal */
  async function read(signal) {
    const end = new AbortController();
    const stop = () => end.abort();
    signal.addEventListener('abort', stop, { signal: end.signal });
    document.addEventListener('visibilitychange', stop, { signal: end.signal });
    let isSilent = false;
    const giveUp = () => {
      isSilent = true;
      stop();
    };
    let deadline = setTimeout(giveUp, maxSilenceMs);
    end.signal.addEventListener('abort', () => clearTimeout(deadline));
    const response = await request(end.signal).catch((error) => {
      if (end.signal.aborted) return;
      stop();
      throw error;
    });
    if (isSilent) throw new Error(noAnswer);
    if (!response) return;
    begin();
    if (now() - next > mostMissed) {
      jump(Math.floor(now()) - firstSeconds);
      return stop();
    }
    /** Since when the reader is behind, and how many events it has read since. */
    let backlog = { since: now(), events: 0 };
    let heads = 0;
    const split = secondsReader((head, lines) => {
      if (end.signal.aborted) return;
      take(head, lines);
      ++heads;
      cursor = head.cursor;
      if (head.second < next) return;
      next = head.second + 1;
      const time = now();
      if (time - next < busy.behind) backlog = { since: time, events: 0 };
      else backlog.events += lines.length;
      const isBusy = time - backlog.since >= busy.seconds && backlog.events > busy.events;
      if (!isBusy && time - next <= mostMissed) return;
      jump(Math.floor(time) - 1);
      stop();
    });
    const text = /** @type {ReadableStream<any>} */ (response.body).pipeThrough(new TextDecoderStream());
    try {
      for (const reader = text.getReader(); ;) {
        const { value, done } = await reader.read();
        if (done || end.signal.aborted) break;
        clearTimeout(deadline);
        deadline = setTimeout(giveUp, maxSilenceMs);
        split(value);
      }
    } catch {
      // It broke off: the next request shows whether the node is still there.
    }
    // A browser or a proxy may be unable to decompress more than the first zstd frame.
    if (heads < 2 && (isSilent || !end.signal.aborted)) compresses = false;
    stop();
    if (isSilent) throw new Error(noAnswer);
  }
  return read;
}
