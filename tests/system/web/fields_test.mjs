// The pages find a field and a value however an event spells them, or show the node's reason why not.

import assert from 'node:assert/strict';
import { after, before, test } from 'node:test';

import { errorsFilter } from '../../../server/web/lib/news.js';
import { launch, patienceMs, readerOf } from './browser.mjs';
import { Ring } from './ring.mjs';

const ring = new Ring();
const longName = `k8s.${'long'.repeat(20)}`;
const members = [
  String.raw`"resource":{"service.name":"cart"},"tags":["prod","eu"],"uid":1234567890123456789,"status":500,"message":"M\u00fcller said \"no\""`,
  String.raw`"resource":{"service":{"name":"cart"}},"tags":["prod"],"uid":1234567890123456790,"url":"\/api\/cart","":1,"a\u0000":1,"a\"b":1`,
  String.raw`"resource.service.name":"pay","tags":"production","items":[{"sku":"s2"}],"message":"\u003cnil\u003e","${longName}":1`,
  '"tags":[],"hash":18446744073709551615,"ratio":1e-7,"price":12.50,"event":"x","epoch":3',
];
let browser;
let page;
let reads;
let home;
const complaints = [];

async function open(name, params = {}) {
  await page.goto('about:blank');
  await page.goto(`${home}#/${name}?${new URLSearchParams(params)}`);
}

before(async () => {
  [browser] = await Promise.all([launch(), ring.start(1)]);
  home = `http://${ring.nodes[0].http}/`;
  page = await browser.newPage({
    viewport: { width: 1440, height: 900 },
    permissions: ['clipboard-read', 'clipboard-write'],
  });
  page.setDefaultTimeout(patienceMs);
  page.on('pageerror', (error) => complaints.push(error.stack));
  reads = readerOf(page);
  const second = Math.floor(Date.now() / 1000) - 30;
  await ring.load(members.map((text, at) => `{"timestamp":${second - at},"type":"A",${text}}`));
});

after(async () => {
  await browser?.close();
  await ring.stop();
});

test('a search finds and marks values', async () => {
  for (const [q, marks, events = marks.length] of [
    ['resource.service.name:cart', ['cart'], 2],
    ['"Müller said \\"no" OR /api/cart OR "<nil>"', ['Müller said "no', '/api/cart', '<nil>']],
    ['tags:prod -tags:eu', ['prod']],
    ['uid>1234567890123456789', ['1234567890123456790']],
  ]) {
    await open('search', { q });
    await reads('.headline', new RegExp(`^${events} event`));
    await reads('.results .event', /A/);
    assert.deepEqual(await page.locator('.results mark').allTextContents(), marks, q);
  }
});

test('a click on any value finds its event, and a copy has all digits', async () => {
  await open('search');
  await reads('.results .event', /A/);
  const filters = [];
  for (const event of await page.locator('.results .event').all()) {
    await event.locator('summary').first().click();
    await event.locator('.tree').first().waitFor();
    filters.push(
      await event
        .locator('.tree a')
        .evaluateAll((links) =>
          links.map(({ hash }) => new URLSearchParams(hash.split('?')[1]).get('q')).join(' '),
        ),
    );
  }
  assert.match(filters[0], /resource.service.name:cart tags:prod tags:eu uid:1234567890123456789/);
  await page.getByRole('button', { name: 'Copy JSON' }).first().click();
  await reads('#say', /Copied/);
  assert.match(await page.evaluate(() => navigator.clipboard.readText()), /"uid": 1234567890123456789,/);
  for (const q of filters) {
    await open('search', { q });
    assert.match(await reads('.headline', /match/), /^1 event/, q);
  }
});

const odd = { type: 'Payment Failed', dc: 'eu', cell: 'west', '2fa': true, 'Customer Name': 'Ann' };

test('a field that the key hides, or that needs quotes, leads to its event', async () => {
  await ring.carillon('bucket', 'create', 'odd');
  await ring.load([{ ...odd, timestamp: Date.now() / 1000 - 30, message: { a: 1 } }], '--bucket', 'odd');
  await open('search', { bucket: 'odd' });
  await page.getByRole('button', { name: '"dc"', exact: true }).click();
  await reads('.facet:has([title*=dc])', /eu\s+1/);
  await page.click('.results .event summary');
  for (const value of Object.values(odd)) {
    await page
      .locator('.tree')
      .getByRole('link', { name: String(value), exact: true })
      .click();
    await page.click('.results .event:not([open]) > summary');
  }
  await reads('.headline', /^1 event matches/);
  const filter = '"type":"Payment Failed" "dc":eu "cell":west 2fa:true "Customer Name":Ann';
  assert.equal(await page.inputValue('.filter input'), filter);
});

