// Logging in and out, and a page that asks only for what its user may see.

import assert from 'node:assert/strict';
import { after, before, test } from 'node:test';

import { launch, patienceMs, readerOf, violationsOf } from './browser.mjs';
import { password, Ring } from './ring.mjs';

const ring = new Ring();
const receiver = 'http://127.0.0.1:9/secret';
let browser;
let page;
let reads;
let home;
/** The requests that the node has refused for a lack of permission. */
const refused = [];

const asAdmin = (...words) => ring.carillon('--user', 'admin', ...words);
const press = (name) => page.getByRole('button', { name, exact: true }).click();
const visit = (name) => page.click(`.pages a:text-is("${name}")`);

async function logIn(user, typed = password) {
  await page.getByLabel('User').fill(user);
  await page.getByLabel('Password').fill(typed);
  await press('Log in');
}

async function logOut() {
  await Promise.all([page.waitForEvent('load'), press('Log out')]);
  await reads('.headline', /^Log in/);
}

before(async () => {
  [browser] = await Promise.all([launch(), ring.start(1)]);
  home = `http://${ring.nodes[0].http}/`;
  page = await browser.newPage();
  page.setDefaultTimeout(patienceMs);
  page.on('response', (response) => response.status() === 403 && refused.push(response.url()));
  reads = readerOf(page);
  await ring.carillon('bucket', 'create', 'shop');
  await ring.load([{ type: 'order', timestamp: Date.now() / 1000 - 60 }], '--bucket', 'shop');
  await ring.carillon(
    'alert',
    'create',
    'none',
    "SELECT 1 FROM shop WHERE time > '-1s' AND false",
    '--to',
    receiver,
  );
  const file = await ring.createAdmin();
  await asAdmin('user', 'create', 'bob', '--read', 'shop', '--write', 'events', '--password-file', file);
});

after(async () => {
  await browser?.close();
  await ring.stop();
});

test('the form refuses a wrong password, and leads to the page of the address', async () => {
  await page.goto(`${home}#/search?q=type:order`);
  await logIn('bob', 'a wrong password');
  await reads('[role=alert]', /password/);
  assert.deepEqual(await violationsOf(page, 'login'), []);
  await logIn('bob');
  await reads('.headline', /^1 event matches/);
  assert.match(page.url(), /bucket=shop/);
  assert.equal(await page.evaluate(() => document.cookie), '');
  await page.reload();
  await reads('.user', /^bob$/);
});

test('the pages of a reader ask for nothing that it may not see', async () => {
  for (const [name, selector, pattern] of [
    ['Now', '.headline', /events a second/],
    ['Tail', '.state', /Waiting/],
    ['Ring', '.headline', /needs the permission read on all buckets/],
    ['Data', '#buckets', /Sizes need the permission/],
  ]) {
    await visit(name);
    await reads(selector, pattern);
  }
  await page.goto(`${home}#/search?bucket=events`);
  await reads('.headline', /needs the permission read on events/);
  assert.deepEqual(refused, []);
});

test('new permissions end the session, and the next one has what was typed', async () => {
  await page.goto(`${home}#/search?bucket=shop`);
  await press('Save');
  await page.getByLabel('Title', { exact: true }).fill('Half a thought');
  await asAdmin('user', 'grant', 'bob', '--admin', 'shop', '--read', '*');
  await reads('.headline', /^Your session has ended/);
  await logIn('bob');
  await press('Save');
  assert.equal(await page.getByLabel('Title', { exact: true }).inputValue(), 'Half a thought');
  await page.getByLabel('Add it to').selectOption({ label: 'a new board' });
  await page.getByLabel('Title of the new board').fill('Shop');
  await page.click('dialog .main');
  await page.waitForURL(/name=shop/);
});

test('a panel of another bucket warns of the readers that its board loses', async () => {
  await press('Add a panel');
  await page.getByLabel('Title', { exact: true }).fill('Other');
  await press('Save');
  await reads('dialog [role=alert]', /^Users who may not read events will lose the whole board/);
  await press('Save');
  await reads('.panel:nth-child(2) h2', /^Other$/);
});

test('the admin of a bucket edits an alert and keeps its receiver, and cannot change the ring', async () => {
  await page.goto(`${home}#/alerts?name=none`);
  await press('Edit');
  assert.ok(await page.getByLabel('Send to').isDisabled());
  await page.getByLabel('Summary').fill('No orders');
  await press('Save');
  await reads('main .more', /^No orders/);
  assert.ok((await asAdmin('--format', 'json', 'alert', 'show', 'none')).includes(receiver));

  await visit('Ring');
  await reads('.members', /node1/);
  assert.equal(await page.locator('main button:visible').count(), 0);
  assert.deepEqual(refused, []);
});

test('after the logout, the old session is refused, and another user can log in', async () => {
  const headers = await (await page.waitForRequest(/v1\/ring$/)).allHeaders();
  const status = async () => {
    const { cookie, 'x-carillon-session': key } = headers;
    return (await fetch(`${home}v1/buckets`, { headers: { cookie, 'x-carillon-session': key } })).status;
  };
  assert.equal(await status(), 200);
  await logOut();
  assert.equal(await status(), 401);
  await logIn('admin');
  await reads('.user', /^admin$/);
  const isKept = () => page.evaluate(() => JSON.stringify(localStorage).includes('a secret'));
  await page.goto(`${home}#/query?${new URLSearchParams({ sql: "SELECT 'a secret'" })}`);
  await press('Run');
  await reads('main table', /a secret/);
  await page.waitForFunction(() => JSON.stringify(localStorage).includes('a secret'));
  await logOut();
  assert.equal(await isKept(), false);
});

test('the password stands in for a session that the cluster cannot store', async () => {
  await page.route('**/v1/session', (route) =>
    route.request().method() === 'POST' ? route.fulfill({ status: 503, json: {} }) : route.fallback(),
  );
  await logIn('admin', 'a wrong password');
  await reads('[role=alert]', /password/);
  await logIn('admin');
  await visit('Ring');
  await reads('.stage-form', /Stage/);
  assert.equal(await page.evaluate(() => JSON.stringify(localStorage).includes('session')), false);
  await logOut();
});
