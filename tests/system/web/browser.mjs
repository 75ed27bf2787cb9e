// A headless Chromium with the packages of package.json.

import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { createRequire } from 'node:module';
import { setTimeout as sleep } from 'node:timers/promises';
import { fileURLToPath } from 'node:url';

/** `tests/system/web/install` puts them there. */
export const require = createRequire(new URL('../../../build/web-tools/', import.meta.url));

/** Without these flags it asks hosts of its makers. */
const quiet = ['quic', 'background-networking', 'component-update', 'sync'].map((one) => `--disable-${one}`);

/** Answers the page's requests for the dashboard from server/web, so that a change needs no build. */
async function serveSources(page) {
  const isSource = ({ pathname }) => /(\/|\.js|\.css)$/.test(pathname) && !pathname.includes('/v1/');
  await page.route(isSource, (route) => {
    // A proxy may serve the dashboard under any path.
    const name =
      /(\/(lib|pages|style))?\/[^/]+$/.exec(new URL(route.request().url()).pathname)?.[0] ?? '/index.html';
    return route.fulfill({ path: fileURLToPath(new URL(`../../../server/web${name}`, import.meta.url)) });
  });
  return page;
}

/** With CARILLON_WEB_SOURCES=1, pages come from the sources, and not from the node. */
export async function launch(...words) {
  const browser = await require('playwright-core').chromium.launch({
    executablePath: process.env.CHROMIUM,
    args: [...quiet, '--no-first-run', ...words],
  });
  if (process.env.CARILLON_WEB_SOURCES) {
    const newPage = browser.newPage.bind(browser);
    browser.newPage = async (options) => serveSources(await newPage(options));
  }
  return browser;
}

/** A busy machine is slow; what does not come by then does not come. */
export const patienceMs = 60000;

/** Returns a function that waits until the text of an element of `page` is as it should be. */
export const readerOf = (page) => async (selector, pattern) => {
  const element = page.locator(selector).first();
  let text = '';
  for (const end = Date.now() + patienceMs; Date.now() < end; await sleep(100)) {
    text = await element.innerText({ timeout: patienceMs }).catch((error) => String(error));
    if (pattern.test(text)) return text;
  }
  assert.match(text, pattern, selector);
  return text;
};

/** What axe finds on the open page in both themes, wide and narrow, and whether the page is wider than the screen. */
export async function violationsOf(page, name) {
  await page.evaluate(readFileSync(require.resolve('axe-core/axe.min.js'), 'utf8'));
  // A theme changes nothing but colours.
  const colours = { runOnly: ['color-contrast', 'link-in-text-block'] };
  const found = [];
  for (const [colorScheme, width] of [
    ['dark', 1440],
    ['dark', 390],
    ['light', 390],
    ['light', 1440],
  ]) {
    await page.emulateMedia({ colorScheme });
    await page.setViewportSize({ width, height: 900 });
    const options = { resultTypes: ['violations'], ...(colorScheme === 'dark' ? colours : {}) };
    const { violations } = await page.evaluate((options) => window.axe.run(options), options);
    for (const { id, nodes } of violations)
      found.push(
        `${name} ${colorScheme} ${width}: ${id} ${nodes.map(({ html }) => html.slice(0, 160)).join(' | ')}`,
      );
    if (await page.evaluate(() => document.documentElement.scrollWidth > innerWidth))
      found.push(`${name} ${width}: it scrolls sideways`);
  }
  return found;
}
