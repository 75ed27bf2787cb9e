// New events as they are committed, from an answer of the node that does not end. Where it breaks off, the next one
// goes on: no event is lost, and none comes twice.

import { noAnswer, reach } from './api.js';
import { epochOf, isNotice, lineOf, Progress, splitter } from './progress.js';
import { join, written } from './sql.js';
import { now } from './time.js';

/** The next answer begins so many seconds before the newest event, for what is committed meanwhile. */
const lookBack = 10;
/** A reader begins so far back. */
const firstSeconds = 30;
/** After a longer break a reader goes on with what is new. */
const mostMissed = 120;
/** Who is further behind, some seconds after the answer began, will not catch up. */
const mostBehind = 15;
const catchUpSeconds = 5;
/** A node sends a space after 10 s without events, so a longer silence means a dead connection. */
const maxSilenceMs = 30000;

/**
 * @param {{bucket: string, where: import('./sql.js').Sql[]}} of
 * @param {{take: (lines: import('./events.js').Line[]) => void, skip: (from: number, to: number) => void,
 *   warn: (text: string) => void}} to `take` hears of no lines when an answer begins; `skip`: these seconds are left out;
 *   `warn`: the node cannot know of some late events
 */
export function follower({ bucket, where }, { take, skip, warn }) {
  const progress = new Progress();
  /** Where the next answer begins. */
  let next = Math.floor(now()) - firstSeconds;

  /** Reads one answer, until it ends, the page is hidden, or `signal` ends it. @param {AbortSignal} signal */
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
    const began = now();
    const missed = Math.floor(began) - mostMissed;
    if (next < missed) skip(next, (next = missed));
    progress.begin();
    const query = new URLSearchParams({ follow: '1', with: 'key', notices: '1', bucket, from: String(next) });
    if (where.length) query.set('where', written(join(where, ' AND ')));
    const answer = await reach(`v1/events?${query}`, { signal: end.signal }).catch((error) => {
      if (!end.signal.aborted) throw error;
    });
    if (isSilent) throw new Error(noAnswer);
    if (!answer) return;
    take([]);
    /** The newest second of this answer. An event of an earlier one is late, and does not show how far it has come. */
    let reached = next;
    const split = splitter((lines) => {
      for (const line of lines.filter(isNotice)) warn(JSON.parse(line).notice);
      const fresh = lines.filter((line) => line && !isNotice(line)).map(lineOf);
      take(fresh.filter(({ key }) => progress.isNew(key)));
      const newest = Math.min(now(), epochOf(fresh.at(-1)?.key ?? '0'));
      if (newest < reached) return;
      reached = Math.floor(newest);
      if (newest - lookBack > next) progress.forget((next = Math.floor(newest) - lookBack));
      if (now() - began < catchUpSeconds || now() - newest < mostBehind) return;
      skip(newest + 1, (next = Math.floor(now()) - 1));
      stop();
    });
    const text = /** @type {ReadableStream<any>} */ (answer.body).pipeThrough(new TextDecoderStream());
    try {
      for (const reader = text.getReader(); ;) {
        const { value, done } = await reader.read();
        if (done || end.signal.aborted) break;
        clearTimeout(deadline);
        deadline = setTimeout(giveUp, maxSilenceMs);
        split(value);
      }
    } catch {
      // It broke off: the next one tells whether the node is still there.
    }
    stop();
    if (isSilent) throw new Error(noAnswer);
  }
  return read;
}
