// The parts of the dashboard that need no browser.

import assert from 'node:assert/strict';
import { test } from 'node:test';

import {
  alertLink,
  chartOfLink,
  countAlert,
  filterOfCondition,
  followingSummary,
  leadOf,
  presentChartOf,
  queryAlert,
} from '../../../server/web/lib/alert-sql.js';
import { instanceText, textBesideChart } from '../../../server/web/lib/alerts.js';
import { asCsv } from '../../../server/web/lib/answer-table.js';
import { questionTo } from '../../../server/web/lib/buckets.js';
import { busiest } from '../../../server/web/lib/busy.js';
import { countLane, lanesOf } from '../../../server/web/lib/chart-lanes.js';
import { judgedEvents } from '../../../server/web/lib/chart.js';
import { sourceFilterOf, traceFilterOf } from '../../../server/web/lib/event-links.js';
import { whereOf, writtenWhere } from '../../../server/web/lib/filter-sql.js';
import { allOf, having } from '../../../server/web/lib/filter.js';
import { secondsReader } from '../../../server/web/lib/follow.js';
import { healthOf } from '../../../server/web/lib/health.js';
import { jsonText, parseJson, setLineFields } from '../../../server/web/lib/json.js';
import { startCommand } from '../../../server/web/lib/new-node.js';
import {
  amountOf,
  calm,
  newsOf,
  recentRate,
  startBeforeChanges,
  told,
  withoutLateRows,
} from '../../../server/web/lib/news.js';
import { binColumnOf, shapeOf } from '../../../server/web/lib/query-shape.js';
import { withLevelsOf } from '../../../server/web/lib/recent-levels.js';
import { contrasted, differing, fieldsOf, measured, unique } from '../../../server/web/lib/sample.js';
import { seriesOf } from '../../../server/web/lib/series.js';
import { count, digits } from '../../../server/web/lib/numbers.js';
import { among, name, question, sql } from '../../../server/web/lib/sql.js';
import { nameOf, panelsOf } from '../../../server/web/lib/saved.js';
import { beatStore } from '../../../server/web/lib/tail-list.js';
import { thresholdOf } from '../../../server/web/lib/threshold.js';
import { timeOf } from '../../../server/web/lib/time-text.js';
import { dayStart, full, now, precise, setClock, setUtc, zoneName } from '../../../server/web/lib/time.js';
import { exceptionOf, shownLines } from '../../../server/web/lib/traces.js';
import { rangeOf } from '../../../server/web/lib/view.js';
import { inPageWords } from '../../../server/web/lib/warnings.js';
import { writerTrouble } from '../../../server/web/lib/writers.js';

const filterOf = (condition) => filterOfCondition(condition).filter;

test('values are parameters, and names are quoted', () => {
  const range = { bucket: 'a"b', from: 1, to: 2, where: whereOf('page:"x\' OR 1" http.status>200 50%') };
  assert.deepEqual(question(sql`SELECT count(*) ${among(range)}`), {
    sql:
      'SELECT count(*) FROM bucket."a""b" WHERE epoch >= $1 AND epoch < $2 AND any_element(event."page", event."page"::text = $3)' +
      ' AND any_element(event."http.status", event."http.status" > $4) AND event::text ILIKE $5',
    parameters: [1, 2, "x' OR 1", 200, '%50\\%%'],
  });
  assert.equal(question(name('"; --')).sql, '"""; --"');
});

test('where no parameters are taken, a text cannot leave its quotes', () => {
  const where = writtenWhere(`page:"x' OR 'a'='a" ms>5`);
  assert.equal(
    where,
    `any_element(event."page", event."page"::text = 'x'' OR ''a''=''a') AND any_element(event."ms", event."ms" > 5)`,
  );
});

test('a filter names any field, and text that only looks like a field stays text', () => {
  const fieldOf = (filter) => /event\."(.*?)",/.exec(writtenWhere(filter))?.[1];
  const filters = ['2fa:true', '2fa:false', '"Customer Name":Ann', '"a b">5', '"dc":eu', '"k": "v"'];
  assert.deepEqual(filters.map(fieldOf), ['2fa', '2fa', 'Customer Name', 'a b', 'dc', 'k']);
  for (const text of ['12:30:45', '10.0.0.1:80', '2a02:1810::7', '2026-12-18T10:00', '"a b"', 'dc:eu'])
    assert.equal(fieldOf(text), undefined, text);
  assert.equal(having('"a b": 1 dc:1 c:2', 'a b', 'x y'), 'dc:1 c:2 "a b":"x y"');
  assert.equal(allOf('"dc": eu', '-"a\\"b":*'), '"dc":eu -"a\\"b":*');
});

