// The events of a search, grouped by their message. Messages that differ only in numbers and ids are one.

import { askPart, messageOf } from './api.js';
import { h, patch } from './dom.js';
import { levelMark } from './event-list.js';
import { escapedRegex } from './filter-sql.js';
import { allOf, having } from './filter.js';
import { count } from './numbers.js';
import { among, levelField, messageField, sql, text } from './sql.js';
import { head, number, table } from './table.js';
import { when } from './time.js';

const mostGroups = 100;
const longest = 200;
/** Why a span has failed. Its message is only its name. */
const reasonField = 'status_message';
/** Stands for a number. It is a character for private use, so a message hardly has it. */
const anyNumber = '\ue000';
/** A UUID, a long hexadecimal id, or a number. */
const numberOrId = '([0-9a-f]{8}-[0-9a-f-]{27}|[0-9a-f]{16,}|[0-9]+)';

/** The filter for the events of a group. @param {string} field @param {string} pattern @param {boolean} isCut */
function filterOfMessage(field, pattern, isCut) {
  const regex = escapedRegex(pattern)
    .replace(/[\0-\x1f]/g, (one) => `\\x${one.charCodeAt(0).toString(16).padStart(2, '0')}`)
    .replaceAll(anyNumber, numberOrId);
  return `${field}~/^${regex}${isCut ? '' : '$'}/`;
}

/**
 * @param {import('./sql.js').Events} range @param {string} filter of the range
 * @param {(filter: string) => string} hrefOf @param {AbortSignal} signal
 */
export function messagesView(range, filter, hrefOf, signal) {
  const element = h('div', { class: 'results' }, h('p', { class: 'none' }, 'Reading…'));
  const message = text(messageField);
  const reason = sql`CASE WHEN span_kind IS NOT NULL THEN ${text(reasonField)} END`;
  const patternOf = (/** @type {import('./sql.js').Sql} */ value) =>
    sql`regexp_replace(left(${value}, ${longest}), ${numberOrId}, ${anyNumber}, 'g')`;

  /** @param {any[]} group @param {boolean} hasReasons some group with its message has a reason */
  function rowOf([pattern, type, isCut, events, first, last, level, why, isWhyCut], hasReasons) {
    const without = hasReasons ? `-(span_kind:* ${reasonField}:*)` : '';
    const ofReason = why === null ? without : filterOfMessage(reasonField, why, isWhyCut);
    const shown =
      pattern === null
        ? [
            h('a', { href: hrefOf(allOf(filter, having(`-${messageField}:*`, 'type', type))) }, type),
            h('span', { class: 'none' }, ' without a message'),
          ]
        : h(
            'a',
            { href: hrefOf(allOf(filter, filterOfMessage(messageField, pattern, isCut), ofReason)) },
            `${pattern.replaceAll(anyNumber, '#') || '""'}${isCut ? '…' : ''}`,
            why && h('span', { class: 'wrong' }, ` ${why.replaceAll(anyNumber, '#')}${isWhyCut ? '…' : ''}`),
          );
    return h(
      'tr',
      {},
      number(count(events)),
      h('td', {}, levelMark(['', 'warning', 'error'][level])),
      h('td', { class: 'long' }, shown),
      number(when(first)),
      number(when(last)),
    );
  }

  askPart(
    sql`SELECT ${patternOf(message)},
      CASE WHEN ${message} IS NULL THEN type END, bool_or(length(${message}) > ${longest}),
      count(*), min(epoch), max(epoch), max(CASE ${text(levelField)} WHEN 'error' THEN 2 WHEN 'warning' THEN 1 ELSE 0 END),
      ${patternOf(reason)}, bool_or(length(${reason}) > ${longest})
      ${among(range)} GROUP BY 1, 2, 8 ORDER BY 4 DESC LIMIT ${mostGroups + 1}`,
    signal,
  ).then(
    ({ rows }) => {
      const remark = [
        'A stack trace counts as its exception; # stands for a number or an id.',
        rows.length > mostGroups ? `Only the ${mostGroups} commonest are shown.` : '',
      ];
      const top = head([], ['events'], ['level', 'message', 'first seen', 'last seen']);
      const withReasons = new Set(rows.flatMap((row) => (row[7] === null ? [] : row[0])));
      const groups = rows.slice(0, mostGroups).map((row) => rowOf(row, withReasons.has(row[0])));
      patch(element, table('Messages', top, groups, remark.join(' ')));
    },
    (error) => patch(element, h('p', { class: 'wrong' }, messageOf(error))),
  );
  return element;
}
