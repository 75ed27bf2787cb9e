// The writers that seal seconds, and how far behind each is.

import { call, messageOf, Refusal } from './api.js';
import { ofStore, readBuckets } from './buckets.js';
import { h } from './dom.js';
import { count, lasting, of } from './numbers.js';
import { may } from './session.js';
import { head, instead, number, table } from './table.js';
import { full } from './time.js';

/** The table shows this many live writers, and as many that were given up. */
const shownWriters = 10;
/** A writer holds its bucket back from this lag on. A collector may wait a minute for late events. */
const slowSeconds = 75;

/** Whether a bucket has live writers is asked again after this time. */
const rememberedMs = 5000;

/** @typedef {{ writers: any[], partial: boolean, failures: string[] }} Writers */

const pathOf = (/** @type {string} */ bucket) => `v1/writers?bucket=${encodeURIComponent(bucket)}`;

/** @type {Map<string, {at: number, answer: Promise<boolean>}>} */
const asked = new Map();

/** In case of doubt, it has. A view has none of its own. @param {string} bucket */
function hasLiveWriter(bucket) {
  if (!may('read', bucket)) return false;
  const old = asked.get(bucket);
  if (old && Date.now() - old.at < rememberedMs) return old.answer;
  const answer = call(pathOf(bucket)).then(
    ({ writers, partial }) => partial || writers.some(isLive),
    (error) => !(error instanceof Refusal && error.status < 429),
  );
  asked.set(bucket, { at: Date.now(), answer });
  return answer;
}

/**
 * The first second of an answer that may still grow. Writers decide that if there are any, and otherwise the clock.
 * @param {import('./api.js').Answer} answer @param {number} to the end of its range
 * @param {() => string[] | Promise<string[]>} buckets that it has read
 */
export async function openFrom({ complete_to: complete, settled_to: settled }, to, buckets) {
  if (complete === null || complete >= Math.min(settled, to - 1)) return settled + 1;
  const live = await Promise.all((await buckets()).map(hasLiveWriter));
  return (live.includes(true) ? complete : settled) + 1;
}

/**
 * The writers of all buckets that the user may read, the slowest first.
 * @param {AbortSignal} signal @returns {Promise<Writers>}
 */
export async function readWriters(signal) {
  const { buckets, views } = await readBuckets(signal);
  /** @type {Writers} */
  const found = { writers: [], partial: false, failures: [] };
  const read = async (/** @type {string} */ bucket) => {
    try {
      const { writers, partial } = await call(pathOf(bucket), { signal });
      found.writers = found.writers.concat(writers.map((/** @type {any} */ one) => ({ ...one, bucket })));
      found.partial ||= partial;
    } catch (error) {
      if (signal.aborted) throw error;
      found.failures.push(messageOf(error));
    }
  };
  const readable = buckets.filter((one) => !ofStore(one) && !views.has(one.name) && may('read', one.name));
  await Promise.all(readable.map(({ name }) => read(name)));
  found.writers.sort((a, b) => a.sealed - b.sealed || a.bucket.localeCompare(b.bucket));
  return found;
}

const isLive = (/** @type {any} */ one) => one.state === 'live';
const isSlow = (/** @type {any} */ one) => isLive(one) && one.lag_seconds >= slowSeconds;

/** @param {any} one @returns {string} */
function nameOf({ writer, collector, replication, user, address, cell }) {
  if (collector) return `collector ${collector}`;
  if (replication) return `replication from ${replication}`;
  if (!/^\d+$/.test(writer)) return writer;
  // Only its number tells it from the other loggers of its host.
  const sender = [user && address ? `${user} at ${address}` : address, cell && `cell ${cell}`].filter(
    Boolean,
  );
  return `writer ${writer}${sender.length ? ` (${sender.join(', ')})` : ''}`;
}

/** A sentence about the writer that holds a bucket back, or else about those that were given up. @param {Writers} found */
export function writerTrouble({ writers, partial }) {
  if (partial) return '';
  const slowest = writers.find(isSlow);
  if (slowest)
    return `Complete seconds of ${slowest.bucket} wait for ${nameOf(slowest)}: ${lasting(slowest.lag_seconds)} behind.`;
  const [missing, ...others] = writers.filter((one) => !isLive(one));
  if (!missing) return '';
  const more = others.length
    ? `, and ${of(others.length, 'other writer is', 'other writers are')} missing`
    : '';
  return `Seconds of ${missing.bucket} lack ${nameOf(missing)}, silent for ${lasting(missing.heard_seconds_ago)}${more}.`;
}

/** @param {any} one */
const rowOf = (one) =>
  h(
    'tr',
    {},
    h(
      'th',
      { scope: 'row', title: [`writer ${one.writer}`, one.address].filter(Boolean).join(' at ') },
      nameOf(one),
    ),
    h('td', {}, one.bucket, h('small', {}, ` dc ${one.dc}`)),
    isLive(one) && !isSlow(one)
      ? h('td', {}, 'ok')
      : h('td', { class: 'wrong' }, isLive(one) ? 'behind' : 'given up'),
    number(one.sealed ? full(one.sealed) : '–'),
    number(one.sealed ? lasting(one.lag_seconds) : '–'),
    number(`${lasting(one.heard_seconds_ago)} ago`),
  );

/** @param {Writers} found */
export function writersOf({ writers, partial, failures }) {
  const failure = failures.length ? `Not all buckets are listed: ${failures[0]}` : '';
  if (writers.length === 0) {
    return instead('Writers', failure || 'No writer seals seconds, so no new second becomes complete.');
  }
  const shown = [writers.filter(isLive), writers.filter((one) => !isLive(one))].flatMap((some) =>
    some.slice(0, shownWriters),
  );
  const remarks = [
    'A second is complete when all live writers of its bucket and dc have sealed it.',
    shown.length < writers.length &&
      `These are the slowest ${count(shown.length)} of ${of(writers.length, 'writer')}.`,
    partial && 'Too few nodes respond, so the list may be outdated.',
    failure,
  ];
  return table(
    'Writers',
    head(['writer', 'bucket', 'state'], ['last seal', 'lag', 'last heard']),
    shown.map(rowOf),
    remarks.filter(Boolean).join(' '),
  );
}
