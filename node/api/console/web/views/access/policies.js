// The list of policies, and the page of one policy.

import {admin} from '../../lib/api.js';
import {formDialog, openDialog} from '../../lib/dialog.js';
import {el, userText} from '../../lib/dom.js';
import {field, input, textarea} from '../../lib/form.js';
import {navigate} from '../../lib/router.js';
import {badge, button, card, notice, region, snippet, toast} from '../../lib/ui.js';
import {loadPolicy, savePolicy} from './document.js';
import {
  attachmentCard, badges, confirmChange, detailHeader, filteredList, groupLink, loadGroups, loadPolicies, loadUsers, nameHint, nameOf,
  nameOptions, policyLink, userLink, userOptions,
} from './shared.js';

const builtIn = new Map([
  ['admin', 'Manage all access and view the cluster in this console'],
  ['readonly', 'List and download from all buckets'],
  ['readwrite', 'All S3 actions on all buckets'],
  ['writeonly', 'Upload to all buckets'],
]);

const example = JSON.stringify({Version: '2012-10-17', Statement: [{
  Effect: 'Allow', Action: ['s3:ListBucket', 's3:GetObject'], Resource: ['arn:aws:s3:::example-bucket', 'arn:aws:s3:::example-bucket/*'],
}]}, null, 2);

// editPolicy changes the policy with this name, or creates one if there is no name. It resolves to the name, or to false.
async function editPolicy({name, document}) {
  const newName = !name && input({required: true, maxlength: 64}), text = textarea({rows: 18, required: true, value: document});
  async function onSubmit(signal) {
    const target = name ?? newName.value.trim();
    if (!name && (await loadPolicies(signal)).some(p => p.name === target)) throw new Error('A policy with this name already exists.');
    return {target, warnings: await savePolicy(target, text.value)};
  }
  const saved = await formDialog({title: name ? ['Edit ', userText(name)] : 'Create policy', kind: 'large', submit: 'Save policy', onSubmit},
    newName && field('Name', newName, nameHint),
    field('Policy document', text, 'JSON in the AWS policy language, without a Principal.'));
  if (!saved) return false;
  if (saved.warnings.length === 0) toast('Policy saved');
  else await showWarnings(saved.warnings);
  return saved.target;
}

function showWarnings(warnings) {
  const dialog = openDialog({title: 'Policy saved with warnings'},
    el('p', 'The policy is valid, but it may not do what you intend.'),
    warnings.map(warning => notice('warn', userText(warning))),
    el('div.actions.end', button('Done', () => dialog.close(), {kind: 'primary', autofocus: true})));
  return dialog.closed;
}

async function createPolicy(document, signal) {
  const name = await editPolicy({document});
  if (name && !signal.aborted) navigate('access', {tab: 'policies', name});
}

function policyList(policies, users, signal) {
  const holders = policy => [...policy.groups.map(name => `${name} (group)`), ...policy.users.map(id => nameOf(users, id))];
  return filteredList({
    label: 'Policies', nouns: ['policy', 'policies'], items: policies, words: policy => [policy.name, ...holders(policy)],
    actions: button('Create policy', () => createPolicy(example, signal), {kind: 'primary', icon: 'plus'}),
    columns: [
      {title: 'Name', kind: 'main', cell: ({name}) => [policyLink(name), builtIn.has(name) && el('p.muted.below-name', builtIn.get(name))]},
      {title: 'Attached to', kind: 'wide.text', cell: policy => badges(holders(policy))},
      {title: 'Type', cell: policy => policy.built_in ? badge('Built-in') : badge('Custom', 'info')},
    ],
  });
}

function policyPage(policy, {users, groups, session, signal, reload}) {
  const {name} = policy;
  const remove = async () => await confirmChange(
    {title: 'Delete policy', change: () => admin('DELETE', 'v1/policy', {query: {name}}), done: 'Policy deleted'},
    el('p', 'Delete ', el('strong', userText(name)), '? You cannot undo this. A policy that is still attached cannot be deleted.'),
  ) && navigate('access', {tab: 'policies'});
  return [
    detailHeader('policies', 'Policies', name, [
      button('Duplicate', () => createPolicy(policy.document, signal), {icon: 'copy'}),
      !policy.built_in && [
        button('Delete policy', remove, {icon: 'trash'}),
        button('Edit policy', async () => await editPolicy(policy) && reload(), {kind: 'primary', icon: 'edit'}),
      ],
    ]),
    el('div.columns.top',
      card({title: 'Document', subtitle: policy.built_in && 'This policy is built in and cannot be changed.'},
        snippet(policy.document, 'Copy document')),
      el('div.stack',
        attachmentCard({
          title: 'Users', noun: 'user', addLabel: 'Attach to user', linked: policy.users, all: userOptions([...users.values()]),
          link: id => userLink(users, id), body: user => ({policy: name, user}), locksOut: id => id === session.user_id, reload,
        }),
        attachmentCard({
          title: 'Groups', noun: 'group', addLabel: 'Attach to group', linked: policy.groups, all: nameOptions(groups), link: groupLink,
          body: group => ({policy: name, group}),
          locksOut: group => groups.find(g => g.name === group)?.members.includes(session.user_id), reload,
        }))),
  ];
}

export default function policiesTab({params, session, signal}) {
  const name = params.get('name');
  const page = region(async () => {
    if (!name) return policyList(...await Promise.all([loadPolicies(signal), loadUsers(signal)]), signal);
    const [policy, users, groups] = await Promise.all([loadPolicy(name, signal), loadUsers(signal), loadGroups(signal)]);
    return policyPage(policy, {users, groups, session, signal, reload: page.reload});
  });
  return page;
}
