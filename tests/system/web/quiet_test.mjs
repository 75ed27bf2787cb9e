// Incidents that leave the number of events alone: the pages draw the measure that changed, and name its cause.

import assert from 'node:assert/strict';
import { after, before, test } from 'node:test';

import { launch, patienceMs, readerOf, violationsOf } from './browser.mjs';
import { eventsDuring, incidents } from './quiet-incidents.mjs';
import { Ring } from './ring.mjs';

const ring = new Ring();
const end = Math.floor(Date.now() / 60000) * 60;
const past = `from=${end - 900}&to=${end}`;
let browser;
let page;
let reads;
let home;
const complaints = [];

async function open(hash) {
  await page.goto('about:blank');
  await page.goto(`${home}#/${hash}`);
}
const press = (name) => page.getByRole('button', { name, exact: true }).first().click();
const alertNamed = async (name) => (await fetch(`${home}v1/alerts/${name}`)).json();
const hasPath = async (selector) => Boolean(await page.locator(selector).first().getAttribute('d'));

before(async () => {
  [browser] = await Promise.all([launch(), ring.start(1)]);
  home = `http://${ring.nodes[0].http}/`;
  page = await browser.newPage({ viewport: { width: 1440, height: 900 } });
  page.setDefaultTimeout(patienceMs);
  page.on('pageerror', (error) => complaints.push(error.stack));
  reads = readerOf(page);
  ring.eventsAt = (second) => eventsDuring(incidents.leak, second, end - incidents.leak.age);
  await ring.feed(3000);
  await fetch(`${home}v1/alerts/errors`, { method: 'PUT', body: JSON.stringify(incidents.leak.alert) });
  for (const name of ['slow', 'silent']) {
    const eventsAgo = (_, ago) => eventsDuring(incidents[name], end - ago - 1, end - incidents[name].age);
    await ring.carillon('bucket', 'create', name);
    await ring.load(Array.from({ length: 1500 }, eventsAgo).flat(), '--bucket', name);
  }
});

after(async () => {
  await browser?.close();
  await ring.stop();
});

test('a leak is drawn as errors, from before its release on, and both hosts differ', async () => {
  await open('now?q=type:http');
  await reads('.lane.of-errors.changed', /errors[^]*%/);
  await page.getByLabel('Mark').fill('deploy');
  await page.keyboard.press('Enter');
  await reads('.moments bdi', /^deploy 2\.14\.0$/);
  await reads('.lanes .remark', /The chart begins earlier/);
  assert.ok(await hasPath('.of-count .errors.changed'));
  assert.ok(!(await hasPath('.of-count .sound.changed')));
  const fields = await reads('.fields', /host\s+errors\s+before\s+web-[25].*\s+\d+%\s+\d+%\s+web-[25]/);
  assert.doesNotMatch(fields, /country|platform/);
  assert.deepEqual(await violationsOf(page, 'now'), []);
});

test('a slow route is drawn as durations, and is what differs', async () => {
  await open(`now?bucket=slow&${past}&q=type:http`);
  await reads('.lane.of-duration.changed', /duration[^]*\d+ ms/);
  assert.ok(await hasPath('.of-duration .usual-band'));
  await reads('.fields', /route\s+slow\s+before\s+\/search/);
});

test('a silent country is compared with the others', async () => {
  await open(`now?bucket=silent&${past}&by=country`);
  await reads('.lane.changed', /^BR[^]*silent$/);
  await page.click('.headline a');
  await reads('.fields', /edge\s+silent\s+others\s+gru\s+\d+%\s+0%/);
});

test('an alert has its value and its threshold, and is muted and edited on its page', async () => {
  await open('alerts?name=errors');
  await reads(
    '.headline',
    /has been firing since .*: host web-[25], error_share [\d.]+%\. The table below has 1 more row/,
  );
  await reads('.of-value .names', /^last\s+web-[25]\s+[\d.]+%\s+web-[25][^]*fires above\s+5%$/);
  await reads('.of-value .fired', /^fired \d\d:\d\d$/);
  assert.deepEqual(await violationsOf(page, 'alert'), []);

  await press('Mute');
  await press('Save');
  await reads('.headline', /It is muted until/);
  await press('Edit');
  await page.getByLabel('Query').fill(incidents.leak.alert.sql.replace('0.05', '0.9'));
  await page.getByLabel('Resolve').selectOption('120');
  await press('Save');
  await reads('.of-value .names', /fires above\s+90%$/);
  const edited = await alertNamed('errors');
  assert.deepEqual(
    [edited.resolve_after_seconds, edited.delay_seconds, edited.muted_until > end],
    [120, 6, true],
  );
  await press('Unmute');
  await press('Save');
  await reads('.headline', /^The alert errors (is not firing|waits for its first evaluation)\.$/);
});

test('Search lists fields and groups messages, and a group leads to its events', async () => {
  const odd = (n) => ({ type: 'odd', timestamp: end - 5, msg: `<b>a/b</b> (${n}) [x] "$*"\n\\` });
  await ring.load([odd(1), odd(22)]);
  await open(`search?${past}`);
  await press('country');
  await reads('.facets', /country\s+US\s+[\d,]+/);
  await press('Group messages');
  const [, events] = /([\d,]+)\s+ERROR\s+no connection after # ms/.exec(
    await reads('#messages', /no connection/),
  );
  assert.deepEqual(await violationsOf(page, 'messages'), []);
  await page.click('#messages a:has-text("no connection")');
  await reads('.headline', new RegExp(`^${events} events match`));
  await page.goBack();
  await page.click('#messages a:has-text("<b>a/b</b> (#)")');
  await reads('.headline', /^2 events match/);
  assert.deepEqual(complaints, []);
});
