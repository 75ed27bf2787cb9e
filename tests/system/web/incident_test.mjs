// The work of somebody on call: from an alert to its cause, a search, and a board. The requests of one country fail
// since a release, so that it places few orders.

import assert from 'node:assert/strict';
import { after, before, test } from 'node:test';

import { queryAlert } from '../../../server/web/lib/alert-sql.js';
import { launch, patienceMs, readerOf, violationsOf } from './browser.mjs';
import { incidentOf } from './incident.mjs';
import { Ring } from './ring.mjs';

const ring = new Ring();
const end = Math.floor(Date.now() / 60000) * 60;
const release = end - 360;
const during = `from=${end - 900}&to=${end - 10}`;
const clock = (time) => new Date(time * 1000).toTimeString().slice(0, 8);

let browser;
let page;
let reads;
let home;
const complaints = [];

async function api(method, path, body) {
  const answer = await fetch(`${home}v1/${path}`, { method, body: body && JSON.stringify(body) });
  const json = await answer.json();
  assert.ok(answer.ok, JSON.stringify(json));
  return json;
}

async function open(hash) {
  await page.goto('about:blank');
  await page.goto(home + hash);
}

const press = (name) => page.getByRole('button', { name, exact: true }).first().click();
const follow = (name) => page.getByRole('link', { name, exact: true }).first().click();

before(async () => {
  [browser] = await Promise.all([launch(), ring.start(1)]);
  home = `http://${ring.nodes[0].http}/`;
  page = await browser.newPage({ viewport: { width: 1440, height: 900 } });
  page.setDefaultTimeout(patienceMs);
  page.on('pageerror', (error) => complaints.push(error.stack));
  reads = readerOf(page);
});

after(async () => {
  await browser?.close();
  await ring.stop();
});

test('an empty store says so on every new page, and claims no baseline', async () => {
  for (const [hash, pattern] of [
    ['now', /^No events in this range/],
    ['search', /^0 events\./],
    ['boards', /^Nothing is saved yet/],
    ['alerts', /^There are no alerts/],
  ]) {
    await page.goto(`${home}#/${hash}`);
    assert.doesNotMatch(await reads('.headline', pattern), /baseline/);
  }
  await page.goto('about:blank');
});

test('a firing alert leads to its cause', async () => {
  ring.eventsAt = (second) => incidentOf(second, release);
  await ring.feed(2400);
  await api('PUT', 'alerts/orders-down', {
    sql: "SELECT country, count(*) AS orders FROM events WHERE type = 'order' AND time > '-5m' GROUP BY 1 HAVING count(*) < 50",
    every_seconds: 10,
  });
  await open('#/now');
  await page.click('.firing a');
  await reads('.headline', /^The alert orders-down has been firing since .*: country BR, orders \d+\.$/);
  await reads('.of-value .names', /^last\s+BR\s+\d+[^]*fires below\s+50$/);
  await reads('.cause .panel:last-child', /order is down to \d+% of its baseline rate since/);
  const told = await reads('.cause .panel:last-child', /http has \d+% errors since/);
  const [, since] = /http has \d+% errors since (?:\w+ \d+ \w+ )?([\d:]+)/.exec(told);
  const near = Array.from({ length: 121 }, (_, at) => clock(release - 60 + at));
  assert.ok(near.includes(since), `${since} should be near ${clock(release)}`);

  await page.click('.cause .panel:last-child mark a:text-is("http")');
  await reads('.fields h2', /What differs\s*errors since/);
  const differs = (await page.locator('.fields .differs').allInnerTexts()).join('\n');
  assert.match(differs, /version\s+errors\s+before\s+2\.4\.0\s+(100|9\d)%\s+<?\d%/);
  assert.match(differs, /http\.route\s+errors\s+before\s+\/checkout/);
  await page.locator('.latest .event summary', { hasText: 'http.status 500' }).nth(10).click();
  await follow('Its trace');
  await reads('.headline', /^2 events match/);
  await reads('.results', /TaxServiceError/);
});

test('a drag compares the selection with the rest', async () => {
  await open(`#/now?${during}&q=http.status>=500`);
  // The chart is drawn after the sentence, and has its place only then.
  await page.locator('.judged').waitFor();
  const chart = page.locator('.over');
  const { width } = await chart.boundingBox();
  await chart.hover({ position: { x: 0.7 * width, y: 20 } });
  await page.mouse.down();
  await chart.hover({ position: { x: 0.95 * width, y: 20 } });
  await page.mouse.up();
  await reads('.headline', /events a second from .* against [\d.]+ in the rest/);
  await reads('.fields h2', /the selection against the rest/);
  await follow('Zoom in');
  await page.waitForURL((url) => !url.hash.includes('select'));
});

