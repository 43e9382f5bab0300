// The list of access keys.

import {admin} from '../../lib/api.js';
import {openDialog} from '../../lib/dialog.js';
import {el, userText} from '../../lib/dom.js';
import {icon} from '../../lib/icons.js';
import {href} from '../../lib/router.js';
import {badge, button, facts, linkButton, notice, region, snippet, time, toast} from '../../lib/ui.js';
import {accessLabels, createKey} from './newkey.js';
import {confirmChange, filteredList, loadUsers, nameOf, userHref} from './shared.js';

function status(key) {
  if (key.disabled) return badge('Disabled', 'warn');
  if (key.expired) return badge('Expired', 'bad');
  return key.user_disabled ? badge('User disabled', 'warn') : badge('Active', 'good');
}

const expiry = key => key.expires ? time(key.expires) : el('span.muted', 'Never');
const description = key => key.configured ? 'From the node settings' : key.description;

function permissions(key) {
  if (!key.bucket) return key.scope ? 'Custom scope' : 'Same as the user';
  return [accessLabels.get(key.access), el('p.muted.scope', userText(key.prefix ? `${key.bucket}/${key.prefix}` : key.bucket))];
}

const ownKeyWarning = (key, session) =>
  key.id === session.access_key && notice('warn', 'You signed in with this key, so you will be signed out.');

async function setDisabled(key, disabled, session) {
  const change = () => admin('POST', 'v1/key', {query: {id: key.id, disabled}});
  if (!disabled) {
    await change();
    toast('Key enabled');
    return true;
  }
  return confirmChange({title: 'Disable key', change, done: 'Key disabled'},
    el('p', 'Disable ', el('strong', userText(key.id)), '? Its clients, sessions and shared links stop working until you enable it again.'),
    ownKeyWarning(key, session));
}

const deleteKey = (key, session) => confirmChange(
  {title: 'Delete key', change: () => admin('DELETE', 'v1/key', {query: {id: key.id}}), done: 'Key deleted'},
  el('p', 'Delete ', el('strong', userText(key.id)), '? Its clients, sessions and shared links stop working. You cannot undo this.'),
  ownKeyWarning(key, session));

// keyList shows keys with their actions. Without users, it is the list of the signed-in user's own keys. With owner, it
// is the list of that user.
export function keyList({keys, users, owner, session, signal, reload, state}) {
  const thenReload = action => async () => { if (await action()) await reload(); };
  const toggle = key => thenReload(() => setDisabled(key, !key.disabled, session));
  const remove = key => thenReload(() => deleteKey(key, session));
  const user = key => el('a', {href: userHref(key.user)}, userText(nameOf(users, key.user)));

  function showDetails(key) {
    const closing = action => () => {
      dialog.close();
      return action();
    };
    const dialog = openDialog({title: 'Access key', kind: 'drawer'},
      snippet(key.id, 'Copy access key ID'),
      facts([
        description(key) && ['Description', userText(description(key))], users && ['User', user(key)],
        ['Status', status(key)], ['Permissions', permissions(key)],
        !key.configured && ['Created', time(key.created)], ['Expires', expiry(key)],
      ]),
      el('div.actions',
        button(key.disabled ? 'Enable' : 'Disable', closing(toggle(key))),
        !key.configured && button('Delete', closing(remove(key)), {icon: 'trash'}),
        users && linkButton('Check a request', href('access', {tab: 'explain', access_key: key.id, bucket: key.bucket}))),
      key.scope && [el('h3', 'Scope'), snippet(JSON.stringify(key.scope, null, 2), 'Copy scope')]);
  }

  const columns = [
    {title: 'Access key', kind: 'main', cell: key => [
      el('button.named', {type: 'button', onclick: () => showDetails(key)}, icon('key'), el('code', userText(key.id))),
      description(key) && el('p.muted.below-name', userText(description(key))),
    ]},
    users && !owner && {title: 'User', kind: 'wide.text', cell: user},
    {title: 'Permissions', kind: 'wide.text', cell: permissions},
    {title: 'Expires', kind: 'wide.roomy', cell: expiry},
    {title: 'Status', cell: status},
    {kind: 'actions.wide', cell: key => [
      button(key.disabled ? 'Enable' : 'Disable', toggle(key), {kind: 'quiet.small'}),
      button('Delete', remove(key), {kind: 'quiet.small', icon: 'trash', iconOnly: true, disabled: key.configured}),
    ]},
  ];
  return filteredList({
    label: 'Keys', nouns: ['key'], columns: columns.filter(Boolean), state,
    items: keys.toSorted((a, b) => Date.parse(b.created) - Date.parse(a.created)),
    words: key => [key.id, description(key), key.bucket, key.user, users && nameOf(users, key.user)],
    actions: button('Create key', () => createKey({users, owner, session, signal, reload}), {kind: 'primary', icon: 'plus'}),
    whenEmpty: {icon: 'key', title: 'No access keys yet', text: 'An access key lets a person or an application sign in and use the S3 API.'},
  });
}

export default function keysTab({session, signal}) {
  const state = {};
  const page = region(async () => {
    const [{keys, configured = []}, users] =
      await Promise.all([admin('GET', 'v1/keys', {signal}), session.can.manage_access ? loadUsers(signal) : undefined]);
    return keyList({keys: [...configured, ...keys], users, session, signal, reload: page.reload, state});
  });
  return page;
}
