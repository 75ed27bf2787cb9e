// The pictures of README and the manual: tools/dev/pictures calls this.

import { join } from 'node:path';

import { launch } from './browser.mjs';
import { incidentOf } from './incident.mjs';
import { Ring } from './ring.mjs';
import { eventsOf } from './shop.mjs';

const folder = process.argv[2];
const recently = Math.floor(Date.now() / 10000) * 10 - 240;
/** Longer than the screen and the time that it is compared with. */
const history = 4700;
const browser = await launch();

/** Opens the dashboard of a node that `eventsAt` feeds. */
async function withPage(eventsAt, work) {
  const ring = new Ring();
  ring.eventsAt = eventsAt;
  const page = await browser.newPage({ viewport: { width: 1280, height: 640 } });
  try {
    await ring.start(1);
    await ring.feed(history);
    await page.goto(`http://${ring.nodes[0].http}/`);
    await work(page, ring);
  } finally {
    await page.close();
    await ring.stop();
  }
}

try {
  await withPage(
    (second) => eventsOf(second, recently),
    async (page) => {
      await page.locator('.lane.changed').waitFor();
      await page.screenshot({ path: join(folder, 'now.png') });

      await page.click('.headline a');
      await page.locator('.fields .differs').first().waitFor();
      await page.locator('.latest .event').first().waitFor();
      await page.emulateMedia({ colorScheme: 'dark' });
      await page.screenshot({ path: join(folder, 'why.png') });
    },
  );
  await withPage(
    (second) => incidentOf(second, recently),
    async (page, ring) => {
      const anomalies = { bucket: 'events', where: "type = 'order'", by: 'country' };
      const body = JSON.stringify({ anomalies, every_seconds: 5 });
      await fetch(`http://${ring.nodes[0].http}/v1/alerts/orders-down`, { method: 'PUT', body });
      await page.click('.firing a');
      await page.locator('.cause .lane.changed').nth(3).waitFor();
      await page.screenshot({ path: join(folder, 'alert.png') });
    },
  );
} finally {
  await browser.close();
}
