// What follows the events of a bucket, and how far behind it is: groups, exports, hooks, replications, and backups.

import { h } from './dom.js';
import { bytes, count, lasting } from './numbers.js';
import { head, number, table } from './table.js';
import { full } from './time.js';
import { inPageWords } from './warnings.js';

/** @param {any} one a group or a hook */
const nameOf = ({ name, bucket, types }) =>
  h('th', { scope: 'row' }, name, h('small', {}, ` reads ${types ? `${types} of ` : ''}${bucket}`));

/** @param {string} trouble @param {string} otherwise */
const stateOf = (trouble, otherwise) =>
  h('td', { class: trouble ? 'long wrong' : null }, inPageWords(trouble) || otherwise);

/** @param {any} group @returns {string} */
const troubleOfGroup = ({ status }) =>
  status?.trouble || status?.members.find((/** @type {any} */ one) => one.trouble)?.trouble || '';

/** @param {any} group */
const lagOf = ({ lag }) => [
  number(lag ? lasting(lag.seconds) : '–'),
  number(lag ? `${lag.has_more_bytes ? 'over ' : ''}${bytes(lag.bytes)}` : '–'),
];

/** @param {any[]} groups */
export const groupsOf = (groups) =>
  table(
    'Consumer groups',
    head(['group', 'state'], ['lag', 'not consumed', 'consumers']),
    groups.map((one) => {
      const members = one.status?.members.length ?? 0;
      return h(
        'tr',
        {},
        nameOf(one),
        stateOf(troubleOfGroup(one), members ? 'ok' : 'no consumer'),
        lagOf(one),
        number(count(members)),
      );
    }),
  );

/** @param {any[]} exports their groups */
export const exportsOf = (exports) =>
  table(
    'Exports',
    head(['export', 'state'], ['lag', 'not exported'], ['to']),
    exports.map((one) =>
      h(
        'tr',
        {},
        nameOf(one),
        stateOf(troubleOfGroup(one), one.status?.members.length ? 'ok' : 'not running'),
        lagOf(one),
        h('td', {}, one.purpose),
      ),
    ),
  );

/** @param {any[]} hooks */
export const hooksOf = (hooks) =>
  table(
    'Hooks',
    head(['hook', 'state'], ['lag', 'postponed seconds'], ['to']),
    hooks.map(({ status, ...one }) =>
      h(
        'tr',
        {},
        nameOf(one),
        stateOf(status?.trouble ?? '', 'ok'),
        number(status?.delivered_to ? lasting(status.behind_seconds) : '–'),
        number(count(status?.postponed ?? 0)),
        h('td', {}, one.url),
      ),
    ),
  );

/** The first follower that reports trouble, as a sentence; else ''. @param {{groups: any[], hooks: any[], copies: any[]}} all */
export function followerTrouble({ groups, hooks, copies }) {
  const [group, hook] = [groups.find(troubleOfGroup), hooks.find(({ status }) => status?.trouble)];
  const copy = copies.find(({ state }) => state !== 'ok' && state !== 'starting');
  if (copy) return `The ${copy.kind} ${copy.name} is ${copy.state}.`;
  if (hook) return `The hook ${hook.name} cannot deliver.`;
  return group ? `The ${group.files ? 'export' : 'group'} ${group.name} reports a problem.` : '';
}

/** @param {any[]} copies */
export const copiesOf = (copies) =>
  table(
    'Replications and backups',
    head(['copy', 'state'], ['lag', 'complete to', 'copied', 'conflicts']),
    copies.map((one) =>
      h(
        'tr',
        {},
        h(
          'th',
          { scope: 'row' },
          one.replication ? `${one.bucket}, dc ${one.dc}` : one.bucket || 'all buckets',
          h('small', {}, one.replication ? ` from ${one.peer}` : ` to ${one.peer}`),
        ),
        h(
          'td',
          { class: one.state === 'ok' || one.state === 'starting' ? null : 'wrong' },
          one.trouble ? `${one.state}: ${inPageWords(one.trouble)}` : one.state,
        ),
        number(lasting(one.lag_seconds)),
        number(one.replication?.complete_to ? full(one.replication.complete_to) : '–'),
        number(bytes(one.copied_bytes)),
        h('td', { class: one.conflicts ? 'number wrong' : 'number' }, count(one.conflicts)),
      ),
    ),
  );
