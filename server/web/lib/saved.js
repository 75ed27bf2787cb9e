// Saved queries, searches, charts, and boards, which the node keeps in its catalog. The content of one is the
// parameters of a page; a board has such a copy for each of its panels.

import { call, reach, Refusal, send } from './api.js';
import { address } from './view.js';

/** @typedef {'query' | 'search' | 'chart'} Kind */
/** @typedef {{kind: Kind, title: string, params: string, buckets: string[]}} Panel */
/** @typedef {{name: string, kind: Kind | 'board', title: string, buckets: string[], content: string, version: number, owner: string, updated_at: number, editable: boolean}} Saved */

export const pageOf = { query: 'query', search: 'search', chart: 'now' };
export const maxPanels = 24;
const maxNameTries = 20;

const pathOf = (/** @type {string} */ name) => `v1/saved/${encodeURIComponent(name)}`;

/** @param {AbortSignal} [signal] @returns {Promise<Saved[]>} */
export const listSaved = async (signal) => (await call('v1/saved', { signal })).saved;
/** @param {string} name @param {AbortSignal} [signal] @returns {Promise<Saved>} */
export const readSaved = (name, signal) => call(pathOf(name), { signal });
/** @param {Saved} saved */
export const removeSaved = ({ name, version }) =>
  reach(`${pathOf(name)}?version=${version}`, { method: 'DELETE' });

/** Any client may have written it. @param {Saved} saved */
function contentOf({ content }) {
  try {
    return JSON.parse(content) ?? {};
  } catch {
    return {};
  }
}

/** The panels of a board, or the one that anything else is. @param {Saved} saved @returns {Panel[]} */
export function panelsOf(saved) {
  const { panels, params } = contentOf(saved);
  const all = saved.kind === 'board' ? panels : [{ ...saved, params }];
  return (Array.isArray(all) ? all.slice(0, maxPanels) : [])
    .filter((one) => Object.hasOwn(pageOf, one?.kind) && typeof one.params === 'string')
    .map(({ kind, title, params, buckets }) => ({
      kind,
      title: String(title || kind),
      params,
      buckets: Array.isArray(buckets) ? buckets : saved.buckets,
    }));
}

/** @param {Panel} panel @param {import('./view.js').Changes} [changes] */
export const addressOf = ({ kind, params }, changes) =>
  address(pageOf[kind], new URLSearchParams(params), changes);

/** A title as a name in the catalog, which has only Latin letters. @param {string} title @param {string} otherwise */
export function nameOf(title, otherwise) {
  const plain = title.toLowerCase().normalize('NFKD').replace(/\p{M}/gu, '');
  const name = (/[a-z]/.test(plain) ? plain : `${otherwise} ${plain}`).replace(/[^a-z0-9]+/g, '-');
  return name.slice(0, 48).replace(/^-|-$/g, '');
}

/** Takes the first free name, and so replaces nothing. @param {string} kind @param {string} title @param {string[]} buckets @param {object} content @returns {Promise<Saved>} */
async function create(kind, title, buckets, content) {
  for (let tries = 1; ; ++tries) {
    const name = nameOf(title, kind) + (tries > 1 ? `-${tries}` : '');
    try {
      return await send('PUT', pathOf(name), {
        kind,
        title,
        buckets,
        content: JSON.stringify(content),
        version: 0,
      });
    } catch (error) {
      if (!(error instanceof Refusal && error.code === 'ALREADY_EXISTS') || tries === maxNameTries)
        throw error;
    }
  }
}

/** @param {Panel} panel */
export const savePanel = ({ kind, title, buckets, params }) => create(kind, title, buckets, { params });

/** @param {string} title @param {Panel} panel */
export const createBoard = (title, panel) => create('board', title, panel.buckets, { panels: [panel] });

/**
 * Changes the panels that a board has now, so that the changes of other users stay.
 * @param {string} name @param {(panels: Panel[]) => Panel[]} change @returns {Promise<Saved>}
 */
export async function changePanels(name, change) {
  const board = await readSaved(name);
  const panels = change(panelsOf(board));
  if (panels.length > maxPanels) throw new Error(`A board has at most ${maxPanels} panels.`);
  const buckets = panels.length ? [...new Set(panels.flatMap((one) => one.buckets))] : board.buckets;
  const { kind, title, version } = board;
  return send('PUT', pathOf(name), {
    kind,
    title,
    buckets,
    content: JSON.stringify({ ...contentOf(board), panels }),
    version,
  });
}
