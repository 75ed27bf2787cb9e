// A text that may have a megabyte: its start, and all of it when that is wanted.

import { h } from './dom.js';
import { count } from './numbers.js';

const mostShown = 500;

/** @param {string} text @returns {Node | string} */
export function longText(text) {
  if (text.length <= mostShown * 1.2) return text;
  const rest = text.length - mostShown;
  const place = h('span', {}, text.slice(0, mostShown), '… ');
  place.append(
    h(
      'button',
      {
        class: 'small',
        onclick: (/** @type {Event} */ event) => {
          event.preventDefault();
          place.replaceChildren(...h('span', {}, text).childNodes);
        },
      },
      `Show ${count(rest)} more characters`,
    ),
  );
  return place;
}
