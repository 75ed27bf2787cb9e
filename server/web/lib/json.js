// JSON whose large integers keep their digits. As a number, an integer beyond 2^53 would show other digits.

/** Precedes the digits while they pass through JSON as a string. It is random, so that no event contains it. */
const tag = `integer${Math.random().toString(36).slice(2)}:`;
const tagged = new RegExp(`"${tag}(-?\\d+)"`, 'g');
const stringOrNumber = /"[^"\\]*(?:\\.[^"\\]*)*"?|-?\d[\d.eE+-]*/gs;

/** @param {string} text */
export const isLargeInteger = (text) => /^[+-]?\d+$/.test(text) && !Number.isSafeInteger(Number(text));

/** The number that a text spells, with all digits if it is an integer. @param {string} text */
export const exactNumber = (text) => (isLargeInteger(text) ? BigInt(text) : Number(text));

/** @param {string} text @param {(digits: string) => unknown} [large] makes the value of a large integer */
export function parseJson(text, large = BigInt) {
  if (!/[:,[]\s*-?\d{16}/.test(text)) return JSON.parse(text);
  return JSON.parse(
    text.replace(stringOrNumber, (token) => (isLargeInteger(token) ? `"${tag}${token}"` : token)),
    (_, value) =>
      typeof value === 'string' && value.startsWith(tag) ? large(value.slice(tag.length)) : value,
  );
}

/** JSON.stringify that writes a bigint as a number. @param {unknown} value @param {number} [indent] */
export const jsonText = (value, indent) =>
  JSON.stringify(value, (_, one) => (typeof one === 'bigint' ? tag + one : one), indent).replace(
    tagged,
    '$1',
  );

/** @type {string[]} */
let messageFields = [];
/** The fields that may hold a log line in JSON, as the node has named them. The first that an event has counts. */
export const lineFields = () => messageFields;
export const setLineFields = (/** @type {string[]} */ names) => (messageFields = names);

/** The object in an event's log line, and the field of that line. @param {any} event @returns {[string, any] | null} */
export function jsonLineOf(event) {
  const name = messageFields.find((one) => (event?.[one] ?? null) !== null);
  if (!name || typeof event[name] !== 'string' || !event[name].startsWith('{"')) return null;
  try {
    return [name, parseJson(event[name])];
  } catch {
    return null;
  }
}

/** An event with the fields of its log line in place of that line. @param {any} event */
export function withLineFields(event) {
  const [name, inner] = jsonLineOf(event) ?? [];
  if (!name) return event;
  const { [name]: _, ...outer } = event;
  return { ...inner, ...outer };
}

/** @param {unknown} value */
export const isNumber = (value) => typeof value === 'number' || typeof value === 'bigint';
