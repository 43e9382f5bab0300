// The list of KMS keys, and the page of one key.

import {admin} from '../../lib/api.js';
import {formDialog} from '../../lib/dialog.js';
import {el, fill, userText} from '../../lib/dom.js';
import {choice, field, input} from '../../lib/form.js';
import {number} from '../../lib/format.js';
import {icon} from '../../lib/icons.js';
import {href, navigate} from '../../lib/router.js';
import {badge, button, card, facts, loading, notice, region, time, toast} from '../../lib/ui.js';
import {missingGrants} from './grants.js';
import {badges, confirmChange, detailHeader, filteredList, loadUsers, nameOf, rootID, userLink, userOptions} from './shared.js';

// The label and the hint for each value of a key's access.
const accessKinds = {
  users: ['Selected users', 'The root user can always use the key.'],
  'all-users': ['All users', 'Every signed request, from any tenant.'],
  public: ['Public', 'Anonymous requests too. Public objects and websites need this.'],
};

const status = key => key.disabled ? badge('Disabled', 'warn') : key.problem ? badge('Unavailable', 'bad') : badge('Enabled', 'good');
const storage = key => key.transit ? ['Vault or OpenBao: ', el('code', userText(key.transit))] : 'This cluster';
const strongName = key => el('strong', userText(key.name));

// allowed says who may use a key. listed(ids) shows selected users.
function allowed(key, listed) {
  if (key.access !== 'users') return accessKinds[key.access][0];
  return key.users.length ? listed(key.users) : 'Only root';
}

// accessFields asks who may use a key. Its chosen method returns {access, users}.
function accessFields(users, key = {access: 'users', users: []}) {
  const ids = new Set([...key.users, ...[...users.keys()].filter(id => id !== rootID)]);
  const options = userOptions([...ids].map(id => ({id, name: nameOf(users, id)})));
  const boxes = options.map(([value]) => input({type: 'checkbox', value, checked: key.users.includes(value)}));
  const list = el('fieldset', el('legend', 'Users'), el('div.checklist', boxes.map((box, i) => choice(userText(options[i][1]), box))));
  const radios = Object.keys(accessKinds)
    .map(value => input({type: 'radio', name: 'access', value, checked: value === key.access, onchange: update}));
  const access = () => radios.find(radio => radio.checked).value;
  function update() {
    list.hidden = access() !== 'users' || boxes.length === 0;
  }
  update();
  const element = el('div.stack',
    el('fieldset', el('legend', 'Who may use the key'), radios.map(radio => {
      const [label, hint] = accessKinds[radio.value];
      return choice(label, radio, hint);
    })), list);
  element.chosen = () => ({access: access(), users: access() === 'users' ? boxes.filter(box => box.checked).map(box => box.value) : key.users});
  return element;
}

async function createKey({users, hasService}) {
  const name = input({required: true, maxlength: 128}), transit = input({disabled: !hasService}), who = accessFields(users);
  const onSubmit = () => admin('POST', 'v1/kms/keys', {body: {name: name.value.trim(), transit: transit.value.trim(), ...who.chosen()}});
  const key = await formDialog({title: 'Create KMS key', submit: 'Create KMS key', onSubmit},
    field('Name', name, 'Clients send it as the key ID. Up to 128 letters, digits and - _ . /'),
    field('Transit key (optional)', transit, hasService
      ? 'An existing key in Vault or OpenBao, as KEY or MOUNT/KEY. Leave it empty to store the key in this cluster.'
      : 'To keep keys in Vault or OpenBao, set vault_address on every node.'),
    who);
  if (!key) return;
  toast('KMS key created');
  navigate('access', {tab: 'kms', name: key.name});
}

const changeKey = ({name}, change) => admin('POST', 'v1/kms/key', {body: {name, ...change}});

// changeAccess sends only what the user has changed, so that it keeps what another operator has changed since.
function changeAccess(key, users) {
  const who = accessFields(users, key);
  function change() {
    const {access, users: chosen} = who.chosen();
    return changeKey(key, {
      ...access !== key.access && {access},
      grant: chosen.filter(id => !key.users.includes(id)), revoke: key.users.filter(id => !chosen.includes(id)),
    });
  }
  return confirmChange({title: 'Change access', submit: 'Save access', danger: false, change, done: 'Access saved'},
    el('p', 'A user who may not use ', strongName(key), ' cannot read or write the objects that it encrypts, whatever the policies allow.'), who);
}

async function enable(key) {
  await changeKey(key, {disabled: false});
  toast('KMS key enabled');
  return true;
}

const disable = key => confirmChange({title: 'Disable KMS key', change: () => changeKey(key, {disabled: true}), done: 'KMS key disabled'},
  el('p', 'Disable ', strongName(key), '? All objects that it encrypts become unreadable, and uploads that use it fail, ',
    'until you enable it again.'));

const rotate = key => confirmChange(
  {title: 'Rotate KMS key', danger: false, change: () => admin('POST', 'v1/kms/key/rotate', {body: {name: key.name}}), done: 'KMS key rotated'},
  el('p', 'Add a version to ', strongName(key), '? New objects use the new version. Existing objects keep theirs, and stay readable.'));

