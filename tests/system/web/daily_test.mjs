// The daily work with logs: rows, fields, downloads, the next step, and a board during an outage.

import assert from 'node:assert/strict';
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { createServer } from 'node:http';
import { json } from 'node:stream/consumers';
import { after, before, test } from 'node:test';

import { launch, patienceMs, readerOf, violationsOf } from './browser.mjs';
import { Ring } from './ring.mjs';

const ring = new Ring();
const end = Math.floor(Date.now() / 1000) - 20;
const many = (count, make) => Array.from({ length: count }, (_, at) => make(at));
const trace = '4bf92f3577b34da6a3ce929d0e0e4736';
const traceback = (last) =>
  `Traceback (most recent call last):\n  File "shop.py", line 7, in price\n    f()\n${last}`;

/** As pino-http writes it. Requests in one currency fail in the last two minutes. */
function request(at) {
  const [timestamp, currency] = [end - 900 + Math.floor(at / 4), ['EUR', 'USD', 'SEK'][at % 3]];
  const fails = currency === 'SEK' && timestamp >= end - 120;
  return {
    type: 'web',
    level: 30,
    timestamp,
    time: timestamp * 1000,
    pid: 3832,
    hostname: `web-${at % 2}`,
    req: { id: at, method: 'GET', query: { currency } },
    res: {
      statusCode: fails ? 502 : 200,
      headers: { 'content-length': fails ? '21' : '2', etag: fails ? 'e' : 'o' },
    },
    responseTime: 20,
    msg: fails ? 'request errored' : 'request completed',
    // The newest page lacks the one, and any sample the other.
    ...(timestamp < end - 200 && { service: at % 100 ? 'shop' : `job-${at / 100}` }),
    ...(at === 1001 && { service_tier: 'gold' }),
  };
}

const events = [
  ...many(3600, request),
  ...["KeyError: 'SEK'", "KeyError: 'SEK'", 'TimeoutError: the bank is silent'].map((last, at) => ({
    type: 'flask',
    timestamp: end - 30 - at,
    level: 'error',
    message: 'Exception on /price [GET]',
    exception: traceback(last),
    ...(at === 0 && { request_id: trace }),
  })),
  { type: 'span', timestamp: end - 31, _trace_id: trace, _message: 'GET /price', _duration_ms: 41.5 },
  { type: 'text', timestamp: end - 32, message: `\x1b[33mWARN\x1b[0m calling pricing for ${trace}` },
  ...many(360, (at) => ({
    type: 'paid',
    timestamp: end - 880 + at,
    amount: 5,
    card: ['visa', 'amex'][at % 2],
  })),
];

let browser;
let page;
let reads;
let home;
const complaints = [];

async function open(name, params = {}) {
  await page.goto('about:blank');
  await page.goto(`${home}#/${name}?${new URLSearchParams({ from: end - 900, to: end, ...params })}`);
}
const press = (name) => page.getByRole('button', { name, exact: true }).first().click();
const follow = (name) => page.getByRole('link', { name, exact: true }).first().click();

async function downloaded(act) {
  const [download] = await Promise.all([page.waitForEvent('download'), act()]);
  return readFileSync(await download.path(), 'utf8');
}

before(async () => {
  [browser] = await Promise.all([launch(), ring.start(1)]);
  home = `http://${ring.nodes[0].http}/`;
  page = await browser.newPage({ viewport: { width: 1440, height: 900 } });
  page.setDefaultTimeout(patienceMs);
  page.on('pageerror', (error) => complaints.push(error.stack));
  reads = readerOf(page);
  await ring.load(events);
});

after(async () => {
  await browser?.close();
  await ring.stop();
});

test('a row has its level, its message, and then the fields that differ', async () => {
  await open('search', { q: 'type:web' });
  await reads(
    '.event.level-error',
    /^[\d:.]+\s+ERROR\s+request errored\s+res.statusCode 502\s+responseTime 20\s+hostname/,
  );
  assert.doesNotMatch(await reads('.event.level-info', /request completed/), /level|time \d{13}|pid/);
  await reads('.common', /pid 3832/);
  await open('search', { q: 'type:text' });
  await reads('.event .message', /^WARN calling pricing/);
  await page.click('.event summary');
  assert.doesNotMatch(await reads('.tree', /calling/), /33m/);
});

