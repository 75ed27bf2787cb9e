// The parts of a query that somebody has written. Pure.

/** @typedef {{text: string, top: string}} Piece SQL, and the same with `?` for all within quotes and parentheses */

export const stringsAndComments = /'(?:[^']|'')*'|"(?:[^"]|"")*"|--[^\n]*|\/\*.*?\*\//.source;

/** Whether a query has a parameter, such as "$3". @param {string} sql @param {string} parameter */
export const hasParameter = (sql, parameter) =>
  [...sql.matchAll(new RegExp(`${stringsAndComments}|\\$\\d+`, 'gs'))].some(([found]) => found === parameter);

/** @param {string} sql @returns {Piece} without comments */
export function pieceOf(sql) {
  const quoted = new RegExp(stringsAndComments, 'gs');
  const text = sql.replace(quoted, (found) => (/^['"]/.test(found) ? found : ' ')).replace(/[;\s]+$/, '');
  let depth = 0;
  const top = text
    .replace(quoted, (found) => '?'.repeat(found.length))
    .replace(/./gs, (one) => {
      if (one === ')' || one === ']') --depth;
      const shown = depth > 0 ? '?' : one;
      if (one === '(' || one === '[') ++depth;
      return shown;
    });
  return { text, top };
}

/** @param {Piece} piece @param {number} from @param {number} [to] @returns {Piece} */
export const slice = ({ text, top }, from, to) => ({ text: text.slice(from, to), top: top.slice(from, to) });

/** @param {Piece} piece @param {RegExp} separator global */
export function split(piece, separator) {
  const found = [...piece.top.matchAll(separator)];
  const starts = [0, ...found.map(({ 0: word, index }) => index + word.length)];
  return starts.map((start, at) => slice(piece, start, found[at]?.index));
}
