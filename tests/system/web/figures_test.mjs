// Now and a board stay open while events come in batches, come late, are deleted, change, and stop. Their figures
// and sentences must come to equal SQL.

import assert from 'node:assert/strict';
import { after, before, test } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';

import { launch, patienceMs, readerOf } from './browser.mjs';
import { Ring } from './ring.mjs';

const ring = new Ring();
const now = () => Math.floor(Date.now() / 1000);
const jobSeconds = 100;
let browser;
let home;
let start;
/** The events of all batches. */
let sent = 0;
/** Now, and the board. */
let pages;

/** The batch of the five seconds from `first` on. Requests were slow for a while, and now are slower and fail. */
function batchOf(first) {
  const age = start - first;
  const ms = age <= 360 ? 400 : age > 540 && age <= 780 ? 40 : 20;
  const requests = Array.from({ length: 50 }, (_, at) => ({
    type: 'web',
    timestamp: first + 4 * (at % 2),
    status: age <= 360 && at < 10 ? 500 : 200,
    duration_ms: at % 2 ? ms * 2 : ms / 2,
  }));
  const job = {
    type: 'job',
    timestamp: first - jobSeconds,
    span_kind: 'internal',
    duration_ms: 1000 * jobSeconds,
  };
  const events = age > 1800 - jobSeconds ? requests : [...requests, job, job, job];
  sent += events.length;
  return events.map((event) => ({ ...event, _received: first + 5 }));
}

async function send(method, path, body) {
  const response = await fetch(home + path, { method, body: JSON.stringify(body) });
  assert.ok(response.ok, await response.clone().text());
  return response.json();
}

before(async () => {
  [browser] = await Promise.all([launch(), ring.start(1)]);
  home = `http://${ring.nodes[0].http}/`;
  start = now() - (now() % 30);
  await send(
    'POST',
    'v1/events',
    Array.from({ length: 360 }, (_, at) => batchOf(start - 1800 + 5 * at)).flat(),
  );
  ring.fed = (async () => {
    const { signal } = ring.feeding;
    for (let first = start; !signal.aborted; first += 5) {
      await sleep(Math.max(0, (first + 5) * 1000 - Date.now()), null, { signal }).catch(() => {});
      if (!signal.aborted) await ring.post(batchOf(first));
    }
  })();
  const sql = `SELECT date_bin('10 s', time) AS t, count(*) AS jobs FROM job WHERE time >= $1 AND time < $2 GROUP BY 1`;
  const panels = [
    { kind: 'chart', title: 'Events', params: '' },
    { kind: 'query', title: 'Jobs', params: String(new URLSearchParams({ sql })) },
  ];
  await send('PUT', 'v1/saved/all', {
    kind: 'board',
    buckets: ['events'],
    content: JSON.stringify({ panels }),
  });
  pages = [];
  for (const address of ['now?', 'boards?name=all&']) {
    pages.push(await browser.newPage({ viewport: { width: 1440, height: 900 }, timezoneId: 'UTC' }));
    await pages.at(-1).goto(`${home}#/${address}from=-20m`);
  }
});

after(async () => {
  await browser?.close();
  await ring.stop();
});

/** The times of day in a text, as the seconds that are nearest to now. */
const timesIn = (text) =>
  [...text.matchAll(/\d\d:\d\d:\d\d/g)].map(([clock]) => {
    const ofDay = Date.parse(`1970-01-01T${clock}Z`) / 1000;
    return ofDay + 86400 * Math.round((start - ofDay) / 86400);
  });

async function levelOf(type, measure, [from, to = now()]) {
  const value = {
    count: `count(*) / ${to - from}.0`,
    errors: '100 * avg((status >= 500)::int)',
    duration: 'exp(avg(ln(duration_ms)))',
  }[measure];
  const sql = `SELECT ${value} FROM events WHERE epoch >= ${from} AND epoch < ${to} AND type LIKE '${type}'`;
  return (await send('POST', 'v1/query', { sql })).rows[0][0];
}

/** A figure equals a value, as far as it has digits. */
function assertShows(figure, value, what) {
  if (value === null) return assert.equal(figure, '–', what);
  const unit = 10 ** -(/\.(\d+)/.exec(figure)?.[1].length ?? 0);
  assert.ok(Math.abs(parseFloat(figure) - value) <= 0.51 * unit, `${what}: ${figure}, but SQL has ${value}`);
}

