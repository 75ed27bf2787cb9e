// The form that stands in place of the pages while nobody is logged in, and the button that logs out.

import { call, post, reach, Refusal } from './api.js';
import { formOf, labelled, openDialog, textInput } from './dialog.js';
import { h } from './dom.js';
import { forgetQueries } from './history.js';
import { hasOwnLogin, setKey, usePassword } from './session.js';

const path = 'v1/session';

/** @param {AbortSignal} [signal] @returns {Promise<import('./session.js').Session>} */
export const readSession = (signal) => call(path, { signal });

/** @param {string} user @param {string} password */
async function logIn(user, password) {
  try {
    setKey((await post(path, { user, password })).key);
  } catch (error) {
    // Without a majority, the cluster stores no session. An admin needs the dashboard just then.
    if (!(error instanceof Refusal && error.status === 503)) throw error;
    usePassword(user, password);
  }
  // The password may be unchecked, or the browser may have refused the cookie.
  await readSession().catch((error) => {
    if (error.status === 401 || error.status === 429) throw error;
  });
}

/** @param {string} lastUser whose session has ended; '': nobody's @param {() => Promise<void>} done */
export function loginForm(lastUser, done) {
  const user = textInput(lastUser, { name: 'user', autocomplete: 'username', required: true });
  const password = h('input', {
    name: 'password',
    type: 'password',
    autocomplete: 'current-password',
    required: true,
  });
  async function submit() {
    await logIn(user.value.trim(), password.value);
    await done();
  }
  queueMicrotask(() => (lastUser ? password : user).focus());
  return formOf(
    { action: 'Log in', submit },
    h('h1', { class: 'headline' }, lastUser ? 'Your session has ended.' : 'Log in to Carillon'),
    labelled('User', user),
    labelled('Password', password),
  );
}

/** Loads the dashboard anew, so that the next person finds nothing in it. @param {boolean} hasSession */
async function logOut(hasSession) {
  const failure =
    hasSession &&
    (await reach(path, { method: 'DELETE' }).then(
      () => null,
      (error) => error,
    ));
  // Without its key, the cookie is useless.
  setKey('');
  forgetQueries();
  history.replaceState(null, '', location.pathname);
  if (!failure || failure.status === 401) return location.reload();
  dispatchEvent(new Event('loggedout'));
  openDialog(
    { title: 'You are logged out in this browser' },
    h('p', {}, 'The cluster could not record that, so it keeps the session until its time ends.'),
  ).addEventListener('close', () => location.reload());
}

/** The user's name, and a button if the page itself has logged in. @param {import('./session.js').Session} session */
export const userTools = ({ user, login }) => [
  h('span', { class: 'user', title: `Logged in as ${user}` }, h('bdi', {}, user)),
  hasOwnLogin() && h('button', { class: 'quiet', onclick: () => logOut(login === 'session') }, 'Log out'),
];
