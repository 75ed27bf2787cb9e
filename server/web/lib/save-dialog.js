// Saves what a page shows, by itself or as a panel of a board.

import { bucketsIn } from './buckets.js';
import { choice, labelled, openDialog, textInput } from './dialog.js';
import { h } from './dom.js';
import { createBoard, listSaved, panelsOf, readSaved, savePanel, setPanels } from './saved.js';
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

/** @param {Omit<Panel, 'buckets'> & {buckets?: string[]}} panel @param {boolean} [isSaved] it can only go on a board */
export function openSaveDialog(panel, isSaved = false) {
  const title = textInput(panel.title, { required: true, maxlength: 100 });
  const boardTitle = textInput('', { maxlength: 100 });
  const boardRow = labelled('Title of the new board', boardTitle);
  const place = choice([[newBoard, 'a new board']], { onchange: showPlace });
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

  async function submit() {
    const params = new URLSearchParams(panel.params);
    const buckets = panel.buckets?.length ? panel.buckets : await bucketsOfPanel(panel);
    const whole = { ...panel, title: title.value.trim(), buckets };
    if (place.value === alone) {
      await savePanel(whole);
      location.hash = address('boards', null);
      return;
    }
    const board = place.value === newBoard ? null : await readSaved(place.value);
    const { name } = await (board
      ? setPanels(board, [...panelsOf(board), whole])
      : createBoard(boardTitle.value.trim(), whole));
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
