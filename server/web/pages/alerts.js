// Which alerts fire, and for one of them the way to its cause: its events, and what else changed at that time.

import { chartOfLink, leadOf } from '../lib/alert-sql.js';
import {
  activeOf,
  alertAddress,
  alertPath,
  alertsTable,
  changeOf,
  instanceText,
  listAlerts,
  stateOf,
  troubleOf,
  warningsOf,
} from '../lib/alerts.js';
import { call, every, messageOf, reach } from '../lib/api.js';
import { confirmRemoval } from '../lib/dialog.js';
import { h, patch } from '../lib/dom.js';
import { lasting, of } from '../lib/numbers.js';
import { chartPanel } from '../lib/panels.js';
import { head, instead, table } from '../lib/table.js';
import { now, when } from '../lib/time.js';
import { address } from '../lib/view.js';
import { warningList } from '../lib/warnings.js';

export const title = 'Alerts';
export const untimed = true;
const refreshSeconds = 3;
const mostInstances = 20;
/** How much time on each side of an earlier change its link shows. */
const aroundSeconds = 900;
/** The ranges of the charts, of which the first is taken that shows some time before the alert. */
const spans = /** @type {const} */ ([
  ['-15m', 900],
  ['-1h', 3600],
  ['-6h', 21600],
  ['-1d', 86400],
  ['-7d', 604800],
]);

/** @typedef {import('../lib/alerts.js').Instance} Instance */

/** @param {HTMLElement} main @param {URLSearchParams} params */
export function open(main, params) {
  const headline = h('h1', { class: 'headline' }, 'Reading…');
  main.replaceChildren(headline);
  const name = params.get('name');
  const { read, close } = name ? alertView(main, headline, params, name) : listView(main, headline);
  const end = every(refreshSeconds, read, (error) => {
    main.classList.toggle('stale', Boolean(error));
    if (error) patch(headline, messageOf(error));
  });
  return () => {
    end();
    close();
  };
}

/** @param {HTMLElement} main @param {HTMLElement} headline */
function listView(main, headline) {
  const body = main.appendChild(h('div', {}));
  /** @param {AbortSignal} signal */
  async function read(signal) {
    const alerts = await listAlerts(signal);
    patch(headline, summaryOf(alerts));
    patch(
      body,
      alerts.length
        ? alertsTable(alerts)
        : h(
            'p',
            { class: 'more' },
            'Choose Alert on Now, Search, or Query, or run ',
            h('code', {}, 'carillon alert create'),
            '.',
          ),
    );
  }
  return { read, close: () => {} };
}

/** @param {any[]} alerts the most urgent first */
function summaryOf(alerts) {
  if (alerts.length === 0) return 'There are no alerts.';
  const firing = alerts.filter((one) => stateOf(one) === 'firing');
  const named = (/** @type {any} */ one) => h('mark', {}, h('a', { href: alertAddress(one) }, one.name));
  if (firing.length)
    return [
      named(firing[0]),
      ' fires.',
      firing.length > 1 &&
        h('small', {}, ` So ${firing.length > 2 ? 'do' : 'does'} ${of(firing.length - 1, 'other')}.`),
    ];
  const blind = alerts.find((one) => stateOf(one) === 'failing' || stateOf(one) === 'unknown');
  if (blind)
    return [named(blind), stateOf(blind) === 'failing' ? ' cannot be checked.' : ' has no known state.'];
  const warned = alerts.find((one) => warningsOf(one).length > 0);
  return warned ? ['No alert fires, but ', named(warned), ' has a warning.'] : 'No alert fires.';
}

/** @param {Instance} instance */
const keyOf = ({ labels }) => JSON.stringify(labels);

/** @param {HTMLElement} main @param {HTMLElement} headline @param {URLSearchParams} params @param {string} name */
function alertView(main, headline, params, name) {
  const [top, charts, bottom] = [h('div', { class: 'more' }), h('div', { class: 'cause' }), h('div', {})];
  const warnings = warningList();
  main.append(warnings.element, top, charts, bottom);
  /** @type {(() => void)[]} */
  let ends = [];
  /** @type {string | null} */
  let chartsFor = null;
  /** @type {{name: string, bucket: string}[] | null} */
  let views = null;
  const close = () => ends.forEach((end) => end());

  /** @param {AbortSignal} signal */
  async function read(signal) {
    const alert = await call(`${alertPath(name)}?status=1`, { signal });
    // A view has no events: the charts show those of its bucket.
    views ??= (await call('v1/views', { signal }).catch(() => ({ views: [] }))).views;
    alert.buckets = alert.buckets.map(
      (/** @type {string} */ one) => views?.find((view) => view.name === one)?.bucket ?? one,
    );
    const active = activeOf(alert);
    const chosen = active.find((one) => keyOf(one) === params.get('labels')) ?? active[0];
    patch(headline, stateSentence(alert, chosen));
    warnings.show(warningsOf(alert));
    patch(
      top,
      h('p', {}, alert.summary),
      h('p', { class: 'wrong' }, troubleOf(alert)),

      lookLink(alert.link),
    );
    // When the alert ends, its charts stay.
    if (chartsFor === null || (chosen && keyOf(chosen) !== chartsFor)) {
      close();
      const panels = causePanels(alert, chosen);
      charts.replaceChildren(...panels.map(({ element }) => element));
      ends = panels.map((panel) => panel.close);
      chartsFor = chosen ? keyOf(chosen) : '';
    }
    patch(
      bottom,
      h('div', {}, active.length > 1 && instancesOf(alert, active, chosen)),
      definitionOf(alert),
      historyOf(alert),
    );
  }
  return { read, close };
}

