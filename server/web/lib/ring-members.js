// The members of the cluster as a table, and their partitions as a picture. Pointing at a row highlights its member.

import { h, patch } from './dom.js';
import { bytes, lasting, percent } from './numbers.js';
import { ringPicture, swatch } from './ring-picture.js';

/** The columns that a node reports of itself. */
const figures = ['last seal', 'CPU', 'to clients', 'between nodes', 'stored', 'reserved', 'disk free'];
/** @param {number | null | undefined} rate */
const perSecond = (rate) => (typeof rate === 'number' ? `${bytes(Math.round(rate))}/s` : '–');

/** @param {() => any} plan the planned change of the ring, or null */
export function membersView(plan) {
  /** The member under the pointer. @type {string | null} */
  let only = null;
  const picture = h('div', { class: 'picture' });
  const table = h('section', { class: 'members wide', tabindex: 0, 'aria-label': 'Nodes' });

  /** @param {any} cluster of `/v1/cluster` @param {any[]} nodes of `/v1/nodes` */
  function show(cluster, nodes) {
    const pick = (/** @type {string | null} */ name) => {
      only = name;
      drawPicture(picture, cluster, plan(), only);
    };
    drawTable(table, cluster.members, nodes, pick);
    pick(only);
  }
  return { picture, table, show };
}

/** @param {HTMLElement} table @param {any[]} members @param {any[]} nodes @param {(name: string | null) => void} pick */
function drawTable(table, members, nodes, pick) {
  const number = (/** @type {string | number} */ text) => h('td', { class: 'number' }, text);
  const rows = members.map((member, at) => {
    const node = nodes.find((one) => one.name === member.name);
    const health =
      member.health !== 'alive'
        ? `${member.health}${member.health === 'degraded' ? '' : ` for ${lasting(member.health_seconds)}`}`
        : member.role === 'normal'
          ? 'alive'
          : member.role;
    return h(
      'tr',
      {
        class: member.health === 'alive' ? null : 'away',
        onpointerenter: () => pick(member.name),
        onpointerleave: () => pick(null),
      },
      h('th', { scope: 'row' }, swatch(at), member.name),
      h('td', {}, health),
      h('td', {}, member.rack),
      number(member.partitions),
      number(member.primaries),
      ...(node
        ? [
            node.lag_seconds === null ? '–' : `${lasting(Math.round(node.lag_seconds))} ago`,
            node.cpu_percent === null ? '–' : `${node.cpu_percent.toFixed(0)}%`,
            perSecond(node.bytes_out_per_second),
            perSecond(node.peer_bytes_per_second),
            bytes(node.stored_bytes - (node.reserved_bytes ?? 0)),
            node.reserved_bytes === undefined ? '–' : bytes(node.reserved_bytes),
            `${bytes(node.disk_free_bytes)}, ${percent(node.disk_free_bytes / node.disk_bytes)}`,
          ]
        : figures.map(() => '–')
      ).map(number),
    );
  });
  patch(
    table,
    h(
      'table',
      {},
      h(
        'thead',
        {},
        h(
          'tr',
          {},
          ...['node', 'health', 'rack'].map((one) => h('th', { scope: 'col' }, one)),
          ...['partitions', 'as primary', ...figures].map((one) =>
            h('th', { scope: 'col', class: 'number' }, one),
          ),
        ),
      ),
      h('tbody', {}, ...rows),
    ),
    h('p', { class: 'remark' }, 'The last seal is that of the bucket events. It ages while no writer runs.'),
  );
}

/**
 * The ring as it is, or, with a plan, as it will be.
 * @param {HTMLElement} picture @param {any} cluster @param {any} plan @param {string | null} only
 */
function drawPicture(picture, cluster, plan, only) {
  const next = new Map((plan?.moves ?? []).map((/** @type {any} */ move) => [move.partition, move.to]));
  const partitions = cluster.partitions.map((/** @type {any} */ one, /** @type {number} */ at) =>
    next.has(at) ? { phase: 'planned', homes: next.get(at) } : one,
  );
  const away = cluster.members
    .filter((/** @type {any} */ one) => one.health !== 'alive')
    .map((/** @type {any} */ one) => one.name);
  patch(
    picture,
    ringPicture(
      partitions,
      cluster.members.map((/** @type {any} */ one) => one.name),
      only,
      new Set(away),
    ),
    h(
      'p',
      { class: 'caption' },
      plan
        ? h('b', {}, 'The ring after the commit')
        : 'Each sector is a partition; its primary replica is outermost',
    ),
  );
}