test('seconds come whole out of pieces that end anywhere, and no event forges a head', () => {
  const [key, text] = ['7:1:c:WEB::chunk0', '{"second":9,"count":0,"a":"\\",\\"event\\":"}'];
  const event = `{"epoch":7,"key":"${key}","event":${text}}\n`;
  const stream = ` {"second":6,"count":0}\n  {"second":7,"count":2}\n${event}${event}{"second":8,"count":2}\n${event}`;
  for (const size of [1, 7, stream.length]) {
    const seconds = [];
    const read = secondsReader(({ second }, lines) => seconds.push([second, ...lines]));
    for (let at = 0; at < stream.length; at += size) read(stream.slice(at, at + size));
    assert.deepEqual(seconds, [[6], [7, { key, text }, { key, text }]]);
  }
});

const change = (series, measure, kind, usual, level, start = 0) => ({
  series,
  measure,
  kind,
  usual,
  level,
  start,
  end: null,
});
const judged = (series, ...measures) => ({
  series,
  judged: measures,
  not_judged: [{ measure: 'count', reason: 'too few' }],
});

test('a change is told in words, of the row that has it', () => {
  setUtc(true);
  const start = dayStart(now());
  const words = (...what) => told(change(...what, start), 60).join('');
  assert.equal(words('web', 'count', 'up', 2, 7.2), 'web is at 3.6 times its baseline rate since 00:00.');
  assert.equal(
    words(null, 'count', 'down', 9, 1),
    'Traffic is down to 11% of its baseline rate since 00:00.',
  );
  assert.equal(words(null, 'count', 'silent', 9, 0), 'No events since 00:00.');
  assert.equal(
    words('api', 'errors', 'up', 0.003, 0.17),
    'api has 17% errors since 00:00 (baseline: 0.30%).',
  );
  assert.equal(words('api', 'duration', 'up', 40, 164), 'api is 4.1 times as slow since 00:00.');
  assert.match(
    told({ ...change('api', 'duration', 'up', 40.04, 345.1), unit: 'ms' }, 1)[1],
    /: 345 ms instead of 40 ms\.$/,
  );
  assert.equal(
    told({ ...change('a', 'duration', 'up', 40, 160, start), unit: '' }, 60)[1],
    ' is 4.0 times as slow since 00:00.',
  );
  assert.equal(told({ ...change('(none)', 'errors', 'up', 0, 0.1), by: 'os' }, 1)[0], 'Traffic without os');
  assert.equal(
    instanceText({ labels: {}, values: { share: '0.037900874635568516', p95_ms: '345.1', n: '12345' } }),
    'share 3.79%, p95_ms 345 ms, n 12,345',
  );
  const labels = { series: 'payment', measure: 'errors', kind: 'up' };
  assert.equal(
    textBesideChart({ labels, values: { start: '60', usual: '0.001', level: '0.086' } }),
    'payment has more errors than at its baseline',
  );

  const series = [judged(null), judged('a'), judged('b')];
  const subjects = (...changes) => newsOf({ changes, series }).map((one) => one.series);
  assert.deepEqual(
    subjects(change(null, 'errors', 'up', 0.01, 0.1), change('a', 'errors', 'up', 0.01, 0.2)),
    ['a'],
  );
  assert.deepEqual(subjects(change(null, 'count', 'down', 9, 4), change('a', 'count', 'up', 1, 3)), [
    null,
    'a',
  ]);
  assert.deepEqual(subjects(change(null, 'count', 'silent', 3, 0), change('a', 'count', 'down', 2, 1)), [
    null,
    'a',
  ]);
});

test('the changes of one row keep their order', () => {
  const changes = [
    ['a', 'duration'],
    ['b', 'errors'],
    ['a', 'count'],
  ].map((what) => change(...what, 'up', 1, 9));
  assert.deepEqual(newsOf({ changes, series: [] }), [changes[2], changes[0], changes[1]]);
});

test('that all events began is told only if nothing else goes on', () => {
  const [began, fell] = [change(null, 'count', 'new', 0, 9), change(null, 'count', 'down', 9, 1)];
  assert.deepEqual(
    [[began], [began, fell]].map((changes) => newsOf({ changes, series: [] })),
    [[began], [fell]],
  );
});

test('a change of the only row, which has no name, is told of all events', () => {
  const changes = ['', null].map((name) => change(name, 'errors', 'up', 0.01, 0.2));
  for (const some of [changes, changes.slice(0, 1)])
    assert.deepEqual(newsOf({ changes: some, series: [judged(null), judged('')] }), [changes[1]]);
});

test('only what was evaluated is said to be at its baseline', () => {
  const said = (series, more) => calm({ series, series_left_out: 0, partial: false, ...more });
  const all = judged(null, 'count', 'errors');
  assert.deepEqual(said([all, judged('a', 'count')]), ['Rates and errors are at their baseline.', '']);
  assert.deepEqual(said([all, judged('a')], { series_left_out: 2 })[1], '3 rows are not evaluated.');
  assert.deepEqual(said([judged(null)]), ['', 'Not evaluated: too few.']);
  assert.equal(said([all], { partial: true })[0], '');
  assert.deepEqual(said([], { trouble: 'Too many queries.' }), ['', 'Not evaluated: Too many queries.']);
});

