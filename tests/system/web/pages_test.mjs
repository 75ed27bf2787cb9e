// Every page of the dashboard, served by a node of a ring that is fed and hurt meanwhile.

import assert from 'node:assert/strict';
import { once } from 'node:events';
import { writeFileSync } from 'node:fs';
import { createServer, request } from 'node:http';
import { join } from 'node:path';
import { after, before, test } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import { isDeepStrictEqual } from 'node:util';

import { launch, patienceMs, readerOf, violationsOf } from './browser.mjs';
import { Ring } from './ring.mjs';

/** With few events, so that axe has less to read. */
const pages = ['now?q=type:login', 'query', 'tail?q=type:login', 'time', 'ring', 'data'];
const history = 900;
const ring = new Ring();
/** When the bank began to decline cards. */
const trouble = Math.floor(Date.now() / 10000) * 10 - 120;
ring.trouble = trouble;

let browser;
let page;
let home;
/** What the browser complains of, and where: errors, and what the policy forbids. */
const complaints = [];
/** The addresses of proxies, whose connections the tests cut at any moment. */
const proxies = [];

before(async () => {
  [browser] = await Promise.all([launch(), ring.start()]);
  home = `http://${ring.nodes[0].http}/`;
  page = await browser.newPage({ viewport: { width: 1440, height: 900 } });
  page.setDefaultTimeout(patienceMs);
  page.on('pageerror', (error) => complaints.push({ text: error.stack, url: page.url() }));
  page.on('console', (said) => {
    if (said.type() === 'error') complaints.push({ text: said.text(), url: said.location().url });
  });
  await ring.feed(history);
});

after(async () => {
  await browser?.close();
  await ring.stop();
});

/** Opens a page anew, so that nothing is left of the one before. */
async function open(hash, address = home) {
  await page.goto('about:blank');
  await page.goto(address + hash);
}

const reads = (selector, pattern) => readerOf(page)(selector, pattern);

const clock = (time) => new Date(time * 1000).toTimeString().slice(0, 8);

test('Now says in a sentence what differs from its baseline, and since when', async () => {
  await open('#/now');
  const text = await reads('.headline', /checkout is at [\d.]+ times its baseline rate since/);
  assert.ok(text.includes(clock(trouble)), `${text} should name ${clock(trouble)}`);

  await page.click('.headline a');
  await reads('.headline', /declined is at [\d.]+ times its baseline/);
  await reads('.fields .differs', /reason\s+after\s+before\s+bank: no answer in 800 ms/);
  await reads('.latest .event', /checkout/);
});

test('Query answers with lines and a table, and shows where a question is wrong', async () => {
  await open('#/query');
  await reads('.says', /rows? from [\d,]+ events/);
  await reads('.plot .names', /checkout/);
  await reads('.answer thead', /type\s+events/);

  await page.fill('textarea', "SELECT 'é€', cuont(*) FROM events WHERE time > $1");
  await page.click('text=Run');
  await reads('.says.wrong', /There is no function cuont; the nearest is count \(.*\)\.$/);
  const chosen = await page.$eval('textarea', (area) =>
    area.value.slice(area.selectionStart, area.selectionEnd),
  );
  assert.equal(chosen, 'cuont');

  await page.fill('textarea', 'SELECT sum(type) FROM events WHERE time > $1');
  await page.click('text=Run');
  await reads('.warnings', /type is a string, which sum cannot use/);
});

test('Tail shows events as they come, filters them, and holds still', async () => {
  await open('#/tail');
  await reads('.state', /events? in the last/);
  await page.fill('.filter input', 'type:checkout reason:"bank: no answer in 800 ms"');
  await reads('.beat:last-child .event:last-child', /declined/);
  const types = await page.$$eval('.beats .event b', (all) => [
    ...new Set(all.map((one) => one.textContent)),
  ]);
  assert.deepEqual(types, ['checkout declined']);

  await page.focus('main');
  await page.keyboard.press('Space');
  // As a late drawing does, or a warning that goes and leaves the list more room.
  await page.$eval('.beats', (list) => {
    list.scrollTop -= 1;
    list.dispatchEvent(new Event('scroll'));
  });
  const before = await page.locator('.beats .event').count();
  await reads('.state', /Paused\. \d+ new events? since/);
  assert.equal(await page.locator('.beats .event').count(), before);
  await page.click('text=Resume');
  await page.waitForFunction((many) => document.querySelectorAll('.beats .event').length > many, before);
});

test('Time leads from a day to one event', async () => {
  await open(`#/time?second=${trouble + 5}`);
  await reads('.chunks h2', /\d+ chunks, \d+ events/);
  await page.click('.keys a:has-text("checkout")');
  await page.click('.of-chunk .event summary');
  await reads('.of-chunk .tree', /amount/);
});

