// Which alerts fire, and for one of them the way to its cause: its events, and what else changed at that time.

import { alertActions } from '../lib/alert-actions.js';
import { chartOfLink, leadOf, presentChartOf } from '../lib/alert-sql.js';
import { valuePanel } from '../lib/alert-value.js';
import {
  activeOf,
  alertAddress,
  alertPath,
  alertsTable,
  changedAt,
  changeOf,
  instanceText,
  isMuted,
  isOwnFailure,
  listAlerts,
  shownSummary,
  stateOf,
  textBesideChart,
  troubleOf,
  warningsOf,
  withoutResult,
} from '../lib/alerts.js';
import { call, every, messageOf } from '../lib/api.js';
import { report } from '../lib/banner.js';
import { h, patch } from '../lib/dom.js';
import { lasting, of } from '../lib/numbers.js';
import { chartPanel, panelFrame } from '../lib/panels.js';
import { expression } from '../lib/sql.js';
import { head, instead, table } from '../lib/table.js';
import { minute, now, when } from '../lib/time.js';
import { address } from '../lib/view.js';

export const title = 'Alerts';
export const untimed = true;
const refreshSeconds = 3;
const mostInstances = 20;
/** How much time on each side of an earlier change its link shows. */
const aroundSeconds = 900;
/** The ranges of the charts in minutes, of which the first is taken that shows some time before the alert. */
const spans = [30, 60, 120, 180, 360, 720, 1440, 2880, 10080];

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
      'The alert ',
      named(firing[0]),
      isMuted(firing[0]) ? ' (muted)' : '',
      firing.length > 1 ? ` and ${of(firing.length - 1, 'other')} are firing.` : ' is firing.',
    ];
  const blind = alerts.find((one) => stateOf(one) === 'failing' || stateOf(one) === 'unknown');
  if (blind) return ['The alert ', named(blind), ` ${withoutResult(blind)}.`];
  const warned = alerts.find((one) => warningsOf(one).length > 0);
  return warned ? ['No alert is firing, but ', named(warned), ' has a warning.'] : 'No alert is firing.';
}

/** @param {Instance} instance */
const keyOf = ({ labels }) => JSON.stringify(labels);