/** @param {any} alert @param {Instance | undefined} instance */
function stateSentence(alert, instance) {
  if (!instance) {
    const rest =
      { ok: 'does not fire', failing: 'cannot be checked' }[stateOf(alert)] ?? 'has no known state';
    return `${alert.name} ${rest}.`;
  }
  const state = instance.state === 'firing' ? 'fires' : 'is pending';
  const since = changeOf(instance) ? '' : ` since ${when(instance.active_at)}`;
  const text = instanceText(instance);
  return [h('mark', {}, alert.name), ` ${state}${since}${text && ': '}`, h('bdi', {}, text), '.'];
}

/** Whoever creates an alert chooses its link. @param {string} link */
function lookLink(link) {
  const chart = chartOfLink(link);
  if (chart) return h('a', { href: chart }, 'Open the chart it was made from');
  if (link.startsWith('#/')) return h('a', { href: link }, link);
  return /^https?:\/\//.test(link) ? h('a', { href: link, rel: 'noreferrer' }, link) : null;
}

/** @param {any} alert @param {Instance | undefined} instance */
function causePanels(alert, instance) {
  const { bucket, filter, segment } = leadOf(alert, instance?.labels ?? {});
  const age = instance ? now() - (changeOf(instance)?.start ?? instance.active_at) : 0;
  const [from] = spans.find(([, seconds]) => seconds > 1.5 * age + 120) ?? spans[spans.length - 1];
  const panel = (/** @type {string} */ text, /** @type {string} */ q) =>
    chartPanel(text, new URLSearchParams({ ...(bucket === 'events' ? {} : { bucket }), from, q }));
  const own = filter === segment ? [] : [panel(`Events with ${filter}`, filter)];
  if (!instance) return own;
  return [...own, panel(segment ? `What changed for ${segment}` : 'What changed in all events', segment)];
}

/** @param {any} alert @param {Instance[]} active @param {Instance} chosen */
const instancesOf = (alert, active, chosen) =>
  table(
    'Rows of this alert',
    head(['row', 'state', 'since'], []),
    active.slice(0, mostInstances).map((one) => {
      const href = address('alerts', null, { name: alert.name, labels: keyOf(one) });
      return h(
        'tr',
        {},
        h(
          'th',
          { scope: 'row' },
          h('a', { href, 'aria-current': one === chosen && 'true' }, instanceText(one) || 'the row'),
        ),
        h('td', { class: `state-${one.state}` }, one.state),
        h('td', {}, when(one.active_at)),
      );
    }),
    active.length > mostInstances
      ? `${active.length - mostInstances} more: carillon alert show ${alert.name}`
      : undefined,
  );

/** @param {any} alert */
function definitionOf(alert) {
  const { anomalies } = alert;
  const remove = async () => {
    await reach(alertPath(alert.name), { method: 'DELETE' });
    location.hash = address('alerts', null);
  };
  const watched = anomalies && [
    `Anomalies in ${anomalies.bucket}`,
    anomalies.where && `where ${anomalies.where}`,
    anomalies.by && `by ${anomalies.by}`,
  ];
  return h(
    'section',
    { class: 'listing definition' },
    h('h2', {}, 'Definition'),
    h('pre', {}, watched ? watched.filter(Boolean).join('\n') : alert.sql),
    h(
      'p',
      {},
      `It is checked every ${lasting(alert.every_seconds)}, fires ${alert.for_seconds ? `after ${lasting(alert.for_seconds)}` : 'at once'}, `,
      alert.url ? `and is sent to ${alert.url}.` : 'and is sent nowhere.',
    ),
    h(
      'p',
      { class: 'actions' },
      !anomalies && h('a', { href: address('query', null, { sql: alert.sql }) }, 'Open in Query'),
      h(
        'button',
        { class: 'small', onclick: () => confirmRemoval(`the alert ${alert.name}`, remove) },
        'Remove',
      ),
    ),
  );
}

/** Each change leads to the events of its time. @param {any} alert */
function historyOf(alert) {
  const changes = /** @type {Instance[]} */ (alert.status?.changes ?? []).toReversed();
  if (changes.length === 0) return instead('History', 'No change of its state is known.');
  /** @param {Instance} change */
  const rowOf = (change) => {
    const time = change.resolved_at || change.fired_at || change.active_at;
    const { bucket, filter, segment } = leadOf(alert, change.labels);
    const href = address('now', null, {
      bucket,
      q: segment || filter,
      from: change.active_at - aroundSeconds,
      to: time + aroundSeconds,
    });
    return h(
      'tr',
      {},
      h('td', {}, h('a', { href }, when(time))),
      h('td', {}, change.state),
      h('td', { class: 'long' }, instanceText(change)),
    );
  };
  return table('History', head(['time', 'state', 'row'], []), changes.map(rowOf));
}
