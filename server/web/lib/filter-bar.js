// What stands above the events of Now and Search: the filter, its SQL, and the terms that match nothing.

import { messageOf } from './api.js';
import { explainFields } from './banner.js';
import { h, patch } from './dom.js';
import { checkedTerms, missesOf } from './filter-check.js';
import { filterForm, notUnderstood } from './filter-form.js';
import { writtenWhere } from './filter-sql.js';
import { errorOf } from './filter.js';
import { of } from './numbers.js';
import { eventsQuery } from './examples.js';
import { bucketOf, columnsOf, go, link, rangeOf } from './view.js';
import { vocabularyOf } from './vocabulary.js';
import { unknownFieldIn } from './warnings.js';

/** @param {string} page @param {URLSearchParams} params */
export function filterBar(page, params) {
  const filter = params.get('q') ?? '';
  const bucket = bucketOf(params);
  const vocabulary = vocabularyOf(bucket, () => rangeOf(params));
  const isValid = !errorOf(filter);
  const form = filterForm(filter, { vocabulary, use: (q) => go(page, { q }) });
  const tools = h('div', { class: 'actions' });
  const notes = h('div', { class: 'notes', role: 'status' });
  const element = h(
    'div',
    { class: 'filter-bar' },
    form.element,
    tools,
    isValid && filter
      ? h(
          'details',
          { class: 'meaning' },
          h('summary', {}, 'SQL'),
          h('code', {}, writtenWhere(filter)),
          ' ',
          h(
            'a',
            { href: link('query', { sql: eventsQuery(bucket, filter, columnsOf(params)) }) },
            'Open in Query',
          ),
        )
      : null,
    notes,
  );

  /** @param {import('./filter-check.js').Miss} miss */
  const noteOf = ({ term, warning, instead }) =>
    h(
      'p',
      {},
      warning
        ? messageOf({ message: warning })
        : ['No event in the chosen range matches ', h('code', {}, term), '.'],
      ' ',
      instead && [
        h('a', { href: link(page, { q: instead.filter }) }, h('code', {}, instead.term)),
        ` matches ${of(instead.events, 'event')}.`,
      ],
    );

  /** The unknown fields at the last check. @type {string | undefined} */
  let checkedFor;

  /**
   * Reads the events of the range once more: the first time, and when other fields are unknown.
   * @param {string[]} warnings of the page's own query @param {AbortSignal} signal
   * @param {number} [matches] how many events match the filter, if that is known
   */
  async function check(warnings, signal, matches) {
    const unknown = warnings.flatMap((one) => unknownFieldIn(one)?.field ?? []).join();
    if (unknown === checkedFor) return;
    checkedFor = unknown;
    const { from, to } = rangeOf(params);
    // The page's own query reports a failure.
    const misses = await missesOf(filter, { bucket, from, to }, signal, matches).catch(() => []);
    patch(notes, ...misses.map(noteOf));
  }
  if (isValid) explainFields(checkedTerms(filter).map(({ field }) => field));
  return {
    element,
    tools,
    vocabulary,
    isValid,
    check,
    isRefused: (/** @type {Error | null} */ error) => form.isRefused(filter, error),
  };
}

/** The page of a filter that is not understood. @param {HTMLElement} main @param {HTMLElement} bar */
export function refuseFilter(main, bar) {
  main.replaceChildren(h('h1', { class: 'headline wrong' }, notUnderstood), bar);
  return () => {};
}
