// The logs of applications: levels in any spelling, stack traces, and lines that are JSON within a string.
// With CARILLON_PICTURES=DIRECTORY, it also stores pictures of the traces there.

import assert from 'node:assert/strict';
import { after, before, test } from 'node:test';

import { launch, patienceMs, readerOf, violationsOf } from './browser.mjs';
import { Ring } from './ring.mjs';

const ring = new Ring();
const end = Math.floor(Date.now() / 60000) * 60 - 60;
const many = (count, make) => Array.from({ length: count }, (_, at) => make(at));

const pythonOf = (exception) =>
  [
    'Traceback (most recent call last):',
    ...many(14, (at) => [
      `  File "/srv/shop/.venv/lib/python3.12/site-packages/django/core/handlers/base.py", line ${55 + at}, in inner`,
      '    response = get_response(request)',
    ]).flat(),
    '  File "/srv/shop/cart/views.py", line 88, in checkout',
    '    price = prices[item["sku"]]',
    '            ~~~~~~^^^^^^^^^^^^^',
    exception,
  ].join('\n');
const framesOf = (name, count) =>
  many(count, (at) => `\tat ${name}.invoke(${name.split('.').at(-1)}.java:${100 + at})`);
const java = [
  'org.springframework.dao.DataAccessResourceFailureException: could not save order 7',
  ...framesOf('org.springframework.aop.framework.ReflectiveMethodInvocation', 40),
  'Caused by: java.net.ConnectException: Connection refused: db-2.shop.internal:5432',
  ...framesOf('org.postgresql.core.PGStream', 3),
  '\t... 40 more',
].join('\n');

const events = [
  ...many(600, (at) => ({
    timestamp: end - 900 + at * 1.5,
    type: 'api',
    level: at > 450 && at % 3 === 0 ? 50 : at % 10 ? 30 : 40,
    msg: 'request',
  })),
  ...["KeyError: 'sku-17'", "KeyError: 'sku-3'", 'cart.Declined: no funds'].map((one, at) => ({
    timestamp: end - 0.1 - at,
    type: 'python',
    levelname: 'ERROR',
    message: `Internal Server Error: /checkout\n${pythonOf(one)}`,
  })),
  { timestamp: end - 0.2, type: 'java', 'log.level': 'ERROR', message: 'Order failed', stack_trace: java },
];

let browser;
let page;
let reads;
const complaints = [];

async function open(params) {
  await page.goto('about:blank');
  const query = new URLSearchParams({ from: end - 900, to: end, ...params });
  await page.goto(`http://${ring.nodes[0].http}/#/search?${query}`);
}

async function photograph(name) {
  if (!process.env.CARILLON_PICTURES) return;
  for (const [screen, width] of [
    ['phone', 390],
    ['desktop', 1440],
  ]) {
    await page.setViewportSize({ width, height: 900 });
    await page.screenshot({
      path: `${process.env.CARILLON_PICTURES}/${name}-${screen}.png`,
      fullPage: name !== 'levels',
    });
  }
}

