// The queries that were run in this browser by this user, the newest first.

import { currentSession } from './session.js';
import { kept } from './time.js';

/** @typedef {{sql: string, bucket: string, at: number}} Entry */

const maxEntries = 50;
const maxCharacters = 10000;
/** Where the browser keeps nothing, the history lasts until the page is closed. @type {Entry[]} */
let entries = [];

const storageName = () => `queries ${currentSession()?.user ?? ''}`.trim();

/** @returns {Entry[]} */
export function queryHistory() {
  try {
    const stored = JSON.parse(kept()?.getItem(storageName()) ?? 'null');
    if (stored)
      entries = stored.filter((/** @type {any} */ one) => typeof one?.sql === 'string' && one.at > 0);
  } catch {
    // Another program of this origin wrote it.
  }
  return entries;
}

/** @param {Entry[]} next */
function keep(next) {
  entries = next;
  try {
    kept()?.setItem(storageName(), JSON.stringify(entries));
  } catch {
    // The browser's storage is full.
  }
}

/** @param {Entry} entry */
export function remember(entry) {
  if (entry.sql.length <= maxCharacters)
    keep([entry, ...queryHistory().filter(({ sql }) => sql !== entry.sql)].slice(0, maxEntries));
}

export const forgetQueries = () => keep([]);
