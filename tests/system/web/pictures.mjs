// The pictures of README and the manual: tools/dev/pictures calls this.

import { join } from 'node:path';

import { launch } from './browser.mjs';
import { eventsDuring, incidents } from './quiet-incidents.mjs';
import { Ring } from './ring.mjs';

const folder = process.argv[2];
const { leak } = incidents;
const start = Math.floor(Date.now() / 60000) * 60 - leak.age;
/** Longer than the screen and the time that it is compared with. */
const history = 5400;
const browser = await launch();
const ring = new Ring();
ring.eventsAt = (second) => eventsDuring(leak, second, start);

try {
  await ring.start(1);
  await ring.feed(history);
  const home = `http://${ring.nodes[0].http}/`;
  const page = await browser.newPage({ viewport: { width: 1280, height: 720 } });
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
} finally {
  await browser.close();
  await ring.stop();
}
