// The deadline of a page's refresh, and the age of its data. Needs no browser.

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { setImmediate as settle } from 'node:timers/promises';

import { every } from '../../../server/web/lib/api.js';
import { follower } from '../../../server/web/lib/follow.js';

globalThis.document = Object.assign(new EventTarget(), { hidden: false });

/** Refreshes every 10 s for `seconds` of a simulated clock. `durations`: of the attempts; the last one repeats. */
async function play({ mock }, seconds, durations, options) {
  let nowMs = 1e12;
  const timers = new Set();
  const add = (run, ms, repeats) => {
    const timer = { run, at: nowMs + ms, repeats };
    timers.add(timer);
    return timer;
  };
  mock.method(Date, 'now', () => nowMs);
  mock.method(globalThis, 'setTimeout', (run, ms) => add(run, ms, false));
  mock.method(globalThis, 'setInterval', (run, ms) => add(run, ms, true));
  mock.method(globalThis, 'clearInterval', (timer) => timers.delete(timer));
  const work = (signal) =>
    new Promise((done, fail) => {
      setTimeout(done, 1000 * (durations.length > 1 ? durations.shift() : durations[0]));
      signal.onabort = () => fail(signal.reason);
    });
  const reports = [];
  const end = every(10, work, (error) => reports.push(error?.message ?? 'ok'), options);
  for (let second = 0; second < seconds; ++second) {
    nowMs += 1000;
    for (const timer of [...timers].filter(({ at }) => at <= nowMs)) {
      if (!timer.repeats) timers.delete(timer);
      timer.run();
    }
    await settle();
  }
  end();
  await settle();
  mock.restoreAll();
  return reports;
}

test('a refresh that hangs shows the age of the data, and is repeated', async (context) => {
  assert.deepEqual(await play(context, 55, [1, Infinity, 1]), [
    'ok',
    ...[20, 25, 30, 35].map((age) => `Waiting for the node. The data is ${age} s old.`),
    'The node does not answer. The data is 40 s old.',
    'ok',
  ]);
});

test('a query that is always slow is no error', async (context) => {
  assert.deepEqual(await play(context, 400, [120]), ['ok', 'ok', 'ok']);
});

test('a query that has become slow gets more time', async (context) => {
  assert.deepEqual((await play(context, 400, [1, 100])).slice(-2), ['ok', 'ok']);
});

test('a stream has no deadline', async (context) => {
  assert.deepEqual(await play(context, 700, [1, Infinity], { isStream: true }), ['ok']);
});

test('a tail gives up a silent connection, and a space postpones that', async ({ mock }) => {
  const timers = new Set();
  let body;
  globalThis.requestAnimationFrame = () => {};
  mock.method(globalThis, 'setTimeout', (run) => {
    const timer = { run };
    timers.add(timer);
    return timer;
  });
  mock.method(globalThis, 'clearTimeout', (timer) => timers.delete(timer));
  mock.method(globalThis, 'fetch', async (_, { signal }) => {
    signal.onabort = () => body.error(signal.reason);
    return { ok: true, headers: new Map(), body: new ReadableStream({ start: (own) => (body = own) }) };
  });
  const read = follower({ bucket: 'events', where: [] }, { begin() {}, take() {}, skip() {} });
  const reading = read(new AbortController().signal);
  const [first] = timers;
  body.enqueue(new TextEncoder().encode(' '));
  while (timers.has(first)) await settle();
  assert.equal(timers.size, 1);
  [...timers][0].run();
  await assert.rejects(reading, /does not answer/);
  mock.restoreAll();
});

/** A tail on a simulated clock. An answer is a status, or pairs of a pause and a text. */
function tailOfAnswers(mock) {
  const tail = { second: 1e9, queries: [], seconds: [], skipped: [] };
  let answers = [];
  mock.method(Date, 'now', () => 1000 * tail.second);
  mock.method(globalThis, 'fetch', async (path) => {
    tail.queries.push(new URLSearchParams(path.split('?')[1]));
    const answer = answers.shift();
    if (!Array.isArray(answer)) return new Response('{}', { status: answer });
    const pull = async (body) => {
      await settle();
      if (answer.length === 0) return body.close();
      const [pause, text] = answer.shift();
      tail.second += pause;
      body.enqueue(new TextEncoder().encode(text));
    };
    return new Response(new ReadableStream({ pull }, { highWaterMark: 0 }));
  });
  const read = follower(
    { bucket: 'events', where: [] },
    {
      begin() {},
      take: ({ second }, lines) => tail.seconds.push([second, lines.length]),
      skip: (from, to) => tail.skipped.push([from, to]),
    },
  );
  tail.read = (...next) => {
    answers = next;
    return read(new AbortController().signal);
  };
  return tail;
}

/** A head and its events, of which `sent` arrive. */
const secondAt = (second, count = 0, more = {}, sent = count) =>
  `${JSON.stringify({ second, count, ...more, cursor: `after${second}` })}\n` +
  `{"epoch":${second},"key":"${second}:1:c:WEB::chunk0","event":{}}\n`.repeat(sent);
const asked = (tail, name) => tail.queries.map((query) => query.get(name));

test('a tail resumes behind the last second that it has read whole', async ({ mock }) => {
  const tail = tailOfAnswers(mock);
  const start = tail.second;
  await tail.read([
    [0, secondAt(start, 2)],
    [1, secondAt(start + 1, 3, {}, 2)],
  ]);
  await tail.read([[1, secondAt(start + 1, 3)]]);
  assert.deepEqual(asked(tail, 'cursor'), ['', `after${start}`]);
  assert.deepEqual(asked(tail, 'from').map(Number), [start - 30, start - 30]);
  assert.deepEqual(tail.seconds, [
    [start, 2],
    [start + 1, 3],
  ]);
});

test('a tail is not behind because its events are late, and catches up with a few', async ({ mock }) => {
  const tail = tailOfAnswers(mock);
  const start = tail.second;
  await tail.read([
    [60, secondAt(start + 60)],
    [30, secondAt(start, 2000, { late: true })],
    [30, secondAt(start + 61, 12)],
    [30, secondAt(start + 62, 12)],
  ]);
  assert.deepEqual([tail.seconds.length, tail.skipped], [4, []]);
});

test('a tail that is behind many events, or was away for long, gives up its cursor', async ({ mock }) => {
  const tail = tailOfAnswers(mock);
  const start = tail.second;
  await tail.read([
    [0, secondAt(start)],
    [30, secondAt(start + 1, 2000) + secondAt(start + 2, 1)],
  ]);
  await tail.read([[0, secondAt(start + 29)]]);
  tail.second = start + 1000;
  await tail.read([]);
  await tail.read([]);
  assert.deepEqual(tail.skipped, [
    [start + 2, start + 29],
    [start + 30, start + 970],
  ]);
  assert.deepEqual(asked(tail, 'from').map(Number), [start - 30, start + 29, start + 29, start + 970]);
  assert.deepEqual(asked(tail, 'cursor'), ['', '', `after${start + 29}`, '']);
});

test('a tail asks for compression, until an answer ends after its first frame', async ({ mock }) => {
  const tail = tailOfAnswers(mock);
  const head = [0, secondAt(tail.second)];
  for (const answer of [[head, head], [head, head], [head], [head]]) await tail.read(answer);
  assert.deepEqual(asked(tail, 'compress'), ['1', '1', '1', null]);
  assert.equal(asked(tail, 'cursor')[2], `after${tail.second}`);
});

test('a tail reports a refusal', async ({ mock }) => {
  const tail = tailOfAnswers(mock);
  await assert.rejects(tail.read(400), /answered 400/);
});
