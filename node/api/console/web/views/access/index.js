// Access keys, users, groups, policies and KMS keys, and the explanation of a decision.

import {el, fill} from '../../lib/dom.js';
import {shellWord} from '../../lib/format.js';
import {href} from '../../lib/router.js';
import {empty, pageHeader, snippet, tabs} from '../../lib/ui.js';
import explain, {explainCommand} from './explain.js';
import groups from './groups.js';
import keys from './keys.js';
import kms from './kms.js';
import policies from './policies.js';
import users from './users.js';

const parts = new Map([
  ['keys', ['Keys', keys]],
  ['users', ['Users', users]],
  ['groups', ['Groups', groups]],
  ['policies', ['Policies', policies]],
  ['kms', ['KMS keys', kms]],
  ['explain', ['Why was this denied?', explain]],
]);

function notPermitted({session, params}, tab) {
  const needs = tab === 'keys' ? 'admin:ManageOwnKeys or admin:ManageAccess' : 'admin:ManageAccess';
  const title = {keys: 'You cannot manage access keys', kms: 'You cannot manage KMS keys', explain: 'An administrator can explain this'}[tab]
    ?? `You cannot manage ${tab}`;
  const command = tab === 'explain' && explainCommand(params, session);
  const help = command ? [
    el('p', 'Send your administrator this command. It shows which policy decides the request:'), snippet(command, 'Copy command'),
  ] : [
    el('p', session.user_id === 'usr-root'
      ? 'In a cluster that was upgraded from an earlier release, the root user does not have it yet. Run this on a node, then reload:'
      : 'An operator can attach a policy that allows it. This command makes you an administrator with access to all data:'),
    snippet(`partctl policy attach admin --user ${shellWord(session.user_id)}`, 'Copy command'),
  ];
  const limitedKey = session.limited_key && 'You signed in with a key that has a scope or an expiry. Such a key cannot manage access, ' +
    'because it could create a key without those limits. Sign in with another key.';
  return el('section.card.not-permitted',
    empty({icon: 'lock', title, text: limitedKey || `This needs the permission ${needs}.`}),
    (command || !limitedKey) && el('div.stack', help));
}

export default function access(view) {
  const {can} = view.session, tab = parts.has(view.params.get('tab')) ? view.params.get('tab') : 'keys';
  const permitted = id => can.manage_access || id === 'keys' && can.manage_own_keys;
  const links = [...parts].filter(([id]) => permitted(id)).map(([id, [label]]) => [id, label, href('access', {tab: id})]);
  const [label, render] = parts.get(tab);
  view.setTitle(label);
  view.root.classList.add('access');
  fill(view.root,
    pageHeader({title: 'Access'}),
    links.length > 0 && tabs('Access', links, tab),
    permitted(tab) ? render(view) : notPermitted(view, tab));
}
