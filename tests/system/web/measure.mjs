// Figures of the dashboard on loopback: first useful paint, bytes, and frames a second with live series.
//   tests/system/web/run measure
//   tests/system/web/run measure --minutes 15    memory of pages that are left open, each minute

import { once } from 'node:events';
import { createServer } from 'node:http';
import { setTimeout as sleep } from 'node:timers/promises';

import { launch } from './browser.mjs';
import { Ring } from './ring.mjs';

const times = 21;
const framesMs = 5000;

const median = (values) => [...values].sort((a, b) => a - b)[values.length >> 1];

/** Milliseconds until the sentence stands on the screen, CPU time of the page's thread, and what came until then. */
export async function firstPaint(browser, address) {
  const context = await browser.newContext({ viewport: { width: 1440, height: 900 } });
  const page = await context.newPage();
  await page.addInitScript(() => {
    const watcher = new MutationObserver(() => {
      const headline = document.querySelector('.headline');
      if (!headline || /Reading/.test(headline.textContent)) return;
      watcher.disconnect();
      requestAnimationFrame(() => setTimeout(() => console.debug(`painted ${performance.now()}`)));
    });
    watcher.observe(document, { childList: true, subtree: true, characterData: true });
  });
  const devtools = await context.newCDPSession(page);
  await devtools.send('Performance.enable', { timeDomain: 'threadTicks' });
  // The page says it itself: to ask it again and again would cost its thread as much as the paint.
  const painted = page.waitForEvent('console', (said) => said.text().startsWith('painted '));
  await page.goto(address, { waitUntil: 'commit' });
  const ms = Number((await painted).text().split(' ')[1]);
  const { metrics } = await devtools.send('Performance.getMetrics');
  const found = await page.evaluate(() => {
    const all = [...performance.getEntriesByType('navigation'), ...performance.getEntriesByType('resource')];
    // What is asked after the first answer is not for this paint, however slowly the machine draws.
    const answers = all.filter(({ name }) => /v1\/(?!session)/.test(name));
    const answered = Math.min(...answers.map((one) => one.responseEnd));
    const needed = all.filter(({ startTime }) => startTime < answered);
    const bytes = needed.reduce((sum, one) => sum + one.transferSize, 0);
    return { requests: needed.length, bytes };
  });
  await context.close();
  return { ms, ...found, cpuMs: 1000 * metrics.find(({ name }) => name === 'TaskDuration').value };
}

/** Frames a second while a live page is drawn each second and the pointer moves over it. */
export async function frames(browser, address) {
  const page = await browser.newPage({ viewport: { width: 1440, height: 900 } });
  await page.goto(address);
  await page.waitForSelector('.lane svg');
  const counted = page.evaluate(
    (ms) =>
      new Promise((done) => {
        const start = performance.now();
        let seen = 0;
        const next = () => {
          ++seen;
          const passed = performance.now() - start;
          if (passed < ms) requestAnimationFrame(next);
          else done((1000 * seen) / passed);
        };
        requestAnimationFrame(next);
      }),
    framesMs,
  );
  const box = await page.locator('.over').boundingBox();
  for (const end = Date.now() + framesMs - 200, start = Date.now(); Date.now() < end;) {
    const share = ((Date.now() - start) % 1000) / 1000;
    await page.mouse.move(box.x + share * box.width, box.y + box.height / 2);
  }
  const rate = await counted;
  await page.close();
  return rate;
}

/** The least page that asks a question and shows its answer: what the browser takes by itself. */
async function leastPage() {
  const page = `<!doctype html><h1 class="headline">Reading</h1><script type="module">
    const answer = await fetch('v1/query', { method: 'POST', body: '{}' });
    document.querySelector('h1').textContent = await answer.text();</script>`;
  const server = createServer((request, answer) =>
    answer.writeHead(200, { 'content-type': 'text/html' }).end(request.url === '/' ? page : 'All as usual'),
  );
  await once(server.listen(0, '127.0.0.1').unref(), 'listening');
  return `http://127.0.0.1:${server.address().port}/`;
}

async function paints(browser, address) {
  const least = await leastPage();
  const [ours, theirs] = [[], []];
  for (let at = 0; at < times; ++at) {
    ours.push(await firstPaint(browser, address));
    theirs.push(await firstPaint(browser, least));
  }
  const middle = (all, name) => Math.round(median(all.map((one) => one[name])));
  const told = (all) => `${middle(all, 'ms')} ms, ${middle(all, 'cpuMs')} ms of CPU`;
  const { requests, bytes } = ours.at(-1);
  console.log(`first useful paint: ${told(ours)} (medians of ${times})`);
  console.log(`of a page with one line and one question, by turns: ${told(theirs)}`);
  console.log(`until then: ${requests} requests, ${bytes} bytes`);
  console.log(`frames a second: ${(await frames(browser, address)).toFixed(1)}`);
}

/** Pages that are left open: their heap and elements, each minute. */
async function memory(browser, address, minutes) {
  const pages = [];
  for (const name of ['now', 'tail']) {
    const context = await browser.newContext({ viewport: { width: 1440, height: 900 } });
    const page = await context.newPage();
    await page.goto(`${address}#/${name}`);
    pages.push({ name, devtools: await context.newCDPSession(page) });
  }
  for (let minute = 1; minute <= minutes; ++minute) {
    await sleep(60000);
    for (const { name, devtools } of pages) {
      await devtools.send('HeapProfiler.collectGarbage');
      const { usedSize } = await devtools.send('Runtime.getHeapUsage');
      const { nodes, jsEventListeners: listeners } = await devtools.send('Memory.getDOMCounters');
      console.log(
        `${minute} min, ${name}: ${(usedSize / 1e6).toFixed(1)} MB, ${nodes} nodes, ${listeners} listeners`,
      );
    }
  }
}

if (process.argv[1] === new URL(import.meta.url).pathname) {
  const ring = new Ring();
  const browser = await launch();
  try {
    await ring.start(1);
    await ring.feed(900);
    const address = `http://${ring.nodes[0].http}/`;
    const [, , option, minutes] = process.argv;
    if (option === '--minutes') await memory(browser, address, Number(minutes));
    else await paints(browser, address);
  } finally {
    await browser.close();
    await ring.stop();
  }
}
