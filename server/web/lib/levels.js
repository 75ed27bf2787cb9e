// The level and the trace of an event. Only the node knows their fields and spellings, so the page asks it.

import { reach } from './api.js';
import { jsonText } from './json.js';

/** The values of `_level`, the worst first. */
export const levels = ['error', 'warning', 'info', 'debug', 'none'];
/** One request has at most so many events, and characters of their JSON. */
const mostEvents = 1000;
const mostCharacters = 80000;
const waitMs = 20;

/** @param {string[]} events their JSON */
const askLevels = async (events) =>
  (
    await reach('v1/levels', {
      method: 'POST',
      headers: { 'content-type': 'application/json' },
      body: `{"trace_ids":true,"events":[${events.join(',')}]}`,
    })
  ).json();

/** The id that an event shares with the others of its request. null: it has none, or the request failed. @param {any} event @returns {Promise<string | null>} */
export async function traceIdOf(event) {
  let json = jsonText(event);
  // The node refuses a huge event, and its long fields are no ids.
  if (json.length > mostCharacters) {
    json = jsonText(Object.fromEntries(Object.entries(event).filter(([, one]) => jsonText(one).length < 2000)));
  }
  if (json.length > mostCharacters) return null;
  return (await askLevels([json]).catch(() => null))?.trace_ids?.[0] ?? null;
}

/** @type {{json: string, take: (level: string | null) => void}[]} */
const waiting = [];

async function askWaiting() {
  while (waiting.length) {
    let characters = 0;
    const over = waiting.findIndex(
      ({ json }, at) => (characters += json.length) > mostCharacters || at === mostEvents,
    );
    const some = waiting.splice(0, over < 0 ? waiting.length : Math.max(1, over));
    const answer = await askLevels(some.map(({ json }) => json)).catch(() => null);
    some.forEach(({ take }, at) => take(answer?.levels?.[at] ?? null));
  }
}

/** The events of one moment share a request. null: it has no level, or the request failed. @param {any} event @returns {Promise<string | null>} */
export const levelOf = (event) =>
  new Promise((take) => {
    if (waiting.push({ json: jsonText(event), take }) === 1) setTimeout(askWaiting, waitMs);
  });
