// Makes an alert of what a page shows.

import { mayAlert, noticeFields } from './alert-actions.js';
import { alertLink, countAlert, queryAlert, rememberedHours, summaryOfEvents } from './alert-sql.js';
import { alertPath, instanceText, isSample } from './alerts.js';
import { parametersOf } from './answer-view.js';
import { messageOf, post, probe, send } from './api.js';
import { splitOf } from './chart-view.js';
import { judgedEvents } from './chart.js';
import { choice, hasDialog, labelled, openDialog, textInput } from './dialog.js';
import { h, patch } from './dom.js';
import { whereOf } from './filter-sql.js';
import { exactNumber } from './json.js';
import { lasting, of } from './numbers.js';
import { binColumnOf, ownBinSecondsOf, shapeOf } from './query-shape.js';
import { bucketsOfPanel } from './save-dialog.js';
import { nameOf } from './saved.js';
import { isTime } from './series.js';
import { hasParameter } from './sql-text.js';
import { among, messageField, sql as piece, text } from './sql.js';
import { address, bucketOf, rangeOf, view } from './view.js';
import { inPageWords } from './warnings.js';

/**
 * @typedef {object} Offer what can be watched
 * @property {string} name @property {string} link the page to come back to
 * @property {[value: string, text: string][]} conditions a value is "unusual", "any", or < or > and a column
 * @property {(column: string, limit: import('./alert-sql.js').Limit) => string} sqlOf
 * @property {(limit: import('./alert-sql.js').Limit) => string} meaningOf what the threshold is compared with
 * @property {(condition: string, limit: import('./alert-sql.js').Limit) => string} summaryOf what a notification says of it
 * @property {object} [anomalies] @property {boolean} [hasOwnWindow] the limit's minutes do not count
 */

const lastNumber = /(?<=[<>]=?\s*)-?\d[\d.]*(e[-+]?\d+)?(?=\s*$)/;
/** Only so much of the end of a range is read to see whether its events have messages. */
const probedSeconds = 900;

/** Whether the last events of a page's range have messages. @param {URLSearchParams} params */
async function hasMessagesIn(params) {
  const { from, to } = rangeOf(params);
  const range = { bucket: bucketOf(params), from: Math.max(from, to - probedSeconds), to };
  const answer = await probe(piece`SELECT bool_or(${text(messageField)} IS NOT NULL) ${among(range)}`).catch(
    () => null,
  );
  return Boolean(answer) && (answer?.rows[0]?.[0] ?? true);
}

/** @param {URLSearchParams} params @param {number} rows of the page's chart @param {boolean} hasMessages @returns {Offer} */
function offerOfEvents(params, rows, hasMessages) {
  const [bucket, filter] = [bucketOf(params), params.get('q') ?? ''];
  // The only row would fire beside all events, which are the same.
  const by = rows > 1 ? splitOf(params) : (params.get('by') ?? '');
  return {
    name: nameOf(filter, bucket),
    link: address('now', null, { bucket: params.get('bucket'), q: filter, by }),
    conditions: [
      ['unusual', `a rate, an error share, or a duration is unusual${by && `, by ${by}`}`],
      ['>', by ? `a ${by} has more events than` : 'there are more events than'],
      ['<', 'there are fewer events than'],
    ],
    sqlOf: (_, limit) => countAlert({ bucket, filter, by, hasMessages }, limit),
    summaryOf: (condition, limit) =>
      summaryOfEvents(bucket, filter, condition === 'unusual' ? undefined : limit),
    meaningOf: ({ minutes }) => `The number of events in the last ${of(minutes, 'minute')}, not a rate.`,
    anomalies: judgedEvents({ bucket, where: whereOf(filter), by }),
  };
}

/** @param {URLSearchParams} params @param {import('./api.js').Answer | null} answer @returns {Offer} */
function offerOfQuery(params, answer) {
  const sql = params.get('sql') ?? '';
  const having = (/** @type {(value: any) => boolean} */ test) =>
    answer?.columns.filter((name, at) => name !== 'epoch' && answer.rows.some((row) => test(row[at]))) ?? [];
  const strings = having((value) => ['string', 'bigint'].includes(typeof value) && !isTime(value));
  // The node takes only strings as labels. A number or a flag names a row if the query groups by it.
  const keys = answer ? (shapeOf(sql, answer, 0).keys ?? []).map((at) => answer.columns[at]) : [];
  const own = ownBinSecondsOf(sql);
  const bin = answer && binColumnOf(answer, keys, own);
  const others = having((value) => ['number', 'boolean'].includes(typeof value));
  const casts = others.filter((one) => keys.includes(one) && one !== bin);
  const labels = [...new Set([...strings.filter((one) => !isSample(one)), ...casts])];
  const samples = strings.filter(isSample);
  const values = having((value) => typeof value === 'number').filter((one) => !keys.includes(one));
  const limits = values.flatMap(
    (column) =>
      /** @type {[string, string][]} */ ([
        [`>${column}`, `${column} is above`],
        [`<${column}`, `${column} is below`],
      ]),
  );
  return {
    name: '',
    link: address('query', null, { sql }),
    conditions: [...limits, ['any', 'the query returns a row']],
    hasOwnWindow: own > 0,
    sqlOf: (column, limit) => queryAlert({ sql, labels, casts, samples, column }, limit),
    summaryOf: (condition, { above, threshold }) =>
      condition === 'any' ? '' : `${condition.slice(1)} is ${above ? 'above' : 'below'} ${threshold}`,
    meaningOf: ({ above, minutes }) => {
      const time = of(minutes, 'minute');
      let span = '';
      if (own) span = `The value for the last complete bin of ${lasting(own)}.`;
      else if (hasParameter(sql, '$3'))
        span = `The value for the last complete step of ${time}. The chart has steps of ${parametersOf(rangeOf(params), sql)[2]}, so its sums and counts can differ.`;
      else if (hasParameter(sql, '$1'))
        span = `The value for the last ${time}, not for the time range of the page.`;
      const missing = labels.length
        ? `A row of the last ${rememberedHours} hours that is missing`
        : 'An empty result';
      return above ? span : `${span} ${missing} counts as 0.`;
    },
  };
}

