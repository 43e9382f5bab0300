// The list of buckets.

import {s3} from '../lib/api.js';
import {formDialog, openDialog} from '../lib/dialog.js';
import {el, fill, userText} from '../lib/dom.js';
import {choice, field, input, searchBox} from '../lib/form.js';
import {count, shellWord} from '../lib/format.js';
import {icon} from '../lib/icons.js';
import {href, navigate} from '../lib/router.js';
import {button, empty, linkButton, pageHeader, region, snippet, table, time, toast} from '../lib/ui.js';
import {child, children, tag, text} from '../lib/xml.js';

async function createBucket() {
  const name = input({required: true, minlength: 3, maxlength: 63}), versioning = input({type: 'checkbox'});
  const created = await formDialog({title: 'Create bucket', submit: 'Create bucket', onSubmit: () => s3('PUT', {bucket: name.value})},
    field('Bucket name', name, '3 to 63 lowercase letters, digits, hyphens and dots.'),
    choice('Versioning', versioning, 'Keep overwritten and deleted objects, so that you can restore them.'));
  if (!created) return;
  navigate('objects', {bucket: name.value});
  if (versioning.checked) {
    await s3('PUT', {bucket: name.value, query: {versioning: ''}, body: tag('VersioningConfiguration', tag('Status', 'Enabled'))});
  }
  toast('Bucket created');
}

async function openByName() {
  const name = input({required: true});
  if (await formDialog({title: 'Open a bucket', submit: 'Open'}, field('Bucket name', name, 'Use this for a bucket that is shared with you but not listed.'))) {
    navigate('objects', {bucket: name.value.trim()});
  }
}

function showClientSettings(session) {
  openDialog({title: 'Connect a client', kind: 'large'},
    el('h3', 'S3 endpoint'), snippet(session.s3_url, 'Copy endpoint'),
    el('h3', 'AWS CLI and SDKs'), snippet([
      `export AWS_ENDPOINT_URL=${shellWord(session.s3_url)}`, `export AWS_REGION=${shellWord(session.region)}`,
      `export AWS_ACCESS_KEY_ID=${shellWord(session.access_key || 'YOUR_ACCESS_KEY')}`, 'export AWS_SECRET_ACCESS_KEY=YOUR_SECRET_KEY',
    ].join('\n'), 'Copy variables'));
}

const columns = [
  {title: 'Name', kind: 'main', cell: b => el('a.named', {href: href('objects', {bucket: b.name})}, icon('bucket'), userText(b.name))},
  {title: 'Created', kind: 'wide', cell: b => time(b.created)},
  {kind: 'actions', cell: b => linkButton('Settings', href('settings', {bucket: b.name}), {kind: 'quiet.small', icon: 'settings'})},
];

async function bucketList(signal) {
  const {xml} = await s3('GET', {signal});
  const buckets = children(child(xml, 'Buckets'), 'Bucket').map(b => ({name: text(b, 'Name'), created: text(b, 'CreationDate')}));
  if (buckets.length === 0) {
    return el('section.card', empty({icon: 'bucket', title: 'No buckets yet', text: 'A bucket holds your objects. Create one to start uploading.'}));
  }
  const rows = el('div'), filter = searchBox('Filter buckets', {oninput: show});
  function show() {
    const matching = buckets.filter(b => b.name.includes(filter.value.trim().toLowerCase()));
    fill(rows, matching.length ? table('Buckets', columns, matching) : empty({icon: 'search', title: 'No matching buckets'}));
  }
  show();
  return el('section.card.flush', el('div.toolbar', filter, el('p.muted', count(buckets.length, 'bucket'))), rows);
}

export default function buckets({root, session, signal}) {
  fill(root,
    pageHeader({title: 'Buckets', actions: [
      button('Connect a client', () => showClientSettings(session), {icon: 'terminal'}),
      button('Open by name', openByName),
      button('Create bucket', createBucket, {kind: 'primary', icon: 'plus'}),
    ]}),
    region(() => bucketList(signal)));
}
