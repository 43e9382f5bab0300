// The session token. Each tab keeps it in sessionStorage and passes it to new tabs, so it is gone once all are closed.

import {browserStore, tabStore} from './storage.js';

// The consoles of several clusters can share an origin under different paths.
const base = new URL('.', location.href).pathname.slice(0, -1);
const tokenKey = `partstore.session${base}`;
// Signing out changes this value in browserStore. A token is valid while the tab's copy matches, so signing out also
// reaches tabs that are asleep or showing another site.
const epochKey = `partstore.epoch${base}`;
const epoch = store => store.get(epochKey) ?? '';

function openChannel() {
  try {
    return new BroadcastChannel(tokenKey);
  } catch {
    return undefined; // the browser blocks site data
  }
}

const channel = openChannel();

export const getToken = () => epoch(tabStore) === epoch(browserStore) ? tabStore.get(tokenKey) : null;
export const hasToken = () => getToken() !== null;
const offerToken = () => hasToken() && channel?.postMessage({token: getToken(), epoch: epoch(tabStore)});

function keepToken(token) {
  tabStore.set(tokenKey, token);
  tabStore.set(epochKey, epoch(browserStore));
}

export function setToken(token) {
  keepToken(token);
  offerToken();
}

export function forgetToken() {
  tabStore.remove(tokenKey);
  tabStore.remove(epochKey);
}

export const signOutOtherTabs = () => browserStore.set(epochKey, String(Math.random()));
export const askOtherTabs = () => channel?.postMessage('ask');

// acceptToken calls onSignedIn when another tab responds to askOtherTabs or signs in.
export const acceptToken = (onSignedIn, signal) => channel?.addEventListener('message', ({data}) => {
  if (hasToken() || data.epoch !== epoch(browserStore)) return;
  keepToken(data.token);
  onSignedIn();
}, {signal});

channel?.addEventListener('message', ({data}) => data === 'ask' && offerToken());
for (const type of ['storage', 'pageshow', 'focus']) {
  addEventListener(type, () => tabStore.get(tokenKey) !== null && !hasToken() && dispatchEvent(new Event('signedout')));
}
