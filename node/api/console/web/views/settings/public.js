// Anonymous downloads, and Block Public Access.

import {formDialog} from '../../lib/dialog.js';
import {el, userText, visible} from '../../lib/dom.js';
import {choice, field, form, input} from '../../lib/form.js';
import {count} from '../../lib/format.js';
import {href} from '../../lib/router.js';
import {badge, button, notice, snippet, toast} from '../../lib/ui.js';
import {child, children, tag, text} from '../../lib/xml.js';
import {loadDocument, qingstorNotice} from './document.js';
import {addPrefix, readPrefixes, removePrefix} from './prefixes.js';
import {entry, row, section} from './section.js';

const blocks = [
  ['BlockPublicPolicy', 'Refuse new public policies', 'An existing public policy keeps working.'],
  ['RestrictPublicBuckets', 'Ignore public policies', 'Stops anonymous access through the policy, including the public prefixes above.'],
  ['BlockPublicAcls', 'Refuse new public ACLs', 'Existing public ACLs keep working.'],
  ['IgnorePublicAcls', 'Ignore public ACLs', 'Stops anonymous access through the ACLs of the bucket and its objects.'],
];

const publicURL = ({session, bucket}, prefix) =>
  `${session.s3_url.replace(/\/$/, '')}/${bucket}/${prefix.toWellFormed().split('/').map(encodeURIComponent).join('/')}`;

// changePolicy edits the policy as it is now, so it keeps a change that was made since the page loaded.
async function changePolicy(view, edit, prefix) {
  const policy = await loadDocument(view, 'policy');
  if (policy.format === 'qingstor' || !readPrefixes(policy.text, view.bucket).editable) {
    throw new Error('The policy has changed, and this form cannot edit it now. Use the Policy tab.');
  }
  const changed = edit(policy.text, view.bucket, prefix);
  if (changed !== policy.text) await policy.save(changed);
}

function makePublic(view) {
  const prefix = input({required: true, maxlength: 1024, placeholder: 'images/'});
  const onchange = () => { prefixField.hidden = prefix.disabled = all.checked; };
  const all = input({type: 'radio', name: 'scope', onchange}), some = input({type: 'radio', name: 'scope', checked: true, onchange});
  const prefixField = field('Prefix', prefix, 'The start of the keys, taken literally. End it with / to select one folder.');
  const onSubmit = () => changePolicy(view, addPrefix, all.checked ? '' : prefix.value);
  return formDialog({title: 'Allow public downloads', submit: 'Make public', danger: true, onSubmit},
    notice('warn', 'Anyone who can reach this server can download these objects without signing in, '
      + 'including those that you upload later.'),
    el('fieldset', el('legend', 'What to make public'),
      choice('Objects with a prefix', some), choice('The whole bucket', all)),
    prefixField);
}

// otherAccess explains what else opens or closes the bucket. It leaves out what the user may not read.
async function otherAccess(view, hasPrefixes, hasOthers) {
  const [block, status, acl, ownership] = await Promise.all(['publicAccessBlock', 'policyStatus', 'acl', 'ownershipControls']
    .map(name => loadDocument(view, name).then(setting => setting.xml, () => undefined)));
  const blocked = name => text(block, name) === 'true', usesACLs = !blocked('IgnorePublicAcls');
  const publicPolicy = hasPrefixes || text(status, 'IsPublic') === 'true', restricted = blocked('RestrictPublicBuckets');
  const grants = children(child(acl, 'AccessControlList'), 'Grant')
    .filter(grant => usesACLs && text(grant, 'Grantee', 'URI').endsWith('/AllUsers')).map(grant => text(grant, 'Permission'));
  return {
    open: publicPolicy && !restricted || grants.length > 0,
    unknown: !acl || hasOthers && !status,
    notices: [
      restricted && notice('info', 'Block Public Access ignores public policies, so public prefixes have no effect.'),
      !restricted && blocked('BlockPublicPolicy')
        && notice('info', 'Block Public Access refuses new public policies, so you cannot add a prefix.'),
      !restricted && publicPolicy && !hasPrefixes
        && notice('warn', 'The bucket policy gives anonymous clients access that is not listed here.'),
      grants.length > 0
        && notice('warn', `The bucket’s ACL grants ${grants.join(' and ')} to everyone. To stop that, turn on “Ignore public ACLs”.`),
      usesACLs && /ObjectWriter|Preferred/.test(text(ownership, 'Rule', 'ObjectOwnership'))
        && notice('info', 'ACLs are enabled, so single objects can also be public through their own ACL.'),
    ],
  };
}

async function downloads(view, reload) {
  const policy = await loadDocument(view, 'policy'), foreign = policy.format === 'qingstor';
  const {prefixes, others, editable} = readPrefixes(policy.text, view.bucket);
  const {open, unknown, notices} = await otherAccess(view, prefixes.length > 0, others > 0);
  const policyTab = el('a', {href: href('settings', {bucket: view.bucket, tab: 'policy'})}, 'Policy tab');
  if (foreign) return [qingstorNotice('This form cannot edit the bucket policy. You can replace it on the ', policyTab, '.'), notices];
  if (!editable) return [notice('info', 'This form cannot edit the bucket policy without rewriting it. Use the ', policyTab, '.'), notices];

  async function add() {
    if (!await makePublic(view)) return;
    toast('Public access added');
    await reload();
  }
  async function remove(prefix) {
    await changePolicy(view, removePrefix, prefix);
    toast('Public access removed');
    await reload();
  }
  function show(prefix) {
    const name = visible(prefix) || 'the whole bucket';
    return entry(prefix ? userText(prefix) : 'The whole bucket',
      button(`Remove public access to ${name}`, () => remove(prefix), {kind: 'quiet.small', icon: 'trash', iconOnly: true}),
      snippet(publicURL(view, prefix), `Copy the URL of ${name}`));
  }
  return [
    row(open ? badge('Public', 'warn') : unknown ? 'No prefix is public.' : badge('Private'),
      button('Add public access', add, {icon: 'globe'})),
    notices,
    prefixes.map(show),
    others > 0 && el('p.muted', `The policy has ${count(others, 'other statement')}, which may allow or deny more. See the `,
      policyTab, '.'),
  ];
}

async function blockPublicAccess(view, reload) {
  const setting = await loadDocument(view, 'publicAccessBlock');
  const boxes = blocks.map(([name]) => input({type: 'checkbox', name, checked: text(setting.xml, name) === 'true'}));
  async function onSubmit() {
    await setting.save(tag('PublicAccessBlockConfiguration', boxes.map(box => tag(box.name, String(box.checked)))));
    toast('Block Public Access saved');
    await reload();
  }
  return form({submit: 'Save', kind: '', onSubmit}, blocks.map(([, label, hint], i) => choice(label, boxes[i], hint)));
}

export function publicSections(view) {
  const reload = () => Promise.all(sections.map(s => s.reload()));
  const sections = [
    section('Public downloads', 'Let anyone download objects by URL. They cannot list, upload or delete.',
      reloadOwn => downloads(view, reloadOwn)),
    section('Block Public Access', 'Guard against making this bucket public by accident.', () => blockPublicAccess(view, reload)),
  ];
  return sections;
}