before(async () => {
  [browser] = await Promise.all([launch(), ring.start(1)]);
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

test('Search counts the events of each level, and a level leads to its events', async () => {
  await open({});
  await reads('.lanes .remark', /^error 53\s*warning 56\s*info 495$/);
  await reads('.lane.of-count', /events\s+per 5 s[^]*604/);
  await photograph('levels');
  await page.click('a.key.level-error');
  await reads('.headline', /^53 events match/);
  await page.locator('.event.level-error').nth(52).waitFor();
  assert.equal(await page.locator('.warnings li, .notes p').count(), 0);

  await open({ q: 'level:error' });
  await reads('.notes', /_level:error matches 53 events/);
});

test('a search reads the range once if its matches fit a page, and otherwise twice', async () => {
  for (const [q, headline, last, expected] of [
    ['sku-17', /^1 event matches/, ['.facets', /error\s+1/], 1],
    ['sku-99', /^0 events match/, ['.notes', /No event in the chosen range matches sku-99/], 1],
    // The list, which ends at its last match; and the counts by level.
    ['request', /^603 events match/, ['.facets', /sample of (1[1-9]\d|[2-9]\d\d)/], 2],
  ]) {
    const searches = [];
    const note = (request) => {
      if (!request.url().endsWith('/v1/query')) return;
      const { sql, parameters } = request.postDataJSON();
      const bounds = [...sql.matchAll(/epoch >= \$(\d+) AND epoch < \$(\d+)/g)];
      const isWide = bounds.every(([, from, to]) => parameters[to - 1] - parameters[from - 1] >= 900);
      if (isWide && !sql.includes('epoch IN') && parameters.includes(`%${q}%`)) searches.push(sql);
    };
    page.on('request', note);
    await open({ q });
    await reads('.headline', headline);
    await reads(...last);
    page.off('request', note);
    assert.equal(searches.length, expected, searches.join('\n'));
    assert.equal(await page.locator('.warnings li').count(), 0);
  }
});

test('a stack trace shows its exception in the list, and its lines when it is opened', async () => {
  for (const [type, exception, last] of [
    ['python', "KeyError: 'sku-17'", /KeyError: 'sku-17'$/],
    ['java', 'Caused by: java.net.ConnectException: Connection refused: db-2.shop.internal:5432', /40 more$/],
  ]) {
    await open({ q: `type:${type}` });
    assert.equal(await page.locator('summary .exception').first().innerText(), exception);
    await page.locator('.event summary').first().click();
    await reads('.lines', last);
    assert.equal(await page.locator('.lines .exception').innerText(), exception);
    await reads('.lanes .remark', /^error/);
    await reads('.facets', /error\s+\d/);
    await photograph(type);
  }
  assert.deepEqual(await violationsOf(page, 'trace'), []);
  await page.getByRole('button', { name: 'Show 28 more lines' }).click();
  assert.equal(await page.locator('.lines div').count(), java.split('\n').length);
});

test('tracebacks are grouped by their last line', async () => {
  await open({ q: 'type:python', group: 'message' });
  await reads('#messages tbody', /^2\s+ERROR\s+KeyError: 'sku-#'[^]*1\s+ERROR\s+cart\.Declined: no funds/);
  await page.click('#messages a');
  await reads('.headline', /^2 events match/);
});

test('filters, fields, columns, and lists reach into lines that are JSON', async () => {
  await ring.carillon('bucket', 'create', 'loki');
  const lines = [
    { level: 'error', msg: 'no order', err: { stack: 'TypeError: x\n    at f (a.js:1)' }, ms: 900 },
    { level: 'info', msg: 'order', ms: 7 },
  ].map((line) => JSON.stringify(line));
  const wrap = (message, at) => ({ timestamp: end - 5 - at, type: 'cart', labels: { job: 'cart' }, message });
  await ring.load([...lines, 'starting'].map(wrap), '--bucket', 'loki');

  await open({ bucket: 'loki', q: 'level:error ms>100' });
  await reads('.headline', /^1 event matches/);
  await reads('.event.level-error', /ERROR\s+TypeError: x\s+ms 900\s+msg no order/);
  await page.getByRole('button', { name: 'msg', exact: true }).click();
  await reads('.facets', /msg\s+no order\s+1/);
  await page.locator('.event summary').first().click();
  await reads('.tree', /message\s+JSON in a string/);
  assert.equal(await page.locator('.warnings li, .notes p').count(), 0);
  await page.click('.tree a:text-is("no order")');
  await page.waitForURL(/msg/);
  await reads('.headline', /^1 event matches/);

  await open({ bucket: 'loki', columns: 'msg' });
  await reads('.results', /no order[^]*order/);
  await page.fill('.filter input', 'level:');
  await reads('#suggestions', /^error\s+info$/);
  await open({ bucket: 'loki', group: 'message' });
  await reads('#messages tbody', /^(?![^]*level)(?=[^]*TypeError: x)(?=[^]*starting)/);
  assert.deepEqual(complaints, []);
});
