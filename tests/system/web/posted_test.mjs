// Charts of a bucket that a load has sealed long ago, and that gets posts without seals since, until a
// writer lags.

import assert from 'node:assert/strict';
import { after, before, test } from 'node:test';

import { launch, patienceMs, readerOf } from './browser.mjs';
import { Ring } from './ring.mjs';

const ring = new Ring();
let browser;
let page;
let home;
/** The end of the posted events. Those of the last 30 seconds are errors. */
let end;

before(async () => {
  [browser] = await Promise.all([launch(), ring.start(1)]);
  home = `http://${ring.nodes[0].http}/`;
  page = await browser.newPage({ viewport: { width: 1440, height: 600 } });
  page.setDefaultTimeout(patienceMs);
  await ring.carillon('bucket', 'create', 'posted');
  await ring.load([{ timestamp: Math.floor(Date.now() / 1000) - 7200, type: 'web' }], '--bucket', 'posted');
  end = Math.floor(Date.now() / 1000);
  const eventOf = (ago) => ({ timestamp: end - ago, type: 'web', status: ago > 30 ? 200 : 504, ms: 7.77 });
  const body = Array.from({ length: 300 }, (_, at) => JSON.stringify(eventOf(at + 1))).join('\n');
  assert.ok((await fetch(`${home}v1/events?bucket=posted`, { method: 'POST', body })).ok);
});

after(async () => {
  await browser?.close();
  await ring.stop();
});

test('Now draws the errors of the last minute', async () => {
  await page.goto(`${home}#/now?bucket=posted&from=${end - 300}&to=${end}`);
  const width = (layer) =>
    page
      .locator('.lane.of-count svg')
      .first()
      .evaluate((picture, layer) => {
        const boxes = [...picture.querySelectorAll(layer)].map((path) => path.getBBox());
        return Math.max(...boxes.map(({ x, width }) => x + width));
      }, layer);
  await readerOf(page)('.lanes .remark', /errors/);
  assert.equal(await width('.errors'), await width('.sound'));
  assert.equal(await width('.unknown'), 0);
});

test('Query draws the rows after the last seal', async () => {
  const sql = `SELECT date_bin($3, time) AS t, max(ms) AS slowest FROM posted
    WHERE time >= $1 AND time < $2 GROUP BY 1 ORDER BY 1`;
  await page.goto(`${home}#/query?${new URLSearchParams({ sql })}`);
  await readerOf(page)('.plot .names', /slowest[\s–]+7\.77/);
});

test('bins are final only as far as a live writer has sealed them, and Tail names that writer', async () => {
  const sealed = Math.floor(end / 10) * 10 - 101;
  const range = { from: sealed - 99, to: sealed + 61 };
  const sql = "SELECT date_bin('10 s', time), count(*) FROM posted WHERE time >= $1 AND time < $2 GROUP BY 1";
  /** The share of the bars of Now that are final, and the legend of Query. */
  async function drawn() {
    await page.goto('about:blank');
    await page.goto(`${home}#/now?${new URLSearchParams({ bucket: 'posted', ...range })}`);
    await page.locator('.judged').waitFor();
    const picture = page.locator('.lane.of-count svg:has(.sound[d^=M])').first();
    const share = await picture.evaluate((svg) => {
      const paths = [...svg.querySelectorAll('.stroke')].map((path) => path.getAttribute('d')).join('');
      // The base line of a change is a stroke too, and wider than a bar.
      const tops = [...paths.matchAll(/M(\d+) \d+h(\d+)/g)].filter(
        ([, , width]) => width < svg.clientWidth / 50,
      );
      return Math.max(...tops.map(([, left, width]) => Number(left) + Number(width))) / svg.clientWidth;
    });
    await page.goto(`${home}#/query?${new URLSearchParams({ sql, ...range })}`);
    return [Math.round(16 * share), /incomplete/.test(await readerOf(page)('.plot .names', /count/))];
  }
  const writer = (method, path = '') => fetch(`${home}v1/writers/web7${path}?bucket=posted`, { method });
  assert.ok((await writer('PUT', `/${sealed}`)).ok);
  assert.deepEqual(await drawn(), [10, true]);
  await page.goto(`${home}#/now?bucket=posted`);
  await readerOf(page)('.headline', /Seconds from .* on wait for a writer\./);
  await page.goto(`${home}#/tail?bucket=posted`);
  await readerOf(page)('.beats a', /^From here on, seconds may lack the events of web7$/);
  await readerOf(page)('.state', /web7 may still send more$/);
  assert.ok((await writer('DELETE')).ok);
  assert.deepEqual(await drawn(), [16, false]);
});
