// The tables of things that the cluster has: a section with a title, and a row for each.

import { h } from './dom.js';

/** @param {...(import('./dom.js').Child)} children */
export const number = (...children) => h('td', { class: 'number' }, ...children);

/** @param {string[]} words @param {string[]} numbers @param {string[]} [more] columns of words behind the numbers */
export const head = (words, numbers, more = []) =>
  h(
    'thead',
    {},
    h(
      'tr',
      {},
      ...words.map((one) => h('th', { scope: 'col' }, one)),
      ...numbers.map((one) => h('th', { scope: 'col', class: 'number' }, one)),
      ...more.map((one) => h('th', { scope: 'col' }, one)),
    ),
  );

/** @param {string} title @param {HTMLElement} top @param {HTMLElement[]} rows @param {string} [remark] */
export const table = (title, top, rows, remark) =>
  h(
    'section',
    { id: title.toLowerCase().split(' ')[0], class: 'listing' },
    h('h2', {}, title),
    h(
      'div',
      { class: 'wide', tabindex: 0, role: 'region', 'aria-label': title },
      h('table', {}, top, h('tbody', {}, ...rows)),
    ),
    remark ? h('p', { class: 'remark' }, remark) : null,
  );

/** What stands in place of a table. @param {string} title @param {...(import('./dom.js').Child)} text */
export const instead = (title, ...text) =>
  h('section', { class: 'listing' }, h('h2', {}, title), h('p', {}, ...text));
