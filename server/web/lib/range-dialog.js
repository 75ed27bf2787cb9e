// A time range that is typed, or all the time of which a bucket has events.

import { messageOf, probe } from './api.js';
import { labelled, openDialog, textInput } from './dialog.js';
import { h, patch } from './dom.js';
import { lasting } from './numbers.js';
import { among, sql, stepOf } from './sql.js';
import { agoOf, timeOf } from './time-text.js';
import { now, offset, typed, zoneName } from './time.js';
import { bucketOf, go, link, rangeOf } from './view.js';

const longer = [
  ['-3d', '3 days'],
  ['-7d', '7 days'],
  ['-30d', '30 days'],
];

/** What the address holds for a typed time: a relative time stays relative. @param {string} text */
function parameterOf(text) {
  const time = timeOf(text, now(), offset);
  if (time === null)
    throw new Error(`"${text}" is not a time. Write 14:30, yesterday 14:30, 2026-12-18 14:30, or -2h.`);
  return agoOf(text) === null ? String(Math.floor(time)) : text;
}

/** The start of the hour with the oldest event. @param {string} bucket */
async function oldestOf(bucket) {
  const events = among({ bucket, from: 1, to: Math.ceil(now() / 3600) * 3600 });
  const { rows } = await probe(
    sql`SELECT ${stepOf(3600)} AS start, count(*) ${events} GROUP BY 1 ORDER BY 1 LIMIT 1`,
  );
  if (rows.length === 0) throw new Error(`The bucket ${bucket} has no events.`);
  return /** @type {number} */ (rows[0][0]);
}

/** A button, and a place for its error. @param {string} page @param {URLSearchParams} params */
function allStoredButton(page, params) {
  const wrong = h('span', { class: 'wrong', role: 'status' });
  const onclick = () =>
    oldestOf(bucketOf(params)).then(
      (oldest) => go(page, { from: `-${Math.ceil((now() - oldest) / 3600)}h`, to: null }),
      (error) => patch(wrong, messageOf(error)),
    );
  return [h('button', { type: 'button', class: 'small', onclick }, 'All stored events'), wrong];
}

/** Links to the same page over longer ranges. @param {string} page @param {URLSearchParams} params */
export function widerRanges(page, params) {
  const { from, to, live, span } = rangeOf(params);
  const wider = ['-1h', '-1d', '-7d'].filter((one) => (agoOf(one) ?? 0) > span).slice(0, 2);
  const links = wider.map((one) => {
    const seconds = agoOf(one) ?? 0;
    const around = { from: Math.max(0, Math.floor(from) - seconds), to: Math.ceil(to) + seconds };
    return live
      ? h('a', { href: link(page, { from: one, to: null }) }, `Last ${lasting(seconds)}`)
      : h('a', { href: link(page, around) }, `${lasting(seconds)} before and after`);
  });
  return h('small', { class: 'actions' }, 'Try a wider range:', links, allStoredButton(page, params));
}

/** @param {string} page @param {URLSearchParams} params */
export function openRangeDialog(page, params) {
  const range = rangeOf(params);
  const from = textInput(range.live ? (params.get('from') ?? '-15m') : typed(range.from), { required: true });
  const to = textInput(range.live ? 'now' : typed(range.to));
  const submit = () => {
    const changes = { from: parameterOf(from.value.trim()), to: parameterOf(to.value.trim() || 'now') };
    const { error } = rangeOf(new URLSearchParams(changes));
    if (error) throw new Error(error);
    go(page, { ...changes, to: changes.to === 'now' ? null : changes.to });
  };
  openDialog(
    { title: 'Time range', action: 'Show', submit },
    labelled('From', from, `14:30, yesterday 14:30, 2026-12-18 14:30, or -2h. Times are ${zoneName()}.`),
    labelled('To', to),
    h(
      'p',
      { class: 'actions' },
      ...longer.map(([span, text]) => h('a', { href: link(page, { from: span, to: null }) }, text)),
      allStoredButton(page, params),
    ),
  );
}
