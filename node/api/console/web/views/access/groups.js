// The list of groups, and the page of one group.

import {admin, APIError} from '../../lib/api.js';
import {formDialog} from '../../lib/dialog.js';
import {el, userText} from '../../lib/dom.js';
import {field, input} from '../../lib/form.js';
import {number} from '../../lib/format.js';
import {navigate} from '../../lib/router.js';
import {button, region, toast} from '../../lib/ui.js';
import {
  attachmentCard, badges, checklist, confirmChange, detailHeader, filteredList, groupLink, loadGroups, loadPolicies, loadUsers,
  membershipCard, nameHint, nameOptions, policyLink, userLink, userOptions,
} from './shared.js';

async function createGroup(policies) {
  const name = input({required: true, maxlength: 64}), policyList = checklist('Policies', policies.map(p => p.name));
  const onSubmit = () => admin('POST', 'v1/user-groups', {body: {name: name.value.trim(), policies: policyList.chosen()}});
  if (!await formDialog({title: 'Create group', submit: 'Create group', onSubmit}, field('Name', name, nameHint), policyList)) return;
  toast('Group created');
  navigate('access', {tab: 'groups', name: name.value.trim()});
}

const groupList = (groups, policies) => filteredList({
  label: 'Groups', nouns: ['group'], items: groups, words: group => [group.name, ...group.policies],
  actions: button('Create group', () => createGroup(policies), {kind: 'primary', icon: 'plus'}),
  whenEmpty: {icon: 'group', title: 'No groups yet', text: 'A group gives the same policies to several users.'},
  columns: [
    {title: 'Name', kind: 'main', cell: group => groupLink(group.name)},
    {title: 'Policies', kind: 'wide.text', cell: group => badges(group.policies)},
    {title: 'Members', kind: 'number', cell: group => number(group.members.length)},
  ],
});

function groupPage({name, members, policies: attached}, {users, policies, session, reload}) {
  const remove = async () => await confirmChange(
    {title: 'Delete group', change: () => admin('DELETE', 'v1/user-group', {query: {name}}), done: 'Group deleted'},
    el('p', 'Delete ', el('strong', userText(name)), '? A group that still has members cannot be deleted.'),
  ) && navigate('access', {tab: 'groups'});
  return [
    detailHeader('groups', 'Groups', name, button('Delete group', remove, {icon: 'trash'})),
    el('div.columns',
      membershipCard({
        title: 'Members', noun: 'user', linked: members, all: userOptions([...users.values()]), link: id => userLink(users, id),
        body: user => ({group: name, user}), locksOut: id => id === session.user_id, reload,
      }),
      attachmentCard({
        title: 'Policies', noun: 'policy', linked: attached, all: nameOptions(policies), link: policyLink,
        body: policy => ({policy, group: name}), locksOut: () => members.includes(session.user_id), reload,
      })),
  ];
}

export default function groupsTab({params, session, signal}) {
  const name = params.get('name');
  const page = region(async () => {
    const [groups, policies, users] = await Promise.all([loadGroups(signal), loadPolicies(signal), name && loadUsers(signal)]);
    if (!name) return groupList(groups, policies);
    const group = groups.find(g => g.name === name);
    if (!group) throw new APIError(404, 'group_not_found', 'This group does not exist.');
    return groupPage(group, {users, policies, session, reload: page.reload});
  });
  return page;
}
