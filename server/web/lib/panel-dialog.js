// Adds a panel to a board, or changes one.

import { parametersOf } from './answer-view.js';
import { probe, Refusal } from './api.js';
import { choice, labelled, openDialog, textInput } from './dialog.js';
import { h } from './dom.js';
import { parse } from './filter.js';
import { bucketsOfPanel, readersCheck } from './save-dialog.js';
import { among, sql } from './sql.js';
import { bucketOf, rangeOf } from './view.js';

/** @typedef {import('./saved.js').Panel} Panel */

/** The parameters that a person can type, by the kind of panel. */
const fieldsOf = { chart: ['bucket', 'q', 'by'], search: ['bucket', 'q', 'columns'], query: ['sql'] };

/** Throws if the node refuses the panel's bucket or query. @param {URLSearchParams} params */
async function tryPanel(params) {
  const [text, range] = [params.get('sql'), rangeOf(new URLSearchParams('from=-1m'))];
  const query = text
    ? { sql: text, parameters: parametersOf(range, text) }
    : sql`SELECT count(*) ${among({ bucket: bucketOf(params), ...range })}`;
  await probe(query).catch((error) => {
    if (error instanceof Refusal && error.status < 429) throw error;
  });
}

/** @param {string} heading @param {string} board its name @param {Omit<Panel, 'buckets'>} panel @param {(panel: Panel) => Promise<void>} save */
export function openPanelDialog(heading, board, panel, save) {
  const params = new URLSearchParams(panel.params);
  const title = textInput(panel.title, { required: true, maxlength: 100 });
  const kinds = choice(
    [
      ['chart', 'a chart, as on Now'],
      ['search', 'the latest events'],
      ['query', 'the result of a query'],
    ],
    { onchange: showFields },
  );
  kinds.value = panel.kind;
  const kind = () => /** @type {Panel['kind']} */ (kinds.value);
  /** @param {string} name @param {string} label @param {HTMLInputElement | HTMLTextAreaElement} input @param {string} [help] */
  const field = (name, label, input, help) => {
    input.value = params.get(name) ?? '';
    return { name, input, row: labelled(label, input, help) };
  };
  const query = h('textarea', { rows: 7, spellcheck: 'false' });
  const fields = [
    field('bucket', 'Bucket', textInput('', { placeholder: 'events' })),
    field('q', 'Filter', textInput('')),
    field('by', 'Rows by', textInput('', { placeholder: 'type' })),
    field('columns', 'Columns', textInput(''), 'Fields, with commas between them.'),
    field('sql', 'Query', query, '$1 and $2 are the time range of the board, and $3 is a bin width.'),
  ];
  function showFields() {
    for (const { name, row } of fields) row.hidden = !fieldsOf[kind()].includes(name);
    query.required = kind() === 'query';
  }
  showFields();

  const checkReaders = readersCheck();
  async function submit() {
    const typed = new URLSearchParams(params);
    for (const { name, input, row } of fields) {
      if (row.hidden || input.value.trim() === '') typed.delete(name);
      else typed.set(name, input.value.trim());
    }
    parse(typed.get('q') ?? ''); // throws what is wrong with it
    const changed = { kind: kind(), title: title.value.trim(), params: typed.toString() };
    await tryPanel(typed);
    const whole = { ...changed, buckets: await bucketsOfPanel(changed) };
    await checkReaders(board, whole);
    await save(whole);
  }
  openDialog(
    { title: heading, action: 'Save', submit },
    labelled('Title', title),
    labelled('Show', kinds),
    ...fields.map(({ row }) => row),
  );
}
