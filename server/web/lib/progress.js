// How far a reader of new events has come. Pure.

/** The second under which an event is filed stands first in the key of its chunk. @param {string} key */
export const epochOf = (key) => Number.parseInt(key, 10);

/** Which events have come: so many of each chunk, as a chunk never changes. Pure. */
export class Progress {
  /**
   * By key, in the order of arrival. `seen` counts the events in the answer with the number `answer`.
   * @type {Map<string, {time: number, had: number, seen: number, answer: number, isCut?: boolean}>}
   */
  #chunks = new Map();
  #answer = 0;

  /** Another answer begins, and may say again what the last one said. */
  begin() {
    ++this.#answer;
  }

  /** The next event of a chunk: did it not come before? @param {string} key @param {number} time the present */
  isNew(key, time) {
    let chunk = this.#chunks.get(key);
    if (!chunk) {
      chunk = { time: Math.max(time, epochOf(key)), had: 0, seen: 0, answer: this.#answer };
      // A slice of a string keeps the whole string in memory.
      this.#chunks.set(structuredClone(key), chunk);
    }
    if (chunk.answer !== this.#answer) Object.assign(chunk, { seen: 0, answer: this.#answer });
    if (++chunk.seen <= chunk.had) return false;
    chunk.had = chunk.seen;
    return true;
  }

  /**
   * A deletion has moved the other events of the chunks `of` into the chunk `remainder`.
   * @param {{remainder: string, of: string[]}} line @param {number} time the present
   */
  replace({ remainder, of }, time) {
    if (!of.some((key) => this.#chunks.has(key) && !this.#chunks.get(key)?.isCut)) return;
    this.#chunks.set(remainder, { time, had: Infinity, seen: 0, answer: this.#answer });
  }

  /** The answer has ended, perhaps before the last event of this chunk. @param {string} key */
  cut(key) {
    const chunk = this.#chunks.get(key);
    if (chunk) chunk.isCut = true;
  }

  /** Forgets the chunks whose arrival and second are both before `time`. @param {number} time */
  forget(time) {
    for (const [key, chunk] of this.#chunks) {
      if (chunk.time >= time) break;
      this.#chunks.delete(key);
    }
  }

  /** How many chunks are remembered. */
  get size() {
    return this.#chunks.size;
  }
}

/** {"epoch":1797609849,"key":"1797609849:...","event":{...}} @param {string} line @returns {import('./events.js').Line} */
export function lineOf(line) {
  const start = line.indexOf('"key":"') + 7;
  const end = line.indexOf('"', start);
  return { key: line.slice(start, end), text: line.slice(end + 10, -1) };
}

/** A line of the node's own, not an event. Spaces may stand before any line. @param {string} line */
export const isNotice = (line) => /^ *\{"notice":/.test(line);

/** A line that says where another answer can resume. @param {string} line */
export const isCursor = (line) => /^ *\{"cursor":/.test(line);

/** A line that announces the remainder of a chunk. @param {string} line */
export const isRemainder = (line) => /^ *\{"remainder":/.test(line);

/** @param {string} line */
export const isEvent = (line) => /^ *\{"epoch":/.test(line);

/** Whole lines out of pieces that end anywhere. @param {(lines: string[]) => void} take */
export function splitter(take) {
  /** @type {string[]} */
  let open = [];
  return (/** @type {string} */ piece) => {
    const end = piece.lastIndexOf('\n');
    if (end >= 0) {
      take((open.join('') + piece.slice(0, end)).split('\n'));
      open = [];
    }
    open.push(piece.slice(end + 1));
  };
}
