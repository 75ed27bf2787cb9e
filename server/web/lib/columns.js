// The fields that a list of events shows as columns. The address has them.

import { h } from './dom.js';
import { fieldFinder } from './field-names.js';
import { messageField } from './sql.js';
import { columnsOf, note, view } from './view.js';

/** @typedef {ReturnType<typeof chosenColumns>} Columns */

/** @param {() => boolean} hasMessages whether the rows have messages @param {(columns: string[]) => void} changed */
export function chosenColumns(hasMessages, changed) {
  let names = columnsOf(view().params);
  /** @type {(() => void)[]} */
  const listeners = [];

  /** The first column keeps the message beside it, which then stays last. @param {string} name */
  function toggle(name) {
    const others = names.filter((one) => one !== name);
    const last = names.at(-1) === messageField || (names.length === 0 && hasMessages()) ? [messageField] : [];
    if (others.length < names.length) names = others.join() === messageField ? [] : others;
    else names = [...new Set([...names.filter((one) => !last.includes(one)), name, ...last])];
    note(view().page, { columns: names.join(',') });
    changed(names);
    for (const listener of listeners) listener();
  }
  return {
    toggle,
    all: () => names,
    /** Calls `listener` now and after each change. @param {() => void} listener */
    watch(listener) {
      listeners.push(listener);
      listener();
    },
  };
}

/** The address separates columns by commas. @param {string} name */
export const canBeColumn = (name) => !name.includes(',');

/** @param {Columns} columns @param {import('./field-names.js').FieldNames} names @param {() => void} [opened] */
export function columnsChooser(columns, names, opened) {
  const finder = fieldFinder(
    names,
    () => [messageField, 'type', ...columns.all()],
    ({ name }) => {
      const box = h('input', {
        type: 'checkbox',
        disabled: !canBeColumn(name),
        onchange: () => columns.toggle(name),
      });
      columns.watch(() => (box.checked = columns.all().includes(name)));
      return h('label', {}, box, h('bdi', {}, name));
    },
  );
  const menu = h('div', { class: 'menu' }, finder.elements);
  const element = h('details', { class: 'chooser' }, h('summary', {}, 'Columns'), menu);
  element.addEventListener('toggle', () => {
    if (!element.open) return;
    opened?.();
    finder.draw();
  });
  return element;
}
