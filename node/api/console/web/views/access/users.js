// The list of users, and the page of one user.

import {admin} from '../../lib/api.js';
import {formDialog} from '../../lib/dialog.js';
import {el, userText} from '../../lib/dom.js';
import {choice, field, input} from '../../lib/form.js';
import {href, navigate} from '../../lib/router.js';
import {badge, button, card, facts, linkButton, notice, region, time, toast} from '../../lib/ui.js';
import {keyList} from './keys.js';
import {
  attachmentCard, badges, checklist, confirmChange, detailHeader, filteredList, groupLink, loadGroups, loadPolicies, loadUsers,
  membershipCard, nameOptions, policyLink, rootID, userLink,
} from './shared.js';

const kinds = {
  Restricted: 'Can do only what policies allow. Buckets that it creates belong to root.',
  Ordinary: 'Can also create buckets and fully control them. Use this for a separate tenant.',
  Root: 'Owns its own buckets, like an ordinary user. It cannot be disabled or deleted.',
  Role: 'Used by OIDC sign-in, and has no access keys. Change its trust rules with partctl role put.',
};
const kindOf = user => user.id === rootID ? 'Root' : user.role ? 'Role' : user.restricted ? 'Restricted' : 'Ordinary';
const status = user => user.disabled ? badge('Disabled', 'warn') : badge('Active', 'good');

async function createUser({policies, groups}) {
  const name = input({required: true, maxlength: 64});
  const policyList = checklist('Policies', policies.map(p => p.name)), groupList = checklist('Groups', groups.map(g => g.name));
  const grants = el('div.stack', policyList, groupList);
  const radio = checked => input({type: 'radio', name: 'kind', checked, onchange: () => { grants.hidden = !restricted.checked; }});
  const restricted = radio(true);
  const onSubmit = () => admin('POST', 'v1/users/create', {body: {
    name: name.value.trim(), ...restricted.checked && {restricted: true, policies: policyList.chosen(), groups: groupList.chosen()},
  }});
  const user = await formDialog({title: 'Create user', submit: 'Create user', onSubmit},
    field('Name', name),
    el('fieldset', el('legend', 'Kind'),
      choice('Restricted', restricted, kinds.Restricted), choice('Ordinary', radio(false), kinds.Ordinary)),
    grants);
  if (!user) return;
  toast('User created');
  navigate('access', {tab: 'users', id: user.id});
}

// namesByUser maps each user ID to the names of the items that list it.
function namesByUser(items, listed) {
  const names = new Map();
  for (const item of items) for (const id of listed(item)) names.set(id, [...names.get(id) ?? [], item.name]);
  return user => names.get(user.id) ?? [];
}

function userList({users, groups, policies, state}) {
  const policiesOf = namesByUser(policies, p => p.users), groupsOf = namesByUser(groups, g => g.members);
  return filteredList({
    label: 'Users', nouns: ['user'], items: [...users.values()], state,
    words: user => [user.name, user.id, ...policiesOf(user), ...groupsOf(user)],
    actions: button('Create user', () => createUser({policies, groups}), {kind: 'primary', icon: 'plus'}),
    columns: [
      {title: 'Name', kind: 'main', cell: user => userLink(users, user.id)},
      {title: 'Kind', kind: 'wide', cell: kindOf},
      {title: 'Policies', kind: 'wide.text', cell: user => badges(policiesOf(user))},
      {title: 'Groups', kind: 'wide.text', cell: user => badges(groupsOf(user))},
      {title: 'Status', cell: status},
    ],
  });
}

function userActions(user, {session, reload}) {
  const query = {id: user.id}, name = () => el('strong', userText(user.name || user.id));
  const ownWarning = () => user.id === session.user_id && notice('warn', 'This is your own user, so you will be signed out.');
  const setDisabled = disabled => admin('POST', 'v1/user', {query: {...query, disabled}});
  async function enable() {
    await setDisabled(false);
    toast('User enabled');
    await reload();
  }
  const disable = async () => await confirmChange({title: 'Disable user', change: () => setDisabled(true), done: 'User disabled'},
    el('p', 'Disable ', name(), '? All of the user’s keys, sessions and shared links stop working until you enable the user again.'),
    ownWarning()) && reload();
  const revoke = async () => await confirmChange(
    {title: 'Revoke sessions', change: () => admin('POST', 'v1/user/revoke-sessions', {query}), done: 'Sessions revoked'},
    el('p', 'End all console sessions, temporary credentials and shared links of ', name(), '? Access keys keep working.'),
    ownWarning()) && reload();
  const remove = async () => await confirmChange(
    {title: 'Delete user', change: () => admin('DELETE', 'v1/user', {query}), done: 'User deleted'},
    el('p', 'Delete ', name(), '? You cannot undo this. A user who still has access keys or buckets cannot be deleted.'),
    ownWarning()) && navigate('access', {tab: 'users'});
  return [
    linkButton('Check a request', href('access', {tab: 'explain', user: user.id})),
    button('Revoke sessions', revoke),
    user.id !== rootID && [
      user.disabled ? button('Enable user', enable) : button('Disable user', disable),
      button('Delete user', remove, {icon: 'trash'}),
    ],
  ];
}

function userPage(details, context) {
  const {users, groups, policies, session, reload} = context, user = {...users.get(details.id), ...details};
  const locksOut = () => user.id === session.user_id, kind = kindOf(user);
  return [
    detailHeader('users', 'Users', user.name || user.id, userActions(user, context)),
    card({}, facts([
      ['ID', el('code', userText(user.id))], ['Kind', [kind, el('p.muted', kinds[kind])]], ['Status', status(user)],
      user.id !== rootID && ['Created', time(user.created)],
    ])),
    el('div.columns',
      attachmentCard({
        title: 'Policies', noun: 'policy', linked: user.policies, all: nameOptions(policies), link: policyLink,
        body: policy => ({policy, user: user.id}), locksOut, reload,
      }),
      membershipCard({
        title: 'Groups', noun: 'group', addLabel: 'Add to group', linked: user.groups.map(g => g.name), all: nameOptions(groups),
        link: groupLink, body: group => ({group, user: user.id}), locksOut, reload,
      })),
    !user.role && keyList({...context, keys: user.keys, owner: user.id}),
  ];
}

export default function usersTab({params, session, signal}) {
  const id = params.get('id'), state = {};
  const page = region(async () => {
    const [users, groups, policies, details] = await Promise.all([
      loadUsers(signal), loadGroups(signal), loadPolicies(signal), id && admin('GET', 'v1/user', {query: {id}, signal}),
    ]);
    const context = {users, groups, policies, session, signal, state, reload: page.reload};
    return id ? userPage(details, context) : userList(context);
  });
  return page;
}
