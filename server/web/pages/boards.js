// What people have saved, and one board: its panels over the time that is chosen above.

import { every, messageOf, Refusal } from '../lib/api.js';
import { confirmRemoval } from '../lib/dialog.js';
import { h, patch } from '../lib/dom.js';
import { lasting, of } from '../lib/numbers.js';
import { openPanelDialog } from '../lib/panel-dialog.js';
import { panelViews, refreshSecondsOf } from '../lib/panels.js';
import { openSaveDialog } from '../lib/save-dialog.js';
import { addressOf, changePanels, listSaved, panelsOf, readSaved, removeSaved } from '../lib/saved.js';
import { head, table } from '../lib/table.js';
import { when } from '../lib/time.js';
import { refresh, start } from '../lib/view.js';

export const title = 'Boards';
/** How often a board looks for the changes of other users. */
const rereadSeconds = 15;

/** @typedef {import('../lib/saved.js').Saved} Saved */
/** @typedef {import('../lib/saved.js').Panel} Panel */

/** @param {HTMLElement} main @param {URLSearchParams} params */
export function open(main, params) {
  const headline = h('h1', { class: 'headline' }, 'Reading…');
  const body = h('div', {});
  const tools = h('div', { class: 'actions' });
  main.replaceChildren(h('div', { class: 'lead' }, headline, tools), body);
  const name = params.get('name');
  /** @type {import('../lib/panels.js').PanelView[]} */
  let panels = [];
  let version = -1;
  const closePanels = () => panels.forEach(({ close }) => close());

  /** @param {AbortSignal} signal */
  async function read(signal) {
    if (!name) return showList(headline, body, await listSaved(signal));
    const board = await readSaved(name, signal);
    patch(
      headline,
      board.title || board.name,
      h('small', { class: 'after' }, ` Refreshes every ${lasting(refreshSecondsOf(params))}.`),
    );
    if (board.version === version) return;
    version = board.version;
    closePanels();
    panels = panelsOf(board).map((panel, at) => panelOf(board, panel, at, params));
    patch(tools, board.editable && board.kind === 'board' && addButton(board));
    body.className = 'panels';
    body.style.setProperty('--panels', String(panels.length || 1));
    body.replaceChildren(
      ...panels.map(({ element }) => element),
      panels.length ? '' : h('p', { class: 'none' }, advice),
    );
  }
  const end = every(rereadSeconds, read, (error) => {
    if (!error) return;
    const isGone = error instanceof Refusal && [403, 404].includes(error.status);
    patch(
      headline,
      messageOf(error),
      isGone && h('small', {}, ' It was removed, or needs a bucket that you may not read.'),
    );
    if (!isGone) return;
    closePanels();
    version = -1;
    patch(tools);
    patch(body);
  });
  return () => {
    end();
    closePanels();
  };
}

const advice = 'Choose Save on Now, Search, or Query to keep what it shows, or to put it on a board.';

/** @param {Saved} board */
function addButton(board) {
  const add = (/** @type {Panel} */ panel) =>
    changePanels(board.name, (panels) => [...panels, panel]).then(refresh);
  const onclick = () =>
    openPanelDialog('New panel', board.name, { kind: 'chart', title: '', params: '' }, add);
  return h('button', { onclick }, 'Add a panel');
}

/** @param {Saved} board @param {Panel} panel @param {number} at @param {URLSearchParams} params of the board */
function panelOf(board, panel, at, params) {
  const own = new URLSearchParams(panel.params);
  for (const name of ['from', 'to', 'select', 'around']) own.delete(name);
  for (const [name, value] of params) if (name === 'from' || name === 'to') own.set(name, value);
  const view = panelViews[panel.kind](panel.title, own);
  if (!board.editable || board.kind !== 'board') return view;

  const wrong = h('span', { class: 'wrong', role: 'status' });
  const isThis = (/** @type {Panel} */ one) => JSON.stringify(one) === JSON.stringify(panel);
  /** Another user may have moved the panel. @param {(panels: Panel[], place: number) => Panel[]} change `place`: -1 if it is gone */
  const apply = (change) =>
    changePanels(board.name, (panels) =>
      change(panels, isThis(panels[at]) ? at : panels.findIndex(isThis)),
    ).then(refresh);
  /** @param {number} by */
  const move = (by) =>
    apply((panels, place) =>
      place < 0 ? panels : panels.toSpliced(place, 1).toSpliced(Math.max(0, place + by), 0, panel),
    ).catch((error) => patch(wrong, messageOf(error)));
  function edit() {
    let isWarned = false;
    openPanelDialog(`Edit the panel ${panel.title}`, board.name, panel, (changed) =>
      apply((panels, place) => {
        if (place >= 0) return panels.with(place, changed);
        if (isWarned) return panels.toSpliced(at, 0, changed);
        isWarned = true;
        throw new Error(
          'Another user has changed or removed this panel. Save again to add yours as a new one.',
        );
      }),
    );
  }
  /** @param {string} text @param {() => void} onclick */
  const button = (text, onclick) =>
    h('button', { class: 'quiet small', 'aria-label': `${text}: ${panel.title}`, onclick }, text);
  const remove = () =>
    confirmRemoval(`the panel ${panel.title}`, () =>
      apply((panels, place) => panels.filter((_, one) => one !== place)),
    );
  view.element.firstElementChild?.after(
    h(
      'div',
      { class: 'actions' },
      wrong,
      button('Edit', edit),
      at > 0 && button('Move up', () => move(-1)),
      at < panelsOf(board).length - 1 && button('Move down', () => move(1)),
      button('Remove', remove),
    ),
  );
  return view;
}

/** @param {HTMLElement} headline @param {HTMLElement} body @param {Saved[]} all */
function showList(headline, body, all) {
  const boards = all.filter(({ kind }) => kind === 'board');
  const items = all.filter(({ kind }) => kind !== 'board');
  patch(
    headline,
    all.length
      ? `${of(boards.length, 'board')} and ${of(items.length, 'saved item')}.`
      : 'Nothing is saved yet.',
  );
  const top = () => head(['title', 'content', 'buckets', 'changed', 'actions'], []);
  patch(
    body,
    h('p', { class: 'more' }, advice),
    boards.length > 0 && table('Boards', top(), boards.map(rowOf)),
    items.length > 0 && table('Saved items', top(), items.map(rowOf)),
  );
}

/** @param {Saved} saved */
function rowOf(saved) {
  const panels = panelsOf(saved);
  const item = saved.kind === 'board' ? null : panels[0];
  const text = saved.title || saved.name;
  const remove = () => confirmRemoval(text, () => removeSaved(saved).then(refresh));
  return h(
    'tr',
    {},
    h(
      'th',
      { scope: 'row' },
      h('a', { href: item ? addressOf(item) : start('boards', { name: saved.name }) }, text),
    ),
    h('td', {}, item ? saved.kind : of(panels.length, 'panel')),
    h('td', {}, saved.buckets.join(', ')),
    h('td', {}, when(saved.updated_at), saved.owner && h('small', {}, ` owned by ${saved.owner}`)),
    h(
      'td',
      {},
      item && h('button', { class: 'small', onclick: () => openSaveDialog(item, true) }, 'Put on a board'),
      ' ',
      saved.editable && h('button', { class: 'small', onclick: remove }, 'Remove'),
    ),
  );
}