test('the only row has the rate of the sentence', () => {
  const counts = [9, 9, 3, 3, 0, 1];
  const chart = { rows: [{ counts }], whole: 5, step: 20, live: true };
  assert.deepEqual([recentRate(counts, chart), amountOf(chart)], [0.1, '0.10 events a second.']);
});

test('a row that begins long after the others has no usual rate', () => {
  const rows = Object.entries({ a: [0, 30, 30, 30], late: [0, 0, 0, 30], rare: [0, 0, 0, 1] });
  const chart = { from: 0, step: 60, rows: rows.map(([name, counts]) => ({ name, counts })) };
  const series = rows.map(([name, counts]) => ({ ...judged(name, 'count'), usual_rate: counts[3] / 60 }));
  const left = (...changes) => withoutLateRows({ series, changes }, chart).series;
  assert.deepEqual(
    left().map((one) => [one.usual_rate, one.judged.length]),
    [
      [0.5, 1],
      [null, 0],
      [1 / 60, 1],
    ],
  );
  assert.deepEqual(left(change('late', 'count', 'silent', 0.5, 0)), series);
});

test('the link of an alert is the whole address of its page, and keeps its chart', () => {
  const chart = '#/now?q=type:order+country:DE&bucket=shop';
  const link = alertLink('https://example.com/c/', 'few', chart);
  assert.ok(link.startsWith('https://example.com/c/#/alerts?name=few&'), link);
  assert.deepEqual(
    [link, chart, 'https://example.com/#/now', '#/alerts?chart=javascript:1'].map(chartOfLink),
    [chart, chart, '', ''],
  );
  assert.equal(alertLink('http://a/', 'few', `#/${'x'.repeat(5000)}`), 'http://a/#/alerts?name=few');
  assert.deepEqual(
    leadOf({ anomalies: { bucket: 'shop', where: writtenWhere('type:order country:DE') }, link }, {}),
    {
      bucket: 'shop',
      filter: 'type:order country:DE',
      segment: '',
      by: '',
    },
  );
});

test('what leaves a paused tail unseen is counted in one row', () => {
  const store = beatStore('events');
  const lineOf = (second) => ({ key: `${second}:1:c:web::chunk0`, text: '{}' });
  for (let second = 1000; second < 1300; ++second) {
    store.add(
      { second },
      Array.from({ length: 12 }, () => lineOf(second)),
    );
    if (second < 1010) store.beats.at(-1).drawn = 12;
  }
  const [gap, ...kept] = store.beats;
  assert.deepEqual([Math.ceil(gap.time), gap.leftOut], [1010, kept[0].time]);
  assert.ok(kept.every(({ leftOut }) => !leftOut));
  assert.equal(gap.all + 12 * kept.length, 12 * 290);
});

test('a tail adds late events, replaces a second, and marks where a writer begins to lack', () => {
  const store = beatStore('events');
  const add = (head, count) => store.add(head, Array(count).fill({ key: '1:1:c:web::chunk0', text: '{}' }));
  const without = ['web7'];
  const added = [
    add({ second: 1 }, 2),
    add({ second: 2 }, 1),
    add({ second: 3, without }, 0),
    add({ second: 4, without }, 0),
    add({ second: 1, late: true }, 1),
    add({ second: 1, replaces: true }, 4),
    add({ second: 2, replaces: true }, 0),
  ];
  assert.deepEqual(added, [2, 1, 0, 0, 1, 1, 0]);
  assert.deepEqual(
    store.beats.map(({ time, entries, lacks }) => [time, entries.length, lacks]),
    [
      [1, 4, undefined],
      [3, 0, 'the events of web7'],
    ],
  );
});

test('a writer that was given up stays in the headline of Data', () => {
  const writer = (name, state) => ({
    writer: name,
    state,
    bucket: 'shop',
    lag_seconds: 2,
    heard_seconds_ago: 180,
  });
  const troubleOf = (...writers) => writerTrouble({ writers, partial: false });
  assert.equal(troubleOf(writer('web1', 'live')), '');
  assert.match(
    troubleOf(writer('web7', 'given_up'), writer('web8', 'given_up'), writer('web1', 'live')),
    /^Seconds of shop lack web7, silent for 3 min.*, and 1 other writer is missing\.$/,
  );
});

test('a chart becomes the query of an alert', () => {
  const chart = { bucket: 'events', filter: 'type:order', by: 'dc' };
  const window = `time >= '-310s' AND time < '-10s'\n  AND "type" = 'order'`;
  assert.equal(
    countAlert(chart, { above: true, threshold: 9, minutes: 5 }),
    `SELECT "dc" AS "dc", count(*) AS events\nFROM events WHERE ${window}\nGROUP BY 1 HAVING count(*) > 9`,
  );
  // A group without events has no row that could be too small.
  assert.doesNotMatch(countAlert(chart, { above: false, threshold: 9, minutes: 5 }), /GROUP BY/);
  assert.equal(
    queryAlert({ sql: "SELECT '$3' FROM events WHERE time < $2;", labels: [], column: '' }, { minutes: 1 }),
    "SELECT '$3' FROM events WHERE time < (now() - interval '10 s')",
  );
});

