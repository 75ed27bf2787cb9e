// The list below the filter box, which suggests fields and values.

import { completed, fieldsFor, typingAt } from './completion.js';
import { h, patch } from './dom.js';

const maxSuggestions = 8;
const pauseMs = 150;

/**
 * @param {HTMLInputElement} input @param {import('./vocabulary.js').Vocabulary} vocabulary
 * @param {() => void} changed called after a suggestion has changed the input
 */
export function suggestionsFor(input, vocabulary, changed) {
  const list = h('ul', { id: 'suggestions', role: 'listbox', 'aria-label': 'Suggestions' });
  // The box keeps the focus.
  list.addEventListener('mousedown', (event) => event.preventDefault());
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

  const close = () => offer([]);
  input.onkeydown = key;
  input.onblur = close;
  close();
  return { list, suggest, close };
}
