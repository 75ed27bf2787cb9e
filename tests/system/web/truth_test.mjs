// A page shows what was asked for, says what it lacks, and keeps what a person has entered.

import assert from 'node:assert/strict';
import { once } from 'node:events';
import { createServer } from 'node:http';
import { after, before, test } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';

import { queryAlert } from '../../../server/web/lib/alert-sql.js';
import { launch, patienceMs, readerOf } from './browser.mjs';
import { Ring } from './ring.mjs';

const ring = new Ring();
/** The bucket `steady` has two events in each second of the 15 minutes before and 4 after this one. */
const end = Math.floor(Date.now() / 1000);
let browser;
let page;
let reads;
let home;

const open = (name, params = {}) => page.goto(`${home}#/${name}?${new URLSearchParams(params)}`);
const press = (name) => page.getByRole('button', { name, exact: true }).click();
const inRange = 'FROM steady WHERE time >= $1 AND time < $2';
const api = async (method, path, body) =>
  (await fetch(`${home}v1/${path}`, { method, body: body && JSON.stringify(body) })).json();
const instancesOf = async (name) => {
  const { sql } = await (await fetch(`${home}v1/alerts/${name}`)).json();
  const body = JSON.stringify({ sql });
  const headers = { 'content-type': 'application/json' };
  return (await (await fetch(`${home}v1/alerts/${name}/test`, { method: 'POST', headers, body })).json())
    .instances;
};

before(async () => {
  [browser] = await Promise.all([launch(), ring.start()]);
  home = `http://${ring.nodes[0].http}/`;
  page = await browser.newPage({
    timezoneId: 'Europe/Berlin',
    permissions: ['clipboard-read', 'clipboard-write'],
  });
  page.setDefaultTimeout(patienceMs);
  reads = readerOf(page);
  await ring.carillon('bucket', 'create', 'steady', '--n-val', '1');
  const eventsOf = (timestamp) => [200, 504].map((status) => ({ timestamp, type: 'web', status }));
  const events = Array.from({ length: 1140 }, (_, at) => eventsOf(end - 900 + at)).flat();
  const body = events.map((one) => JSON.stringify(one)).join('\n');
  assert.ok((await fetch(`${home}v1/events?bucket=steady`, { method: 'POST', body })).ok);
});

after(async () => {
  await browser?.close();
  await ring.stop();
});

async function openAlertOf(sql, name) {
  await open('query', { sql });
  await page.getByRole('button', { name: 'Alert', exact: true }).dblclick();
  await page.getByLabel('Name').fill(name);
}

test('an alert on a chart by the minute judges one whole minute', async () => {
  await openAlertOf(`SELECT date_trunc('minute', time) AS t, count(*) AS n ${inRange} GROUP BY 1`, 'few');
  await page.getByLabel('Fire when').selectOption('<n');
  await page.getByLabel('Threshold').fill('120');
  await reads('dialog', /last complete bin of 1 min/);
  assert.equal(await page.locator('dialog').count(), 1);
  await press('Test');
  await reads('dialog [role=status]', /would not fire/);
  await page.getByLabel('Threshold').fill('121');
  await press('Test');
  await reads('dialog [role=status]', /would fire now: n 120/);
});

test('an alert has a row for each number that its chart groups by, and keeps a typed condition', async () => {
  await openAlertOf(`SELECT date_bin($3, time), status, count(*) AS n ${inRange} GROUP BY 1, 2`, 'many');
  await page.getByLabel('Threshold').fill('5');
  await press('Create');
  await reads('.headline', /^The alert many/);
  assert.deepEqual((await instancesOf('many')).map(({ labels }) => labels.status).sort(), ['200', '504']);

  await openAlertOf(`SELECT date_bin($3, time), status, count(*) AS n ${inRange} GROUP BY 1, 2`, 'typed');
  await page.getByLabel('Threshold').fill('5');
  const query = page.locator('dialog textarea');
  await query.fill((await query.inputValue()).replace('GROUP BY', 'AND status > 500 GROUP BY'));
  await page.getByLabel('Threshold').fill('6');
  assert.match(await query.inputValue(), /AND status > 500 GROUP BY[^]* > 6$/);
});

