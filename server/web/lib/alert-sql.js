// From a chart to the query of an alert, and from a firing alert back to its events. Pure.

import { escapedRegex, writtenWhere } from './filter-sql.js';
import { canHave, errorOf, having, inQuotes, literal, partTexts, writtenField } from './filter.js';
import { exactNumber } from './json.js';
import { of } from './numbers.js';
import { ownBinOf, ownBinSecondsOf } from './query-shape.js';
import { hasParameter, stringsAndComments } from './sql-text.js';
import { messageField, name, text, written, writtenName } from './sql.js';
import { thresholdOf } from './threshold.js';
import { secondsOf } from './time-text.js';
import { address, viewOf } from './view.js';

/** @typedef {{above: boolean, threshold: number | bigint, minutes: number}} Limit */

/** The window of an alert ends this long ago: newer seconds may still grow. */
const lagSeconds = 10;
/** A row that a query has returned within these hours counts as 0 while it is missing. */
export const rememberedHours = 6;
const longestSubject = 200;
/** The node takes no longer link. */
const maxLinkBytes = 4096;
const quotedName = (/** @type {string} */ one) => written(name(one));

/**
 * Fires for each row with too many events, or if all rows together have too few: a row without events has no group.
 * @param {{bucket: string, filter: string, by: string, hasMessages?: boolean}} chart @param {Limit} limit
 */
export function countAlert({ bucket, filter, by, hasMessages }, { above, threshold, minutes }) {
  const label = above && by ? `${written(text(by))} AS ${quotedName(by)}, ` : '';
  const window = `time >= '-${minutes * 60 + lagSeconds}s' AND time < '-${lagSeconds}s'`;
  const where = [window, writtenWhere(filter)].filter(Boolean).join('\n  AND ');
  const groups = label ? 'GROUP BY 1 ' : '';
  const sample = above && hasMessages ? `, last(${messageField}) AS sample` : '';
  return `SELECT ${label}count(*) AS events${sample}\nFROM ${writtenName(bucket)} WHERE ${where}\n${groups}HAVING count(*) ${above ? '>' : '<'} ${threshold}`;
}

/**
 * A query of the page over its last whole step or bin. With a column, it fires for the rows that pass the limit. A group
 * without events has no row, so for a lower limit the rows that are missing count as 0.
 * @param {{sql: string, labels: string[], casts?: string[], samples?: string[], column: string}} query
 *   `labels`: the columns that name a row; `casts`: those of them that are no strings
 * @param {Limit} limit
 */
export function queryAlert({ sql, labels, casts = [], samples = [], column }, { above, threshold, minutes }) {
  const own = ownBinSecondsOf(sql);
  const step = own ? `interval '${own} s'` : `interval '${minutes} min'`;
  const recent = `now() - interval '${lagSeconds} s'`;
  const binOf = (own && ownBinOf(sql)) || ((/** @type {string} */ time) => `date_bin(${step}, ${time})`);
  const end = own || hasParameter(sql, '$3') ? binOf(recent) : `(${recent})`;
  // A local day may have an hour more or less.
  const startOf = (/** @type {string} */ span) =>
    own ? binOf(`${end} - ${span === step ? "interval '1 s'" : span}`) : `(${end} - ${span})`;
  const over = (/** @type {string} */ span) => {
    const values = /** @type {Record<string, string>} */ ({ $1: startOf(span), $2: end, $3: span });
    return sql
      .replace(new RegExp(`${stringsAndComments}|\\$\\d+`, 'gs'), (found) => values[found] ?? found)
      .replace(/[;\s]+$/, '');
  };
  if (!column) return over(step);
  const [names, value] = [labels.map(quotedName), quotedName(column)];
  const asText = labels.map((one, at) => (casts.includes(one) ? `${names[at]}::text AS ` : '') + names[at]);
  const select = (/** @type {string} */ last, first = asText) => `SELECT ${[...first, last].join(', ')} FROM`;
  const shown = above ? [value, ...samples.map(quotedName)].join(', ') : value;
  const rows = `${select(shown)} (\n${over(step)}\n) AS chart`;
  if (above) return `${rows} WHERE ${value} > ${threshold}`;
  const least = `coalesce(min(${value}), 0)`;
  const remembered = own ? `interval '${own + rememberedHours * 3600} s'` : `interval '${rememberedHours} h'`;
  const earlier = `\nUNION ALL ${select('NULL')} (\n${over(remembered)}\n) AS earlier`;
  const groups = names.length ? `GROUP BY ${names.join(', ')} ` : '';
  return `${select(`${least} AS ${value}`, names)} (${rows}${groups && earlier}) AS known\n${groups}HAVING ${least} < ${threshold}`;
}

/**
 * The link of a new alert: the whole address of its page, which also keeps the chart that it is made from.
 * @param {string} home the dashboard's URL @param {string} name @param {string} chart an address
 */
export function alertLink(home, name, chart) {
  const link = home + address('alerts', null, { name, chart });
  return link.length <= maxLinkBytes ? link : home + address('alerts', null, { name });
}