test('Tail has the same rows and columns', async () => {
  await open('tail', { q: 'type:live' });
  await ring.post([0, 1].map((at) => ({ ...request(at), type: 'live', timestamp: Date.now() / 1000 })));
  await reads('.beats', /INFO\s+request completed\s+res.statusCode 200[^]*hostname web-1/);
  await page.click('.chooser summary');
  await page.getByRole('checkbox', { name: 'req.query.currency' }).check();
  await reads('.beats', /EUR[^]*request completed[^]*USD/);
  assert.match(page.url(), /columns=req.query.currency,_message/);
});

test('different exceptions under one message are different groups', async () => {
  await open('search', { q: 'type:flask', group: 'message' });
  await reads(
    '#messages tbody',
    /^2\s+ERROR\s+KeyError: 'SEK'[^]*1\s+ERROR\s+TimeoutError: the bank is silent/,
  );
});

test('any field is found, counted in all matches, filtered by, and made a column', async () => {
  await open('search', { q: 'type:web' });
  await reads('.facets', /_level\s+error\s+160\s+−\s+info\s+3,440/);
  await reads('.facets .remark', /come from a sample of/);
  await press('service');
  await reads('.facets', /service\s+shop\s+2,772\s+−\s+\(none\)\s+800/);
  await press('More values');
  await reads('.facets', /job-2\s+1/);
  assert.deepEqual(await violationsOf(page, 'facets'), []);

  await page.locator('.facets > input').fill('service');
  await page.keyboard.press('Enter');
  await reads('.facets .remark', /All matches were read/);
  await press('Column service_tier');
  await reads('.columns-head', /service_tier\s+_message/);

  await follow('Exclude shop');
  await reads('.headline', /^828 events match/);
  await follow('job-0');
  await reads('.headline', /^1 event matches/);
});

test('a download has all matches, also twins in one second, and text stays text', async () => {
  await ring.carillon('bucket', 'create', 'bulk');
  const odd = String.raw`{"timestamp":${end - 9},"type":"a", "n":1.50,"id":1234567890123456789,"text":"=1+1,\"x\"\nM\u00fcller"}`;
  const twin = { timestamp: end - 5, type: 'a', text: 'twin' };
  const crowd = many(11000, (n) => ({ timestamp: end - 5, type: 'a', n }));
  await ring.load([odd, twin, twin, ...crowd, { timestamp: end - 2, type: 'b' }], '--bucket', 'bulk');
  const stored = await ring.carillon('read', '--bucket', 'bulk', '--type', 'a', '--from', `${end - 900}`);
  await open('search', { bucket: 'bulk', q: 'type:a' });
  await press('Download');
  const file = await downloaded(() => page.click('dialog .main'));
  assert.deepEqual(file.split('\n').sort(), stored.split('\n').sort());

  await open('search', { bucket: 'bulk', q: 'text:*', columns: 'id,text' });
  await press('Download');
  const csv = await downloaded(() => page.click('dialog .main'));
  assert.match(csv, /^time,id,text\r\n\S+,1234567890123456789,"'=1\+1,""x""\nMüller"\r\n(\S+,,twin\r\n){2}$/);
});

test('a download that fails half-way gives no file', async () => {
  await open('search', { bucket: 'bulk' });
  let [parts, files] = [0, 0];
  page.on('download', () => ++files);
  await page.route('**/v1/query', (route) =>
    route.request().headers().accept === 'application/x-ndjson' && ++parts === 2
      ? route.abort()
      : route.fallback(),
  );
  await press('Download');
  await page.click('dialog .main');
  await reads('dialog', /no file was saved[^]*does not answer/);
  await page.unroute('**/v1/query');
  assert.deepEqual([parts, files], [2, 0]);
});