test('another bucket has its own events', async () => {
  await ring.carillon('bucket', 'create', 'other');
  await open('#/now');
  await page.selectOption('.bucket', 'other');
  await reads('.headline', /No events in this range/);
});

test('Data says what buckets hold, how collectors fare, and what is used of a quota', async () => {
  const file = join(ring.directory, 'shop.toml');
  writeFileSync(file, '[quota]\nevents_per_day = 1_000_000\n');
  await ring.carillon('tenant', 'create', 'shop', '--file', file);
  await open('#/data');
  await reads('#buckets tbody', /^events\s+[\d.]+\s+[1-9][\d,]*\s.*8 days\s+3; a write needs 2/);
  await reads('#collectors tbody', /:\d+\s+ok\s+[\d.]+/);
  await reads('#tenants tbody', /^shop\s+none\s+[1-9][\d,]* events of 1,000,000 events/);
});

test('Data names the writer that holds a bucket back', async () => {
  await ring.carillon('bucket', 'create', 'clicks');
  const key = `${Math.floor(Date.now() / 1000) - 600}:1:web7:click::chunk9000000000`;
  const seal = (more) =>
    fetch(`${home}v1/chunks/${key}?bucket=clicks&commit=1&seal=7${more}`, { method: 'PUT' });
  assert.equal((await seal('')).status, 200);
  await open('#/data');
  await reads(
    '#writers tbody',
    /^writer 7 \(127.0.0.1, cell web7\)\s+clicks dc 1\s+behind[^]*collector \S+\s+events dc 1\s+ok/,
  );
  await reads('.headline', /^Complete seconds of clicks wait for writer 7 \(127.0.0.1, cell web7\): 10 min/);
  assert.equal((await seal('&leaves=1')).status, 200);
  await reads('#writers tbody', /^collector/);
  await ring.carillon('bucket', 'remove', 'clicks', '--yes');
});

test('Data lists a backup that reports to the cluster', async () => {
  const place = join(ring.directory, 'backup');
  await ring.carillon('backup', place, '--once', '--max-lag', '1h');
  await open('#/data');
  await reads('[aria-label="Replications and backups"] tbody', /^all buckets to \S*backup\s+ok\s/);
});

test('a view is listed under Data, and read by Query', async () => {
  const select = "SELECT date_bin('10 s', time) AS t, type, count(*) AS n FROM events GROUP BY 1, 2";
  await ring.carillon('view', 'create', 'kinds', select, '--since', '-1h');
  await open('#/data');
  await reads('#views tbody', /^kinds\s.*400 days\s+SELECT date_bin/);
  await reads('.headline', /events a second are arriving/);
  await open('#/now');
  await page.selectOption('.bucket', 'kinds');
  await reads('.answer thead', /t\s+type\s+n/);
  await reads('.plot .names', /checkout/);
  assert.deepEqual(await page.locator('.bucket option').allTextContents(), ['events', 'other', 'kinds']);
});

test('text of events is text, whatever is in it', async () => {
  const now = Math.floor(Date.now() / 1000);
  const markup = '<img src=x onerror="document.title=1"><script>document.title=2</script>';
  const large = 'x'.repeat(1000000) + 'end';
  await ring.post([
    {
      type: 'odd',
      subtype: markup,
      timestamp: now,
      markup,
      turned: 'a\u202eb',
      bell: 'ring\u0007',
      [markup]: 1,
    },
    { type: 'odd', subtype: 'large', timestamp: now, large },
  ]);
  await open('#/now?q=type:odd');
  await reads('.latest', /large/);
  await reads('.fields, .latest', /./);
  const first = page.locator('.latest .event', { hasText: 'onerror' }).first();
  await first.locator('summary').click();
  const tree = await first.locator('.tree').innerText();
  assert.ok(tree.includes(markup) && tree.includes('a\\u202eb') && tree.includes('ring\\u0007'), tree);

  const second = page.locator('.latest .event', { hasText: '1,000' }).first();
  await second.locator('summary').first().click();
  await second.getByRole('button', { name: 'more characters' }).click();
  assert.ok((await second.locator('.tree').innerText()).includes('xend'));

  await open(
    `#/query?sql=${encodeURIComponent("SELECT event FROM events WHERE type = 'odd' AND time > $1")}`,
  );
  await reads('.answer td', /odd/);
  assert.equal(await page.locator('img, main script').count(), 0);
  assert.equal(await page.title(), 'Query: Carillon');
});