test('the filter completes, shows its SQL, and says what is wrong or matches nothing', async () => {
  await open(`#/search?${during}`);
  await page.fill('.filter input', 'coun');
  await page.click('#suggestions li:text-is("country")');
  await page.locator('#suggestions li:text-is("BR")').waitFor();
  await page.keyboard.type('b');
  await reads('#suggestions', /^BR$/);
  await page.keyboard.press('ArrowDown');
  await page.keyboard.press('Enter');
  await page.keyboard.type(' OR');
  await page.keyboard.press('Enter');
  await reads('#filter-error', /At character 12: OR needs a term after it/);

  await page.fill('.filter input', 'contry:BR message:TaxServiceError');
  await page.keyboard.press('Enter');
  await reads(
    '.notes',
    /has the field "?contry"?; did you mean country\? country:BR matches[^]*message:TaxServiceError\* matches/,
  );
  await page.click('.notes a');
  await reads('.notes', /^No event in the chosen range matches message/);
  await page.click('.notes a');
  await reads('.results .event', /TaxServiceError/);
  assert.ok((await page.locator('.results .event mark').allInnerTexts()).includes('TaxServiceError'));
  await page.click('.meaning summary');
  await reads('.meaning code', /= 'BR'\) AND .* ILIKE 'TaxServiceError%'/);

  await open(`#/search?${during}&q=country:de`);
  await reads('.notes', /country:DE matches/);

  await open('#/now?q=(a');
  await reads('.headline', /The filter is invalid/);
  // Only the node knows that it lacks this escape.
  await open('#/now?q=a:1+b~x\\y');
  await reads('#filter-error', /At character 5: Invalid regular expression/);
});

test('results have pages and columns, and lead to the events around one', async () => {
  await open(`#/search?${during}&q=type:http`);
  await page.locator('.results .event').nth(99).waitFor();
  await press('Older events');
  await page.locator('.results .event').nth(199).waitFor();
  await page.click('.chooser summary');
  await page.getByRole('checkbox', { name: 'trace_id' }).check();
  await reads('.columns-head', /trace_id/);
  const traces = await page.locator('.results .event .cell bdi').allInnerTexts();
  assert.equal(new Set(traces).size, 200);
  await page.click('.chooser summary');

  await page.locator('.results .event summary').nth(150).click();
  await follow('Events around it');
  await reads('.results [aria-current]', new RegExp(traces[150]));
  await page.locator('.results .event').nth(50).waitFor();
  assert.match(await page.inputValue('.filter input'), /^host:web\d$/);
  assert.equal(await page.locator('.results [aria-current]').count(), 1);
});

test('rows split by any field, and times can be typed', async () => {
  await open(`#/now?${during}&q=type:order`);
  await page.getByLabel('Rows by').fill('country');
  await page.keyboard.press('Enter');
  await reads('.headline', /BR is down to \d+% of its baseline rate since/);
  await reads('#say', /BR is down/);
  await page.click('.pages a:text-is("Search")');
  await reads('.headline', /events match/);
  assert.equal(await page.locator('#say').textContent(), '');

  await page.click('.range .other');
  await page.getByLabel('From').fill('teatime');
  await press('Show');
  await reads('dialog .wrong[role=alert]', /"teatime" is not a time/);
  await press('All stored events');
  await page.waitForURL(/from=-[12]h/);
  await open(`#/search?from=${new Date(release * 1000).toISOString()}&to=${release + 1}`);
  await reads('.headline', new RegExp(`^${incidentOf(release, release).length} events`));
  await open('#/search?from=teatime');
  await reads('.headline', /"teatime" is not a time/);
});

test('Query shows the digits that a number needs, and keeps a history', async () => {
  await open('#/query');
  await page.fill(
    'textarea',
    'SELECT 0.0042 AS a, 0.9958 AS b, 9007199254740993 AS c, count(*) FROM events WHERE time > $1',
  );
  await press('Run');
  await reads('.answer tbody', /^0\.0042\s+0\.9958\s+9007199254740993/);
  await page.click('.pages a:text-is("Time")');
  await page.locator('.picker').first().waitFor();
  await page.click('.pages a:text-is("Query")');
  await reads('.answer tbody', /^0\.0042/);
  await open('#/query');
  await page.click('.queries summary');
  await page.click('.queries a');
  await reads('.answer tbody', /^0\.0042/);
});

