// The parts of the dashboard that need no browser.

import assert from 'node:assert/strict';
import { test } from 'node:test';

import { questionTo } from '../../../server/web/lib/buckets.js';
import { busiest } from '../../../server/web/lib/busy.js';
import { courseOf } from '../../../server/web/lib/change.js';
import { having, tests } from '../../../server/web/lib/filter.js';
import { healthOf } from '../../../server/web/lib/health.js';
import { startCommand } from '../../../server/web/lib/new-node.js';
import { isNotice, lineOf, Progress, splitter } from '../../../server/web/lib/progress.js';
import { fieldsOf, measured, unique } from '../../../server/web/lib/sample.js';
import { seriesOf } from '../../../server/web/lib/series.js';
import { count } from '../../../server/web/lib/numbers.js';
import { among, join, name, passing, question, sql, written } from '../../../server/web/lib/sql.js';
import { full, precise, setUtc, zoneName } from '../../../server/web/lib/time.js';

test('a filter is a list of tests', () => {
  assert.deepEqual(tests('type:checkout ms>500 -country:BE "no answer" -bank'), [
    ['type', '=', 'checkout'],
    ['ms', '>', 500],
    ['country', '!=', 'BE'],
    ['', 'text', 'no answer'],
    ['', 'no text', 'bank'],
  ]);
  assert.deepEqual(tests('https://a.b/c 12:30'), [
    ['', 'text', 'https://a.b/c'],
    ['', 'text', '12:30'],
  ]);
});

test('a filter holds any value, and one of each field', () => {
  const odd = 'a "b" \\ c\n<d>';
  const filter = having('type:web page:/', 'page', odd);
  assert.deepEqual(tests(filter), [
    ['type', '=', 'web'],
    ['page', '=', odd],
  ]);
});

test('values are parameters, and names are quoted', () => {
  const range = { bucket: 'a"b', from: 1, to: 2, where: tests('page:"x\' OR 1" http.status>200 50%') };
  assert.deepEqual(question(sql`SELECT count(*) ${among(range)}`), {
    sql:
      'SELECT count(*) FROM "a""b" WHERE epoch >= $1 AND epoch < $2 AND (event->$3)::text = $4' +
      ' AND coalesce(event->$5, event->$6->$7) > $8 AND event::text ILIKE $9',
    parameters: [1, 2, 'page', "x' OR 1", 'http.status', 'http', 'status', 200, '%50\\%%'],
  });
  assert.equal(question(name('"; --')).sql, '"""; --"');
});

test('where no parameters are taken, a text cannot leave its quotes', () => {
  const where = join(passing(tests(`page:"x' OR 'a'='a" ms>5`)), ' AND ');
  assert.equal(written(where), `(event->'page')::text = 'x'' OR ''a''=''a' AND event->'ms' > 5`);
});

test('lines come whole out of pieces that end anywhere', () => {
  const lines = [];
  const split = splitter((some) => lines.push(...some));
  for (const piece of ['a', 'b\nc\n', '', 'd', 'e', '\nf']) split(piece);
  assert.deepEqual(lines, ['ab', 'c', 'de']);
  const event = '{"a":"\\",\\"event\\":"}';
  assert.deepEqual(lineOf(`{"epoch":7,"key":"7:1:c:WEB::chunk0","event":${event}}`), {
    key: '7:1:c:WEB::chunk0',
    text: event,
  });
  assert.equal(lineOf(`  {"epoch":7,"key":"7:1:c:WEB::chunk0","event":${event}}`).text, event);
  assert.deepEqual([' {"notice":"a gap"}', '{"epoch":7,"event":{"notice":1}}'].map(isNotice), [true, false]);
});