test('a clock that is off changes nothing', async () => {
  const late = await browser.newPage();
  await late.addInitScript(() => {
    const now = Date.now;
    Date.now = () => now() + 600000;
  });
  await late.goto(home);
  await late
    .locator('.headline', { hasText: /checkout is at [\d.]+ times its baseline rate since/ })
    .waitFor({ timeout: patienceMs });
  await late.close();
});

/** A proxy that serves a node under a path of its own. */
async function proxyTo(http) {
  const [host, port] = http.split(':');
  const server = createServer((from, to) => {
    if (!from.url.startsWith('/some/path/')) return to.writeHead(404).end();
    const path = from.url.slice('/some/path'.length);
    const asked = request({ host, port, path, method: from.method, headers: from.headers }, (answer) => {
      to.writeHead(answer.statusCode, answer.headers);
      answer.pipe(to);
    });
    to.on('close', () => asked.destroy());
    asked.on('error', () => to.destroy());
    return from.pipe(asked);
  });
  await new Promise((done) => server.listen(0, '127.0.0.1', done));
  const address = `http://127.0.0.1:${server.address().port}/some/path/`;
  proxies.push(address);
  return { server, address };
}

test('Tail loses no event and shows none twice when its connection breaks', async () => {
  const { server, address } = await proxyTo(ring.nodes[1].http);
  await open('#/tail?q=type:api', address);
  await reads('.beat:last-child .event', /api/);
  const from = Math.floor(Date.now() / 1000);
  for (let cut = 0; cut < 3; ++cut) {
    await sleep(1500);
    server.closeAllConnections();
  }
  // Also before a byte of the answer has come.
  await once(server, 'request');
  server.closeAllConnections();
  const to = Math.floor(Date.now() / 1000);
  const stored = async () => {
    const sql =
      "SELECT epoch, count(*) FROM events WHERE type = 'api' AND epoch >= $1 AND epoch < $2 GROUP BY 1";
    const answer = await fetch(`${home}v1/query`, {
      method: 'POST',
      headers: { 'content-type': 'application/json' },
      body: JSON.stringify({ sql: `${sql} ORDER BY 1`, parameters: [from, to] }),
    });
    return (await answer.json()).rows.map(([epoch, count]) => [clock(epoch), count]);
  };
  const shown = async () => {
    const beats = await page.$$eval('.beat', (all) =>
      all.map((one) => [one.querySelector('h2').textContent, one.querySelectorAll('.event').length]),
    );
    const seconds = Array.from({ length: to - from }, (_, at) => clock(from + at));
    return beats.filter(([time]) => seconds.includes(time));
  };
  // The last of them may still be on their way.
  let pair = [];
  for (let same = 0, end = Date.now() + patienceMs; same < 3 && Date.now() < end; await sleep(500)) {
    pair = [await shown(), await stored()];
    same = isDeepStrictEqual(...pair) ? same + 1 : 0;
  }
  assert.deepEqual(...pair);
  assert.notDeepEqual(pair[0], []);
  await page.goto('about:blank');
  server.close();
});

test('Tail shows the late events that were stored while its connection was broken', async () => {
  const { server, address } = await proxyTo(ring.nodes[1].http);
  const { port } = server.address();
  const putLate = async (name, epoch, number = 0) => {
    const key = `${epoch}:1:cell0:late::chunk${2 ** 32 + number}`;
    const body = JSON.stringify({ name });
    assert.ok((await fetch(`${home}v1/chunks/${key}?commit=1`, { method: 'PUT', body })).ok);
  };
  const asked = page.waitForRequest(/complete=1/);
  await open('#/tail?q=type:late', address);
  const first = Number(new URL((await asked).url()).searchParams.get('from'));
  await putLate('before', first + 1);
  await reads('.beats', /before/);
  server.close();
  server.closeAllConnections();
  await putLate('meanwhile', first);
  await putLate('beside', first + 1, 1);
  server.listen(port, '127.0.0.1');
  await reads('.beats', /meanwhile[^]*beside/);
  assert.equal(await page.locator('.beat .event').count(), 3);
  await page.goto('about:blank');
  server.close();
});

test('it works under a path behind a proxy', async () => {
  const { server, address } = await proxyTo(ring.nodes[1].http);
  for (const [name, pattern] of [
    ['now', /events a second/],
    ['ring', /All is well/],
  ]) {
    await open(`#/${name}`, address);
    await reads('.headline', pattern);
  }
  await page.goto('about:blank');
  server.closeAllConnections();
  server.close();
});

test('axe finds nothing on any page, in both themes, wide and narrow', async () => {
  const found = [];
  for (const name of pages) {
    await open(`#/${name}`);
    await page.waitForFunction(() => !/Reading/.test(document.querySelector('main').textContent));
    found.push(...(await violationsOf(page, name)));
  }
  assert.deepEqual(found, []);
});

