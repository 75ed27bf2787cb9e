// What fields some events have, and their commonest values. Pure.

/** @typedef {{name: string, count: number, distinct: number, number: boolean, top: string[]}} Field */

const mostValues = 4;
/** Longer values are nothing to count: each is its own. */
const longest = 200;
/** These say when and where an event came in, not what it is. */
const known = new Set(['timestamp', '@timestamp', 'time', 'type']);

/** @param {any[]} events @returns {Field[]} */
export function fieldsOf(events) {
  /** @type {Map<string, {count: number, numbers: number, values: Map<string, number>}>} */
  const seen = new Map();
  const walk = (/** @type {any} */ value, /** @type {string} */ path) => {
    if (value && typeof value === 'object') {
      if (!Array.isArray(value))
        for (const [name, inner] of Object.entries(value))
          if (path || !(known.has(name) || name.startsWith('_')))
            walk(inner, path ? `${path}.${name}` : name);
      return;
    }
    if (value === null) return;
    const field = seen.get(path) ?? { count: 0, numbers: 0, values: new Map() };
    seen.set(path, field);
    ++field.count;
    if (typeof value === 'number') ++field.numbers;
    const text = String(value).slice(0, longest + 1);
    field.values.set(text, (field.values.get(text) ?? 0) + 1);
  };
  for (const event of events) walk(event, '');
  return [...seen].map(([name, { count, numbers, values }]) => ({
    name,
    count,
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
export const measured = (field) => field.number && field.distinct > 12;

/** Is each value its own, as those of an id are? @param {Field} field */
export const unique = (field) => !field.number && field.distinct >= Math.max(30, field.count / 3);
