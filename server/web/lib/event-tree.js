// All fields of an event as a tree, in which a click on a value filters by it.

import { h } from './dom.js';
import { canHave } from './filter.js';
import { isNumber, jsonLineOf, jsonText } from './json.js';
import { longText, marked } from './long-text.js';
import { count, of } from './numbers.js';
import { memberName } from './sample.js';
import { ownField } from './sql.js';
import { hasLines } from './traces.js';

/** @typedef {import('./event-list.js').Make} Make */

/** Of a list or an object; more come when they are wanted. */
const mostInTree = 200;

/** @param {any} value @param {string} path @param {Make} make @returns {HTMLElement} */
export function tree(value, path, make) {
  const entries = Object.entries(value);
  const [lineField, line] = (!path && !make.isInLine && jsonLineOf(value)) || [];
  const rows = (/** @type {[string, any][]} */ some) =>
    some.map(([name, inner]) =>
      name === lineField
        ? group(name, 'JSON in a string', true, tree(line, '', { ...make, isInLine: true }))
        : branch(name, inner, memberName(path, name), Array.isArray(value) ? path : undefined, make),
    );
  const list = h('ul', { class: 'tree' }, ...rows(entries.slice(0, mostInTree)));
  if (entries.length > mostInTree) {
    const more = h('li', {});
    more.append(
      h(
        'button',
        { class: 'small', onclick: () => more.replaceWith(...rows(entries.slice(mostInTree))) },
        `${count(entries.length - mostInTree)} more`,
      ),
    );
    list.append(more);
  }
  return list;
}

/** @param {string} name @param {string} remark @param {boolean} open @param {HTMLElement} content */
const group = (name, remark, open, content) =>
  h(
    'li',
    {},
    h('details', { open }, h('summary', {}, h('i', {}, name), h('small', {}, ` ${remark}`)), content),
  );

/**
 * @param {string} name @param {any} inner @param {string} at its path
 * @param {string | undefined} array the path of the array of which it is an element @param {Make} make
 */
function branch(name, inner, at, array, make) {
  if (inner && typeof inner === 'object') {
    const size = Object.keys(inner).length;
    const remark = Array.isArray(inner) ? `${size} in a list` : of(size, 'field');
    return group(name, remark, size <= 12, tree(inner, at, make));
  }
  const text = typeof inner === 'string' ? inner : jsonText(inner);
  const kind = isNumber(inner) ? 'is-number' : typeof inner === 'string' ? 'is-text' : 'is-other';
  const spans = make.marks?.(at, inner, array) ?? [];
  // A name such as `type` tests the key, which may spell the value differently, or have another one.
  const isFiled = !array && (at === 'type' || at === 'subtype') && make.filed?.[at] === text;
  const field = isFiled ? at : ownField(array ?? at);
  const canFilter = inner !== null && canHave(field, text) && !hasLines(text);
  return h(
    'li',
    {},
    h('i', {}, name),
    ' ',
    make.filter && canFilter
      ? h(
          'a',
          {
            class: kind,
            href: make.filter(field, text),
            title: `Only events with this ${array ? 'element' : name}`,
          },
          marked(text, spans),
        )
      : h('span', { class: kind }, longText(text, spans)),
  );
}
