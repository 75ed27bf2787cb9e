// A ring of real nodes with a collector and a shop that feeds it, for tests and pictures. All of it dies with
// the process that started it.

import { execFile, spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, rmSync } from 'node:fs';
import { createServer } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { setTimeout as sleep } from 'node:timers/promises';
import { promisify } from 'node:util';

import { eventsOf } from './shop.mjs';

const bin = process.env.CARILLON_BIN ?? 'build/release/bin';
const startMs = 30000;

/** Starts a program that prints "NAME ADDRESS" lines and then "ready". */
async function start(program, words) {
  const child = spawn('setpriv', ['--pdeathsig', 'KILL', join(bin, program), ...words], {
    stdio: ['ignore', 'pipe', 'pipe'],
  });
  const log = [];
  child.stderr.on('data', (part) => log.push(String(part)));
  const late = setTimeout(() => child.kill('SIGKILL'), startMs);
  const addresses = {};
  for await (const line of createInterface({ input: child.stdout })) {
    if (line === 'ready') {
      clearTimeout(late);
      child.stdout.resume();
      return { child, ...addresses };
    }
    const [name, address] = line.split(' ');
    addresses[name] = address;
  }
  throw new Error(`${program} did not start: ${log.join('').slice(-2000)}`);
}

/** Below those that the system gives to connections: a new node of the ring page takes the next ones. */
async function freePort() {
  for (;;) {
    const port = 20000 + Math.floor(Math.random() * 12000);
    const server = createServer().listen(port, '127.0.0.1');
    const isFree = await once(server, 'listening').catch(() => false);
    await new Promise((done) => server.close(done));
    if (isFree) return port;
  }
}

export class Ring {
  nodes = [];
  directory = mkdtempSync(join(tmpdir(), 'ring-'));
  /** Does the bank decline cards in this second? @type {(second: number) => boolean} */
  declining = () => false;
  feeding = new AbortController();

  /** What `carillon WORDS` prints. */
  async carillon(...words) {
    const { stdout } = await promisify(execFile)(join(bin, 'carillon'), words, {
      env: { ...process.env, CARILLON_ENDPOINT: this.nodes.map(({ grpc }) => grpc).join(',') },
      maxBuffer: 1 << 26,
    });
    return stdout;
  }

  async addNode(name, ...words) {
    const node = await start('carillond', [
      ...['--name', name, '--data', join(this.directory, name)],
      ...['--listen', `127.0.0.1:${await freePort()}`, '--http', '127.0.0.1:0'],
      ...(this.nodes.length ? ['--join', this.nodes[0].grpc] : []),
      ...words,
    ]);
    this.nodes.push({ name, ...node });
    return node;
  }

  async start(count = 3) {
    for (let at = 1; at <= count; ++at) await this.addNode(`node${at}`);
    if (count > 1) {
      await this.carillon('ring', 'plan');
      await this.carillon('ring', 'commit', '--yes', '--wait');
    }
    this.collector = await start('carillon-collector', [
      ...['--endpoint', this.nodes.map(({ grpc }) => grpc).join(','), '--http', '127.0.0.1:0'],
      ...['--spool', join(this.directory, 'spool'), '--open', 'shop'],
    ]);
    return this;
  }

  /** Posts events to the collector. */
  async post(events) {
    const answer = await fetch(`http://${this.collector.http}/v1/events`, {
      method: 'POST',
      body: events.map((event) => JSON.stringify(event) + '\n').join(''),
    });
    if (!answer.ok) throw new Error(`the collector answered ${answer.status}: ${await answer.text()}`);
  }

  /** The last seconds at once, then each second as it passes. */
  async feed(seconds) {
    const end = Math.floor(Date.now() / 1000);
    const past = spawn(join(bin, 'carillon'), ['load', '-', '--time-field', '/timestamp'], {
      env: { ...process.env, CARILLON_ENDPOINT: this.nodes[0].grpc },
      stdio: ['pipe', 'ignore', 'inherit'],
    });
    for (let second = end - seconds; second < end; ++second)
      for (const event of eventsOf(second, this.declining(second)))
        past.stdin.write(JSON.stringify(event) + '\n');
    past.stdin.end();
    const loaded = new Promise((done, fail) =>
      past.on('close', (code) => (code === 0 ? done() : fail(new Error(`load ended with ${code}`)))),
    );
    this.fed = this.#follow(end);
    await loaded;
  }

  async #follow(second) {
    const { signal } = this.feeding;
    for (; !signal.aborted; ++second) {
      await sleep(Math.max(0, (second + 1) * 1000 - Date.now()), null, { signal }).catch(() => {});
      if (!signal.aborted) await this.post(eventsOf(second, this.declining(second)));
    }
  }

  async stop() {
    this.feeding.abort();
    await this.fed?.catch(() => {});
    const all = [this.collector, ...this.nodes].filter(Boolean).map(({ child }) => child);
    await Promise.all(
      all.map((child) => {
        if (child.exitCode !== null || child.signalCode !== null) return null;
        const gone = new Promise((done) => child.once('exit', done));
        child.kill('SIGKILL');
        return gone;
      }),
    );
    rmSync(this.directory, { recursive: true, force: true });
  }
}