test('a firing alert leads to a filter that loses none of its events', () => {
  assert.equal(
    filterOf(
      `time > '-5m' AND type = 'a AND b''s' AND (x = 1 OR y = 2) AND http.status >= 500 AND NOT z = 1`,
    ),
    `type:"a AND b's" http.status>=500`,
  );
  assert.equal(filterOf("a = 1 AND b = 2 OR c = 'x'"), '');
  assert.equal(
    filterOf("type IN ('web', 'a b') AND n NOT IN (1) AND m > 2 - 1 AND _level = 'error'"),
    'type:web,"a b" _level:error',
  );
  const lead = (alert, labels) =>
    Object.values(leadOf({ buckets: ['shop'], link: '', sql: '', ...alert }, labels));
  const sql = `SELECT http.route AS page, upper(os) AS os, country, count(*) FILTER (WHERE ok = 1) FROM shop
    WHERE type = 'order' AND time > '-5m' GROUP BY 1, 2, 3`;
  assert.deepEqual(lead({ sql }, { page: '/a', os: 'IOS', country: 'BR' }), [
    'shop',
    'type:order http.route:/a country:BR',
    'http.route:/a country:BR',
    '',
  ]);
  const labels = { series: 'BR', measure: 'count', kind: 'down' };
  const wanted = ['shop', 'type:order country:BR', 'country:BR', 'country'];
  assert.deepEqual(
    lead({ anomalies: { bucket: 'shop', where: "type = 'order'", by: 'country' } }, labels),
    wanted,
  );
  assert.deepEqual(
    lead(
      {
        anomalies: judgedEvents({ bucket: 'shop', where: whereOf('type:order'), by: 'country' }),
        link: '#/now?q=type:order&by=country',
      },
      labels,
    ),
    wanted,
  );
});

test('the filter, the summary, and the links of an alert follow its present query', () => {
  const filter = 'route:/api* -host:a status:504';
  const sql = countAlert({ bucket: 'events', filter, by: '' }, { above: true, threshold: 9, minutes: 5 });
  const link = `#/now?${new URLSearchParams({ q: filter })}`;
  const alert = {
    sql,
    link,
    buckets: ['events'],
    summary: `More than 9 events that match \`${filter}\` in 5 minutes`,
  };
  const shown = (text) => {
    const changed = { ...alert, sql: text };
    return [leadOf(changed, {}).filter, followingSummary(alert, changed), presentChartOf(changed)];
  };
  assert.deepEqual(shown(sql), [filter, alert.summary, link]);
  assert.deepEqual(shown(sql.replace('504', '200').replace('-310s', '-70s').replace('> 9', '< 3')), [
    'route:/api* -host:a status:200',
    'Fewer than 3 events that match `route:/api* -host:a status:200` in 1 minute',
    '',
  ]);
  assert.equal(
    shown(sql.replace('\nHAVING', ' AND lower(os) = os HAVING'))[1],
    'More than 9 events that match the query in 5 minutes',
  );
  assert.equal(
    followingSummary({ ...alert, summary: 'Over 9 timeouts' }, { sql: sql.replace('> 9', '> 3') }),
    'Over 3 timeouts',
  );
});

test('the column with the bins of a chart is known by its values', () => {
  const answer = { columns: ['status', 'start', 'n'], rows: [[600, 1798269120, 5]] };
  assert.equal(binColumnOf(answer, ['status', 'start'], 60), 'start');
  assert.equal(binColumnOf(answer, ['status'], 60), undefined);
});

test('a title without Latin letters gets the name of its kind', () => {
  const names = ['Ошибки 5', 'Ошибки', 'Café 5', ''].map((title) => nameOf(title, 'board'));
  assert.deepEqual(names, ['board-5', 'board', 'cafe-5', 'board']);
});

test('a board that another client wrote shows the panels that make sense', () => {
  const board = (content) => panelsOf({ kind: 'board', buckets: ['a'], content });
  const panels = [
    null,
    { kind: 'constructor', params: '' },
    { kind: 'chart' },
    { kind: 'chart', params: 'q=x' },
  ];
  assert.deepEqual(board(JSON.stringify({ panels })), [
    { kind: 'chart', title: 'chart', params: 'q=x', buckets: ['a'] },
  ]);
  assert.deepEqual(['', 'null', '{"panels":7}'].flatMap(board), []);
});

