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
 * Opens the dialog, and returns it. Going to another address closes it.
 * @param {{title: string, action?: string, submit?: () => Promise<void> | void, beside?: HTMLElement}} of
 *   `submit` throws what is wrong; without it, the dialog only informs; `beside`: another button
 * @param {...import('./dom.js').Child} fields
 */
export function openDialog({ title, action, submit, beside }, ...fields) {
  const wrong = h('p', { class: 'wrong', role: 'alert' });
  const button = h('button', { class: 'main' }, action);
  const close = () => dialog.close();
  const form = h(
    'form',
    {
      onsubmit: async (/** @type {Event} */ event) => {
        event.preventDefault();
        button.disabled = true;
        try {
          await submit?.();
          close();
        } catch (error) {
          patch(wrong, messageOf(error));
        }
        button.disabled = false;
      },
    },
    h('h2', { id: 'dialog-title' }, title),
    ...fields,
    wrong,
    h(
      'div',
      { class: 'actions' },
      submit && button,
      beside,
      h('button', { type: 'button', onclick: close }, submit ? 'Cancel' : 'Close'),
    ),
  );
  const dialog = h('dialog', { 'aria-labelledby': 'dialog-title' }, form);
  addEventListener('hashchange', close);
  dialog.addEventListener('close', () => {
    removeEventListener('hashchange', close);
    dialog.remove();
  });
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
