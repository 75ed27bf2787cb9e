// Where the value of a field matches the terms of a filter. The node decides which events match; this only
// points at the places. Pure.

import { parse, termsOf } from './filter.js';
import { isNumber } from './json.js';
import { memberName } from './sample.js';
import { keyOfField } from './sql.js';

/** @typedef {[from: number, to: number]} Span */
/**
 * @typedef {(field: string, value: unknown, array?: string) => Span[]} Marker spans of `String(value)`, in order and
 *   apart; `array`: the field of which the value is an element
 */

/** Of a longer text only the start is searched, and a regular expression gets less. */
const maxCharacters = 20000;
const maxForRegex = 500;
const maxRegexSteps = 5e6;
const maxDepth = 32;

const escaped = (/** @type {string} */ text) => text.replace(/[\\^$.*+?()[\]{}|]/g, '\\$&');

/**
 * How many characters of a value a regular expression may search. A browser backtracks, so an expression from a
 * link could stop the page: alternatives and repetitions multiply the ways to match.
 * @param {string} regex a valid one
 */
function searchLength(regex) {
  const shape = regex.replace(/\\[^c]|\[(?:\\.|[^\\\]])*\]/gs, 'x').replaceAll('(?', '(');
  if (/\)[*+{]/.test(shape)) return 0;
  const alternatives = [1];
  let ways = 1;
  let repetitions = 0;
  for (const sign of shape) {
    if (sign === '(') alternatives.push(1);
    else if (sign === '|') ++alternatives[alternatives.length - 1];
    else if (sign === ')') ways *= alternatives.pop() ?? 1;
    else if (sign === '?') ways *= 2;
    else if ('*+{'.includes(sign)) ++repetitions;
  }
  // The start and the end of each repetition are positions in order: there are "length + k choose k" such choices.
  const positions = repetitions + 1;
  let steps = shape.length * ways * alternatives[0];
  for (let length = 1; length <= maxForRegex; ++length) {
    steps *= (length + positions) / length;
    if (steps > maxRegexSteps) return length - 1;
  }
  return maxForRegex;
}

/** @param {RegExp} regex @param {string} text @returns {Span[]} */
const spansOf = (regex, text) =>
  [...text.matchAll(regex)]
    .filter(([found]) => found)
    .map(({ 0: found, index }) => [index, index + found.length]);

/** The pieces between the stars, one after the other. @param {string[]} pieces @param {string} text @returns {Span[]} */
function inOrder(pieces, text) {
  /** @type {Span[]} */
  const spans = [];
  for (const piece of pieces.filter(Boolean)) {
    const regex = new RegExp(escaped(piece), 'gi');
    regex.lastIndex = spans.at(-1)?.[1] ?? 0;
    const found = regex.exec(text);
    if (!found) return [];
    spans.push([found.index, regex.lastIndex]);
  }
  return spans;
}

/** @param {import('./filter.js').Pattern} pattern @param {boolean} anywhere @param {string} text @returns {Span[]} */
function matchesOf(pattern, anywhere, text) {
  if (pattern.kind === 'regex') {
    const start = text.slice(0, searchLength(pattern.text));
    return start ? spansOf(new RegExp(pattern.text, pattern.ignoresCase ? 'gsi' : 'gs'), start) : [];
  }
  if (pattern.kind === 'wildcard') return inOrder(pattern.text.split('*'), text);
  if (anywhere) return spansOf(new RegExp(escaped(pattern.text), 'gi'), text);
  return text === pattern.text ? [[0, text.length]] : [];
}

/** @param {import('./filter.js').Compare} term @param {any} value */
const holds = ({ sign, value: bound }, value) =>
  (isNumber(bound) ? isNumber(value) : typeof value === 'string') &&
  { '<': value < bound, '<=': value <= bound, '>': value > bound, '>=': value >= bound }[sign];

/** @param {string} filter a valid one @returns {Marker} */
export function markerOf(filter) {
  const terms = termsOf(parse(filter)).flatMap(({ term, negated }) => (negated ? [] : [term]));
  return (field, value, array) => {
    const text = String(value).slice(0, maxCharacters);
    const found = terms
      .filter((term) => [field, array, ''].includes(keyOfField(term.field)))
      .flatMap((term) => {
        if (term.kind === 'match') return term.patterns.flatMap((one) => matchesOf(one, !term.field, text));
        return holds(term, value) ? [/** @type {Span} */ ([0, text.length])] : [];
      });
    /** @type {Span[]} */
    const merged = [];
    for (const [from, to] of found.sort((a, b) => a[0] - b[0])) {
      const last = merged.at(-1);
      if (last && from <= last[1]) last[1] = Math.max(last[1], to);
      else merged.push([from, to]);
    }
    return merged;
  };
}

/**
 * A value as one line, with its matches. An array or object looks like JSON whose strings have no escapes.
 * @param {string} field @param {unknown} value @param {Marker} [marks] @returns {{text: string, spans: Span[]}}
 */
export function markedLine(field, value, marks) {
  let text = '';
  /** @type {Span[]} */
  const spans = [];
  /** @param {string} path @param {unknown} part @param {number} depth @param {string} [array] */
  function write(path, part, depth, array) {
    if (part === null || typeof part !== 'object') {
      const quote = depth > 0 && typeof part === 'string' ? '"' : '';
      const start = text.length + quote.length;
      for (const [from, to] of marks?.(path, part, array) ?? []) spans.push([start + from, start + to]);
      text += quote + part + quote;
      return;
    }
    const isArray = Array.isArray(part);
    text += isArray ? '[' : '{';
    if (depth === maxDepth) text += '…';
    else
      Object.entries(part).forEach(([key, inner], at) => {
        text += (at ? ',' : '') + (isArray ? '' : `"${key}":`);
        write(memberName(path, key), inner, depth + 1, isArray ? path : undefined);
      });
    text += isArray ? ']' : '}';
  }
  write(field, value, 0);
  return { text, spans };
}