/** @param {Offer} offer @param {boolean} mayNotify */
function openAlertDialog(offer, mayNotify) {
  const name = textInput(offer.name, { required: true, maxlength: 64 });
  const condition = choice(offer.conditions, { onchange: update });
  const threshold = textInput('', { type: 'number', step: 'any', oninput: update });
  const minutes = choice(
    [1, 5, 15, 60].map((one) => [String(one), of(one, 'minute')]),
    { onchange: update },
  );
  minutes.value = '5';
  let isQueryTyped = false;
  const query = h('textarea', { rows: 5, spellcheck: 'false', oninput: keepQuery });
  const notice = noticeFields({ for_seconds: 0, resolve_after_seconds: 300, url: '' }, mayNotify);
  let isSummaryTyped = false;
  const summary = textInput('', { oninput: () => (isSummaryTyped = true) });
  const meaning = h('span', {});
  const rows = [
    labelled('Threshold', threshold, meaning),
    labelled('Within', minutes),
    labelled('Query', query, 'Each row is one alert.'),
  ];
  const tried = h('p', { role: 'status' });

  const lacksThreshold = () => threshold.required && !threshold.disabled && threshold.value === '';

  /** These controls would write the query anew. The threshold changes only its last number. */
  function keepQuery() {
    isQueryTyped = condition.disabled = minutes.disabled = query.value !== '';
    const typed = lastNumber.exec(query.value)?.[0];
    threshold.disabled = isQueryTyped && typed === undefined;
    threshold.value = typed ?? threshold.value;
  }

  function update() {
    const { value } = condition;
    threshold.required = /^[<>]/.test(value);
    rows.forEach((row, at) => (row.hidden = at === 0 ? !threshold.required : value === 'unusual'));
    rows[1].hidden ||= Boolean(offer.hasOwnWindow);
    const limit = {
      above: value[0] === '>',
      threshold: exactNumber(threshold.value),
      minutes: Number(minutes.value),
    };
    if (!isQueryTyped)
      query.value = lacksThreshold() ? '' : offer.sqlOf(threshold.required ? value.slice(1) : '', limit);
    else if (!lacksThreshold()) query.value = query.value.replace(lastNumber, String(limit.threshold));
    if (!isSummaryTyped) summary.value = lacksThreshold() ? '' : offer.summaryOf(value, limit);
    patch(meaning, offer.meaningOf(limit));
    patch(tried);
  }
  const definition = () => ({
    ...(condition.value === 'unusual' ? { anomalies: offer.anomalies } : { sql: query.value }),
    ...notice.read(),
    summary: summary.value,
    link: alertLink(location.origin + location.pathname, name.value.trim(), offer.link),
  });
  const evaluate = () => post(`${alertPath(name.value.trim() || 'new')}/test`, definition());
  async function test() {
    if (lacksThreshold()) return patch(tried, h('span', { class: 'wrong' }, 'Enter a threshold first.'));
    patch(tried, 'Reading…');
    try {
      const { instances, trouble, warnings } = await evaluate();
      const firing = `It would fire now: ${instances.slice(0, 5).map(instanceText).join('; ')}${instances.length > 5 ? '; …' : '.'}`;
      patch(
        tried,
        inPageWords(trouble) || (instances.length ? firing : 'It would not fire now.'),
        ...warnings.map((/** @type {string} */ one) => ` Warning: ${inPageWords(one)}`),
      );
    } catch (error) {
      patch(tried, h('span', { class: 'wrong' }, messageOf(error)));
    }
  }
  async function submit() {
    const { trouble } = condition.value === 'unusual' ? { trouble: '' } : await evaluate();
    if (trouble) throw new Error(`The alert could not run: ${inPageWords(trouble)}`);
    await send('PUT', alertPath(name.value.trim()), definition());
    location.hash = address('alerts', null, { name: name.value.trim() });
  }
  update();
  openDialog(
    {
      title: 'New alert',
      action: 'Create',
      submit,
      beside: h('button', { type: 'button', onclick: test }, 'Test'),
    },
    labelled('Name', name),
    labelled('Fire when', condition),
    ...rows,
    ...notice.rows,
    labelled('Summary', summary, 'A notification has this text, the values, and a link.'),
    tried,
  );
}

/** @param {() => number} [rows] how many the page's chart has */
export function alertButton(rows = () => 0) {
  async function onclick() {
    const { params } = view();
    const [may, hasMessages] = await Promise.all([mayAlert([bucketOf(params)]), hasMessagesIn(params)]);
    if (may && !hasDialog()) openAlertDialog(offerOfEvents(params, rows(), hasMessages), may.notify);
  }
  return h('button', { onclick }, 'Alert');
}

/** @param {() => Promise<import('./api.js').Answer | null>} answer of the query as it is typed; null: it failed */
export function queryAlertButton(answer) {
  async function onclick() {
    const found = await answer();
    const { params } = view();
    const may =
      found && (await mayAlert(await bucketsOfPanel({ kind: 'query', title: '', params: String(params) })));
    if (may && !hasDialog()) openAlertDialog(offerOfQuery(params, found), may.notify);
  }
  return h('button', { onclick }, 'Alert');
}
