// What the dashboard may cost: the first paint in bytes and requests, and memory while a page stays open.

import assert from 'node:assert/strict';
import { after, before, test } from 'node:test';

import { launch } from './browser.mjs';
import { firstPaint } from './measure.mjs';
import { Ring } from './ring.mjs';

const mostRequests = 8;
const mostBytes = 105000;
/** A page that is left open for an hour may grow by this. */
const mostGrowth = 2000000;

const ring = new Ring();
let browser;
let home;

before(async () => {
  [browser] = await Promise.all([launch(), ring.start(1)]);
  home = `http://${ring.nodes[0].http}/`;
  await ring.feed(60);
});

after(async () => {
  await browser?.close();
  await ring.stop();
});

test('the first paint asks little', async () => {
  const { requests, bytes } = await firstPaint(browser, home);
  assert.ok(requests <= mostRequests, `${requests} requests`);
  assert.ok(bytes <= mostBytes, `${bytes} bytes`);
});

/** Time passes 200 times as fast, and as fast as events are read: 4 a second. The stream breaks off every 10 minutes. */
function playFast() {
  const realTimeout = window.setTimeout;
  const start = Date.now();
  window.played = 0;
  Date.now = () => start + window.played * 1000;
  window.setTimeout = (work, ms, ...rest) => realTimeout(work, ms / 200, ...rest);
  const lineOf = (second, at) => {
    const event = {
      timestamp: second + at / 4,
      page: `/${second}.${at}`,
      ms: at * 1.5,
      text: 'word '.repeat(30),
    };
    const key = `${second}:1:cell0:web:view:chunk0`;
    return `${JSON.stringify({ epoch: second, key, event })}\n`;
  };
  const streamFrom = (first) => {
    let second = first;
    return new ReadableStream({
      async pull(stream) {
        await new Promise((done) => realTimeout(done));
        const seconds = Array.from({ length: 15 }, () => second++);
        window.played = Math.max(window.played, second + 1 - start / 1000);
        const headOf = (one) => `{"second":${one},"count":4,"cursor":"${one + 1}"}\n`;
        const text = seconds
          .flatMap((one) => [headOf(one), ...[0, 1, 2, 3].map((at) => lineOf(one, at))])
          .join('');
        stream.enqueue(new TextEncoder().encode(text));
        if (second > first + 600) stream.close();
      },
    });
  };
  window.fetch = async (path) => {
    const [, from, cursor] = /complete=1.*from=(\d+)&cursor=(\d*)/.exec(path) ?? [];
    if (from) return new Response(streamFrom(Number(cursor || from)));
    if (path === 'v1/session') return Response.json({ user: '', permissions: { '*': ['read'] } });
    const completeTo = Math.floor(Date.now() / 1000) - 2;
    const body = path.startsWith('v1/query')
      ? { columns: [], rows: [], complete_to: completeTo, settled_to: completeTo, partial: false, read: {} }
      : { buckets: [], members: [], partitions: [], voters: ['a'], frozen: '', refusal: '' };
    return new Response(JSON.stringify(body));
  };
}

test('an hour of tail leaves no more behind than ten minutes', async () => {
  const page = await browser.newPage();
  const devtools = await page.context().newCDPSession(page);
  await page.addInitScript(playFast);
  await page.goto(`${home}#/tail`);
  const heapAfter = async (seconds) => {
    await page.waitForFunction((wanted) => window.played >= wanted, seconds, {
      timeout: 300000,
      polling: 100,
    });
    await devtools.send('HeapProfiler.collectGarbage');
    const { usedSize } = await devtools.send('Runtime.getHeapUsage');
    return { usedSize, elements: await page.evaluate(() => document.querySelectorAll('*').length) };
  };
  const early = await heapAfter(600);
  const late = await heapAfter(3600);
  assert.ok(early.elements > 3000, `${early.elements} elements: the tail did not run`);
  assert.ok(late.usedSize - early.usedSize < mostGrowth, JSON.stringify({ early, late }));
  assert.ok(late.elements < 1.2 * early.elements, JSON.stringify({ early, late }));
  const shown = await page.$$eval('.beats .field bdi', (all) =>
    all.map((one) => one.textContent).filter((text) => text.startsWith('/')),
  );
  assert.equal(new Set(shown).size, shown.length, 'an event came twice');
});