test('a trace is found in any field, with its spans, and no match offers a wider range', async () => {
  await open('search', { q: 'type:flask' });
  await page.click('.event summary');
  await follow('Its trace');
  await reads('.results', /calling pricing[^]*GET \/price[^]*41.5 ms[^]*KeyError/);

  await open('search', { q: 'type:paid', from: '-1m', to: 'now' });
  await reads('.headline', /^0 events match/);
  await follow('Last 1 h');
  await reads('.headline', /^360 events match/);
});

test('What differs names the cause before the fields that follow from it', async () => {
  await open('now', { q: 'type:web' });
  await reads(
    '.fields',
    /^What differs((?!res\.)[^])*currency((?!res\.)[^])*not its cause[^]*content-length/,
  );
});

test('a board shows that events have stopped, on one axis', async () => {
  const query = (title, select, rest) => {
    const sql = `SELECT ${select} FROM events WHERE type = 'paid' AND time >= $1 AND time < $2 ${rest}`;
    return { kind: 'query', title, params: String(new URLSearchParams({ sql })) };
  };
  const panels = [
    query('Payments', 'date_bin($3, time) AS t, count(*) AS payments', 'GROUP BY 1'),
    { kind: 'chart', title: 'Rate', params: 'q=type:paid' },
    query('Mean amount', 'date_bin($3, time) AS t, card, avg(amount)', 'GROUP BY 1, 2'),
    { kind: 'search', title: 'Latest', params: 'q=type:paid' },
    query('Revenue', 'sum(amount) AS euros', ''),
    query('Cards', 'card, count(*) AS payments', 'GROUP BY 1 ORDER BY 1'),
  ];
  const board = { kind: 'board', title: 'Shop', buckets: ['events'], content: JSON.stringify({ panels }) };
  await fetch(`${home}v1/saved/shop`, { method: 'PUT', body: JSON.stringify(board) });
  await open('boards', { name: 'shop', from: '-1h', to: 'now' });
  await reads('.panel:nth-child(1)', /No rows since .* min.* ago[^]*last\s+payments\s+0/);
  await reads('.panel:nth-child(3) .names', /(visa|amex)\s+–\s+5 at /);
  await reads('.panel:nth-child(4) .says', /The newest event is \d+ min/);
  await reads('.large', /^1,800\s+euros$/);
  await page.locator('.long-bar div').nth(1).waitFor();
  await page.waitForFunction(() => {
    const axes = [...document.querySelectorAll('.axis')].filter((one) => one.clientWidth);
    return axes.length === 3 && axes.every((one) => one.innerHTML === axes[0].innerHTML);
  });
  assert.deepEqual(await violationsOf(page, 'board'), []);
});

test('Query downloads its result', async () => {
  const sql =
    "SELECT card, count(*) AS n FROM events WHERE type = 'paid' AND time >= $1 GROUP BY 1 ORDER BY 1";
  await open('query', { sql });
  assert.equal(await downloaded(() => press('Download CSV')), 'card,n\namex,180\nvisa,180\n');
  assert.match(await downloaded(() => press('Download NDJSON')), /^{"card":"amex","n":180}\n/);
});

test('the text of an alert is enough in a chat, and its page keeps its filter', async () => {
  const chat = createServer();
  await once(chat.listen(0, '127.0.0.1').unref(), 'listening');
  const sent = once(chat, 'request').then(([request, response]) =>
    json(request).finally(() => response.end()),
  );
  await open('search', { q: 'type:flask,text _level:error' });
  await press('Alert');
  await page.getByLabel('Name').fill('errors');
  await page.getByLabel('Fire when').selectOption('>');
  await page.getByLabel('Threshold').fill('2');
  await page.getByLabel('Within').selectOption('60');
  await page.getByLabel('Send to').fill(`http://127.0.0.1:${chat.address().port}/`);
  await press('Create');
  const [line, link] = (await sent).text.split('\n');
  assert.equal(
    line,
    "errors firing: More than 2 events that match `type:flask,text _level:error` in 60 minutes `events=3` `sample=KeyError: 'SEK'`",
  );
  await page.goto('about:blank');
  await page.goto(link);
  await reads('.cause .of-now h2', /^The events that match type:flask,text _level:error$/);
  assert.equal(await page.locator('.warnings li').count(), 0);
  assert.deepEqual(complaints, []);
});
