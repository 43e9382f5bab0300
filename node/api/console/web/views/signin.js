// The sign-in page: access keys, and single sign-on through an OIDC provider.

import {api} from '../lib/api.js';
import {el, fill, userText, visible} from '../lib/dom.js';
import {choice, field, form, input} from '../lib/form.js';
import {currentRoute} from '../lib/router.js';
import {acceptToken, askOtherTabs, hasToken, setToken} from '../lib/session.js';
import {tabStore} from '../lib/storage.js';
import {button, loading, notice} from '../lib/ui.js';

const pendingKey = 'partstore.signin';

// takeCallback returns what a provider sent the browser back with, if anything. It replaces the
// address, which contains the authorization code, with the route that the user had asked for.
function takeCallback() {
  const {name, params} = currentRoute(), {pending, route} = JSON.parse(tabStore.get(pendingKey)) ?? {};
  if (name !== 'signin') return undefined;
  tabStore.remove(pendingKey);
  history.replaceState(null, '', route || '#/buckets');
  return params.has('provider') && !hasToken() ? {pending, callback: Object.fromEntries(params)} : undefined;
}

let returned = takeCallback();

const page = (root, title, content, footer) => fill(root, el('main.centered', el('div.sign-in.stack',
  el('p.brand', el('img', {src: 'logo.svg', alt: ''}), 'Partstore'),
  el('section.card', el('h1', title), content),
  footer)));

async function enter({onSignedIn}, {token}) {
  setToken(token);
  await onSignedIn();
}

async function leaveFor(provider) {
  const {url, pending} = await api('POST', 'oidc/start', {body: {provider}});
  if (!tabStore.set(pendingKey, JSON.stringify({pending, route: location.hash}))) {
    throw new Error('Single sign-on needs browser storage. Allow cookies and site data for this address, and try again.');
  }
  location.assign(url);
}

function singleSignOn({providers, url}, onError) {
  // The provider returns the browser to url, and only that origin could read what this tab keeps.
  if (`${url}/` !== new URL('.', location.href).href) {
    return el('p.muted', 'Single sign-on is available at ', el('a', {href: `${url}/${location.hash}`}, url), '.');
  }
  return providers.map(({name}) => button(`Sign in with ${name}`, () => leaveFor(name).catch(onError), {icon: 'user'}));
}

const keyHint = () => el('p.hint', 'Use the same key as in an S3 client, or ask your administrator for one. To see the root key, run ',
  el('code', 'partd config keys'), ' on a node.');

function showForm(view, message) {
  const id = input({name: 'username', autocomplete: 'username', required: true});
  const secret = input({name: 'password', type: 'password', autocomplete: 'current-password', required: true});
  const onSubmit = async () => enter(view, await api('POST', 'session', {body: {access_key: id.value.trim(), secret_key: secret.value}}));
  const keyForm = form({submit: 'Sign in', onSubmit}, field('Access key', id), field('Secret key', secret));
  page(view.root, 'Sign in', [message, keyForm, keyHint()],
    !isSecureContext && notice('warn', 'This connection is not encrypted. Others on the network can read your secret key.'));
  id.focus();
  acceptToken(view.onSignedIn, view.signal);
  if (!message) askOtherTabs();
  api('GET', 'config', {signal: view.signal}).then(config => {
    const problem = el('div.problem'), onError = error => fill(problem, failure(error));
    if (config.providers.length) keyForm.after(el('div.stack', el('p.or.muted', 'or'), singleSignOn(config, onError), problem));
  }, () => {}); // access keys do not depend on it
}

const failure = ({message}) => notice('bad', visible(message));

function showRoles(view, {display_name: name, roles}) {
  const radios = roles.map(({offer}, i) => input({type: 'radio', name: 'role', value: offer, checked: i === 0}));
  const onSubmit = async () => enter(view, await api('POST', 'oidc/role', {body: {offer: radios.find(radio => radio.checked).value}}));
  page(view.root, 'Choose a role', [
    el('p.muted', 'You are signing in as ', el('strong', userText(name)), '. The role sets your permissions for this session.'),
    form({submit: 'Continue', onSubmit},
      el('div.stack', {role: 'radiogroup', 'aria-label': 'Role'}, roles.map((role, i) => choice(userText(role.name), radios[i])))),
    button('Cancel', () => showForm(view), {kind: 'quiet'}),
  ]);
  radios[0].focus();
}

async function finish(view, body) {
  page(view.root, 'Sign in', loading('Signing in…'));
  let result;
  try {
    if (!body.pending) throw new Error('This tab has no sign-in in progress. Sign in again.');
    result = await api('POST', 'oidc/finish', {body});
  } catch (error) {
    return showForm(view, failure(error));
  }
  return result.roles ? showRoles(view, result) : enter(view, result);
}

// view is {root, reason, signal, onSignedIn}.
export default function signIn(view) {
  if (returned) finish(view, returned);
  else showForm(view, view.reason && notice('info', view.reason));
  returned = undefined;
}
