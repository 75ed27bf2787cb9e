// The keys that work on every page.

/** @type {Record<string, number>} */
const moves = { j: 1, k: -1, ArrowDown: 1, ArrowUp: -1 };

/** `/` moves to the filter, and `j` to the rows of events. There, the arrow keys move too. @param {KeyboardEvent} event */
export function handleKey(event) {
  const target = /** @type {HTMLElement} */ (event.target);
  if (target.closest('input, textarea, select, dialog')) return;
  const filter = /** @type {HTMLInputElement | null} */ (document.querySelector('.filter input'));
  if (event.key === '/' && filter) {
    event.preventDefault();
    filter.select();
  }
  if (!moves[event.key] || event.ctrlKey || event.metaKey || event.altKey || event.shiftKey) return;
  const rows = /** @type {HTMLElement[]} */ ([...document.querySelectorAll('.event > summary')]);
  const at = rows.findIndex((row) => row.parentElement?.contains(target));
  // Anywhere else, the arrow keys scroll.
  if (event.key.startsWith('Arrow') && rows[at] !== target) return;
  const next = at < 0 ? rows.find((row) => row.getBoundingClientRect().top > 0) : rows[at + moves[event.key]];
  if (!next) return;
  event.preventDefault();
  next.focus();
}
