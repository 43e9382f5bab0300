// Starts the console: signs the user in, and shows the view that the address names.

import {api, isAbort} from './lib/api.js';
import {closeDialogs} from './lib/dialog.js';
import {el, fill, userText, visible} from './lib/dom.js';
import {icon} from './lib/icons.js';
import {currentRoute, href, refresh} from './lib/router.js';
import {forgetToken, hasToken, signOutOtherTabs} from './lib/session.js';
import {browserStore} from './lib/storage.js';
import {button, empty, errorState, linkButton, loading} from './lib/ui.js';
import * as uploads from './upload/index.js';
import access from './views/access/index.js';
import buckets from './views/buckets.js';
import cluster from './views/cluster/index.js';
import bucketHistory from './views/history/index.js';
import objects from './views/objects/index.js';
import settings from './views/settings/index.js';
import signIn from './views/signin.js';
import incompleteUploads from './views/uploads/index.js';

// Each route has a view, and the section of the navigation that it belongs to.
const routes = new Map([
  ['buckets', [buckets, 'buckets']],
  ['objects', [objects, 'buckets']],
  ['uploads', [incompleteUploads, 'buckets']],
  ['history', [bucketHistory, 'buckets']],
  ['settings', [settings, 'buckets']],
  ['access', [access, 'access']],
  ['cluster', [cluster, 'cluster']],
]);
const sections = [['buckets', 'Buckets', 'bucket'], ['access', 'Access', 'key'], ['cluster', 'Cluster', 'cluster']];
const themeKey = 'partstore.theme';

const app = document.getElementById('app');
let session; // undefined unless the user is signed in
let shown = new AbortController(); // of the current view

const setTitle = title => { document.title = `${visible(title)} · Partstore`; };

function toggleTheme() {
  const root = document.documentElement, system = matchMedia('(prefers-color-scheme: dark)').matches ? 'dark' : 'light';
  const next = (root.dataset.theme ?? system) === 'dark' ? 'light' : 'dark';
  if (next === system) {
    delete root.dataset.theme;
    browserStore.remove(themeKey);
  } else {
    root.dataset.theme = next;
    browserStore.set(themeKey, next);
  }
}

const keyKinds = {'read-only': 'Read-only key', 'write-only': 'Write-only key'};

// A key with a scope lacks most permissions of its user, so it is not shown under that name.
function identity({scope, access_key: key, display_name: person, user_name: user}) {
  if (!scope) return [el('strong', {title: person}, userText(person || user)), person && el('span.muted', 'as ', userText(user))];
  const limit = scope.bucket ? `${scope.bucket}/${scope.prefix}` : key;
  return [el('strong', {title: key}, keyKinds[scope.access] ?? 'Limited key'), el('span.muted', {title: visible(limit)}, userText(limit))];
}

const frame = () => el('div.frame',
  button('Skip to content', () => app.querySelector('main').focus(), {kind: 'skip'}),
  el('header.sidebar',
    el('a.brand', {href: href('buckets')}, el('img', {src: 'logo.svg', alt: ''}), 'Partstore'),
    el('nav', {'aria-label': 'Main'}, sections.map(([id, label, name]) => el('a', {href: href(id), 'data-section': id}, icon(name), label))),
    el('div.account',
      el('p', identity(session), el('span.muted', 'on ', userText(session.node))),
      button('Switch theme', toggleTheme, {kind: 'quiet', icon: 'theme', iconOnly: true}),
      button('Sign out', signOutEverywhere, {kind: 'quiet', icon: 'signOut', iconOnly: true}))),
  el('main', {tabindex: -1}));

function notFound({root}) {
  fill(root, empty({title: 'Page not found', text: 'The console has no page at this address.', actions: linkButton('Go to buckets', href('buckets'))}));
}

function leaveView() {
  shown.abort();
  shown = new AbortController();
  closeDialogs();
}

async function showView(event) {
  if (!session) return;
  leaveView();
  const {name, params} = currentRoute(), [render, section] = routes.get(name) ?? [notFound], {signal} = shown;
  for (const link of app.querySelectorAll('[data-section]')) link.ariaCurrent = link.dataset.section === section ? 'page' : null;
  const main = app.querySelector('main'), root = el('div.view');
  fill(main, root);
  setTitle(sections.find(([id]) => id === section)?.[1] ?? 'Page not found');
  if (event) {
    scrollTo(0, 0);
    main.focus({preventScroll: true});
  }
  try {
    await render({root, params, session, signal, setTitle: title => signal.aborted || setTitle(title)});
  } catch (error) {
    if (isAbort(error)) return;
    if (error.status === undefined) reportError(error);
    fill(root, errorState(error, refresh));
  }
}

function signOut(reason) {
  if (session) uploads.stop();
  session = undefined;
  forgetToken();
  leaveView();
  setTitle('Sign in');
  signIn({root: app, reason, signal: shown.signal, onSignedIn: start});
}

// The browser forgets the token at once, even if the server cannot be reached to end the session.
function signOutEverywhere() {
  const request = api('DELETE', 'session');
  signOutOtherTabs();
  signOut();
  request.catch(error => {
    if (error.status === 401 || hasToken()) return;
    signOut(`This browser is signed out, but the server could not end the session, which stays valid until it expires. ${error.message}`);
  });
}

async function start() {
  if (!hasToken()) return signOut();
  fill(app, el('main.centered', loading()));
  try {
    session = await api('GET', 'session');
  } catch (error) {
    if (hasToken()) fill(app, el('main.centered', errorState(error, start), button('Sign out', signOutEverywhere, {kind: 'quiet'})));
    return;
  }
  if (!hasToken()) return signOut(); // another tab signed out meanwhile
  fill(app, frame());
  uploads.start(session);
  await showView();
}

const theme = browserStore.get(themeKey);
if (theme) document.documentElement.dataset.theme = theme;
addEventListener('hashchange', showView);
addEventListener('signedout', () => signOut('Your session has ended. Sign in again to continue.'));
start();
