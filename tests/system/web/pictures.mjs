// The pictures of README and the manual: tools/dev/pictures calls this. With CARILLON_PICTURES=DIRECTORY, it also
// stores Search and a board there, at both widths and in both themes.

import { join } from 'node:path';

import { launch, patienceMs } from './browser.mjs';
import { eventsDuring, incidents } from './quiet-incidents.mjs';
import { Ring } from './ring.mjs';
import { eventsOf } from './shop.mjs';

const folder = process.argv[2];
const { leak } = incidents;
const start = Math.floor(Date.now() / 60000) * 60 - leak.age;
/** Longer than the screen and the time that it is compared with. */
const history = 5400;
const browser = await launch();
const ring = new Ring();
ring.eventsAt = (second) => eventsDuring(leak, second, start);

/** A request as a line of a log. */
function lineOf({ timestamp, route, status, duration_ms, message, host, version, country }) {
  const level = status >= 500 ? 'error' : duration_ms > 130 ? 'warn' : 'info';
  const msg = message ?? `GET ${route} ${{ error: 'failed', warn: 'was slow', info: 'served' }[level]}`;
  return {
    type: 'web',
    timestamp,
    level,
    msg,
    status,
    duration_ms,
    host,
    version,
    route,
    country,
    env: 'prod',
  };
}

/** Logs of the leak, and a board of a shop whose checkouts stopped six minutes ago. */
async function storeLogsAndBoard(home) {
  const end = Math.floor(Date.now() / 1000);
  const seconds = Array.from({ length: 900 }, (_, at) => end - 900 + at);
  const requests = seconds.flatMap((second) => eventsDuring(leak, second, end - 400));
  const checkouts = seconds.slice(0, -360).flatMap((second) => eventsOf(second, 0));
  await ring.carillon('bucket', 'create', 'shop');
  const events = [
    ...requests.filter(({ route }) => route).map(lineOf),
    ...checkouts.filter(({ card }) => card),
  ];
  await fetch(`${home}v1/events?bucket=shop`, { method: 'POST', body: JSON.stringify(events) });
  const query = (title, select, rest = '') => {
    const sql = `SELECT ${select} FROM shop WHERE type = 'checkout' AND time >= $1 AND time < $2 ${rest}`;
    return { kind: 'query', title, params: String(new URLSearchParams({ sql })) };
  };
  const panels = [
    query('Revenue', 'date_bin($3, time) AS t, sum(amount) AS euros', 'GROUP BY 1'),
    { kind: 'chart', title: 'Events', params: 'bucket=shop' },
    query('Time to pay', "date_bin('30 s', time) AS t, card, avg(ms)", 'GROUP BY 1, 2'),
    query('Checkouts by country', 'country, count(*) AS checkouts', 'GROUP BY 1 ORDER BY 2 DESC'),
    query('Checkouts', 'count(*) AS checkouts'),
    { kind: 'search', title: 'Declined', params: 'bucket=shop&q=subtype:declined' },
  ];
  const board = { kind: 'board', title: 'Shop', buckets: ['shop'], content: JSON.stringify({ panels }) };
  await fetch(`${home}v1/saved/shop`, { method: 'PUT', body: JSON.stringify(board) });
}

async function photograph(page, name) {
  await page.screenshot({ path: join(folder, `${name}.png`) });
  if (!process.env.CARILLON_PICTURES) return;
  const size = page.viewportSize();
  for (const width of [390, size.width]) {
    for (const colorScheme of ['dark', 'light']) {
      await page.setViewportSize({ width, height: 1300 });
      await page.emulateMedia({ colorScheme });
      await page.screenshot({
        path: join(process.env.CARILLON_PICTURES, `${name}-${width}-${colorScheme}.png`),
      });
    }
  }
  await page.setViewportSize(size);
}

try {
  await ring.start(1);
  await ring.feed(history);
  const home = `http://${ring.nodes[0].http}/`;
  const page = await browser.newPage({ viewport: { width: 1280, height: 720 } });
  page.setDefaultTimeout(patienceMs);
  await page.goto(`${home}#/now?q=type:http&by=host&marks=deploy`);
  await page.locator('.of-errors').nth(1).waitFor();
  await page.locator('.moments bdi').waitFor();
  await page.screenshot({ path: join(folder, 'now.png') });

  await page.goto(`${home}#/now?${leak.view}&marks=deploy`);
  await page.locator('.fields .differs').first().waitFor();
  await page.locator('.latest .event').first().waitFor();
  await page.emulateMedia({ colorScheme: 'dark' });
  await page.screenshot({ path: join(folder, 'why.png'), fullPage: true });

  await fetch(`${home}v1/alerts/errors`, { method: 'PUT', body: JSON.stringify(leak.alert) });
  await page.emulateMedia({ colorScheme: 'light' });
  await page.click('.firing a');
  await page.locator('.of-value:not([aria-busy]) .plot').waitFor();
  await page.locator('.cause .lane.changed').first().waitFor();
  await page.screenshot({ path: join(folder, 'alert.png') });

  await storeLogsAndBoard(home);
  await page.setViewportSize({ width: 1360, height: 820 });
  await page.goto(`${home}#/search?bucket=shop&q=type:web`);
  await page.getByRole('button', { name: 'host', exact: true }).click();
  await page.locator('.counted .value:text-is("web-1"), .counted .value:text-is("web-2")').first().waitFor();
  await page.locator('.key.level-error').waitFor();
  await photograph(page, 'search');
  await page.goto(`${home}#/boards?name=shop`);
  await page.locator('.silence span').nth(1).waitFor();
  await page.locator('.lane.changed').first().waitFor();
  await photograph(page, 'board');
} finally {
  await browser.close();
  await ring.stop();
}