test('a reader of events that is cut off loses none and reads none twice', () => {
  const progress = new Progress();
  const chunks = { '7:a': 3, '8:a': 2, '8:b': 4 };
  const stream = Object.entries(chunks).flatMap(([key, events]) => Array(events).fill(key));
  let read = 0;
  for (const cut of [0, 2, 4, 4, 8, 9]) {
    progress.begin();
    for (const key of stream.slice(0, cut)) if (progress.isNew(key)) ++read;
    assert.equal(read, cut);
  }
  progress.forget(8);
  assert.equal(progress.size, 2);
});

/** Counts that stray as those of independent events do, the same at each run. */
function counts(length, mean, seed = 1) {
  let state = seed;
  const random = () => (state = (state * 48271) % 2147483647) / 2147483647;
  return Array.from({ length }, (_, at) => {
    const limit = Math.exp(-mean(at));
    let drawn = 0;
    for (let product = random(); product > limit; product *= random()) ++drawn;
    return drawn;
  });
}

test('chance is no news', () => {
  let told = 0;
  for (let seed = 1; seed <= 500; ++seed)
    for (const mean of [0.3, 2, 20]) told += courseOf(counts(180, () => mean, seed)).changes.length;
  assert.ok(told <= 3, `${told} of 1500`);
});

test('a lasting change is found where it began', () => {
  for (const [mean, factor] of [
    [6, 6],
    [20, 3],
    [20, 0],
    [5, 0],
  ]) {
    const [change] = courseOf(counts(180, (at) => (at < 140 ? mean : mean * factor))).changes;
    assert.ok(
      Math.abs(change.first - 140) <= 2 && change.last >= 178,
      JSON.stringify({ mean, factor, change }),
    );
    assert.ok(Math.abs(change.factor - factor) < 0.2 * factor + 0.05, String(change.factor));
  }
});

test('what comes in bursts does as usual', () => {
  const mail = Array.from({ length: 180 }, (_, at) => (at % 12 === 0 ? 24 : 0));
  assert.deepEqual(courseOf(mail).changes, []);
});

test('a row that fell silent stays news while its events are on the screen', () => {
  for (const end of [20, 60, 100]) {
    const { usual, changes } = courseOf(counts(180, (at) => (at < end ? 20 : 0)));
    assert.deepEqual(changes, [{ first: end, last: 179, factor: 0 }]);
    assert.ok(Math.abs(usual - 20) < 3, String(usual));
  }
});

test('in a young store a row is judged by the time since events came', () => {
  const row = counts(180, (at) => (at >= 140 && at < 170 ? 40 : 0));
  assert.deepEqual(courseOf(row, 140).changes, [{ first: 170, last: 179, factor: 0 }]);
});

test('the first question to a view fits its bins', () => {
  const asked = (time) => questionTo('a"b', `SELECT ${time}, count(*) FROM events GROUP BY 1`).split('\n')[0];
  assert.equal(asked("date_bin('1 s', time) AS t"), 'SELECT * FROM "a""b" WHERE t >= $1');
  assert.equal(asked("date_trunc('hour', time) as h"), `SELECT * FROM "a""b" WHERE h >= '-2d'`);
  assert.equal(asked(`date_trunc('day', time) AS "Day"`), `SELECT * FROM "a""b" WHERE "Day" >= '-90d'`);
  assert.equal(asked('epoch'), 'SELECT * FROM "a""b" LIMIT 1000');
});

const problem = (severity, node, text, kind = 'some') => ({ kind, severity, node, buckets: [], text, next: '' });

test('the first problem of the list is the headline', () => {
  assert.deepEqual(healthOf([]), { level: 'well', headline: 'All is well.', hurt: [], risk: [] });
  const dead = problem('warning', 'c', 'c is dead: start it');
  const thin = problem('warning', '', '1 partition is down to 2 of 3 replicas: stop no other node');
  assert.deepEqual(healthOf([dead, thin]), {
    level: 'look',
    headline: 'c is dead.',
    hurt: ['c'],
    risk: ['1 partition is down to 2 of 3 replicas.'],
  });
  const full = healthOf([problem('critical', 'c', 'the disk of c is full: add space'), dead]);
  assert.deepEqual([full.level, full.headline, full.hurt], ['wrong', 'The disk of c is full.', ['c']]);
  const clock = healthOf([problem('warning', 'c', 'c: its clock is 1 day ahead', 'clock')]);
  assert.equal(clock.headline, 'c: its clock is 1 day ahead.');
});