test('an alert that cannot run is not created', async () => {
  await openAlertOf(`SELECT status, count(*) AS n ${inRange} GROUP BY 1`, 'twins');
  await page.getByLabel('Fire when').selectOption('any');
  await press('Create');
  await reads('dialog [role=alert]', /same labels/);
  assert.equal((await fetch(`${home}v1/alerts/twins`)).status, 404);
});

test('an alert on a chart by the day judges the last day of its zone', async () => {
  const asOf = Date.parse('2026-10-26T12:00Z') / 1000;
  for (const bin of [
    "date_trunc('day', time, 'Europe/Berlin')",
    "date_trunc('day', time AT TIME ZONE 'Europe/Berlin')",
  ]) {
    const chart = `SELECT $1, $2, (SELECT count(${bin}) ${inRange}) AS n`;
    const sql = queryAlert({ sql: chart, labels: [], column: '' }, { minutes: 5 });
    const body = JSON.stringify({ sql, as_of: asOf });
    const answer = await fetch(`${home}v1/query`, {
      method: 'POST',
      headers: { 'content-type': 'application/json' },
      body,
    });
    const { rows, detail } = await answer.json();
    assert.deepEqual(rows, [['2026-10-24T22:00:00Z', '2026-10-25T23:00:00Z', 0]], detail);
  }
});

test('a query gets the chosen range to the second, and a cut bin is faint', async () => {
  const from = Math.floor(end / 300) * 300 - 593;
  await open('query', { from, to: from + 500, sql: `SELECT count(*) ${inRange} AND type = 'web'` });
  await reads('.answer', /^1,000\b/);
  await reads('.says', /^1 row from 1,000 events/);
  const sql = `SELECT date_bin('5 min', time), count(*) ${inRange} GROUP BY 1`;
  await open('query', { from, to: from + 500, sql });
  await reads('.plot .names', /the faint start is incomplete/);
});

test('a typed query survives another range and another zone', async () => {
  await open('query', { sql: 'SELECT 1' });
  await reads('.says', /^1 row/);
  await page.getByLabel('Query', { exact: true }).fill('SELECT 41 + 1');
  await page.getByRole('link', { name: '1 h', exact: true }).click();
  await reads('.answer', /^42\b/);
  for (const sql of ['SELECT 43', 'SELECT 44']) {
    await page.getByLabel('Query', { exact: true }).fill(sql);
    await page.click('.zone');
    await reads('.answer', new RegExp(`^${sql.slice(-2)}\\b`));
  }
});

test('the link of a search keeps the seconds that it shows', async () => {
  await open('search', { bucket: 'steady', from: '-5m' });
  await reads('.headline', /^60\d events/);
  const copied = async () => {
    await page.click('.copy-link');
    return page.evaluate(() => navigator.clipboard.readText());
  };
  const first = await copied();
  await sleep(1500);
  await page.evaluate(() => dispatchEvent(new Event('noted')));
  assert.equal(await copied(), first);
});

test('an edit keeps the changes of another user, and does not bring a removed alert back', async () => {
  await open('search', { bucket: 'steady', q: 'status:504' });
  await press('Alert');
  await page.getByLabel('Name').fill('slow');
  await page.getByLabel('Fire when').selectOption('>');
  await page.getByLabel('Threshold').fill('5');
  await press('Create');
  await press('Edit');
  const query = page.locator('dialog[open] textarea');
  await query.fill((await query.inputValue()).replace('504', '200').replace('-310s', '-610s'));
  const { sql, link, summary } = await api('GET', 'alerts/slow');
  const theirs = sql.replace('504', '503');
  await api('PUT', 'alerts/slow', { sql: theirs, link, summary, every_seconds: 10, replace: true });
  await press('Save');
  await reads('dialog[open] [role=alert]', /Another user has changed this alert/);
  await reads('dialog[open] label:has(textarea) .wrong', /^It has become: [^]*503/);
  await press('Save');
  await reads('main', /More than 5 events that match status:200 in 10 minutes[^]*evaluated every 10 s/);
  await reads('.cause .of-now h2', /^The events that match status:200$/);
  assert.equal(await page.locator('main a[href*="status:504"]').count(), 0);

  await press('Edit');
  await query.waitFor();
  await api('DELETE', 'alerts/slow');
  await press('Save');
  await reads('dialog [role=alert]', /Another user has removed this alert/);
  assert.equal((await api('GET', 'alerts/slow')).status, 404);
});