/** The address of the chart that an alert's link names, or ''. @param {string} link */
export function chartOfLink(link) {
  const { page, params } = viewOf(link.replace(/^[^#]*/, ''));
  const chart = page === 'alerts' ? (params.get('chart') ?? '') : link;
  return chart.startsWith('#/') ? chart : '';
}

const plainField = /[a-z_][\w.]*|"[^"]+"/.source;
const unquoted = (/** @type {string} */ field) => field.replace(/^"|"$/g, '');

/**
 * A term of a filter for each part of a condition that all its events meet, other than a time; '' where there is none.
 * @param {string} condition
 */
function termsOfCondition(condition) {
  /** @type {string[]} */
  const strings = [];
  let rest = condition.replace(
    /'((?:[^']|'')*)'/g,
    (_, inner) => `'${strings.push(inner.replaceAll("''", "'")) - 1}'`,
  );
  rest = rest.replace(/\bin\s*\(([-\d'.,\s]+)\)/gi, '= $1');
  // As filter-sql.js writes a field and a level.
  rest = rest
    .replace(/any_element\(event\.("[^"]+"), event\.\1([^()]*)\)/g, '$1$2')
    .replace(/coalesce\(_level::text, '\d+'\)/g, '_level')
    .replaceAll('"::text', '"');
  while (/\([^()]*\)/.test(rest)) rest = rest.replace(/\([^()]*\)/g, '?');
  if (/\b(or|case)\b/i.test(rest)) return [''];
  const comparison = new RegExp(`^\\s*(${plainField})\\s*(=|<>|!=|[<>]=?)\\s*([-\\d'][-\\d'.,\\s]*)$`, 'i');
  return rest.split(/\band\b/i).flatMap((part) => {
    if (/^\s*((time|epoch)\b|(true)?\s*$)/i.test(part)) return [];
    const pattern = strings[Number(/^\s*event::text ILIKE '(\d+)'\s*$/i.exec(part)?.[1])];
    if (/^%[^%_\\]+%$/.test(pattern)) return inQuotes(pattern.slice(1, -1));
    const [, field = '', sign, values = ''] = comparison.exec(part) ?? [];
    if (/[\d'.]\s*-/.test(values) || !canHave(unquoted(field), '')) return '';
    const term =
      writtenField(unquoted(field)) +
      ({ '=': ':', '<>': '!=' }[sign] ?? sign) +
      values.replace(/\s/g, '').replace(/'(\d+)'/g, (_, at) => literal(strings[Number(at)]));
    return errorOf(term) ? '' : term;
  });
}

/**
 * The filter that is nearest to a condition. The parts of `hint` keep their spelling if the condition still has them.
 * @param {string} condition @param {string} [hint] a valid filter
 */
export function filterOfCondition(condition, hint = '') {
  let rest = condition;
  const kept = partTexts(hint).filter((part) => {
    const own = new RegExp(
      `(?<!\\b(?:not|NOT)\\s*)${escapedRegex(writtenWhere(part))}(?![\\w.']|\\)? IS NOT TRUE)`,
    );
    const before = rest;
    rest = rest.replace(own, 'true');
    return rest !== before;
  });
  const terms = termsOfCondition(rest);
  return { filter: [...kept, ...terms].filter(Boolean).join(' '), isExact: !terms.includes('') };
}

/** The first WHERE clause of a query. That of a FILTER chooses only what is counted. @param {string} sql */
function conditionIn(sql) {
  const words = sql.replace(new RegExp(stringsAndComments, 'gs'), (found) => '?'.repeat(found.length));
  const span = /(?<!\(\s*)\bwhere\b(.*?)(\b(group|having|order|limit)\b|$)/dis.exec(words)?.indices?.[1];
  return span ? sql.slice(...span) : '';
}

/** The field that a column of a query shows as it is, if it does. @param {string} sql @param {string} label */
function fieldOfLabel(sql, label) {
  const outputs = new RegExp(
    `(?:\\bselect|,)\\s*(${plainField})(?:::text)?(?:\\s+as\\s+(${plainField}))?\\s*(?=,|\\bfrom\\b)`,
    'gi',
  );
  for (const [, field, alias] of sql.matchAll(outputs)) {
    const shown = unquoted(alias ?? field);
    if ([shown, shown.replaceAll('.', '_'), shown.split('.').at(-1)].includes(label)) return unquoted(field);
  }
  return '';
}

/** The filter and the field of the chart that an alert was made from, as far as its definition still has them. @param {any} alert */
function sourceOf({ link, anomalies, sql }) {
  const chart = chartOfLink(link);
  const { page, params } = viewOf(chart);
  const isChart = chart !== '' && page !== 'query' && !errorOf(params.get('q') ?? '');
  const [hint, by] = ['q', 'by'].map((one) => (isChart && params.get(one)) || '');
  const isSplit = by && (anomalies ? (anomalies.by ?? '') : sql).includes(written(text(by)));
  return {
    ...filterOfCondition(anomalies ? (anomalies.where ?? '') : conditionIn(sql), hint),
    by: isSplit ? by : '',
  };
}

/** The address of the chart that an alert was made from; '' if there is none, or if it shows other events. @param {any} alert */
export function presentChartOf(alert) {
  const chart = chartOfLink(alert.link);
  const { page, params } = viewOf(chart);
  if (!chart || errorOf(params.get('q') ?? '')) return '';
  const pieces = (params.get('sql') ?? '').replace(/[;\s]+$/, '').split(/\$\d/);
  const isSame =
    page === 'query'
      ? pieces.every((piece) => alert.sql.includes(piece))
      : sourceOf(alert).filter === partTexts(params.get('q') ?? '').join(' ');
  return isSame ? chart : '';
}

/** The summary of an alert on some events. @param {string} bucket @param {string | null} filter null: there is none for them @param {Limit} [limit] none: anomalies */
export function summaryOfEvents(bucket, filter, limit) {
  // Outside of backticks, a chat would read `*` and `_` as markup.
  const quoted =
    filter === null ? 'the query' : '`' + filter.slice(0, longestSubject).replaceAll('`', "'") + '`';
  const all = bucket === 'events' ? 'events' : `events in ${bucket}`;
  const subject = filter === '' ? all : `events that match ${quoted}`;
  if (!limit) return `Unusual ${subject}`;
  const time = limit.minutes
    ? ` in ${limit.minutes % 1 ? `${Math.round(limit.minutes * 60)} s` : of(limit.minutes, 'minute')}`
    : '';
  return `${limit.above ? 'More' : 'Fewer'} than ${limit.threshold} ${subject}${time}`;
}

/**
 * The summary of an alert whose definition has changed. One that the page has written is written anew. In any other,
 * only the threshold changes.
 * @param {any} old the alert with its summary @param {any} alert
 */
export function followingSummary(old, alert) {
  const [before, after] = [old, alert].map(({ anomalies, sql }) => (anomalies ? null : thresholdOf(sql)));
  const hasNumber = after && /^-?[\d.]+$/.test(after.limit);
  if (/^(Unusual|(More|Fewer) than \S+) events\b/.test(old.summary)) {
    if (!alert.anomalies && (!hasNumber || after.side === 'at')) return '';
    const { filter, isExact } = sourceOf(alert);
    const [from, to] = [/\btime\s*>=?\s*'-([^']+)'/i, /\btime\s*<=?\s*'-([^']+)'/i].map((bound) =>
      secondsOf(bound.exec(alert.sql ?? '')?.[1] ?? ''),
    );
    const limit = after && {
      above: after.side === 'above',
      threshold: exactNumber(after.limit),
      minutes: Math.max(0, from - to) / 60,
    };
    return summaryOfEvents(leadOf(alert, {}).bucket, isExact ? filter : null, limit ?? undefined);
  }
  if (!before || !hasNumber) return old.summary;
  if (old.summary === `${before.name} is ${before.side} ${before.limit}`)
    return `${after.name} is ${after.side} ${after.limit}`;
  const words = old.summary.split(' ');
  return words.includes(before.limit)
    ? words.with(words.indexOf(before.limit), after.limit).join(' ')
    : old.summary;
}

/**
 * Where to look for the cause of an alert. `filter` is near the alert's own events: it has only the conditions that a
 * filter can express. `segment` has only the labels, to find what else happens to the same country or host.
 * @param {any} alert @param {Record<string, string>} labels of one instance
 * @returns {{bucket: string, filter: string, segment: string, by: string}} `by`: the field that splits anomalies
 */
export function leadOf(alert, labels) {
  const { filter: own, by } = sourceOf(alert);
  // As counts.js writes the name of a row.
  const series = (alert.anomalies?.by ?? '').replace(/^left\((?:event\.)?("[^"]+")(?:::text)?, \d+\)$/, '$1');
  /** @type {[string, string | undefined][]} */
  const pairs = alert.anomalies
    ? [[by || fieldOfLabel(`SELECT ${series} AS series FROM`, 'series'), labels.series]]
    : Object.entries(labels).map(([label, value]) => [
        by && [by, by.replace(/\W/g, '_')].includes(label) ? by : fieldOfLabel(alert.sql, label),
        value,
      ]);
  const known = /** @type {[string, string][]} */ (
    pairs.filter(([field, value]) => value && canHave(field, value))
  );
  const narrowed = (/** @type {string} */ filter, /** @type {typeof known} */ some) =>
    some.reduce(
      (all, [field, value]) =>
        having(all, field, value === '(none)' ? null : value.replace(/^\(empty\)$/, '')),
      filter,
    );
  return {
    bucket: alert.anomalies?.bucket ?? alert.buckets[0] ?? 'events',
    filter: narrowed(own, known),
    segment: narrowed(
      '',
      known.filter(([field]) => field !== 'type' && field !== 'subtype'),
    ),
    by: alert.anomalies ? pairs[0][0] : '',
  };
}
