// How far a reader of new events has come. Pure.

/** The second under which an event is filed stands first in the key of its chunk. @param {string} key */
export const epochOf = (key) => Number.parseInt(key, 10);

/** Which events have come: so many of each chunk, as a chunk never changes. Pure. */
export class Progress {
  /** @type {Map<string, number>} */
  #had = new Map();
  /** Of the answer that is read. @type {Map<string, number>} */
  #seen = new Map();

  /** Another answer begins, and may say again what the last one said. */
  begin() {
    this.#seen.clear();
  }

  /** The next event of a chunk: did it not come before? @param {string} key */
  isNew(key) {
    const seen = (this.#seen.get(key) ?? 0) + 1;
    this.#seen.set(key, seen);
    if (seen <= (this.#had.get(key) ?? 0)) return false;
    this.#had.set(key, seen);
    return true;
  }

  /** Earlier seconds will not be asked for again. @param {number} epoch */
  forget(epoch) {
    for (const counts of [this.#had, this.#seen])
      for (const key of counts.keys()) if (epochOf(key) < epoch) counts.delete(key);
  }

  /** How many chunks are remembered. */
  get size() {
    return this.#had.size;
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