/** @param {HTMLElement} main @param {HTMLElement} headline @param {URLSearchParams} params @param {string} name */
function alertView(main, headline, params, name) {
  const [top, charts, bottom] = [h('div', { class: 'more' }), h('div', { class: 'cause' }), h('div', {})];
  main.append(top, charts, bottom);
  /** @type {(() => void)[]} */
  let ends = [];
  /** @type {string | null} */
  let chartsFor = null;
  /** As it was last read. @type {any} */
  let alert = null;
  /** @type {{name: string, bucket: string}[] | null} */
  let views = null;
  const close = () => ends.forEach((end) => end());

  /** @param {AbortSignal} signal */
  async function read(signal) {
    views ??= (await call('v1/views', { signal }).catch(() => ({ views: [] }))).views;
    alert = await call(`${alertPath(name)}?status=1`, { signal });
    // A view has no events: the charts show those of its bucket.
    alert.readsView = views?.some((view) => alert.buckets.includes(view.name));
    alert.buckets = alert.buckets.map(
      (/** @type {string} */ one) => views?.find((view) => view.name === one)?.bucket ?? one,
    );
    const active = activeOf(alert);
    const chosen = active.find((one) => keyOf(one) === params.get('labels')) ?? active[0];
    patch(headline, stateSentence(alert, chosen));
    report(signal, { warnings: warningsOf(alert) });
    patch(
      top,
      h('p', {}, shownSummary(alert)),
      h('p', { class: 'wrong' }, troubleOf(alert)),
      h(
        'p',
        { class: 'actions' },
        linksOf(alert, chosen),
        h('span', { class: 'actions' }, alertActions(alert)),
      ),
    );
    // When the alert ends, its charts stay, unless somebody has changed its query.
    const shows = `${alert.id} ${chosen ? keyOf(chosen) : ''}`;
    if (!chartsFor?.startsWith(shows)) {
      close();
      const panels = [ownPanel(() => alert, chosen), ...causePanels(() => alert, chosen)];
      charts.replaceChildren(...panels.map(({ element }) => element));
      ends = panels.map((panel) => panel.close);
      chartsFor = shows;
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
  const muted = isMuted(alert) && h('small', {}, ` It is muted until ${when(alert.muted_until, minute)}.`);
  if (!instance) {
    const rest = stateOf(alert) === 'ok' ? 'is not firing' : withoutResult(alert);
    return [`The alert ${alert.name} ${rest}.`, muted];
  }
  // The chart of a change has its time.
  const state = changeOf(instance)
    ? `is ${instance.state}`
    : `has been ${instance.state} since ${when(changedAt(instance))}`;
  const text = textBesideChart(instance);
  const others = activeOf(alert).length - 1;
  const more = others > 0 && h('small', {}, ` The table below has ${of(others, 'more row')}.`);
  return [
    'The alert ',
    h('mark', {}, alert.name),
    ` ${state}${text && ': '}`,
    h('bdi', {}, text),
    '.',
    more,
    muted,
  ];
}

/** @param {any} alert @param {Instance | undefined} instance */
function linksOf(alert, instance) {
  // Several rows are compared together, so that what they share shows.
  const { bucket, filter } = leadOf(alert, instance && activeOf(alert).length === 1 ? instance.labels : {});
  const params = paramsOf(bucket, minutesOf(alert), filter);
  return [
    instance && filter && h('a', { href: address('now', params) }, 'What differs'),
    filter && h('a', { href: address('search', params) }, 'Open in Search'),
    !alert.anomalies && h('a', { href: address('query', null, { sql: alert.sql }) }, 'Open in Query'),
    lookLink(alert),
  ].filter(Boolean);
}

/** Whoever creates an alert chooses its link. @param {any} alert */
function lookLink(alert) {
  const [{ link }, chart] = [alert, presentChartOf(alert)];
  if (chartOfLink(link)) return chart && h('a', { href: chart }, 'Open the original chart');
  if (link.startsWith('#/')) return h('a', { href: link }, link);
  return /^https?:\/\//.test(link) ? h('a', { href: link, rel: 'noreferrer' }, link) : null;
}

/** The rows that are firing, and those that have been within the last day. @param {any} alert @returns {Instance[]} */
const firedOf = (alert) =>
  [
    ...activeOf(alert),
    .../** @type {Instance[]} */ (alert.status?.changes ?? []).filter(
      (one) => one.resolved_at > now() - 86400,
    ),
  ].filter((one) => one.fired_at && !isOwnFailure(one.labels));

/** The range of the charts. @param {any} alert */
function minutesOf(alert) {
  const rows = activeOf(alert).length ? activeOf(alert) : firedOf(alert).slice(-1);
  const age = now() - Math.min(now(), ...rows.map((one) => changeOf(one)?.start ?? one.active_at));
  return spans.find((minutes) => minutes * 60 > 1.5 * age + 120) ?? spans[spans.length - 1];
}

/** The times in which some row was firing. @param {any} alert */
function firingTimes(alert) {
  /** @type {{time: number, until: number, text: string}[]} */
  const times = [];
  for (const { fired_at: time, resolved_at: end } of firedOf(alert).sort((a, b) => a.fired_at - b.fired_at)) {
    const [last, until] = [times.at(-1), end || now()];
    if (last && time <= last.until) last.until = Math.max(last.until, until);
    else times.push({ time, until, text: `fired ${minute(time)}` });
  }
  return times;
}

/** @param {string} bucket @param {number} minutes @param {string} q @param {string} [by] */
const paramsOf = (bucket, minutes, q, by) =>
  new URLSearchParams({
    ...(bucket === 'events' ? {} : { bucket }),
    from: `-${minutes}m`,
    q,
    ...(by && { by }),
  });

/** What the alert itself watches. @param {() => any} latest the alert @param {Instance | undefined} instance */
function ownPanel(latest, instance) {
  const alert = latest();
  const moments = () => firingTimes(latest());
  if (alert.anomalies) {
    const { bucket, where, by, errors, duration } = alert.anomalies;
    const lead = leadOf(alert, {});
    const source = {
      bucket,
      where: where ? [expression(where)] : [],
      by: by && expression(by),
      measures: { errors, duration },
    };
    return chartPanel('The events of the alert', paramsOf(bucket, minutesOf(alert), lead.filter, lead.by), {
      source,
      moments,
    });
  }
  if (alert.readsView) {
    const { element, says } = panelFrame('value', 'The value of the alert');
    patch(says, 'The value is not drawn, because a view cannot be read as of an earlier time.');
    return { element, close: () => {} };
  }
  return valuePanel(alert, () => ({
    span: minutesOf(latest()) * 60,
    labels: [...(instance ? [instance] : []), ...activeOf(latest()), ...firedOf(latest())].map(
      ({ labels }) => labels,
    ),
    moments: moments(),
  }));
}

/** The events of a row, and all events with its labels. @param {() => any} latest the alert @param {Instance | undefined} instance */
function causePanels(latest, instance) {
  if (!instance) return [];
  const alert = latest();
  const { bucket, filter, segment } = leadOf(alert, instance.labels);
  /** @param {string} title @param {string} q */
  const panel = (title, q) =>
    chartPanel(title, paramsOf(bucket, minutesOf(alert), q), {
      moments: () => firingTimes(latest()),
      // A single row would only repeat the chart of an alert on anomalies.
      leastRows: alert.anomalies ? 2 : 0,
    });
  return [
    ...(!alert.anomalies && filter !== segment ? [panel(`The events that match ${filter}`, filter)] : []),
    ...(segment ? [panel(`What changed for ${segment}`, segment)] : []),
    // The chart of an alert on anomalies has these events already.
    ...(filter || alert.anomalies ? [] : [panel('What changed in all events', '')]),
  ];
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
        h('td', {}, when(changedAt(one))),
      );
    }),
    active.length > mostInstances
      ? `${active.length - mostInstances} more: carillon alert show ${alert.name}`
      : undefined,
  );

