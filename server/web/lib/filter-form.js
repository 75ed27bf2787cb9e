// The box with the filter: it suggests fields and values, and shows where a filter is wrong. `/` leads into it
// from anywhere on the page.

import { h, patch } from './dom.js';
import { errorOf, refusedIn } from './filter.js';
import { suggestionsFor } from './suggestions.js';
import { view } from './view.js';

export const notUnderstood = 'The filter is invalid.';

/** The last box, and the filter that its page used. A page that is opened anew gets what was typed beyond that. */
let last = { page: '', used: '', input: /** @type {HTMLInputElement | null} */ (null) };

/**
 * @param {string} filter
 * @param {{vocabulary: import('./vocabulary.js').Vocabulary, use: (filter: string) => void, typing?: boolean}} of
 *   `use` gets only valid filters; `typing`: with each key
 */
export function filterForm(filter, { vocabulary, use: apply, typing = false }) {
  const input = h('input', {
    type: 'search',
    role: 'combobox',
    placeholder: 'Filter: type:checkout ms>500 -country:BE,NL "no answer"',
    'aria-label': 'Filter',
    'aria-autocomplete': 'list',
    'aria-controls': 'suggestions',
    'aria-describedby': 'filter-error',
    spellcheck: 'false',
    autocomplete: 'off',
    autocapitalize: 'off',
    oninput: changed,
  });
  const { page } = view();
  const old = last.page === page && last.used === filter ? last.input : null;
  input.value = old?.value ?? filter;
  if (old === document.activeElement && input.value !== filter) queueMicrotask(() => input.focus());
  last = { page, used: filter, input };
  /** @param {string} text */
  function use(text) {
    last.used = text;
    apply(text);
  }
  const suggestions = suggestionsFor(input, vocabulary, changed);
  const wrong = h('p', { id: 'filter-error', class: 'wrong', role: 'alert' });

  function changed() {
    const text = input.value.trim();
    const error = errorOf(input.value);
    // Where each key counts, the page would silently go on with the last valid filter.
    show(typing ? error : null);
    if (!error && (typing || (text === '' && filter))) use(text);
    if (text) suggestions.suggest();
    else suggestions.close();
  }

  /** @param {import('./filter.js').FilterError | null} error */
  function show(error) {
    input.setAttribute('aria-invalid', String(Boolean(error)));
    patch(wrong, error && errorText(input.value, error));
  }

  /** @param {Event} event */
  function submit(event) {
    event.preventDefault();
    suggestions.close();
    const error = errorOf(input.value);
    show(error);
    if (error) input.setSelectionRange(error.from, error.to);
    else use(input.value.trim());
  }

  /** Shows a failure of the page's query if the filter causes it. @param {string} used the filter @param {Error | null} error */
  function isRefused(used, error) {
    const found = error && refusedIn(used, error.message);
    if (found && input.value === used) show(found);
    return Boolean(found);
  }

  show(input.value === filter || typing ? errorOf(input.value) : null);
  return {
    element: h('form', { class: 'filter', onsubmit: submit }, input, suggestions.list, wrong),
    isRefused,
  };
}

/** @param {string} text the filter @param {import('./filter.js').FilterError} error */
const errorText = (text, { from, to, message }) => [
  h(
    'code',
    {},
    text.slice(Math.max(0, from - 40), from),
    h('mark', {}, text.slice(from, to)),
    text.slice(to, to + 40),
  ),
  ` At character ${[...text.slice(0, from)].length + 1}: ${message}`,
];