test('a time is read as the command line reads it, or is refused', () => {
  const at = (text) => Date.parse(text) / 1000;
  const present = at('2026-12-26T23:30Z');
  for (const [text, utc, inBerlin = utc] of [
    ['1798269141', '2026-12-26T07:12:21Z'],
    ['now-1h30m', '2026-12-26T22:00Z'],
    ['4:45', '2026-12-26T04:45Z', '2026-12-27T03:45Z'],
    ['Yesterday 04:45:10', '2026-12-25T04:45:10Z', '2026-12-26T03:45:10Z'],
    ['2026-02-28', '2026-02-28T00:00Z', '2026-02-27T23:00Z'],
    ['2026-12-18T13:57:00-05:30', '2026-12-18T19:27Z'],
  ])
    assert.deepEqual(
      [timeOf(text, present), timeOf(text, present, () => 3600)],
      [at(utc), at(inBerlin)],
      text,
    );
  for (const text of [
    '',
    '-5',
    '24:00',
    '2026-02-30',
    '2026-13-01',
    '1798269141000',
    '12/18/2026',
    'today13:00',
  ])
    assert.equal(timeOf(text, present), null, text);

  const range = (query) => rangeOf(new URLSearchParams(query), 9000);
  assert.deepEqual(range(''), { from: 8100, to: 9000, live: true, span: 900 });
  assert.deepEqual(range('from=-2h&to=-1h'), { from: 1800, to: 5400, live: false, span: 3600 });
  assert.deepEqual(range('from=100&to=160'), { from: 100, to: 160, live: false, span: 60 });
  assert.deepEqual(
    [range('to=soon').error, range('from=9&to=8').error],
    ['"soon" is not a time.', 'The time range must end after it begins.'],
  );
});

test('a value that vanished is among those that differ', () => {
  const sample = (countries) =>
    Array.from({ length: 200 }, (_, at) => ({
      host: `h${at % 2}`,
      country: countries[at % countries.length],
    }));
  const [first] = contrasted(sample([...'ABCDEFGHI']), sample([...'ABCDEFGHIZ']));
  assert.deepEqual([first.name, first.top[0]], ['country', 'Z']);
});

test('every value that rose comes before any that fell', () => {
  const sample = (hosts) => Array.from({ length: 480 }, (_, at) => ({ host: hosts[at % hosts.length] }));
  const [{ top }] = contrasted(sample([...'ABCDEF']), sample([...'ABCDEFGHIJKL']));
  assert.deepEqual(
    [...'ABCDEF'].filter((host) => !top.includes(host)),
    [],
  );
  const shares = Object.entries({ fell: 0.02, second: 0.4, same: 0.18, first: 0.53, gone: 0 });
  assert.deepEqual(
    differing(
      shares.map(([value, share]) => ({ value, share, before: 0.17 })),
      0.15,
    ).map(({ value }) => value),
    ['first', 'second', 'gone', 'fell'],
  );
});

test('a changed measure has a lane of its own, and only it is marked', () => {
  const rows = ['a', 'b'].map((name) => ({ name, counts: [5, 5, 10, 10], sum: 30 }));
  const chart = { from: 100, to: 120, step: 5, whole: 4, rows };
  const series = [judged(null), judged('a'), { ...judged('b'), levels: { duration: [40, 160] } }];
  const changes = [{ ...change('b', 'duration', 'up', 40, 160, 110), usual_low: 30, usual_high: 50 }];
  const { lanes } = lanesOf(chart, { from: 100, step: 10, series, changes }, String);
  assert.deepEqual(
    lanes.map(({ name, measure, values, marked, band }) => [name, measure, values, marked, band]),
    [
      ['b', 'count', [1, 1, 2, 2], undefined, undefined],
      ['b', 'duration', [40, 40, 160, 160], [{ first: 2, limit: Infinity }], { low: 30, high: 50 }],
      ['a', 'count', [1, 1, 2, 2], undefined, undefined],
    ],
  );
});

test('a rate that has changed has the figure of its sentence, while the change lasts', () => {
  const rows = ['a', 'b'].map((name) => ({ name, counts: [20, 20, 60, 100], sum: 200 }));
  const chart = { from: 100, to: 140, step: 10, whole: 4, rows, live: true };
  const shown = (changes, some = rows) => {
    const series = [null, ...some.map(({ name }) => name)].map((name) => judged(name));
    const verdict = { from: 100, to: 140, step: 10, series, changes };
    const [{ name, now, usual, recent }] = lanesOf({ ...chart, rows: some }, verdict, String).lanes;
    return [name, now, usual, recent.from, amountOf({ ...chart, rows: some }, '', newsOf(verdict))];
  };
  const rise = change('b', 'count', 'up', 2, 8, 120);
  assert.match(told(rise, 10)[1], /at 4.0 times/);
  assert.deepEqual(shown([rise]), ['b', 8, 2, 120, '18 events a second.']);
  const earlier = { ...change('b', 'count', 'down', 3, 1, 100), end: 110 };
  assert.deepEqual(shown([earlier, rise]), shown([rise]));
  const ofAll = change(null, 'count', 'up', 4, 16, 120);
  assert.deepEqual(shown([ofAll]), ['all events', 16, 4, 120, '16 events a second.']);
  assert.deepEqual(shown([{ ...rise, series: null }], [rows[0]]), ['a', 8, 2, 120, '8.0 events a second.']);
  for (const other of [{ end: 130 }, { kind: 'new' }, { kind: 'silent' }])
    assert.deepEqual(shown([{ ...rise, ...other }]), ['b', 10, 2, 130, '20 events a second.']);
});