/** @param {any} alert */
function definitionOf(alert) {
  const { anomalies } = alert;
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
      `The alert is evaluated every ${lasting(alert.every_seconds)}, fires ${alert.for_seconds ? `after ${lasting(alert.for_seconds)}` : 'at once'}, `,
      `resolves ${alert.resolve_after_seconds ? `after ${lasting(alert.resolve_after_seconds)}` : 'at once'}, `,
      `and notifies ${alert.url ? [alert.url, ...alert.more_urls].join(', ') : 'nobody'}.`,
    ),
  );
}

/** Each change leads to the events of its time. @param {any} alert */
function historyOf(alert) {
  const changes = /** @type {Instance[]} */ (alert.status?.changes ?? []).toReversed();
  if (changes.length === 0) return instead('History', 'The state of the alert has not changed yet.');
  /** @param {Instance} change */
  const rowOf = (change) => {
    const time = changedAt(change);
    const isPast =
      change.state === 'resolved' && !changeOf(change) && Object.values(change.values).some(Boolean);
    const { bucket, filter } = leadOf(alert, change.labels);
    const href = address('now', null, {
      bucket,
      q: filter,
      from: change.active_at - aroundSeconds,
      to: time + aroundSeconds,
    });
    return h(
      'tr',
      {},
      h('td', {}, h('a', { href }, when(time))),
      h('td', {}, change.state),
      h('td', { class: 'long' }, isPast && 'last fired with ', instanceText(change)),
    );
  };
  return table('History', head(['time', 'state', 'row'], []), changes.map(rowOf));
}
