// Who is logged in, what that user may do, and what a request carries to prove it. A session has two halves: a cookie
// that scripts cannot read, and a key that only this origin has. The node needs both.

import { kept } from './time.js';

/**
 * @typedef {object} Session as `/v1/session` returns it
 * @property {string} user '': the cluster has no users
 * @property {'session' | 'password' | 'token' | 'certificate' | 'none'} login
 * @property {Record<string, string[]>} permissions by bucket; `*` is every bucket, and the cluster
 */

/** null: the node has not said it. @type {Session | null} */
let session = null;
/** The key where the browser keeps nothing. */
let ownKey = '';
/** A password stands in for a session that the cluster cannot store. It stays in memory. */
let authorization = '';

/** Two clusters can share an origin under two paths. */
export const keyName = () => `session ${globalThis.location?.pathname}`;
const key = () => kept()?.getItem(keyName()) ?? ownKey;

/** @param {string} value '': none */
export function setKey(value) {
  authorization = '';
  if (!kept()) ownKey = value;
  else if (value) kept()?.setItem(keyName(), value);
  else kept()?.removeItem(keyName());
}

/** @param {string} user @param {string} password */
export function usePassword(user, password) {
  setKey('');
  authorization = `Basic ${btoa(String.fromCharCode(...new TextEncoder().encode(`${user}:${password}`)))}`;
}

/** A token or a certificate is the browser's or a proxy's, and the page cannot end it. */
export const hasOwnLogin = () => Boolean(key() || authorization);

/** With the first of these, a refusal does not open the browser's own prompt. @returns {Record<string, string>} */
export const loginHeaders = () => ({
  'x-carillon-session': key() || 'none',
  ...(authorization && { authorization }),
});

/** The node has refused a login. One that was made since stays. @param {Record<string, string>} sent its headers */
export function forgetLogin(sent) {
  if (JSON.stringify(sent) !== JSON.stringify(loginHeaders())) return;
  setKey('');
  dispatchEvent(new Event('loggedout'));
}

export const currentSession = () => session;
/** @param {Session | null} value */
export const setSession = (value) => void (session = value);

/** In case of doubt, the node decides. @param {'read' | 'admin'} permission @param {string} [bucket] */
export const may = (permission, bucket = '*') =>
  !session ||
  Object.entries(session.permissions).some(
    ([name, all]) => [bucket, '*'].includes(name) && all.includes(permission),
  );