test('a problem that the cluster resolves by itself is shown, and alarms nobody', () => {
  const moving = healthOf([problem('info', '', '4 partitions move')]);
  assert.deepEqual(moving, { level: 'well', headline: '4 partitions move.', hurt: [], risk: [] });
});

test('the command of a new node fits the ring', () => {
  const own = { name: 'node1', address: '127.0.0.1:7480', rack: 'a' };
  assert.equal(
    startCommand([own], 'node1').command,
    'carillond --name node2 --data node2 --listen 127.0.0.1:7482 --http 127.0.0.1:7483 --join 127.0.0.1:7480',
  );
  const far = { name: 'node2', address: '10.0.0.2:7480', rack: 'b' };
  assert.match(
    startCommand([{ ...own, address: '10.0.0.1:7480' }, far], 'node2').command,
    /--listen ITS_ADDRESS:7480 .*--rack ITS_RACK --join 10\.0\.0\.2:7480/,
  );
});

test('a sample tells codes from measures and from ids', () => {
  const events = Array.from({ length: 100 }, (_, at) => ({
    id: `x${at}`,
    ms: at / 7,
    http: { status: at % 2 ? 200 : 404 },
  }));
  const fields = new Map(fieldsOf(events).map((field) => [field.name, field]));
  assert.deepEqual([unique(fields.get('id')), unique(fields.get('http.status'))], [true, false]);
  assert.deepEqual([measured(fields.get('ms')), measured(fields.get('http.status'))], [true, false]);
});

test('rows by time are lines, and other rows are not', () => {
  const at = (second) => new Date(1.7e12 + second * 1000).toISOString().replace('.000', '');
  const answer = (rows) => ({ columns: ['t', 'type', 'n'], rows, complete_to: null });
  const lines = seriesOf(
    answer(
      [0, 10, 30].flatMap((second) => [
        [at(second), 'a', second],
        [at(second), 'b', 1],
      ]),
    ),
  );
  assert.deepEqual(lines, {
    from: 1.7e9,
    step: 10,
    series: [
      { name: 'a', values: [0, 10, null, 30] },
      { name: 'b', values: [1, 1, null, 1] },
    ],
  });
  assert.equal(seriesOf(answer([0, 10, 10, 20].map((second) => [at(second), 'a', 1]))), null);
});

test('numbers and times are written for people', () => {
  assert.deepEqual([0, 999, 1204, 1234567.8, -4321].map(count), ['0', '999', '1,204', '1,234,568', '-4,321']);
  setUtc(true);
  assert.equal(full(1797609849.284), 'Fri 18 Dec 16:04:09');
  assert.equal(precise(1797609849.284), '16:04:09.284');
  assert.equal(zoneName(), 'UTC');
});

test('the busiest are those who take most of anything between two looks', () => {
  const use = (who, requests, bytes_in = 0) => ({ who, call: 'PutChunk', object: 'events', requests, bytes_in, bytes_out: 0 });
  const before = [
    { name: 'node1', up_us: 1e6, uses: [use('ann', 5), use('bob', 7, 100), use('idle', 9)] },
    { name: 'node2', up_us: 9e6, uses: [use('ann', 1000)] },
  ];
  const now = [
    { name: 'node1', up_us: 3e6, uses: [use('ann', 25), use('bob', 9, 4100), use('idle', 9), use('new', 50)] },
    { name: 'node2', up_us: 1e6, uses: [use('ann', 3)] }, // it began anew
    { name: 'node3', error: 'is away' },
  ];
  assert.deepEqual(busiest(before, now), [use('bob', 1, 2000), use('ann', 10)]);
  assert.deepEqual(busiest([], now), []);
});
