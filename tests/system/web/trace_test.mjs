// Search with spans, coloured lines, and a broken chunk; the keys of its rows; and lines for numeric groups.

import assert from 'node:assert/strict';
import { after, before, test } from 'node:test';

import { traceOf } from '../../../server/web/lib/span-tree.js';
import { launch, patienceMs, readerOf, violationsOf } from './browser.mjs';
import { Ring } from './ring.mjs';

const ring = new Ring();
const second = Math.floor(Date.now() / 1000) - 300;
const id = '43ee565843c082733006206008e4f2f6';
let browser;
let page;
let reads;
let home;

const at = (ms, fields) => ({ type: 'shop', timestamp: second + ms / 1000, trace_id: id, ...fields });
const span = (name, [own, parent], start, ms, why) =>
  at(start, {
    name,
    span_kind: 'internal',
    span_id: own.repeat(16),
    parent_span_id: parent?.repeat(16),
    duration_ms: ms,
    ...(why && { span_status: 'error', status_message: why }),
  });

async function open(name, params) {
  await page.goto('about:blank');
  await page.goto(`${home}#/${name}?${new URLSearchParams({ from: '-1h', ...params })}`);
}

before(async () => {
  [browser] = await Promise.all([launch(), ring.start(1)]);
  home = `http://${ring.nodes[0].http}/`;
  page = await browser.newPage({ viewport: { width: 1440, height: 900 } });
  page.setDefaultTimeout(patienceMs);
  reads = readerOf(page);
  await ring.load([
    span('GET /cart', 'a', 0, 1000),
    span('price', 'ba', 125, 500, 'pool exhausted'),
    span('price', 'ca', 250, 250, 'rate is undefined'),
    at(500, { level: 'warn', message: 'Error: db \x1b[31mbusy\x1b[0m (retry 2)', span_id: 'b'.repeat(16) }),
    ...[200, 200, 502].map((status) => ({ type: 'web', timestamp: second, status })),
  ]);
});

after(async () => {
  await browser?.close();
  await ring.stop();
});

test('a trace is a tree with bars, log lines, and reasons, in a range that fits it', async () => {
  await open('search', { q: `"${id}"`, from: second - 3600, to: second + 3600 });
  await reads('.headline', /A trace of 3 spans in 1,000 ms/);
  const rows = await page.$$eval('.event', (all) =>
    all.map((row) => {
      const [step, { style }] = ['.branch', '.timeline span'].map((one) => row.querySelector(one));
      return [
        step.style.getPropertyValue('--depth'),
        step.innerText.replace(/\s+/g, ' '),
        style.left,
        style.width,
      ];
    }),
  );
  assert.deepEqual(rows, [
    ['0', 'shop GET /cart', '0%', '100%'],
    ['1', 'shop price pool exhausted', '12.5%', '50%'],
    ['2', 'shop Error: db busy (retry 2)', '50%', '0%'],
    ['1', 'shop price rate is undefined', '25%', '25%'],
  ]);
  assert.match(page.url(), new RegExp(`from=${second}&.*to=${second + 2}`));
  await reads('.tools .other', /\d\d:\d\d/);
  assert.deepEqual(await violationsOf(page, 'trace'), []);
});

test('one key reaches the rows, and the arrow keys move between them', async () => {
  for (const key of ['j', 'ArrowDown', 'ArrowDown', 'ArrowUp', 'Enter']) await page.keyboard.press(key);
  await reads('.event[open] summary', /pool exhausted/);
});

test('spans in a circle, or without their parent, are all shown', () => {
  const rows = ['ab', 'ba', 'cd'].map((ids) => ({
    time: 1,
    event: span('x', ids, 0, 1),
    columns: { _trace_id: id },
  }));
  const { places, orphans } = traceOf(rows, id);
  assert.deepEqual([places.size, orphans], [3, 1]);
});

test('a level and a coloured line are found as they are shown', async () => {
  await open('search', { q: '_level:WARN Error: db busy (retry 2)' });
  await reads('.headline', /^1 event matches/);
});

test('failed spans are grouped by their reason', async () => {
  await open('search', { group: 'message' });
  await page.getByRole('link', { name: 'price pool exhausted' }).click();
  await reads('.headline', /^1 event matches/);
});

test('a result that is grouped by a number has a line for each group', async () => {
  const grouped = `SELECT date_bin($3, time) AS t, status, count(*) AS n FROM web
    WHERE time >= $1 AND time < $2 GROUP BY 1, status`;
  for (const sql of [grouped, `SELECT * FROM (${grouped}) AS inner_rows`]) {
    await open('query', { sql });
    await reads('.plot .names', /200[^]*502/);
  }
});

test('Search and Now show that a chunk was skipped', async () => {
  const key = `${second}:1:cell0:web:broken:chunk0`;
  const body = 'no zstd frame';
  await fetch(`${home}v1/chunks/${key}`, {
    method: 'PUT',
    body,
    headers: { 'content-type': 'application/octet-stream' },
  });
  const { headers } = await fetch(`${home}v1/chunks/${key}`, { method: 'HEAD' });
  const sizes = { events: 2, raw_bytes: body.length, value_bytes: body.length };
  const chunks = [{ key, ...sizes, value_crc32c: headers.get('x-carillon-crc32c') }];
  assert.ok(
    (await fetch(`${home}v1/seconds/${second}-1`, { method: 'POST', body: JSON.stringify({ chunks }) })).ok,
  );
  for (const [name, params] of [['search'], ['search', { q: 'type:web', group: 'message' }], ['now']]) {
    await open(name, params);
    await reads('.warnings', /Warning: .* may be missing: chunk \S+:broken:chunk0 cannot be read/);
  }
});
