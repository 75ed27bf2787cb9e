// From a chart to the query of an alert, and from a firing alert back to its events. Pure.

import { writtenWhere } from './filter-sql.js';
import { allOf, canHave, errorOf, having, literal, writtenField } from './filter.js';
import { ownBinSecondsOf } from './query-shape.js';
import { hasParameter, stringsAndComments } from './sql-text.js';
import { messageField, name, text, written, writtenName } from './sql.js';
import { address, viewOf } from './view.js';

/** @typedef {{above: boolean, threshold: number | bigint, minutes: number}} Limit */

/** The window of an alert ends this long ago: newer seconds may still grow. */
const lagSeconds = 10;
/** A row that a query has returned within these hours counts as 0 while it is missing. */
export const rememberedHours = 6;
const weekSeconds = 7 * 86400;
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
  const aligned = own === weekSeconds ? `date_trunc('week', ${recent})` : `date_bin(${step}, ${recent})`;
  const end = own || hasParameter(sql, '$3') ? aligned : `(${recent})`;
  const over = (/** @type {string} */ span) => {
    const values = /** @type {Record<string, string>} */ ({ $1: `(${end} - ${span})`, $2: end, $3: span });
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
  const earlier = `\nUNION ALL ${select('NULL')} (\n${over(`interval '${rememberedHours} h'`)}\n) AS earlier`;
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

/** The comparisons of fields with constants that all events of a condition meet, as a filter. @param {string} condition */
export function filterOfCondition(condition) {
  /** @type {string[]} */
  const strings = [];
  let rest = condition.replace(
    /'((?:[^']|'')*)'/g,
    (_, inner) => `'${strings.push(inner.replaceAll("''", "'")) - 1}'`,
  );
  rest = rest.replace(/\bin\s*\(([-\d'.,\s]+)\)/gi, '= $1');
  while (/\([^()]*\)/.test(rest)) rest = rest.replace(/\([^()]*\)/g, '?');
  if (/\b(or|case)\b/i.test(rest)) return '';
  const comparison = new RegExp(`^\\s*(${plainField})\\s*(=|<>|!=|[<>]=?)\\s*([-\\d'][-\\d'.,\\s]*)$`, 'i');
  return rest
    .split(/\band\b/i)
    .flatMap((part) => {
      const [, field = '', sign, values = ''] = comparison.exec(part) ?? [];
      if (/[\d'.]\s*-/.test(values) || !canHave(unquoted(field), '') || /^(time|epoch)$/i.test(field))
        return [];
      const term =
        writtenField(unquoted(field)) +
        ({ '=': ':', '<>': '!=' }[sign] ?? sign) +
        values.replace(/\s/g, '').replace(/'(\d+)'/g, (_, at) => literal(strings[Number(at)]));
      return errorOf(term) ? [] : term;
    })
    .join(' ');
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

/**
 * Where to look for the cause of an alert. `filter` is near the alert's own events: it has only the conditions that a
 * filter can express. `segment` has only the labels, to find what else happens to the same country or host.
 * @param {any} alert @param {Record<string, string>} labels of one instance
 * @returns {{bucket: string, filter: string, segment: string, by: string}} `by`: the field that splits anomalies
 */
export function leadOf(alert, labels) {
  const chart = chartOfLink(alert.link);
  const { page, params } = viewOf(chart);
  const isChart = chart !== '' && page !== 'query' && !errorOf(params.get('q') ?? '');
  const by = (isChart && params.get('by')) || '';
  /** @type {[string, string | undefined][]} */
  const pairs = alert.anomalies
    ? [[by || fieldOfLabel(`SELECT ${alert.anomalies.by ?? ''} AS series FROM`, 'series'), labels.series]]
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
  const condition = alert.anomalies ? alert.anomalies.where : conditionIn(alert.sql);
  const own = isChart ? allOf(params.get('q') ?? '') : filterOfCondition(condition ?? '');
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
