// Makes an alert of what a page shows.

import { countAlert, queryAlert } from './alert-sql.js';
import { alertPath, instanceText } from './alerts.js';
import { messageOf, post, send } from './api.js';
import { splitOf } from './chart-view.js';
import { judgedEvents } from './chart.js';
import { choice, labelled, openDialog, textInput } from './dialog.js';
import { h, patch } from './dom.js';
import { whereOf } from './filter-sql.js';
import { of } from './numbers.js';
import { nameOf } from './saved.js';
import { isTime } from './series.js';
import { address, bucketOf, view } from './view.js';

/** The node takes no longer link. */
const maxLinkBytes = 4096;

/**
 * @typedef {object} Offer what can be watched
 * @property {string} name @property {string} link the page to come back to
 * @property {[value: string, text: string][]} conditions a value is "unusual", "any", or < or > and a column
 * @property {(column: string, limit: import('./alert-sql.js').Limit) => string} sqlOf
 * @property {object} [anomalies]
 */

/** @param {'chart' | 'search'} kind @param {URLSearchParams} params @returns {Offer} */
function offerOfEvents(kind, params) {
  const [bucket, filter] = [bucketOf(params), params.get('q') ?? ''];
  const by = kind === 'chart' ? splitOf(params) : '';
  return {
    name: nameOf(filter, bucket),
    link: address('now', null, { bucket: params.get('bucket'), q: filter, by }),
    conditions: [
      ['unusual', `a rate, an error share, or a duration is unusual${by && `, by ${by}`}`],
      ['>', by ? `a ${by} has more events than` : 'there are more events than'],
      ['<', 'there are fewer events than'],
    ],
    sqlOf: (_, limit) => countAlert({ bucket, filter, by }, limit),
    anomalies: judgedEvents({ bucket, where: whereOf(filter), by }),
  };
}

/** @param {URLSearchParams} params @param {import('./api.js').Answer | null} answer @returns {Offer} */
function offerOfQuery(params, answer) {
  const sql = params.get('sql') ?? '';
  const having = (/** @type {(value: any) => boolean} */ test) =>
    answer?.columns.filter((name, at) => name !== 'epoch' && answer.rows.some((row) => test(row[at]))) ?? [];
  const labels = having((value) => typeof value === 'string' && !isTime(value));
  const limits = having((value) => typeof value === 'number').flatMap(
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
    sqlOf: (column, limit) => queryAlert({ sql, labels, column }, limit),
  };
}

/** @param {Offer} offer */
function openAlertDialog(offer) {
  const name = textInput(offer.name, { required: true, maxlength: 64 });
  const condition = choice(offer.conditions, { onchange: update });
  const threshold = textInput('', { type: 'number', step: 'any', oninput: update });
  const minutes = choice(
    [1, 5, 15, 60].map((one) => [String(one), of(one, 'minute')]),
    { onchange: update },
  );
  minutes.value = '5';
  const query = h('textarea', { rows: 5, spellcheck: 'false' });
  const lasts = choice([
    ['0', 'at once'],
    ['120', 'after 2 minutes'],
    ['600', 'after 10 minutes'],
  ]);
  const url = textInput('', { type: 'url', placeholder: 'http://alertmanager:9093/api/v2/alerts' });
  const rows = [
    labelled('Threshold', threshold),
    labelled('Within', minutes),
    labelled('Query', query, 'Each row is one alert.'),
  ];
  const tried = h('p', { role: 'status' });

  function update() {
    const { value } = condition;
    threshold.required = /^[<>]/.test(value);
    rows.forEach((row, at) => (row.hidden = at === 0 ? !threshold.required : value === 'unusual'));
    const limit = {
      above: value[0] === '>',
      threshold: Number(threshold.value),
      minutes: Number(minutes.value),
    };
    query.value = offer.sqlOf(threshold.required ? value.slice(1) : '', limit);
    patch(tried);
  }
  const definition = () => ({
    ...(condition.value === 'unusual' ? { anomalies: offer.anomalies } : { sql: query.value }),
    for_seconds: Number(lasts.value),
    url: url.value.trim(),
    link: offer.link.length <= maxLinkBytes ? offer.link : '',
  });
  async function test() {
    patch(tried, 'Reading…');
    try {
      const { instances, trouble, warnings } = await post(
        `${alertPath(name.value.trim() || 'new')}/test`,
        definition(),
      );
      const firing = `It would fire now: ${instances.slice(0, 5).map(instanceText).join('; ')}${instances.length > 5 ? '; …' : '.'}`;
      patch(
        tried,
        trouble || (instances.length ? firing : 'It would not fire now.'),
        ...warnings.map((/** @type {string} */ one) => ` Warning: ${one}`),
      );
    } catch (error) {
      patch(tried, h('span', { class: 'wrong' }, messageOf(error)));
    }
  }
  async function submit() {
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
    labelled('Fire', lasts),
    labelled(
      'Send to',
      url,
      'Alertmanager or a webhook; this needs an admin. Without it, the alert shows only here.',
    ),
    tried,
  );
}

/** @param {'chart' | 'search'} kind */
export const alertButton = (kind) =>
  h('button', { onclick: () => openAlertDialog(offerOfEvents(kind, view().params)) }, 'Alert');

/** @param {() => Promise<import('./api.js').Answer | null>} answer of the query as it is typed; null: it failed */
export const queryAlertButton = (answer) =>
  h(
    'button',
    {
      onclick: async () => {
        const found = await answer();
        if (found) openAlertDialog(offerOfQuery(view().params, found));
      },
    },
    'Alert',
  );