test('the removal of an alert whose receiver fails has a warning', async () => {
  let status = 200;
  const receiver = createServer((request, response) =>
    request.resume().on('end', () => response.writeHead(status).end()),
  );
  await once(receiver.listen(0, '127.0.0.1').unref(), 'listening');
  const notified = once(receiver, 'request').then(([, response]) => once(response, 'finish'));
  const sql = "SELECT count(*) FROM steady WHERE time > '-1h'";
  await api('PUT', 'alerts/heard', { sql, url: `http://127.0.0.1:${receiver.address().port}/` });
  await notified;
  await open('alerts', { name: 'heard' });
  await reads('.headline', /has been firing/);
  status = 500;
  await press('Remove');
  await page.click('dialog .main');
  await page.locator('#alerts').waitFor();
  await reads('.warnings', /500/);
  await press('Close');
  await page.locator('.warnings').waitFor({ state: 'hidden' });
});

test('a typed filter survives another range, and a dialog survives Back', async () => {
  await open('search', { bucket: 'steady', from: end - 300, to: end });
  await reads('.headline', /^600 events/);
  await page.fill('.filter input', 'status:50');
  await page.getByRole('link', { name: '1 h', exact: true }).click();
  await reads('.headline', /^[12],\d+ events\./);
  assert.equal(await page.inputValue('.filter input'), 'status:50');
  await page.fill('.filter input', '');

  await press('Save');
  await page.getByLabel('Title', { exact: true }).fill('Half a thought');
  await page.goBack();
  await reads('.headline', /^600 events/);
  await page.goForward();
  await reads('.headline', /^[12],\d+ events/);
  await press('Save');
  assert.equal(await page.getByLabel('Title', { exact: true }).inputValue(), 'Half a thought');
  await press('Cancel');
});

test('a panel is saved beside the changes of another user, and needs a bucket that exists', async () => {
  const titles = async () =>
    JSON.parse((await api('GET', 'saved/shared')).content).panels.map(({ title }) => title);
  async function store(...some) {
    const panels = some.map((title) => ({ kind: 'search', title, params: 'bucket=steady' }));
    const { version = 0 } = await api('GET', 'saved/shared');
    await api('PUT', 'saved/shared', {
      kind: 'board',
      buckets: ['steady'],
      content: JSON.stringify({ panels }),
      version,
    });
  }
  const save = () => page.click('dialog .main');
  await store('a');
  await open('boards', { name: 'shared' });
  await press('Edit: a');
  await page.getByLabel('Title', { exact: true }).fill('mine');
  await page.getByLabel('Bucket').fill('stady');
  await save();
  await reads('dialog [role=alert]', /stady/);
  await page.getByLabel('Bucket').fill('steady');
  await store('theirs', 'a');
  await save();
  await press('Edit: mine');
  assert.deepEqual(await titles(), ['theirs', 'mine']);

  await page.getByLabel('Title', { exact: true }).fill('again');
  await store('theirs', 'changed');
  await save();
  await reads('dialog [role=alert]', /Another user has changed or removed this panel/);
  await save();
  await reads('.panels', /again/);
  assert.deepEqual(await titles(), ['theirs', 'again', 'changed']);

  await fetch(`${home}v1/saved/shared`, { method: 'DELETE' });
  await reads('.headline', /It was removed/);
  assert.equal(await page.locator('main button').count(), 0);
});

