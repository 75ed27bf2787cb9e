// What fields some events have, and their commonest values. Pure.

import { withLineFields } from './json.js';
import { ownField } from './sql.js';

/** @typedef {{name: string, count: number, distinct: number, number: boolean, hasArrays: boolean, top: string[], values: Map<string, number>}} Field */

const mostValues = 4;
const mostRisen = 12;
const mostElements = 20;
const mostLeaves = 100;
/** Longer values are nothing to count: each is its own. */
const longest = 200;
/** These say when and where an event came in, not what it is. */
const known = new Set(['timestamp', '@timestamp', 'time', 'type']);

/** Whether Carillon has added a field for its own use. The agent's fields for the origin of a line are for people. @param {string} name */
export const isInternal = (name) => /^_(?!(file|host|stream|namespace|pod|container)$)/.test(name);

/** The name by which the node finds a member or an element. @param {string} path of its parent @param {string} key */
export const memberName = (path, key) => (path ? `${path}.${key}` : key);

/** The first fields of an event and of its log line, those inside others by their path. @param {any} event @returns {[string, any][]} */
export function leavesOf(event) {
  /** @type {[string, any][]} */
  const found = [];
  const walk = (/** @type {any} */ value, /** @type {string} */ path) => {
    for (const [name, inner] of Object.entries(value)) {
      if (found.length === mostLeaves) return;
      // The event is filed under its type.
      if (!path && (name === 'type' || name === 'subtype' || isInternal(name))) continue;
      if (inner && typeof inner === 'object' && !Array.isArray(inner)) walk(inner, memberName(path, name));
      else found.push([memberName(path, name), inner]);
    }
  };
  walk(withLineFields(event), '');
  return found;
}

/** The different strings, numbers, and booleans of an array. @param {unknown[]} array */
export const elementTexts = (array) => [
  ...new Set(array.filter((one) => typeof one !== 'object').map(String)),
];

/** The values of an array are its elements. @param {any[]} events @returns {Field[]} */
export function fieldsOf(events) {
  /** @type {Map<string, {count: number, numbers: number, hasArrays: boolean, values: Map<string, number>}>} */
  const seen = new Map();
  const walk = (/** @type {any} */ value, /** @type {string} */ path) => {
    if (value && typeof value === 'object' && !Array.isArray(value)) {
      for (const [name, inner] of Object.entries(value))
        if (path || !(known.has(name) || isInternal(name))) walk(inner, memberName(path, name));
      return;
    }
    const texts = elementTexts(Array.isArray(value) ? value.slice(0, mostElements) : [value]);
    // A name in SQL is not empty, and has no zero byte.
    if (texts.length === 0 || path === '' || path.includes('\0')) return;
    const field = seen.get(path) ?? { count: 0, numbers: 0, hasArrays: false, values: new Map() };
    seen.set(path, field);
    ++field.count;
    if (typeof value === 'number') ++field.numbers;
    field.hasArrays ||= Array.isArray(value);
    for (const text of texts.map((one) => one.slice(0, longest + 1)))
      field.values.set(text, (field.values.get(text) ?? 0) + 1);
  };
  for (const event of events) walk(withLineFields(event), '');
  return [...seen].map(([name, { count, numbers, hasArrays, values }]) => ({
    // An event's subtype is that of its key, but its dc and its cell need not be.
    name: name === 'subtype' ? name : ownField(name),
    count,
    hasArrays,
    values,
    distinct: values.size,
    number: numbers === count,
    top: [...values]
      .filter(([value]) => value.length <= longest)
      .sort((a, b) => b[1] - a[1])
      .slice(0, mostValues)
      .map(([value]) => value),
  }));
}

/** Numbers that are measured, rather than a few codes. @param {Field} field */
export const measured = (field) => field.number && field.distinct > 12 && !isId(field.name);

/** Does the name say that the field identifies something? @param {string} name */
export const isId = (name) => /(^|[_.-])(id|ID|uuid)$|[a-z]I[dD]$/.test(name);

/** Is each value its own, as those of an id are? @param {Field} field */
export function unique(field) {
  // One user among thousands may still cause most events.
  const dominates = (field.values.get(field.top[0]) ?? 0) > field.count / 5;
  return !dominates && (!field.number || isId(field.name)) && field.distinct >= Math.max(30, field.count / 3);
}

/** Whether a name says that the field describes a response or a body, and so follows from what happened. @param {string} name */
export const describesResult = (name) =>
  /^(res|resp|response)[._]|[._]response[._]/i.test(name) ||
  /(^|[._-])(length|size|bytes|etag|checksum|digest)([._-]|$)/i.test(
    name.replace(/([a-z])([A-Z])/g, '$1_$2'),
  );

/** How far apart two shares are, so that 1% and 10% count as much as 40% and 62% (Cohen's h). @param {number} a @param {number} b */
export const apart = (a, b) => 2 * Math.abs(Math.asin(Math.sqrt(a)) - Math.asin(Math.sqrt(b)));

/**
 * The fields of two samples, each with the values whose shares differ most, and with all that may have risen.
 * A value that vanished is among them.
 * @param {any[]} events @param {any[]} others @returns {Field[]} those that differ most come first
 */
export function contrasted(events, others) {
  const sides = [events, others].map((some) => ({
    size: some.length || 1,
    fields: new Map(fieldsOf(some).map((one) => [one.name, one.values])),
  }));
  const error = Math.sqrt(1 / sides[0].size + 1 / sides[1].size);
  return fieldsOf([...events, ...others])
    .map((field) => {
      const [a, b] = sides.map(
        ({ size, fields }) =>
          (/** @type {string} */ value) =>
            (fields.get(field.name)?.get(value) ?? 0) / size,
      );
      const values = [...field.values.keys()].filter((value) => value.length <= longest);
      const ranked = values
        .map((value) => ({ value, far: apart(a(value), b(value)), rose: a(value) > b(value) }))
        .sort((x, y) => y.far - x.far);
      const risen = ranked.filter(({ rose, far }) => rose && far > error).slice(0, mostRisen);
      const top = [...new Set([...ranked.slice(0, mostValues), ...risen])].map(({ value }) => value);
      // The node compares the percentiles of measures.
      return { field: { ...field, top }, far: measured(field) ? 1 : (ranked[0]?.far ?? 0) };
    })
    .sort((x, y) => y.far - x.far)
    .map(({ field }) => field);
}

/** @typedef {{value: string, share: number, before: number}} Share */

/**
 * The values whose shares differ by more than `least`: all that rose by their gain, and then all that fell by their loss.
 * @param {Share[]} shares @param {number} least in the unit of `apart`
 */
export function differing(shares, least) {
  const gain = (/** @type {Share} */ { share, before }) => share - before;
  return shares
    .filter(({ share, before }) => apart(share, before) > least)
    .sort((a, b) => Math.sign(gain(b)) - Math.sign(gain(a)) || Math.abs(gain(b)) - Math.abs(gain(a)));
}