// runDeletion repeats the request, which scans for a few seconds, until the key is deleted. It fills progress meanwhile.
async function runDeletion({name}, allowDataLoss, progress, signal) {
  try {
    for (let step = {attempts: 0}, checked = 0; !step.deleted; checked += step.checked) {
      fill(progress, loading(`Checking what uses the key: ${number(checked)} versions and uploads so far. Keep this dialog open.`));
      step = await admin('DELETE', 'v1/kms/key', {query: {name, allow_data_loss: allowDataLoss, attempts: step.attempts}, signal});
    }
  } finally {
    fill(progress);
  }
}

function deleteInUse(key, reason) {
  const name = input({required: true}), progress = el('div.problem');
  function onSubmit(signal) {
    if (name.value.trim() !== key.name) throw new Error('The name does not match this key.');
    return runDeletion(key, true, progress, signal);
  }
  return formDialog({title: 'The KMS key is in use', submit: 'Delete and lose data', danger: true, onSubmit},
    el('p', userText(reason.replace(/ To delete the key anyway[^"]*$/, ''))), // that advice is for partctl
    notice('warn', 'If you delete ', strongName(key), ' anyway, all objects that it encrypts become permanently unreadable, ',
      'and uploads fail in buckets that use it by default. A new key with the same name cannot read those objects.'),
    field('Type the key name to confirm', name), progress);
}

// deleteKey resolves to whether the key was deleted. Only kms_key_in_use has an override; kms_key_locked has none.
async function deleteKey(key) {
  const progress = el('div.problem');
  const onSubmit = signal => runDeletion(key, false, progress, signal).catch(error => {
    if (error.code !== 'kms_key_in_use') throw error;
    return error;
  });
  const result = await formDialog({title: 'Delete KMS key', submit: 'Delete KMS key', danger: true, onSubmit},
    el('p', 'Delete ', strongName(key), '? You cannot undo this. The key is deleted only if no object, upload or bucket uses it.'), progress);
  return result instanceof Error ? deleteInUse(key, result.message) : result;
}

function keyPage(key, {users, warnings, reload}) {
  const thenReload = action => async () => { if (await action(key, users)) await reload(); };
  async function remove() {
    if (!await deleteKey(key)) return reload(); // a request that was cancelled may still have deleted it
    toast('KMS key deleted');
    navigate('access', {tab: 'kms'});
  }
  return [
    detailHeader('kms', 'KMS keys', key.name, [
      button('Change access', thenReload(changeAccess)), button('Rotate', thenReload(rotate)),
      key.disabled ? button('Enable', thenReload(enable)) : button('Disable', thenReload(disable)),
      button('Delete', remove, {icon: 'trash'}),
    ]),
    key.problem && notice('bad', 'This node cannot decrypt the key: ', userText(key.problem)),
    warnings,
    key.stale && notice('warn', 'This key is not encrypted with the first key-encryption key of this node. Run partctl key re-encrypt.'),
    card({}, facts([
      ['Status', status(key)],
      key.default && ['Default', 'Used when a request or a bucket asks for SSE-KMS without a key ID.'],
      ['Stored in', storage(key)],
      ['Who may use it', allowed(key, ids => el('div.badges', ids.map(id => userLink(users, id))))],
      ['Default for buckets', badges(key.used_by, Infinity)],
      ['Versions', number(key.versions)], ['Created', time(key.created)], key.rotated && ['Last rotated', time(key.rotated)],
    ])),
  ];
}

function keyList(keys, context) {
  const names = ids => ids.map(id => nameOf(context.users, id));
  return filteredList({
    label: 'Keys', nouns: ['KMS key'], items: keys, state: context.state,
    words: key => [key.name, key.transit, ...names(key.users), ...key.used_by],
    actions: button('Create KMS key', () => createKey(context), {kind: 'primary', icon: 'plus'}),
    whenEmpty: {icon: 'lock', title: 'No KMS keys yet', text: 'A KMS key encrypts objects with SSE-KMS. You choose who may use it.'},
    columns: [
      {title: 'Name', kind: 'main', cell: key => [
        el('a.named', {href: href('access', {tab: 'kms', name: key.name})}, icon('lock'), userText(key.name)),
        key.default && el('p.muted.below-name', 'Default key'),
        key.problem && el('p.muted.below-name.scope', userText(key.problem)),
      ]},
      {title: 'Stored in', kind: 'wide.text.roomy', cell: storage},
      {title: 'Who may use it', kind: 'wide.text', cell: key => allowed(key, ids => badges(names(ids)))},
      {title: 'Versions', kind: 'wide.number.roomy', cell: key => number(key.versions)},
      {title: 'Buckets', kind: 'wide.text', cell: key => badges(key.used_by)},
      {title: 'Status', cell: status},
    ],
  });
}

export default function kmsTab({params, signal}) {
  const name = params.get('name'), state = {};
  const page = region(async () => {
    const [users, found, warnings] = await Promise.all([
      loadUsers(signal), name ? admin('GET', 'v1/kms/key', {query: {name}, signal}) : admin('GET', 'v1/kms/keys', {signal}),
      name && missingGrants({name}, signal),
    ]);
    if (name) return keyPage(found, {users, warnings, reload: page.reload});
    return keyList(found.keys ?? [], {users, state, hasService: found.key_service});
  });
  return page;
}
