// A cluster with a collector, and a shop that feeds it, for tests and pictures. The Python package
// tests/system/harness starts the servers, and kills them when this process closes its pipe.

import { execFile, spawn } from 'node:child_process';
import { once } from 'node:events';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { setTimeout as sleep } from 'node:timers/promises';
import { promisify } from 'node:util';

import { eventsOf } from './shop.mjs';

export const password = 'a password for a test';

export class Ring {
  /** The nodes that run, with their names and addresses. */
  nodes = [];
  #harness;
  #closed;
  #answers;
  #cli;
  /** When the bank begins to decline cards; 0: never. */
  trouble = 0;
  /** What `feed` sends. */
  eventsAt = (second) => eventsOf(second, this.trouble);
  #login = {};
  feeding = new AbortController();

  /** What `carillon WORDS` prints. */
  async carillon(...words) {
    const { stdout } = await promisify(execFile)(this.#cli, words, {
      env: {
        ...process.env,
        CARILLON_ENDPOINT: this.nodes.map(({ grpc }) => grpc).join(','),
        ...this.#login,
      },
      maxBuffer: 1 << 26,
    });
    return stdout;
  }

  async #answer() {
    const { value, done } = await this.#answers.next();
    if (done) throw new Error('python3 -m harness has exited');
    return JSON.parse(value);
  }

  #ask(...request) {
    this.#harness.stdin.write(JSON.stringify(request) + '\n');
    return this.#answer();
  }

  async start(count = 3) {
    this.#harness = spawn('python3', ['-B', '-m', 'harness', String(count), 'shop'], {
      cwd: new URL('..', import.meta.url),
      stdio: ['pipe', 'pipe', 'inherit'],
    });
    this.#closed = once(this.#harness, 'close');
    this.#answers = createInterface({ input: this.#harness.stdout })[Symbol.asyncIterator]();
    const { cli, nodes, collector, directory } = await this.#answer();
    this.#cli = cli;
    Object.assign(this, { nodes, collector, directory });
    return this;
  }

  /** Kills a node with SIGKILL. */
  async kill(name) {
    this.nodes = this.nodes.filter((node) => node.name !== name);
    await this.#ask('kill', name);
  }

  /** Starts a node by a shell command, and does not wait until it is ready. */
  async startByCommand(name, command) {
    this.nodes.push({ name, grpc: /--listen (\S+)/.exec(command)[1] });
    await this.#ask('start', command);
  }

  /** Posts events to the collector. */
  async post(events) {
    const answer = await fetch(`http://${this.collector.http}/v1/events`, {
      method: 'POST',
      body: events.map((event) => JSON.stringify(event) + '\n').join(''),
    });
    if (!answer.ok) throw new Error(`the collector answered ${answer.status}: ${await answer.text()}`);
  }

  /** Stores events with `carillon load`. A string is the JSON of an event. */
  async load(events, ...words) {
    const load = spawn(this.#cli, ['load', '-', '--time-field', '/timestamp', ...words], {
      env: { ...process.env, CARILLON_ENDPOINT: this.nodes[0].grpc },
      stdio: ['pipe', 'ignore', 'inherit'],
    });
    load.stdin.end(
      events.map((event) => (typeof event === 'string' ? event : JSON.stringify(event)) + '\n').join(''),
    );
    const [code] = await once(load, 'close');
    if (code !== 0) throw new Error(`load ended with ${code}`);
  }

  /** Creates the user `admin`, and returns a file with `password`. From now on all need a login, so the feed ends. */
  async createAdmin() {
    this.feeding.abort();
    await this.fed;
    const file = join(this.directory, 'password');
    writeFileSync(file, password, { mode: 0o600 });
    this.#login = { CARILLON_PASSWORD_FILE: file };
    await this.carillon('user', 'create', 'admin', '--password-file', file);
    return file;
  }

  /** Returns the token of a new user who may read one bucket, beside a new `admin`. */
  async createReader(name, bucket) {
    await this.createAdmin();
    await this.carillon('--user', 'admin', 'user', 'create', name, '--read', bucket, '--no-password');
    return (await this.carillon('--user', 'admin', 'user', 'token', name)).trim();
  }

  /** The last seconds at once, then each second as it passes. */
  async feed(seconds) {
    const end = Math.floor(Date.now() / 1000);
    const loaded = this.load(
      Array.from({ length: seconds }, (_, at) => this.eventsAt(end - seconds + at)).flat(),
    );
    this.fed = this.#follow(end);
    await loaded;
  }

  async #follow(second) {
    const { signal } = this.feeding;
    for (; !signal.aborted; ++second) {
      await sleep(Math.max(0, (second + 1) * 1000 - Date.now()), null, { signal }).catch(() => {});
      if (!signal.aborted) await this.post(this.eventsAt(second));
    }
  }

  async stop() {
    this.feeding.abort();
    await this.fed?.catch(() => {});
    this.#harness?.stdin.end();
    await this.#closed;
  }
}
