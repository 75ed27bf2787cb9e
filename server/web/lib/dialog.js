// A form in a modal dialog: it shows why the node refuses it, and stays open until it succeeds.

import { messageOf } from './api.js';
import { h, patch } from './dom.js';

/** @param {string} label @param {HTMLElement} control @param {string | HTMLElement} [help] */
export const labelled = (label, control, help) =>
  h('label', {}, h('span', {}, label), control, help ? h('small', {}, help) : null);

/** @param {string} value @param {Record<string, any>} [properties] */
export const textInput = (value, properties) =>
  h('input', { value, spellcheck: 'false', autocomplete: 'off', autocapitalize: 'off', ...properties });

/** @param {[value: string, text: string][]} options @param {Record<string, any>} [properties] */
export const choice = (options, properties) =>
  h('select', properties, ...options.map(([value, text]) => h('option', { value }, text)));

/**
 * A form that shows what `submit` throws.
 * @param {{action?: string, submit?: () => Promise<void> | void, error?: string, beside?: import('./dom.js').Child[]}} of
 *   without `submit`, it has no button of its own; `error`: shown from the start; `beside`: more buttons
 * @param {...import('./dom.js').Child} fields
 */
export function formOf({ action, submit, error, beside = [] }, ...fields) {
  const wrong = h('p', { class: 'wrong', role: 'alert' }, error);
  const button = h('button', { class: 'main' }, action);
  /** @param {Event} event */
  async function onsubmit(event) {
    event.preventDefault();
    button.disabled = true;
    try {
      await submit?.();
    } catch (error) {
      patch(wrong, messageOf(error));
    }
    button.disabled = false;
  }
  const actions = h('div', { class: 'actions' }, submit && button, beside);
  return h('form', { class: 'form', onsubmit }, ...fields, wrong, actions);
}

/** What was typed into the last dialog that was set aside, and what it began with, by the labels of its fields. */
let draft = {
  key: '',
  values: /** @type {Map<string, string>} */ (new Map()),
  first: /** @type {Map<string, string>} */ (new Map()),
};

/** A second click may come while the first one waits for the node. */
export const hasDialog = () => document.querySelector('dialog[open]') !== null;

/** Closes the open dialog. If the same one is opened next at the same address, it has what was typed. */
export const setDialogAside = () => document.querySelector('dialog[open]')?.dispatchEvent(new Event('aside'));

const labelOf = (/** @type {Element} */ control) => control.closest('label')?.firstChild?.textContent ?? '';

/** @param {HTMLDialogElement} dialog @param {string} key names it */
function keepDraft(dialog, key) {
  /** @type {Map<string, string>} */
  const values = new Map();
  dialog.addEventListener('input', (event) => {
    const control = /** @type {HTMLInputElement} */ (event.target);
    values.set(labelOf(control), control.value);
  });
  const controls = /** @type {HTMLInputElement[]} */ ([
    ...dialog.querySelectorAll('input, select, textarea'),
  ]);
  const first = new Map(controls.map((one) => [labelOf(one), one.value]));
  dialog.addEventListener('aside', () => {
    draft = { key, values, first };
    dialog.close();
  });
  for (const [label, value] of draft.key === key ? draft.values : []) {
    const control = controls.find((one) => labelOf(one) === label);
    if (!control) continue;
    if (![value, draft.first.get(label)].includes(control.value)) {
      const theirs = control.querySelector('option:checked')?.textContent ?? control.value;
      control.closest('label')?.append(h('small', { class: 'wrong' }, `It has become: ${theirs || '(empty)'}`));
    }
    control.value = value;
    for (const type of ['input', 'change']) control.dispatchEvent(new Event(type, { bubbles: true }));
  }
  if (draft.key === key) draft.key = '';
}

/**
 * Opens the dialog, and returns it. Going to another address sets it aside.
 * @param {{title: string, action?: string, submit?: () => Promise<void> | void, error?: string, beside?: HTMLElement}} of
 *   as of `formOf`; without `submit`, the dialog only informs
 * @param {...import('./dom.js').Child} fields
 */
export function openDialog({ title, action, submit, error, beside }, ...fields) {
  const close = () => dialog.close();
  const cancel = h('button', { type: 'button', onclick: close }, submit ? 'Cancel' : 'Close');
  async function submitAndClose() {
    await submit?.();
    close();
  }
  const form = formOf(
    { action, submit: submit && submitAndClose, error, beside: [beside, cancel] },
    h('h2', { id: 'dialog-title' }, title),
    ...fields,
  );
  const dialog = h('dialog', { 'aria-labelledby': 'dialog-title' }, form);
  dialog.addEventListener('close', () => dialog.remove());
  keepDraft(dialog, `${title} ${location.hash}`);
  document.body.append(dialog);
  dialog.showModal();
  return dialog;
}

/** Asks before something is removed. @param {string} what @param {() => Promise<void>} remove */
export const confirmRemoval = (what, remove) =>
  openDialog(
    { title: `Remove ${what}?`, action: 'Remove', submit: remove },
    h('p', {}, 'This removes it for all users.'),
  );