test('Data shows no size before it has one', async () => {
  const sizes = Promise.withResolvers();
  await page.route('**/v1/sizes', (route) => sizes.promise.then(() => route.continue()));
  await open('data');
  await reads('tr:has-text("steady")', /^steady\s+\S+\s+–\s+–\s+–/);
  sizes.resolve();
  await reads('tr:has-text("steady")', /2,280/);
});

test('Time has each hour of a day on which the clocks change, and takes a typed date', async () => {
  await open('time', { bucket: 'steady', minute: Date.parse('2026-10-25T12:00Z') / 1000 });
  await reads('.hours', /^00\s+01\s+02\s+02\s+03[^]*23$/);
  await page.getByLabel('Day', { exact: true }).pressSequentially('0329');
  await reads('.headline', /^Sun 25 Oct/);
  await page.keyboard.press('Enter');
  await reads('.headline', /^Sun 29 Mar/);
  await reads('.hours', /^00\s+01\s+03[^]*23$/);
});

test('the link that skips to the page stays on it', async () => {
  await page.locator('.skip').press('Enter');
  assert.equal(await page.evaluate(() => document.activeElement.id), 'main');
  assert.match(page.url(), /#\/time/);
});

test('Ring shows a pause while nothing moves', async () => {
  await ring.carillon('ring', 'pause');
  await open('ring');
  await reads('.moving', /^Moves are paused/);
  await press('Resume');
  await page.locator('.moving p').waitFor({ state: 'detached' });
});

test('the chosen node stays chosen when another one dies', async () => {
  await open('ring');
  await page.selectOption('[aria-label="Node"]', 'node2');
  await ring.kill('node3');
  await reads('[aria-label="Node"] option', /^node3$/);
  assert.equal(await page.inputValue('[aria-label="Node"]'), 'node2');
  const form = await page.locator('.stage-form').elementHandle();
  await page.click('.zone');
  await form.waitForElementState('hidden');
  assert.equal(await page.inputValue('[aria-label="Node"]'), 'node2');
});

test('Time says that it lacks the events of the dead node', async () => {
  await open('time', { bucket: 'steady', second: end - 100 });
  await reads('.warnings', /some events cannot be read now/);
});

test('a plan that loses events names them, and needs a confirmation', async () => {
  await open('ring');
  await reads('.members', /node3\s+dead for/);
  await page.selectOption('[aria-label="Change"]', 'remove');
  assert.equal(await page.inputValue('[aria-label="Node"]'), 'node3');
  await page.click('.stage-form button');
  await press('Show the plan');
  await reads('.change [role=alert]', /steady.*or accept the loss\.$/);
  await press('Accept the loss, and show the plan');
  await reads('.plan', /Risk: .*steady/);
  await page.click('.steps li:last-child button');
  await reads('.change', /^(?![^]*Staged)/);
});

test('after a loss, Time and Data say so, and a download saves no file', async () => {
  await open('time', { bucket: 'steady', minute: end - (end % 60) - 120 });
  await reads(
    '.warnings',
    /events of steady .*may be missing: a node was given up, and the loss was accepted/,
  );
  await open('data');
  await reads('.headline.wrong', /^Events of steady may be missing/);
  await reads('.warnings', /some events cannot be read/);

  await open('search', { bucket: 'steady', from: end - 900, to: end });
  await reads('.headline', /There may be more/);
  const saved = [];
  page.on('download', (file) => saved.push(file));
  await press('Download');
  await page.click('dialog .main');
  assert.doesNotMatch(
    await reads('dialog', /no file was saved\.\s+Events of steady .*may be missing/),
    /--|Z\b/,
  );
  assert.deepEqual(saved, []);

  await open('search', { bucket: 'events' });
  await page.locator('.warnings').waitFor({ state: 'hidden' });
});