test('a chart begins before the changes that reach into it', () => {
  const startWith = (more) =>
    startBeforeChanges(
      { series: [], changes: [{ ...change('a', 'errors', 'up', 0, 1, 600), ...more }] },
      { from: 900, to: 1000 },
    );
  assert.deepEqual(
    [{}, { start: 960 }, { end: 800 }, { began_earlier: true }].map(startWith),
    [500, 900, 900, 900],
  );
});

test('the threshold of an alert is taken out of its query', () => {
  assert.deepEqual(
    thresholdOf(`SELECT a->>'b', avg(x) AS mean FROM t WHERE s = ' having ' -- having 1 > 2
GROUP BY 1 HAVING count(*) > 20 AND 0.5 < avg( x ) ORDER BY 2 LIMIT 3;`),
    {
      sql:
        `SELECT a->>'b', avg(x) AS mean, avg( x ) AS "alert value", 0.5 AS "alert threshold" FROM t WHERE s = ' having '  \n` +
        'GROUP BY 1 HAVING count(*) > 20 ORDER BY "alert value" DESC NULLS LAST LIMIT 200',
      name: 'mean',
      side: 'above',
      limit: '0.5',
    },
  );
  const chart = { sql: 'SELECT count(*) AS n FROM events WHERE time > $1', labels: [], column: 'n' };
  const sideOf = (above) => thresholdOf(queryAlert(chart, { above, threshold: 9, minutes: 5 })).side;
  assert.deepEqual([true, false].map(sideOf), ['above', 'below']);
  for (const end of ['WHERE a > 1', 'HAVING a > 1 OR b > 1', 'HAVING a <> 1', 'HAVING a > 1 UNION SELECT 1'])
    assert.equal(thresholdOf(`SELECT a FROM t ${end}`), null, end);
});

test('a number has the digits that tell it from its neighbours', () => {
  assert.deepEqual(
    [0.0042, 0.9958, 0.99999972, 1 / 3, -1234567.891, 1200, 0.1 + 0.2, 2.5e-9, 1e30, 99.99999999999999].map(
      (one) => digits(one),
    ),
    ['0.0042', '0.9958', '0.9999997', '0.333333', '-1,234,567.89', '1,200', '0.3', '2.5e-9', '1e+30', '100'],
  );
});

test('the first question to a view fits its bins', () => {
  const asked = (time) => questionTo('a"b', `SELECT ${time}, count(*) FROM events GROUP BY 1`).split('\n')[0];
  assert.equal(asked("date_bin('1 s', time) AS t"), 'SELECT * FROM "a""b" WHERE t >= $1');
  assert.equal(asked("date_trunc('hour', time) as h"), `SELECT * FROM "a""b" WHERE h >= '-2d'`);
  assert.equal(asked(`date_trunc('day', time) AS "Day"`), `SELECT * FROM "a""b" WHERE "Day" >= '-90d'`);
  assert.equal(asked('epoch'), 'SELECT * FROM "a""b" LIMIT 1000');
});

const problem = (severity, node, text, kind = 'some') => ({
  kind,
  severity,
  node,
  buckets: [],
  text,
  next: '',
});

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

test('a node is not hurt by the group that it runs, and a headline is not cut before its subject', () => {
  const fails = problem(
    'warning',
    'c',
    'group billing, which c runs, fails: no space: retrying',
    'follower_fails',
  );
  const { headline, hurt } = healthOf([fails]);
  assert.deepEqual([headline, hurt], ['Group billing, which c runs, fails: no space.', []]);
  assert.equal(
    healthOf([problem('warning', 'c', 'c reports: a disk is slow')]).headline,
    'c reports: a disk is slow.',
  );
});

