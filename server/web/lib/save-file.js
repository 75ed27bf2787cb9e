// Hands a file to the browser as a download. A large one is first written to the browser's own disk space, so it
// takes no memory, and only a complete file reaches the user.

import { h } from './dom.js';

const directoryName = 'carillon-downloads';
/** The browser has copied a file after this time. */
const keepMs = 600000;

/** @param {string} name @param {Blob} content */
export function saveFile(name, content) {
  const href = URL.createObjectURL(content);
  h('a', { href, download: name }).click();
  setTimeout(() => URL.revokeObjectURL(href), keepMs);
}

/** "events-20261218T160409Z.csv" @param {string} subject @param {number} time @param {string} format */
export const fileNameOf = (subject, time, format) =>
  `${subject}-${new Date(time * 1000).toISOString().replace(/[-:]|\.\d+/g, '')}.${format}`;

/** Browsers have this space only for HTTPS and for their own machine. @param {boolean} create */
const openDirectory = async (create) =>
  (await navigator.storage.getDirectory()).getDirectoryHandle(directoryName, { create });

/** Removes the files that a page has left behind when it was closed. */
export async function removeOldFiles() {
  try {
    const directory = /** @type {any} */ (await openDirectory(false));
    for await (const [name, handle] of directory.entries())
      if ((await handle.getFile()).lastModified < Date.now() - keepMs) await directory.removeEntry(name);
  } catch {
    // There are none, or another page is writing one.
  }
}

/** @typedef {{write: (text: string) => Promise<unknown>, save: (name: string) => Promise<void>, discard: () => Promise<unknown>}} FileWriter */

/** @returns {Promise<FileWriter>} */
async function diskWriter() {
  const directory = await openDirectory(true);
  const own = crypto.randomUUID();
  const handle = await directory.getFileHandle(own, { create: true });
  const stream = await handle.createWritable();
  const remove = () => directory.removeEntry(own).catch(() => {}); // removeOldFiles tries again
  return {
    write: (text) => stream.write(text),
    async save(name) {
      await stream.close();
      saveFile(name, await handle.getFile());
      setTimeout(remove, keepMs);
    },
    discard: () => stream.abort().then(remove, remove),
  };
}

/** The browser decides when these parts leave its memory. @returns {FileWriter} */
function blobWriter() {
  /** @type {Blob[]} */
  const parts = [];
  return {
    write: async (text) => parts.push(new Blob([text])),
    save: async (name) => saveFile(name, new Blob(parts)),
    discard: async () => parts.splice(0),
  };
}

export const fileWriter = () => diskWriter().catch(blobWriter);
