// The events that a search finds, a page at a time. A page begins behind an event, and not at a count, so events
// that arrive or are deleted meanwhile move nothing.

import { ask, askPart, messageOf } from './api.js';
import { endRefresh } from './banner.js';
import { h, patch } from './dom.js';
import { eventRows } from './event-list.js';
import { behind, readRows } from './events.js';
import { traceOf } from './span-tree.js';

/** @typedef {import('./events.js').Cursor} Cursor */
/** @typedef {{events: import('./events.js').Read[], isAll: boolean, trace: import('./span-tree.js').Trace | null}} FirstPage */

const pageSize = 100;
const aroundSize = 25;
/** A larger trace is listed in pages, like other events. */
const mostOfTrace = 1000;

/**
 * @param {{range: import('./sql.js').Events, oldestFirst: boolean, around: Cursor | null, traceId: string}} of
 *   `around`: begins with the events on both sides of this one; `traceId`: of the trace that the range may hold
 * @param {import('./event-list.js').Make} make @param {AbortSignal} signal
 */
export function resultsView({ range, oldestFirst, around, traceId }, make, signal) {
  /** @type {import('./events.js').Read[]} */
  let shown = [];
  /** @type {FirstPage | null} */
  let first = null;
  let reading = Promise.resolve();
  /** Each read begins from the events that the one before has left. @param {() => Promise<void>} work */
  const inTurn = (work) => (reading = reading.then(work));
  /** Of the rows alone, so that other columns replace the warnings of these. */
  const ofRows = AbortSignal.any([signal]);
  const rows = h('div', {});
  let maker = eventRows(rows, make);
  const says = h('p', { role: 'status', class: 'none' }, 'Reading…');
  const [above, below] = [false, true].map((down) => {
    const more = async () => {
      button.disabled = true;
      await inTurn(() => read(down, shown.at(down ? -1 : 0)?.cursor ?? null, pageSize));
      button.disabled = false;
    };
    const button = h(
      'button',
      { hidden: true, onclick: more },
      down === oldestFirst ? 'Newer events' : 'Older events',
    );
    return button;
  });
  const element = h('section', { class: 'results', 'aria-label': 'Events' }, above, rows, says, below);

  /**
   * Adds a page at one end. With `anew`, the page includes the cursor's event and replaces all others.
   * @param {boolean} down @param {Cursor | null} cursor @param {number} size @param {boolean} [anew]
   */
  async function read(down, cursor, size, anew = false) {
    const fields = make.columns ?? [];
    const order = down === oldestFirst ? 'time' : 'time DESC';
    try {
      const where = [...(range.where ?? []), ...(cursor ? [behind(cursor, order, anew)] : [])];
      // A later page covers only a part of the range, so it cannot tell that a field is unknown.
      const how = anew && !around ? ask : askPart;
      const { events, answer } = await readRows({ ...range, where, fields }, order, size + 1, ofRows, how);
      const isWhole = anew && !cursor && events.length <= size;
      const trace = traceId && isWhole && fields.length === 0 ? traceOf(events, traceId) : null;
      if (anew) {
        endRefresh(ofRows);
        shown = [];
        maker = eventRows(rows, { ...make, trace });
        rows.replaceChildren(maker.head);
      }
      if (!cursor) first = { events, isAll: events.length <= size && !answer.partial, trace };
      const page = trace ? [...trace.places.keys()] : events.slice(0, size);
      if (!down) page.reverse();
      shown = down ? [...shown, ...page] : [...page, ...shown];
      const added = maker.rowsOf(page);
      added.forEach((row, at) => isAt(page[at], around) && row.setAttribute('aria-current', 'true'));
      if (down) rows.append(...added);
      else maker.head.after(...added);
      (down ? below : above).hidden = events.length <= size;
      says.className = 'none';
      patch(says, shown.length ? '' : answer.partial ? 'No event could be read.' : 'No events.');
    } catch (error) {
      says.className = 'wrong';
      if (!signal.aborted) patch(says, messageOf(error));
    }
  }

  async function begin() {
    if (!around) return read(true, null, traceId ? mostOfTrace : pageSize, true);
    await read(true, around, aroundSize + 1, true);
    await read(false, around, aroundSize);
    rows.querySelector('[aria-current]')?.scrollIntoView({ block: 'center' });
  }

  /** Reads the events again, as the node finds the values. @param {string[]} columns none: the events as lines */
  const showColumns = (columns) =>
    inTurn(() => {
      make = { ...make, columns };
      if (traceId && !around) return begin();
      return read(true, shown[0]?.cursor ?? null, shown.length || pageSize, true);
    });

  const ready = inTurn(begin);
  // The first page is null if it has failed, or lies around an event.
  return { element, showColumns, events: () => shown, firstPage: ready.then(() => first) };
}

/** @param {import('./events.js').Read} event @param {Cursor | null} around */
function isAt(event, around) {
  const { at, rank } = /** @type {Cursor} */ (event.cursor);
  return around !== null && Date.parse(at) === Date.parse(around.at) && (around.rank ?? rank) === rank;
}