test('a message of the node names controls, and has the times of the page', () => {
  setUtc(true);
  const time = '2020-02-03T04:05:06.000Z';
  for (const [message, shown] of [
    [
      `events from ${time} may be missing, or accept a partial result (--partial, partial=1)`,
      'events from Mon 3 Feb 04:05:06 may be missing',
    ],
    [
      `add WHERE time > now() - interval '1 hour', or allow a full scan (--all, or "all": true)`,
      'add WHERE time >= $1 AND time < $2',
    ],
    ['run `carillon ring repair`', 'run carillon ring repair'],
    [`run carillon restore --from ${time}`],
    [`'${time}' is no number, at character 7: ${time}`],
  ])
    assert.equal(inPageWords(message), shown ?? message);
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

test('the origin of a line is among its fields, and so are those of a line in JSON', () => {
  setLineFields(['message']);
  const event = { _received: 1, _pod: 'cart-7', message: '{"level":"error"}' };
  assert.deepEqual(
    fieldsOf([event]).map(({ name }) => name),
    ['level', '_pod'],
  );
});

/** The lines of rows that begin with their second, in a range of one minute whose first 55 seconds are complete. */
function linesOf(sql, columns, rows) {
  const start = 1.7e9;
  const timed = rows.map(([second, ...rest]) => [new Date((start + second) * 1000).toISOString(), ...rest]);
  const answer = { columns, rows: timed, partial: false };
  const range = { from: start, to: start + 60 };
  const plot = seriesOf(answer, shapeOf(sql, answer, 10), {
    axis: range,
    asked: range,
    openFrom: start + 55,
  });
  return (
    plot && { ...plot, values: plot.series.map(({ values }) => values), silent: plot.silentFrom - start }
  );
}

test('lines cover the chosen range, and a missing row is 0 only for a count or a sum', () => {
  const query = (value, end = '') =>
    `SELECT date_bin($3, time) AS t, ${value} FROM events WHERE time >= $1 AND time < $2 GROUP BY 1 ${end}`;
  const valuesOf = (sql) => linesOf(sql, ['t', 'n'], [[10, 7]]).values[0];
  for (const total of [
    'count(*)',
    'sum(a) AS "b, c"',
    'round(sum(a) / 100.0, 2) n',
    'count(*) FILTER (WHERE a > 1)',
  ])
    assert.deepEqual(valuesOf(query(total)), [0, 7, 0, 0, 0, null], total);
  for (const sql of [
    ...['avg(a)', 'sum(a) / count(*)', 'count(*) + 1', 'sum(count(*)) OVER (ORDER BY 1)'].map((one) =>
      query(one),
    ),
    query('count(*)', 'HAVING count(*) > 5'),
    query('count(*)', 'LIMIT 1'),
  ])
    assert.deepEqual(valuesOf(sql), [null, 7, null, null, null, null], sql);
  assert.equal(linesOf(query('avg(a)'), ['t', 'n'], [[10, 7]]).silent, 20);
  assert.deepEqual(linesOf(query('count(*)'), ['t', 'n'], []).values, [[0, 0, 0, 0, 0, null]]);
});

test('a query with its own range claims nothing outside it', () => {
  const query = (end) =>
    `SELECT date_bin('10 s', time), count(*) FROM events WHERE time > '-50s' ${end} GROUP BY 1`;
  const rows = [10, 30].map((second) => [second, 7]);
  assert.deepEqual(linesOf(query(''), ['t', 'n'], rows).values, [[null, 7, 0, 7, 0, null]]);
  assert.deepEqual(linesOf(query("AND time < '-20s'"), ['t', 'n'], rows).values, [
    [null, 7, 0, 7, null, null],
  ]);
  const { axis } = linesOf(query(''), ['t', 'n'], [[-100, 7]]);
  assert.deepEqual(axis, { from: 1.7e9 - 100, to: 1.7e9 + 60 });
});

test('rows that share their time and their group are no lines', () => {
  const rowsAt = (...seconds) => seconds.map((second) => [second, 'a', 1]);
  const lines = (rows) => linesOf('SELECT * FROM a', ['t', 'type', 'n'], rows);
  assert.deepEqual(lines(rowsAt(0, 10, 30)).values, [[1, 1, null, 1, null, null]]);
  assert.equal(lines(rowsAt(0, 10, 10, 20)), null);
});

test('an event leads to its own source, and to its trace in any field', () => {
  const pino = { req: { id: 7, headers: { host: 'shop' } }, file: 'main.go', hostname: 'web-a' };
  assert.deepEqual(
    [pino, { _host: 'a', _file: '/b c', kubernetes: { pod_name: 'p' } }, {}].map(sourceFilterOf),
    ['hostname:web-a', 'kubernetes.pod_name:p _host:a _file:"/b c"', ''],
  );
  assert.deepEqual(
    ['7', '4bf92f3577b34da6'].map((id) => traceFilterOf(id, pino)),
    ['hostname:web-a _trace_id:7', '"4bf92f3577b34da6"'],
  );
});

test('errors are drawn up to the last second that was read, and later ones are unknown', () => {
  const judged = (series) => ({ series, judged: [], not_judged: [], levels: { errors: [0] } });
  const verdict = { from: 0, to: 10, step: 10, changes: [], series: [null, 'a', 'b'].map(judged) };
  const rows = ['a', 'b', 'c'].map((name) => ({ name, counts: [4, 4, 4, 4], sum: 16 }));
  const errorsOf = (verdict) =>
    lanesOf({ from: 0, to: 40, step: 10, whole: 3, rows }, verdict, String).lanes.map(
      ({ errors: { shares, known } }) => shares.slice(0, known),
    );
  assert.deepEqual(errorsOf(verdict), [[0], [0], []]);
  const recent = [
    [10, 'a', 4, 2, 0, null],
    [10, 'b', 4, 0, 0, null],
    [20, 'a', 4, 4, 2, 0],
  ];
  const later = withLevelsOf(verdict, recent, 25);
  assert.deepEqual(errorsOf(later), [[0, 0.5, 1], [0, 0, null], []]);
  assert.deepEqual(later.series[0].levels.errors, [0, 0.25, 1]);
  assert.equal(later.series[0].levels.duration[2], 1);
});

test('an answer that took long does not move the clock', () => {
  const date = (seconds) => new Date(Date.now() + seconds * 1000).toUTCString();
  assert.equal(setClock(date(-60), Date.now() - 61000), false);
  assert.equal(setClock(date(600), Date.now()), true);
  assert.equal(setClock(date(0), Date.now()), true);
  assert.equal(setClock(null, Date.now()), false);
});

test('numbers and times are written for people', () => {
  assert.deepEqual([0, 999, 1204, 1234567.8, -4321].map(count), ['0', '999', '1,204', '1,234,568', '-4,321']);
  setUtc(true);
  assert.equal(full(1797609849.284), 'Fri 18 Dec 16:04:09');
  assert.equal(precise(1797609849.284), '16:04:09.284');
  assert.equal(zoneName(), 'UTC');
});

test('the busiest are those who take most of anything between two looks', () => {
  const use = (who, requests, bytes_in = 0) => ({
    who,
    call: 'PutChunk',
    object: 'events',
    requests,
    bytes_in,
    bytes_out: 0,
  });
  const before = [
    { name: 'node1', up_us: 1e6, uses: [use('ann', 5), use('bob', 7, 100), use('idle', 9)] },
    { name: 'node2', up_us: 9e6, uses: [use('ann', 1000)] },
  ];
  const now = [
    {
      name: 'node1',
      up_us: 3e6,
      uses: [use('ann', 25), use('bob', 9, 4100), use('idle', 9), use('new', 50)],
    },
    { name: 'node2', up_us: 1e6, uses: [use('ann', 3)] }, // it began anew
    { name: 'node3', error: 'is away' },
  ];
  assert.deepEqual(busiest(before, now), [use('bob', 1, 2000), use('new', 25), use('ann', 10)]);
  assert.deepEqual(busiest([], now), []);
  const node = (up_us, uses) => [{ name: 'node1', up_us, uses }];
  assert.deepEqual(busiest(node(1e6, []), node(3e6, [use('new', 20)])), [use('new', 10)]);
  assert.deepEqual(busiest(node(1e6, [use('back', 90)]), node(3e6, [use('back', 4)])), [use('back', 2)]);
});

test('a large integer keeps its digits and stays a number', () => {
  const id = '1234567890123456789';
  const text = `{"a":${id},"b":["${id}","\\":${id}\\\\",-${id},0.12345678901234566,9007199254740991]}`;
  const event = parseJson(text);
  assert.deepEqual(event, {
    a: BigInt(id),
    b: [id, `":${id}\\`, -BigInt(id), 0.12345678901234566, 2 ** 53 - 1],
  });
  assert.equal(jsonText(event), text);
  assert.equal(asCsv({ columns: ['a', 'b'], rows: [[-event.a, [event.a]]] }), `a,b\n-${id},[${id}]`);
  assert.equal(instanceText({ labels: {}, values: { id } }), `id ${id}`);
  assert.ok(writtenWhere(`a>${id}`).includes(`> ${id}`));
});

test('the exception of a stack trace is the line that names its cause', () => {
  const python = 'Traceback (most recent call last):\n  File "a.py", line 1\n    f()\n';
  assert.deepEqual(
    [
      `no order\n${python}KeyError: 1\n\nDuring handling:\n\n${python}shop.Declined: no\n[SQL: SELECT 1]\n`,
      'failed\r\njava.io.IOException: a\r\n\tat A.f(A.java:1)\r\n',
      'A: a\n\tat A.f(A.java:1)\nCaused by: B: b\n\tat B.f(B.java:1)\nCaused by: C: c\n\t... 7 more',
      'two\nlines',
      7,
    ].map(exceptionOf),
    ['shop.Declined: no', 'java.io.IOException: a', 'Caused by: C: c', '', ''],
  );
  assert.equal(
    instanceText({ labels: {}, values: { sample: `${python}KeyError: 1` } }),
    'sample KeyError: 1',
  );
});

test('a long trace is folded within its runs of frames, and keeps its end', () => {
  const frames = Array(50).fill('\tat A.f');
  const lines = ['A: a', ...frames, 'Caused by: B: b', ...frames, 'last'];
  const shown = shownLines(lines, (at) => at === 25)
    .map(Number)
    .join('');
  assert.match(shown, /^1{7}0+10+1{13}0+1{7}$/);
  assert.equal(shownLines(Array(9999).fill('a'), () => false).filter(Boolean).length, 80);
});

test('the counts of a search are stacked by level, the worst at the base', () => {
  const rows = Object.entries({ none: [1, 0], info: [5, 7], error: [0, 2] }).map(([name, counts]) => ({
    name,
    counts,
    sum: counts[0] + counts[1],
  }));
  const { values, now, per, stack } = countLane({ rows, step: 10 }, '', String);
  assert.deepEqual(
    [values, now, per, stack.map(({ level }) => level)],
    [[6, 9], 15, 'per 10 s', ['error', 'info', 'none']],
  );
  assert.equal(countLane({ rows: rows.slice(0, 1), step: 10 }, '', String).stack, undefined);
});