test('a message that is an object does not end the correction of a field', async () => {
  await page.goto('about:blank');
  const searched = page.waitForResponse((one) => Boolean(one.request().postData()?.includes('jsonb_typeof')));
  await open('search', { bucket: 'odd', q: '"Customer Nam":Ann' });
  assert.deepEqual((await (await searched).json()).rows, [['']]);
  await reads('.notes', /"Customer Name":Ann matches 1 event/);
});

test('the row of a large event has its level and its message', async () => {
  const event = { type: 'large', level: 'error', msg: 'the bank is silent', body: 'x'.repeat(50000) };
  await open('tail', { bucket: 'odd', q: 'type:large' });
  await reads('.state', /Waiting/);
  await ring.load([{ ...event, timestamp: Date.now() / 1000 }], '--bucket', 'odd');
  await reads('.event', /ERROR\s+the bank is silent\s+50,\d+ characters/);
  await open('search', { bucket: 'odd', q: 'type:large' });
  await reads('.event', /ERROR\s+the bank is silent\s+50,\d+ characters/);
});

test('suggestions, columns, rows, and shares have dotted names and elements', async () => {
  await open('search', { columns: 'resource.service.name' });
  await reads('.results', /cart[^]*cart[^]*pay/);
  await page.fill('.filter input', 'service');
  await page.click('#suggestions li:text-is("resource.service.name")');
  await reads('#suggestions', /^cart\s+pay$/);
  await page.fill('.filter input', 'tags:pr');
  await reads('#suggestions', /^prod\s+production$/);
  await page.fill('.filter input', 'type:');
  await reads('#suggestions', /^A$/);

  await open('now', { q: 'type:A', by: 'resource.service.name' });
  await reads('.rows', /cart[^]*pay/);
  await reads('.fields', /resource.service.name\s+cart\s+50%[^]*tags\s+prod\s+50%/);
});

test('an unknown field is reported once, unless the page has guessed its name', async () => {
  await open('now', { q: `-resource.servce.name:pay (${errorsFilter})`, by: 'stauts' });
  await reads(
    '.notes',
    /^No event in the range has the field \S*servce\S*; did you mean resource.service.name\? resource.service.name:pay matches 1 event\.$/,
  );
  await reads('.warnings li', /stauts.*did you mean status\?$/);
  assert.equal(await page.locator('.warnings li').count(), 1);

  await open('search', { columns: 'stauts' });
  await reads('.warnings', /did you mean status/);

  await ring.load([{ timestamp: Date.now() / 1000, type: 'B', status: 200 }]);
  await open('tail', { q: 'stauts:200' });
  await reads('.warnings', /did you mean status/);
  await page.fill('.filter input', 'status:200');
  await page.locator('.warnings').waitFor({ state: 'hidden' });
});

test('an alert on an unknown field has a warning in the list and on its page', async () => {
  const sql = "SELECT count(*) FROM events WHERE time > '-1h' AND stauts >= 500 HAVING count(*) > 0";
  await fetch(`${home}v1/alerts/errors`, { method: 'PUT', body: JSON.stringify({ sql, every_seconds: 10 }) });
  await open('alerts');
  await reads('#alerts tbody', /ok[^]*did you mean status/);
  await reads('.headline', /^No alert is firing, but errors has a warning/);
  await page.click('.headline a');
  await reads('.warnings', /has the field stauts/);
});

test('a range that begins before the ttl has a warning', async () => {
  for (const [name, params] of [
    ['now', { from: '-30d' }],
    ['search', { from: '-30d' }],
    ['time', { second: Math.floor(Date.now() / 1000) - 30 * 86400 }],
  ]) {
    await open(name, params);
    await reads('.warnings', /Warning: the range begins before the ttl of events/);
  }
  assert.deepEqual(complaints, []);
});