test('the ring page names the nodes with problems, the risks, the moves, and the time left', async () => {
  await open('#/ring');
  await reads('.headline', /^All is well\.$/);
  await reads('#who-is-hurt', /^None$/);
  await reads('#what-is-at-risk', /^None$/);

  await ring.kill('node3');
  await reads('#who-is-hurt', /^node3$/);
  await reads('#what-is-at-risk', /64 partitions are down to 2 of 3 replicas/);
  await reads('.more', /warning node3 is dead: start it.*Next: systemctl start carillond/);
  await open('#/now');
  await page.waitForSelector('.pages .trouble');
  await reads('.headline', /events a second\. checkout is .* since [^.]*\.$/);
});

test('an admin starts a new node by the command of the page, and replaces the dead one', async () => {
  await open('#/ring');
  await page.click('text=Add a node');
  await ring.startByCommand('node4', await page.innerText('#start-command'));
  await reads(
    '.more',
    /node4 is running but holds no data yet: to put it in the place of node3, stage “replace”/,
  );

  // Who is only silent for a moment is expected back, and not forgotten when it is replaced.
  await reads('.members', /node3\s+dead for/);
  await ring.carillon('ring', 'pause');
  await page.selectOption('[aria-label="Change"]', 'replace');
  await page.selectOption('[aria-label="Node"]', 'node3');
  await page.click('.stage-form button');
  await reads('.change', /Staged: .*replace node3 node4/);
  await page.getByRole('button', { name: 'Show the plan' }).click();
  const plan = await reads('.plan', /node4\s+0 → 64/);
  const committed = page.waitForRequest((one) => one.url().endsWith('v1/ring/commit'));
  const shown = (await (await fetch(`${home}v1/ring`)).json()).plan;
  await page.click('.steps li:last-child button');
  assert.equal((await committed).postDataJSON().plan, shown, plan);
  // Held, so that there is time to read.
  await reads('#what-moves', /^\d+ partitions/);
  await reads('#when-done', /^Paused$/);
  await page.click('.moving button');
  await reads('#when-done', /^(About|Not known yet|–)/);
  await reads('.members', /node4\s+alive\s+\S+\s+64/);
  await reads('#what-moves', /^None$/);
  await reads('#who-is-hurt', /^None$/);
});

test('a plan shows the racks if there are several', async () => {
  await page.selectOption('[aria-label="Change"]', 'rack');
  await page.selectOption('[aria-label="Node"]', 'node4');
  await page.fill('[aria-label="Rack"]', 'upstairs');
  await page.click('.stage-form button');
  await reads('.change', /Staged: .*node4 upstairs/);
  await page.getByRole('button', { name: 'Show the plan' }).click();
  await reads('.plan', /node1\s+rack1\s+64.*node4\s+upstairs\s+64/s);
  await page.getByRole('button', { name: 'Discard' }).click();
});

test('the browser complained of nothing', () => {
  // A browser also reports the wrong question of a test above, and the connections that another one cut.
  const isCut = ({ text, url }) => text.includes('net::ERR_') && proxies.some((one) => url.startsWith(one));
  assert.deepEqual(
    complaints.filter((one) => !one.text.includes('status of 400') && !isCut(one)),
    [],
  );
});

test('when the node dies, its page leads to the others', async () => {
  await page.goto('about:blank');
  const told = ['v1/nodes', 'v1/cluster'].map((path) =>
    page.waitForEvent('requestfinished', (asked) => asked.url().endsWith(path)),
  );
  await open('#/now');
  await Promise.all(told);
  await ring.kill('node1');
  await reads('.elsewhere', /This node does not answer.*node2/);
  await reads('.headline', /The node does not answer/);
  await page.click('.pages a:has-text("Ring")');
  await page.click('.elsewhere a');
  await reads('.headline', /node1 is (suspect|degraded|dead)/);
});

test('with a dead node, pages say what they lack, and claim no baseline', async () => {
  const alive = `http://${ring.nodes[0].http}/`;
  // Only the dead node can tell what its part of this bucket holds.
  await ring.carillon('bucket', 'create', 'single', '--n-val', '1');
  await open('#/now?bucket=single', alive);
  assert.doesNotMatch(await reads('.headline', /cannot (be )?read/), /baseline/);
  await open('#/search?bucket=single', alive);
  await reads('.warnings', /some events cannot be read now/);

  await open('#/search?q=type:login', alive);
  await reads('.headline', /^[\d,]+ events match/);
  await page.getByRole('button', { name: 'Save' }).click();
  await page.keyboard.press('Enter');
  await reads('#saved tbody', /^type:login\s+search/);
  await open('#/alerts', alive);
  await reads('.headline', /There are no alerts/);
});