const shownOn = (page) =>
  page.evaluate(() => ({
    sentences: [...document.querySelectorAll('.now .headline, .of-now .says, .more-news li')].map(
      (one) => one.innerText,
    ),
    rows: [...document.querySelectorAll('.rows .lane')].map((row) => ({
      name: row.querySelector('bdi').textContent,
      measure: /of-(\w+)/.exec(row.className)[1],
      span: row.querySelector('.now').title,
      ...Object.fromEntries(
        ['now', 'usual', 'times'].map((part) => [part, row.querySelector(`.${part}`).textContent]),
      ),
    })),
  }));

async function compareWithSql({ sentences, rows }) {
  let total = 0;
  for (const { name, measure, span, now: figure, usual, times } of rows.filter((row) => row.span)) {
    const level = await levelOf(name, measure, timesIn(span));
    assertShows(figure, level, `${name} ${measure}`);
    if (times.endsWith('×')) assertShows(times, level / parseFloat(usual), `the ratio of ${name} ${measure}`);
    if (measure === 'count') total += level;
  }
  for (const sentence of sentences) {
    const span = timesIn(sentence);
    const claims = [
      [/([\d.]+) events a second/, () => total],
      [/([\d.]+)% errors/, () => levelOf('web', 'errors', span)],
      [/([\d.]+) ms instead/, () => levelOf('web', 'duration', span)],
      [/instead of ([\d.]+) ms/, () => levelOf('web', 'duration', [start - 1800, start - 780])],
      [/([\d.]+) times as slow/, async () => (await levelOf('web', 'duration', span)) / 20],
      [/(No) events since/, () => levelOf('%', 'count', span)],
    ].filter(([pattern]) => pattern.test(sentence));
    assert.ok(claims.length > 0, `unexpected: ${sentence}`);
    for (const [pattern, value] of claims)
      assertShows(pattern.exec(sentence)[1].replace('No', '0.000'), await value(), sentence);
  }
}

/** Waits until both pages pass `check`, and equal SQL. A busy page reads its old bars only once a minute. */
async function bothShow(check) {
  for (const page of pages) {
    for (const end = Date.now() + 3 * patienceMs; ; await sleep(500)) {
      try {
        const shown = await shownOn(page);
        const row = (name, measure = 'count') =>
          shown.rows.find((one) => one.name === name && one.measure === measure);
        check(shown.sentences.join('\n'), row);
        await compareWithSql(shown);
        break;
      } catch (error) {
        if (Date.now() > end) throw error;
      }
    }
  }
}

test('batches and long spans have their true rates, and two changes their own levels', async () => {
  await bothShow((text, row) => {
    assert.match(text, /20% errors since/);
    assert.match(text, /20 times as slow since[^]*was 2.0 times as slow from/);
    assert.deepEqual([row('web').now, row('job').now], ['10.0/s', '0.6/s']);
  });
  await readerOf(pages[1])('.plot .names', /jobs\s+6\b/);
});

test('a late event and its deletion change an old bar', async () => {
  await send('POST', 'v1/events', [{ type: 'late', timestamp: start - 300 }]);
  await bothShow((_, row) => assert.ok(row('late')));
  await ring.carillon('delete', '--from', '-1h', '--to', '-4m', '--type', 'late', '--yes');
  await bothShow((_, row) => assert.ok(!row('late')));
});

test('an outage comes first, and no old level stands under now', async () => {
  ring.feeding.abort();
  await ring.fed;
  // The collector may still hold a batch.
  const sql = `SELECT count(*) FROM events WHERE epoch >= ${start - 1800}`;
  while ((await send('POST', 'v1/query', { sql })).rows[0][0] < sent) await sleep(200);
  await ring.carillon('delete', '--from', String(start - 210), '--to', 'now', '--yes');
  await bothShow((text, row) => {
    assert.match(text, /^No events since[^]*had 20% errors from/);
    assert.deepEqual(
      [row('web').now, row('web', 'errors').now, row('web', 'duration').now],
      ['0.0/s', '–', '–'],
    );
  });
});
