// The pictures of README: tools/dev/pictures calls this.

import { join } from 'node:path';

import { launch } from './browser.mjs';
import { Ring } from './ring.mjs';

const folder = process.argv[2];
const ring = new Ring();
ring.trouble = Math.floor(Date.now() / 10000) * 10 - 200;
const browser = await launch();
try {
  await ring.start(1);
  await ring.feed(960);
  const home = `http://${ring.nodes[0].http}/`;
  const page = await browser.newPage({ viewport: { width: 1080, height: 560 } });
  await page.goto(home);
  await page.locator('.headline', { hasText: 'checkout' }).waitFor();
  await page.screenshot({ path: join(folder, 'now.png') });

  await page.click('.headline a');
  await page.locator('.fields .differs').first().waitFor();
  await page.locator('.latest .event').first().waitFor();
  await page.emulateMedia({ colorScheme: 'dark' });
  await page.screenshot({ path: join(folder, 'why.png') });
} finally {
  await browser.close();
  await ring.stop();
}