const markup = '<img src=x onerror="document.title=1">';

test('a chart, a search, and a query go on a board, which has a link and refreshes', async () => {
  await open('#/now?q=type:order&by=country');
  await press('Save');
  await page.getByLabel('Title', { exact: true }).fill(markup);
  await page.getByLabel('Add it to').selectOption({ label: 'a new board' });
  await page.getByLabel('Title of the new board').fill('Shop');
  await page.keyboard.press('Enter');
  await page.waitForURL(/#\/boards\?name=shop$/);

  await open('#/search?q=type:note&columns=text');
  await press('Save');
  await page.keyboard.press('Enter');
  await reads('#saved tbody', /type:note\s+search\s+events/);
  await press('Put on a board');
  await page.getByLabel('Add it to').selectOption('shop');
  await press('Save');
  await page.waitForURL(/name=shop/);

  await open('#/query');
  await press('Save');
  await page.getByLabel('Title', { exact: true }).fill('By type');
  await page.getByLabel('Add it to').selectOption('shop');
  await page.locator('dialog .main').click();
  await reads('.of-query .names', /http/);

  await open('#/boards?name=shop');
  await reads('.of-now', /BR/);
  await reads('.of-search', /No events match/);
  await ring.post([{ type: 'note', timestamp: Date.now() / 1000 - 2, text: markup }]);
  await reads('.of-search .cell bdi', /^<img src=x/);
  await press('Move up: By type');
  await reads('.panel:nth-child(2) h2', /^By type$/);
  assert.deepEqual(await page.locator('.panel h2').allInnerTexts(), [markup, 'By type', 'type:note']);
  assert.equal(await page.locator('img').count(), 0);
});

test('a panel is added, edited, and moved on its board', async () => {
  await press('Add a panel');
  await page.getByLabel('Title', { exact: true }).fill('Hosts');
  await page.getByLabel('Filter').fill('type:http (');
  await page.keyboard.press('Enter');
  await reads('dialog .wrong[role=alert]', /parenthesis|term/i);
  await page.getByLabel('Filter').fill('type:http');
  await page.keyboard.press('Enter');
  await press('Edit: Hosts');
  await page.getByLabel('Rows by').fill('host');
  await page.keyboard.press('Enter');
  await reads('.panel:nth-child(4) .rows', /web3/);
  await press('Move down: type:note');
  await reads('.panel:nth-child(3) h2', /^Hosts$/);
});

test('deleted events leave a board', async () => {
  await ring.carillon('delete', '--from', '-1h', '--to', 'now', '--type', 'note', '--yes');
  await reads('.of-search', /No events match/);
});

test('a chart and a query become alerts', async () => {
  await open('#/now?q=type:order&by=country');
  await press('Alert');
  await press('Create');
  await reads('.definition pre', /Anomalies in events\s+where "type" = 'order'/);

  await open('#/query');
  await press('Alert');
  await page.getByLabel('Name').fill('busy');
  await reads('dialog', /last complete step of 5 minutes\. The chart has steps of \d+ s/);
  await press('Test');
  await reads('dialog [role=status]', /Enter a threshold/);
  await page.getByLabel('Threshold').fill('1');
  await press('Test');
  await reads('dialog [role=status]', /It would fire now: .*type http, events \d+/);
  await press('Create');
  await reads('.headline', /^The alert busy has been firing since/);
  assert.ok((await api('GET', 'alerts/busy')).link.startsWith(`${home}#/alerts?name=busy&`));
  await reads('.of-value .names', /http\s+[\d,]+[^]*fires above\s+1$/);
  await press('Remove');
  await page.locator('dialog .main').click();
  await reads('#alerts tbody', /^(?![^]*busy)[^]*type-order/);

  await open('#/now?q=type:order+country:DE');
  await reads('.rows', /all events/);
  await press('Alert');
  assert.doesNotMatch(await reads('dialog', /is unusual/), /subtype/);
});

test('a lower limit fires for a row that has no events any more', async () => {
  await ring.carillon('bucket', 'create', 'sales');
  const sale = { type: 'sale', timestamp: end - 1800, shop: 'a', amount: 9 };
  await ring.load([sale], '--bucket', 'sales');
  const firing = async (labels, threshold) => {
    const keys = ['date_bin($3, time)', ...labels].join(', ');
    const chart = `SELECT ${keys}, sum(amount) AS revenue FROM sales WHERE time >= $1 AND time < $2 GROUP BY ${keys} ORDER BY 1`;
    const sql = queryAlert(
      { sql: chart, labels, column: 'revenue' },
      { above: false, threshold, minutes: 5 },
    );
    const { instances, trouble } = await api('POST', 'alerts/few/test', { sql });
    assert.equal(trouble, '');
    return instances.map((one) => [one.labels, Number(one.values.revenue)]);
  };
  assert.deepEqual(await firing(['shop'], 5), [[{ shop: 'a' }, 0]]);
  assert.deepEqual(await firing([], 5), [[{}, 0]]);
  assert.deepEqual(await firing(['shop'], 0), []);
});

test('Data lists groups, exports, hooks, and alerts with their lag', async () => {
  await api('PUT', 'groups/billing', { bucket: 'events', since: '-10m' });
  await api('PUT', 'hooks/audit', {
    bucket: 'events',
    url: `http://${ring.collector.http}/nothing`,
    types: 'order',
  });
  await ring.carillon('export', `${ring.directory}/files`, '--from', `${release}`, '--to', `${release + 2}`);
  await open('#/data');
  await reads('#consumer tbody', /^billing reads events\s+no consumer\s+\d+ min/);
  await reads('#hooks tbody', /^audit reads order of events/);
  await reads('#exports tbody', /files/);
  await reads('#alerts tbody', /orders-down\s+firing/);
});

test('axe finds nothing on the new pages, in both themes, wide and narrow', async () => {
  const found = [];
  const few = `from=${release}&to=${release + 3}`;
  for (const [hash, ready, act] of [
    [
      `search?${few}&q=country:BR,IN+OR+contry:x&columns=country,message`,
      '.notes p',
      () => page.click('.chooser summary'),
    ],
    ['alerts?name=orders-down', '.cause .panel:last-child mark'],
    ['alerts', '#alerts'],
    ['boards', '#saved'],
    ['boards?name=shop', '.of-now .lane svg'],
    [`search?${few}&q=type:none`, '.notes p', () => press('Alert')],
    ['now?q=a:1+OR', '#filter-error mark'],
  ]) {
    await open(`#/${hash}`);
    await page.locator(ready).first().waitFor();
    await act?.();
    found.push(...(await violationsOf(page, hash)));
  }
  assert.deepEqual(found, []);
  assert.deepEqual(complaints, []);
});

test('a user who may read one bucket begins there, saves, and sees nothing of the others', async () => {
  await page.goto('about:blank');
  await ring.carillon('bucket', 'create', 'shop');
  await ring.load(incidentOf(end, release), '--bucket', 'shop');
  const token = await ring.createReader('bob', 'shop');
  const limited = await browser.newPage({ extraHTTPHeaders: { authorization: `Bearer ${token}` } });
  limited.setDefaultTimeout(patienceMs);
  const sees = readerOf(limited);
  await limited.goto(`${home}#/search?from=-1h`);
  await sees('.headline', new RegExp(`^${incidentOf(end, release).length} events`));
  await sees('.user', /^bob$/);
  await limited.getByRole('button', { name: 'Alert', exact: true }).click();
  await sees('dialog', /You may not create[^]*permission admin on shop/);
  assert.equal(await limited.locator('dialog input').count(), 0);
  await limited.getByRole('button', { name: 'Close' }).click();
  await limited.getByRole('button', { name: 'Save' }).click();
  await limited.getByLabel('Title', { exact: true }).fill('Mine');
  await limited.keyboard.press('Enter');
  await sees('.headline', /^0 boards and 1 saved item/);
  await limited.click('.pages a:text-is("Alerts")');
  await sees('.headline', /^There are no alerts/);
  await limited.click('.pages a:text-is("Data")');
  await sees(
    '.data-body',
    /may not see them: consumer groups[^]*Tenants\s+This part needs the permission admin/,
  );
  await sees('#buckets', /shop[^]*Sizes need the permission read on all buckets/);

  await ring.carillon('--user', 'admin', 'user', 'grant', 'bob', '--admin', 'shop');
  await limited.click('.pages a:text-is("Search")');
  await limited.getByRole('button', { name: 'Alert', exact: true }).click();
  assert.ok(await limited.getByLabel('Send to').isDisabled());
  await limited.close();
});
