// The node's alerts, and their states in words and in a table.

import { call } from './api.js';
import { h } from './dom.js';
import { isLargeInteger } from './json.js';
import { outageRank, told } from './news.js';
import { lasting, withUnit } from './numbers.js';
import { head, number, table } from './table.js';
import { now, when } from './time.js';
import { exceptionOf } from './traces.js';
import { address } from './view.js';
import { inPageWords } from './warnings.js';

/** @typedef {{labels: Record<string, string>, values: Record<string, string>, state: string, active_at: number, fired_at: number, resolved_at: number, last_seen_at?: number}} Instance */

/** The most urgent first. */
const states = ['firing', 'failing', 'unknown', 'pending', 'ok'];

/** @param {string} name */
export const alertPath = (name) => `v1/alerts/${encodeURIComponent(name)}`;
/** @param {{name: string}} alert */
export const alertAddress = ({ name }) => address('alerts', null, { name });
/** @param {any} alert @returns {string} */
export const stateOf = (alert) => alert.status?.state ?? 'unknown';

/** @param {any} alert */
export const isMuted = (alert) => alert.muted_until > now();
/** When a row entered its state. @param {Instance} instance */
export const changedAt = (instance) => instance.resolved_at || instance.fired_at || instance.active_at;

/** The most urgent first. @param {AbortSignal} signal @returns {Promise<any[]>} */
export async function listAlerts(signal) {
  const { alerts } = await call('v1/alerts?status=1', { signal });
  const rankOf = (/** @type {any} */ alert) => outageRank(activeOf(alert).map(changeOf)[0] ?? null);
  return /** @type {any[]} */ (alerts).sort(
    (a, b) => states.indexOf(stateOf(a)) - states.indexOf(stateOf(b)) || rankOf(a) - rankOf(b),
  );
}

/** An alert that cannot be evaluated raises one more instance. @param {Instance['labels']} labels */
export const isOwnFailure = (labels) => 'alertname' in labels;

/** Those that fire or are about to: outages first, and then the oldest. @param {any} alert @returns {Instance[]} */
export const activeOf = (alert) =>
  /** @type {Instance[]} */ (alert.status?.instances ?? [])
    .filter(({ labels }) => !isOwnFailure(labels))
    .sort(
      (a, b) =>
        Number(b.state === 'firing') - Number(a.state === 'firing') ||
        Number(Boolean(a.last_seen_at)) - Number(Boolean(b.last_seen_at)) ||
        outageRank(changeOf(a)) - outageRank(changeOf(b)) ||
        a.active_at - b.active_at,
    );

/** The change that an instance of an anomaly alert reports. @param {Pick<Instance, 'labels' | 'values'>} instance @returns {import('./news.js').Change | null} */
export function changeOf({ labels, values }) {
  const start = Number(values.start);
  if (!['count', 'errors', 'duration'].includes(labels.measure) || !labels.kind || !start) return null;
  const { series = null, measure } = /** @type {any} */ (labels);
  const [usual, level] = [Number(values.usual), Number(values.level)];
  const kind = labels.kind === 'up' ? (usual ? 'up' : 'new') : level ? 'down' : 'silent';
  return { series, measure, kind, start, end: null, usual, level, unit: values.unit };
}

/** Whether a column is a value of an alert's row, although it is a string. @param {string} name */
export const isSample = (name) => /^sample(_|$)/.test(name);

/** "country BR, share 17%" @param {Pick<Instance, 'labels' | 'values' | 'last_seen_at'>} instance */
export function instanceText(instance) {
  if (isOwnFailure(instance.labels)) return `cannot be evaluated: ${instance.values.error}`;
  const change = changeOf(instance);
  const worse = instance.labels.worse ? ', worse than at first' : '';
  // A row that has recovered fires until its --resolve-after has passed.
  if (change)
    return told({ ...change, end: instance.last_seen_at || null }, 1)
      .join('')
      .replace(/\.$/, worse);
  const shown = Object.entries(instance.values).filter(([, value]) => value !== '');
  const values = shown.map(([name, value]) => [
    name,
    isSample(name)
      ? exceptionOf(value) || value
      : value && Number.isFinite(Number(value)) && !isLargeInteger(value)
        ? withUnit(name, Number(value))
        : value,
  ]);
  return [...Object.entries(instance.labels), ...values].map((pair) => pair.join(' ')).join(', ');
}

/** As `instanceText`, beside a chart that has the newer figures of a change. @param {Instance} instance */
export function textBesideChart(instance) {
  const change = changeOf(instance);
  if (!change || instance.last_seen_at || change.kind === 'silent') return instanceText(instance);
  const what = {
    errors: 'has more errors',
    duration: 'is slower',
    count: `has ${change.level > change.usual ? 'more' : 'fewer'} events`,
  }[change.measure];
  return `${told(change, 1)[0]} ${what} than at its baseline`;
}

/** The summary as a chat shows it: text in backticks is code. @param {{summary: string}} alert */
export const shownSummary = ({ summary }) =>
  summary.split(/`([^`]+)`/).map((part, at) => (at % 2 ? h('code', {}, part) : part));

/** It was just created, or has got another query. @param {any} alert */
export const awaitsEvaluation = ({ status }) => status?.trouble === 'the alert has not been evaluated yet';

/** The end of a sentence about an alert without a result. @param {any} alert */
export function withoutResult(alert) {
  if (awaitsEvaluation(alert)) return 'waits for its first evaluation';
  return stateOf(alert) === 'failing' ? 'cannot be evaluated' : 'has not been evaluated recently';
}

/** What keeps an alert from working. @param {any} alert @returns {string} */
export function troubleOf(alert) {
  const { trouble, delivery_trouble: delivery } = alert.status ?? {};
  return awaitsEvaluation(alert) ? '' : inPageWords(trouble || (delivery ? `not delivered: ${delivery}` : ''));
}

/** Why the state of an alert may be wrong. @param {any} alert @returns {string[]} */
export const warningsOf = (alert) => alert.status?.warnings ?? [];

/** @param {any[]} alerts */
export const alertsTable = (alerts) =>
  table(
    'Alerts',
    head(['alert', 'state'], ['since', 'evaluated'], ['rows']),
    alerts.map((alert) => {
      const active = activeOf(alert);
      const { evaluated_at: checked = 0 } = alert.status ?? {};
      const rows =
        active.slice(0, 3).map(instanceText).join('; ') +
        (active.length > 3 ? `; ${active.length - 3} more` : '');
      return h(
        'tr',
        {},
        h('th', { scope: 'row' }, h('a', { href: alertAddress(alert) }, alert.name)),
        h('td', { class: `state-${stateOf(alert)}` }, stateOf(alert), isMuted(alert) && ', muted'),
        number(active.length ? when(changedAt(active[0])) : '–'),
        number(checked ? `${lasting(Math.round(Math.max(0, now() - checked)))} ago` : 'not yet'),
        h(
          'td',
          { class: 'long' },
          rows,
          ' ',
          h('span', { class: 'wrong' }, troubleOf(alert)),
          warningsOf(alert).map((one) => h('p', { class: 'warning' }, `Warning: ${inPageWords(one)}`)),
        ),
      );
    }),
  );
