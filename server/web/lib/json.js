// JSON whose large integers keep their digits. Pure.

/**
 * An integer beyond 2^53, such as an id, becomes a string of its digits: as a number it would show other digits. A
 * browser that does not pass the source text to the reviver rounds it.
 * @param {string} text
 */
export const parseJson = (text) =>
  /[:,[]\s*-?\d{16}/.test(text)
    ? JSON.parse(text, (_, value, /** @type {{source?: string}} */ { source = '' } = {}) =>
        /^-?\d+$/.test(source) && !Number.isSafeInteger(value) ? source : value,
      )
    : JSON.parse(text);
