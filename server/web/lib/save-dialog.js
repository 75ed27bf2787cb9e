// Saves what a page shows, by itself or as a panel of a board.

import { bucketsIn } from './buckets.js';
import { choice, labelled, openDialog, textInput } from './dialog.js';
import { h } from './dom.js';
import { changePanels, createBoard, listSaved, readSaved, savePanel } from './saved.js';
import { currentSession } from './session.js';
import { address, bucketOf, view } from './view.js';

/** @typedef {import('./saved.js').Panel} Panel */

/** No name in the catalog has a space. */
const [alone, newBoard] = [' alone', ' new'];

/** The buckets that a panel reads. Only their readers see it once it is saved. @param {Omit<Panel, 'buckets'>} panel */
export async function bucketsOfPanel(panel) {
  const params = new URLSearchParams(panel.params);
  const named = panel.kind === 'query' ? await bucketsIn(params.get('sql') ?? '') : [];
  return named.length ? named : [bucketOf(params)];
}

/** Returns a check that throws once if a panel would hide its board from some of the board's readers. */
export function readersCheck() {
  let accepted = '';
  return async (/** @type {string} */ name, /** @type {Panel} */ panel) => {
    const board = await readSaved(name);
    const added = panel.buckets.filter((one) => !board.buckets.includes(one)).join(' and ');
    if (!currentSession()?.user || !added || accepted === `${name} ${added}`) return;
    accepted = `${name} ${added}`;
    throw new Error(`Users who may not read ${added} will lose the whole board. Save again to accept that.`);
  };
}

/** @param {Omit<Panel, 'buckets'> & {buckets?: string[]}} panel @param {boolean} [isSaved] it can only go on a board */
export function openSaveDialog(panel, isSaved = false) {
  const title = textInput(panel.title, { required: true, maxlength: 100 });
  const boardTitle = textInput('', { maxlength: 100 });
  const boardRow = labelled('Title of the new board', boardTitle);
  const place = choice([[newBoard, 'a new board']], { onchange: showPlace, required: true });
  if (!isSaved) place.prepend(h('option', { value: alone, selected: true }, 'the list of saved items'));
  function showPlace() {
    boardRow.hidden = place.value !== newBoard;
    boardTitle.required = !boardRow.hidden;
  }
  showPlace();
  listSaved().then(
    (all) => {
      const boards = all.filter(({ kind, editable }) => kind === 'board' && editable);
      place.append(
        ...boards.map(({ name, title }) => h('option', { value: name }, `the board ${title || name}`)),
      );
    },
    () => {}, // saving reports the same
  );

  const checkReaders = readersCheck();
  async function submit() {
    const params = new URLSearchParams(panel.params);
    const buckets = panel.buckets?.length ? panel.buckets : await bucketsOfPanel(panel);
    const whole = { ...panel, title: title.value.trim(), buckets };
    if (place.value === alone) {
      await savePanel(whole);
      location.hash = address('boards', null);
      return;
    }
    if (place.value !== newBoard) await checkReaders(place.value, whole);
    const { name } = await (place.value === newBoard
      ? createBoard(boardTitle.value.trim(), whole)
      : changePanels(place.value, (panels) => [...panels, whole]));
    location.hash = address('boards', null, { name, from: params.get('to') ? null : params.get('from') });
  }
  openDialog(
    { title: isSaved ? 'Put on a board' : `Save this ${panel.kind}`, action: 'Save', submit },
    labelled('Title', title),
    labelled('Add it to', place, 'Everybody who may read its buckets sees it.'),
    boardRow,
  );
  title.select();
}

/** @param {import('./saved.js').Kind} kind @param {() => void} [prepare] puts what is typed into the address */
export const saveButton = (kind, prepare) =>
  h(
    'button',
    {
      onclick: () => {
        prepare?.();
        const { params } = view();
        openSaveDialog({ kind, title: params.get('q')?.slice(0, 100) ?? '', params: params.toString() });
      },
    },
    'Save',
  );
