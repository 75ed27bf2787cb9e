// The box with the filter. `/` leads into it from anywhere on the page.

import { h } from './dom.js';

/** @param {string} filter @param {(filter: string) => void} use @param {boolean} [typing] use it with each key */
export function filterForm(filter, use, typing = false) {
  const input = h('input', {
    type: 'search',
    placeholder: 'Filter: type:checkout ms>500 bank',
    'aria-label': 'Filter',
    title: 'type:checkout, ms>500, -country:BE, "any words"',
    spellcheck: 'false',
    autocomplete: 'off',
    oninput: () => (typing || (input.value === '' && filter)) && use(input.value.trim()),
  });
  input.value = filter;
  return h(
    'form',
    {
      class: 'filter',
      onsubmit: (/** @type {Event} */ event) => {
        event.preventDefault();
        use(input.value.trim());
      },
    },
    input,
  );
}
