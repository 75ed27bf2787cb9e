// The one banner above a page: what its answers lack, and the node's warnings. api.js reports each answer here, so
// a page cannot forget either. An answer counts until its signal ends, or until a refresh replaces it.

import { h, patch } from './dom.js';
import { distinctWarnings, isAboutAny, isAboutMissing, inPageWords, topicOf } from './warnings.js';

/** @typedef {{shown: string[], fresh: string[] | null}} Lines of the last refresh that had any answer, and of the running one */
/** @typedef {{subject: string, missing: Lines, warnings: Lines}} Source `subject`: the title of a panel, or '' */

const partialLine = 'some events cannot be read now, and are missing here';

/** @type {Map<AbortSignal, Source>} */
const sources = new Map();
/** These stay until the user closes them, or goes to another page. @type {string[]} */
let announced = [];
/** The page itself says that no event has these fields. @type {string[]} */
let explained = [];
/** @type {HTMLElement | null} */
let element = null;

/** @param {AbortSignal} signal */
function sourceOf(signal) {
  const source = sources.get(signal) ?? {
    subject: '',
    missing: { shown: [], fresh: null },
    warnings: { shown: [], fresh: null },
  };
  if (sources.has(signal) || signal.aborted) return source;
  sources.set(signal, source);
  signal.addEventListener('abort', () => {
    sources.delete(signal);
    draw();
  });
  return source;
}

/** Each line once, with the panels that it is about. */
function bannerLines() {
  const all = /** @type {const} */ (['missing', 'warnings']).flatMap((kind) =>
    [...sources.values()].flatMap(({ subject, [kind]: { shown, fresh } }) =>
      [...(fresh ?? []), ...shown].map((text) => ({ subject, text })),
    ),
  );
  const texts = distinctWarnings(all.map(({ text }) => text));
  return texts
    .filter((text) => !isAboutAny(text, explained))
    .map((text) => {
      const subjects = new Set(
        all.flatMap((one) => (topicOf(one.text) === topicOf(text) ? one.subject : [])),
      );
      const about = subjects.has('') ? '' : ` for ${[...subjects].join(', ')}`;
      return `Warning${about}: ${inPageWords(text)}`;
    });
}

function draw() {
  if (!element) return;
  const lines = [...bannerLines(), ...announced.map((text) => `Warning: ${inPageWords(text)}`)];
  const close = () => {
    announced = [];
    draw();
  };
  element.hidden = lines.length === 0;
  patch(
    element,
    h('ul', {}, ...lines.map((line) => h('li', {}, line))),
    announced.length > 0 && h('button', { class: 'small', onclick: close }, 'Close'),
  );
}

/**
 * @param {AbortSignal} signal of the request @param {{partial?: boolean, warnings?: string[]}} answer
 * @param {boolean} [onlyMissing] the other warnings do not count, and replace none
 */
export function report(signal, { partial, warnings }, onlyMissing = false) {
  const source = sourceOf(signal);
  const add = (/** @type {Lines} */ lines, /** @type {string[]} */ texts) =>
    (lines.fresh = [...new Set([...texts, ...(lines.fresh ?? [])])]);
  if (partial !== undefined)
    add(source.missing, partial ? [partialLine, ...(warnings ?? []).filter(isAboutMissing)] : []);
  if (warnings && !onlyMissing) add(source.warnings, warnings);
  draw();
}

/** The answers that have come for this signal replace those before them. @param {AbortSignal} signal */
export function endRefresh(signal) {
  const { missing, warnings } = sourceOf(signal);
  for (const lines of [missing, warnings]) [lines.shown, lines.fresh] = [lines.fresh ?? lines.shown, null];
  draw();
}

/** @param {AbortSignal} signal @param {string} subject what its answers are drawn as */
export const nameSource = (signal, subject) => void (sourceOf(signal).subject = subject);

/** Shows warnings that no later answer repeats. @param {string[]} warnings */
export function announce(warnings) {
  announced = distinctWarnings([...announced, ...warnings]);
  draw();
}

/** @param {string[]} fields the banner leaves out that no event has them */
export const explainFields = (fields) => void explained.push(...fields);

/** Precedes the requests of a page. @param {boolean} isAnother than the last one */
export function resetBanner(isAnother) {
  explained = [];
  if (isAnother) announced = [];
  draw();
}

export const bannerElement = () =>
  (element ??= h('aside', {
    class: 'warnings',
    'aria-live': 'polite',
    'aria-label': 'Warnings',
    hidden: true,
  }));
