// The buttons that edit, mute, and remove an alert.

import { followingSummary } from './alert-sql.js';
import { alertPath, isMuted } from './alerts.js';
import { call, post, Refusal, send } from './api.js';
import { readBuckets } from './buckets.js';
import {
  choice,
  confirmRemoval,
  hasDialog,
  labelled,
  openDialog,
  setDialogAside,
  textInput,
} from './dialog.js';
import { h } from './dom.js';
import { lasting } from './numbers.js';
import { currentSession } from './session.js';
import { address, refresh } from './view.js';

/** A menu of times that also has the present one. @param {number[]} offered seconds @param {number} chosen @param {string} [word] before each */
function secondsChoice(offered, chosen, word = 'after') {
  const all = [...new Set([...offered, chosen])].sort((a, b) => a - b);
  const menu = choice(all.map((one) => [String(one), one ? `${word} ${lasting(one)}` : 'at once']));
  menu.value = String(chosen);
  return menu;
}

/**
 * Whether the user may manage alerts on these buckets, and name their receivers. If not, a dialog says so. In case
 * of doubt, the node decides later.
 * @param {string[]} buckets @returns {Promise<{notify: boolean} | null>}
 */
export async function mayAlert(buckets) {
  const found = await readBuckets().catch(() => null);
  if (!found || found.admin.includes('*')) return { notify: true };
  const { admin, views } = found;
  // The permission on the bucket of all alerts covers each.
  if (admin.includes('alert-rules')) return { notify: true };
  const lacking = buckets.filter((one) => !admin.includes(one) && !(views.has(one) && admin.length));
  if (lacking.length === 0) return { notify: false };
  openDialog(
    { title: 'You may not create or change this alert' },
    h('p', {}, `That needs the permission admin on ${lacking.join(' and ')}. An admin can grant it:`),
    h(
      'code',
      {},
      `carillon user grant ${currentSession()?.user} ${lacking.map((one) => `--admin ${one}`).join(' ')}`,
    ),
  );
  return null;
}

/** When an alert fires, when it ends, and who hears of it. @param {{for_seconds: number, resolve_after_seconds: number, url: string}} alert */
export function noticeFields(alert, mayNotify = true) {
  const fires = secondsChoice([0, 120, 600], alert.for_seconds);
  const resolves = secondsChoice([0, 120, 300, 900], alert.resolve_after_seconds);
  const placeholder = 'http://alertmanager:9093/api/v2/alerts';
  const url = textInput(alert.url, { type: 'url', placeholder, disabled: !mayNotify });
  return {
    rows: [
      labelled('Fire', fires),
      labelled('Resolve', resolves, 'A row ends when it has been normal for this time.'),
      labelled(
        'Send to',
        url,
        mayNotify
          ? 'The URL of Alertmanager or a webhook. Without one, nobody is notified.'
          : `Only an admin of all buckets can set a receiver${alert.url ? ', or change the query that it hears of' : ''}.`,
      ),
    ],
    read: () => ({
      for_seconds: Number(fires.value),
      resolve_after_seconds: Number(resolves.value),
      url: url.value.trim(),
    }),
  };
}

const changedMeanwhile =
  'Another user has changed this alert. The form has their version now, and what you have typed. Check it, and save again.';

/** @param {any} alert @param {boolean} mayNotify @param {string} [error] */
function openEditDialog(alert, mayNotify, error) {
  const { anomalies } = alert;
  const query = h('textarea', { rows: 7, spellcheck: 'false', required: true, oninput: follow });
  query.value = alert.sql;
  const where = textInput(anomalies?.where ?? '', { oninput: follow });
  const by = textInput(anomalies?.by ?? '');
  const every = secondsChoice([10, 30, 60, 300], alert.every_seconds, 'every');
  const delay = textInput(String(alert.delay_seconds), { type: 'number', min: 0, required: true });
  let isSummaryTyped = false;
  const summary = textInput(alert.summary, { oninput: () => (isSummaryTyped = true) });
  const notice = noticeFields(alert, mayNotify);
  const watched = () =>
    anomalies
      ? { anomalies: { ...anomalies, where: where.value.trim(), by: by.value.trim() } }
      : { sql: query.value, delay_seconds: Number(delay.value) };
  function follow() {
    if (!isSummaryTyped) summary.value = followingSummary(alert, { ...alert, ...watched() });
  }

  async function submit() {
    const { url } = notice.read();
    try {
      await send('PUT', alertPath(alert.name), {
        ...watched(),
        ...notice.read(),
        // Another receiver may take another format.
        format: url === alert.url || (url && alert.more_urls.length) ? alert.format : '',
        more_urls: url ? alert.more_urls : [],
        every_seconds: Number(every.value),
        summary: summary.value,
        link: alert.link,
        version: alert.version,
      });
    } catch (error) {
      if (!(error instanceof Refusal && error.code === 'ABORTED')) throw error;
      const present = await call(alertPath(alert.name)).catch((error) => {
        throw error.status === 404 ? new Error('Another user has removed this alert.') : error;
      });
      setDialogAside();
      return openEditDialog(present, mayNotify, changedMeanwhile);
    }
    refresh();
  }
  openDialog(
    { title: `Edit the alert ${alert.name}`, action: 'Save', submit, error },
    ...(anomalies
      ? [
          labelled('Events', where, 'A condition in SQL.'),
          labelled('Rows by', by, 'A field or an expression.'),
        ]
      : [
          labelled('Query', query),
          labelled('Delay', delay, 'The seconds that an evaluation waits for late events.'),
        ]),
    labelled('Evaluate', every),
    ...notice.rows,
    labelled('Summary', summary),
    h('p', { class: 'none' }, 'If you change the query or the receiver, the firing rows are resolved.'),
  );
}

/** @param {any} alert */
function openMuteDialog(alert) {
  const time = secondsChoice([900, 3600, 4 * 3600, 86400, 7 * 86400], 3600, 'for');
  if (isMuted(alert)) time.prepend(h('option', { value: '0', selected: true }, 'end the mute'));
  async function submit() {
    await post(`${alertPath(alert.name)}/mute`, { seconds: Number(time.value) });
    refresh();
  }
  openDialog(
    { title: `Mute the alert ${alert.name}`, action: 'Save', submit },
    labelled('Mute', time, 'The node still evaluates the alert, but sends no change until the mute ends.'),
  );
}

/** @param {any} alert */
export function alertActions(alert) {
  async function remove() {
    await call(`${alertPath(alert.name)}?version=${alert.version}`, { method: 'DELETE' });
    location.hash = address('alerts', null);
  }
  /** @param {string} text @param {(mayNotify: boolean) => void} act */
  function button(text, act) {
    async function onclick() {
      const may = await mayAlert(alert.buckets);
      if (may && !hasDialog()) act(may.notify);
    }
    return h('button', { onclick }, text);
  }
  return [
    button('Edit', (mayNotify) => openEditDialog(alert, mayNotify)),
    button(isMuted(alert) ? 'Unmute' : 'Mute', () => openMuteDialog(alert)),
    button('Remove', () => confirmRemoval(`the alert ${alert.name}`, remove)),
  ];
}
