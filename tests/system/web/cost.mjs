// The CPU that a node spends on anomalies and on an open page, on the store of `carillon bench steady`:
//   tests/system/web/run cost [--chunks N]

import { execFileSync, spawn } from 'node:child_process';
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';

import { launch } from './browser.mjs';

/** The benchmark is paused when it has written so many events. */
const loggedEvents = 250000;
const openSeconds = 20;

const program = `${process.env.CARILLON_BIN ?? 'build/release/bin'}/carillon`;
const words = ['bench', 'steady', '--local', '1', '--readers', '1', '--dir', process.env.TMPDIR];
const bench = spawn(program, [...words, ...process.argv.slice(2)], {
  stdio: ['ignore', 'ignore', 'inherit'],
});
const ended = once(bench, 'close');

const post = async (url, body) => (await fetch(url, { method: 'POST', body: JSON.stringify(body) })).json();

/** The benchmark's node, once it has the events. */
async function loadedNode() {
  const sql = "SELECT count(*) FROM steady WHERE time > '-2m'";
  for (; bench.exitCode === null; await sleep(2000)) {
    const pid = readFileSync(`/proc/${bench.pid}/task/${bench.pid}/children`, 'utf8').trim();
    const sockets = execFileSync('ss', ['-Hltnp'], { encoding: 'utf8' }).split('\n');
    for (const line of sockets.filter((one) => one.includes(`pid=${pid},`))) {
      const home = `http://127.0.0.1:${line.split(/\s+/)[3].split(':').at(-1)}/`;
      const answer = await post(`${home}v1/query`, { sql }).catch(() => null); // one port is gRPC's
      if (answer?.rows?.[0][0] >= loggedEvents) return { pid, home, events: answer.rows[0][0] };
    }
  }
  throw new Error('the benchmark has ended too early');
}

/** CPU seconds of a process during `work`. */
async function cpuOf(pid, work) {
  const used = () => {
    const [user, system] = readFileSync(`/proc/${pid}/stat`, 'utf8').split(' ').slice(13);
    return (Number(user) + Number(system)) / 100;
  };
  const before = used();
  await work();
  return used() - before;
}

const browser = await launch();
try {
  const { pid, home, events } = await loadedNode();
  bench.kill('SIGSTOP');
  console.log(`${events} events in the last 2 minutes`);
  const report = async (what, work) => console.log(`${what}: ${(await cpuOf(pid, work)).toFixed(2)} CPU s`);
  const evaluate = async () => {
    const answer = await post(`${home}v1/alerts/new/test`, { anomalies: { bucket: 'steady', by: 'type' } });
    if (!answer.instances) throw new Error(answer.detail);
  };
  await report('the first evaluation of anomalies', evaluate);
  // The node builds column files meanwhile.
  for (let tries = 0; tries < 6 && (await cpuOf(pid, () => sleep(5000))) > 0.25;) ++tries;
  await report(`${openSeconds} s without a page`, () => sleep(openSeconds * 1000));
  for (let round = 0; round < 2; ++round) await report('a later evaluation', evaluate);
  const page = await browser.newPage({ viewport: { width: 1440, height: 900 } });
  await report(`${openSeconds} s of Now`, async () => {
    await page.goto(`${home}#/now?bucket=steady`);
    await sleep(openSeconds * 1000);
  });
} finally {
  await browser.close();
  bench.kill('SIGTERM');
  bench.kill('SIGCONT');
  await ended;
}
