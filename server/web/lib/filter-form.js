// The box with the filter: it suggests fields and values, and shows where a filter is wrong. `/` leads into it
// from anywhere on the page.

import { completed, fieldsFor, typingAt } from './completion.js';
import { h, patch } from './dom.js';
import { errorOf, refusedIn } from './filter.js';

export const notUnderstood = 'The filter is not understood.';
const maxSuggestions = 8;
const pauseMs = 150;

/**
 * @param {string} filter
 * @param {{vocabulary: import('./vocabulary.js').Vocabulary, use: (filter: string) => void, typing?: boolean}} of
 *   `use` gets only valid filters; `typing`: with each key
 */
export function filterForm(filter, { vocabulary, use, typing = false }) {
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
    onkeydown: key,
    onblur: () => offer([]),
  });
  input.value = filter;
  const list = h('ul', { id: 'suggestions', role: 'listbox', 'aria-label': 'Suggestions' });
  // The box keeps the focus.
  list.addEventListener('mousedown', (event) => event.preventDefault());
  const wrong = h('p', { id: 'filter-error', class: 'wrong', role: 'alert' });
  /** @type {string[]} */
  let offered = [];
  let active = -1;
  let asking = new AbortController();
  const typed = () => typingAt(input.value, input.selectionStart ?? 0);

  /** @param {string[]} suggestions */
  function offer(suggestions, chosen = -1) {
    if (suggestions.length === 0) asking.abort();
    [offered, active] = [suggestions, chosen];
    list.hidden = offered.length === 0;
    input.setAttribute('aria-expanded', String(!list.hidden));
    if (active < 0) input.removeAttribute('aria-activedescendant');
    else input.setAttribute('aria-activedescendant', `suggestion-${active}`);
    patch(
      list,
      ...offered.map((one, at) =>
        h(
          'li',
          {
            id: `suggestion-${at}`,
            role: 'option',
            'aria-selected': String(at === active),
            onclick: () => take(one),
          },
          one || '""',
        ),
      ),
    );
  }

  function suggest() {
    offer([]);
    const { signal } = (asking = new AbortController());
    const at = typed();
    if (!at) return;
    setTimeout(async () => {
      if (signal.aborted) return;
      const found =
        at.field === null
          ? fieldsFor(await vocabulary.fields(), at.prefix)
          : await vocabulary.values(at.field, at.prefix, signal).catch(() => []); // one can type without them
      const isComplete = at.field !== null && found.length === 1 && found[0] === at.prefix;
      if (!signal.aborted && !isComplete) offer(found.slice(0, maxSuggestions));
    }, pauseMs);
  }

  /** @param {string} suggestion */
  function take(suggestion) {
    const at = typed();
    if (!at) return offer([]);
    const { text, caret } = completed(input.value, at, suggestion);
    input.value = text;
    input.setSelectionRange(caret, caret);
    changed();
    if (at.field !== null) offer([]);
  }

  function changed() {
    const text = input.value.trim();
    const error = errorOf(input.value);
    // Where each key counts, the page would silently go on with the last valid filter.
    show(typing ? error : null);
    if (!error && (typing || (text === '' && filter))) use(text);
    if (text) suggest();
    else offer([]);
  }

  /** @param {KeyboardEvent} event */
  function key(event) {
    const move = Number(event.key === 'ArrowDown') - Number(event.key === 'ArrowUp');
    if (move && offered.length)
      offer(offered, (Math.max(active, move < 0 ? 0 : -1) + move + offered.length) % offered.length);
    else if (move) suggest();
    else if (active >= 0 && (event.key === 'Enter' || event.key === 'Tab')) take(offered[active]);
    else if (event.key === 'Escape' && offered.length) offer([]);
    else return;
    event.preventDefault();
  }

  /** @param {import('./filter.js').FilterError | null} error */
  function show(error) {
    input.setAttribute('aria-invalid', String(Boolean(error)));
    if (!error) return patch(wrong);
    const { from, to, message } = error;
    const text = input.value;
    patch(
      wrong,
      h(
        'code',
        {},
        text.slice(Math.max(0, from - 40), from),
        h('mark', {}, text.slice(from, to)),
        text.slice(to, to + 40),
      ),
      ` At character ${[...text.slice(0, from)].length + 1}: ${message}`,
    );
  }

  /** @param {Event} event */
  function submit(event) {
    event.preventDefault();
    offer([]);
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

  offer([]);
  show(errorOf(input.value));
  return { element: h('form', { class: 'filter', onsubmit: submit }, input, list, wrong), isRefused };
}
