// The list of buckets.

import {admin, api, isAbort, s3} from '../lib/api.js';
import {formDialog, openDialog} from '../lib/dialog.js';
import {el, fill, userText} from '../lib/dom.js';
import {choice, field, input, searchBox} from '../lib/form.js';
import {count, number, shellWord, size, storedBytes} from '../lib/format.js';
import {icon} from '../lib/icons.js';
import {href, navigate} from '../lib/router.js';
import {badge, button, empty, linkButton, notice, pageHeader, region, snippet, table, time, toast} from '../lib/ui.js';
import {child, children, text} from '../lib/xml.js';
import {setVersioning} from './settings/protection.js';

const pageSize = 50;

const creationErrors = {
  InvalidBucketName: 'A bucket name has 3 to 63 lowercase letters, digits, hyphens and dots. '
    + 'It and each part between dots must start and end with a letter or digit, and it cannot be an IP address.',
  BucketAlreadyOwnedByYou: 'A bucket with this name already exists.',
  BucketAlreadyExists: 'Another user has a bucket with this name. Choose a different name.',
};

async function createBucket() {
  const name = input({required: true}), versioning = input({type: 'checkbox'});
  const lock = input({type: 'checkbox', onchange: () => { versioning.checked ||= lock.checked; versioning.disabled = lock.checked; }});
  async function onSubmit() {
    const bucket = name.value.trim();
    if (!/^[a-z0-9.-]+$/.test(bucket)) throw new Error(creationErrors.InvalidBucketName);
    await s3('PUT', {bucket, headers: {'x-amz-bucket-object-lock-enabled': lock.checked || null}}).catch(error => {
      throw creationErrors[error.code] ? new Error(creationErrors[error.code]) : error;
    });
    try {
      if (versioning.checked && !lock.checked) await setVersioning(bucket, 'Enabled');
      toast('Bucket created');
    } catch (error) {
      toast(`The bucket was created, but versioning is off. ${error.message}`, 'bad');
    }
    return bucket;
  }
  const bucket = await formDialog({title: 'Create bucket', submit: 'Create bucket', onSubmit},
    field('Bucket name', name, '3 to 63 lowercase letters, digits, hyphens and dots.'),
    choice('Versioning', versioning, 'Keep overwritten and deleted objects, so that you can restore them.'),
    choice('Object Lock', lock, 'Allow versions to be protected from deletion. This needs versioning, and cannot be turned off.'));
  if (bucket) navigate('objects', {bucket});
}

async function openByName() {
  const name = input({required: true});
  async function onSubmit(signal) {
    const bucket = name.value.trim(), missing = new Error('No bucket has this name.');
    if (!/^[a-z0-9.-]+$/.test(bucket)) throw missing;
    // A user who may list only a prefix gets 403 here, and can still open the bucket.
    await s3('HEAD', {bucket, signal}).catch(error => {
      if (error.status !== 403) throw error.status === 404 ? missing : error;
    });
    return bucket;
  }
  const bucket = await formDialog({title: 'Open a bucket', submit: 'Open', onSubmit},
    field('Bucket name', name, 'Use this for a bucket that is shared with you but not listed.'));
  if (bucket) navigate('objects', {bucket});
}

function showClientSettings(session) {
  openDialog({title: 'Connect a client', kind: 'large'},
    el('h3', 'S3 endpoint'), snippet(session.s3_url, 'Copy endpoint'),
    el('h3', 'AWS CLI and SDKs'), snippet([
      `export AWS_ENDPOINT_URL=${shellWord(session.s3_url)}`, `export AWS_REGION=${shellWord(session.region)}`,
      `export AWS_ACCESS_KEY_ID=${shellWord(session.access_key || 'YOUR_ACCESS_KEY')}`, 'export AWS_SECRET_ACCESS_KEY=YOUR_SECRET_KEY',
      'aws --endpoint-url "$AWS_ENDPOINT_URL" s3 ls',
    ].join('\n'), 'Copy commands'),
    el('p.muted', 'In other clients, turn on path-style addressing. Your keys are on the ',
      el('a', {href: href('access')}, 'Access page'), '.'));
}

// row is a bucket with the cells that its summary fills in later, so that the list does not wait for them.
const row = element => ({
  name: text(element, 'Name'), created: text(element, 'CreationDate'), badges: el('span'), objects: el('span'), size: el('span'),
});

const sizeDetails = usage =>
  `${size(usage.bytes)} current objects, ${size(usage.noncurrent_bytes)} old versions, ${size(usage.upload_bytes)} incomplete uploads`;

async function summarize(rows, signal) {
  const missing = rows.filter(b => !b.summarized);
  if (missing.length === 0) return;
  const {buckets} = await api('GET', 'buckets', {query: {bucket: missing.map(b => b.name)}, signal});
  for (const b of missing) {
    const {usage, public: open, replica} = buckets.find(summary => summary.name === b.name) ?? {};
    b.summarized = true;
    fill(b.badges, open && badge('Public', 'warn'), open && replica && ' ', replica && badge('Replica', 'info'));
    fill(b.objects, usage ? number(usage.objects) : '–');
    fill(b.size, usage ? el('span', {title: sizeDetails(usage)}, size(storedBytes(usage))) : '–');
  }
}

const columns = [
  {title: 'Name', kind: 'main', cell: b => el('div.actions',
    el('a.named', {href: href('objects', {bucket: b.name})}, icon('bucket'), userText(b.name)), b.badges)},
  {title: 'Objects', kind: 'number.wide', cell: b => b.objects},
  {title: 'Total size', kind: 'number', cell: b => b.size},
  {title: 'Created', kind: 'wide', cell: b => time(b.created)},
  {kind: 'actions', cell: b => linkButton('', href('settings', {bucket: b.name}),
    {kind: 'quiet.small.square', icon: 'settings', title: 'Settings', 'aria-label': `Settings of ${b.name}`})},
];

function pagedList(buckets, signal) {
  const rows = el('div'), status = el('p.muted', {role: 'status'}), filter = searchBox('Filter buckets', {oninput: () => show(0, 200)});
  const turn = (label, name, step) => button(label, () => show(first + step, 0), {kind: 'quiet.small', icon: name, iconOnly: true});
  const previous = turn('Previous page', 'left', -pageSize), next = turn('Next page', 'right', pageSize);
  let first, timer;
  function show(from, delay) {
    const matching = buckets.filter(b => b.name.includes(filter.value.trim().toLowerCase()));
    const page = matching.slice(first = from, from + pageSize), paged = matching.length > pageSize;
    fill(rows, page.length ? table('Buckets', columns, page) : empty({icon: 'search', title: 'No matching buckets'}));
    fill(status, paged && `${number(from + 1)}–${number(from + page.length)} of `, count(matching.length, 'bucket'));
    Object.assign(previous, {hidden: !paged, disabled: from === 0});
    Object.assign(next, {hidden: !paged, disabled: from + pageSize >= matching.length});
    clearTimeout(timer);
    timer = setTimeout(() => summarize(page, signal).catch(error =>
      isAbort(error) || toast(`Cannot show the sizes, or which buckets are public. ${error.message}`, 'bad')), delay);
  }
  show(0, 0);
  return el('section.card.flush', el('div.toolbar', filter, el('div.actions', status, previous, next)), rows);
}

// otherBuckets tells an administrator about the buckets that S3 does not list for them.
function otherBuckets(listed, session, signal) {
  const hint = el('div', {hidden: true}), names = new Set(listed.map(b => b.name));
  admin('GET', 'v1/buckets', {signal}).then(({buckets}) => {
    const others = (buckets ?? []).filter(b => !names.has(b.name) && b.owner !== session.user_id);
    hint.hidden = others.length === 0;
    fill(hint, notice('info', `Other users own ${count(others.length, 'bucket')} not listed here: `,
      userText(others.slice(0, 5).map(b => b.name).join(', ')), others.length > 5 && ' and more',
      '. For access, your user needs a policy such as readwrite',
      session.can.manage_access && [', which you can attach on the ', el('a', {href: href('access', {tab: 'users'})}, 'Access page')], '.'));
  }, () => {}); // the list does not depend on it
  return hint;
}

async function bucketList(session, signal) {
  const instead = state => el('section.card', empty(state));
  try {
    const buckets = children(child((await s3('GET', {signal})).xml, 'Buckets'), 'Bucket').map(row);
    const list = buckets.length > 0 ? pagedList(buckets, signal)
      : instead({icon: 'bucket', title: 'No buckets yet', text: 'A bucket holds your objects. Create one to start uploading.'});
    return el('div.stack', list, session.can.view_cluster && otherBuckets(buckets, session, signal));
  } catch (error) {
    if (error.status !== 403) throw error;
    return instead({icon: 'lock', title: 'You cannot list buckets',
      text: 'If you know the name of a bucket that you may use, choose “Open by name”.'});
  }
}

export default function buckets({root, session, signal}) {
  fill(root,
    pageHeader({title: 'Buckets', actions: [
      button('Connect a client', () => showClientSettings(session), {icon: 'terminal'}),
      button('Open by name', openByName),
      session.scope?.access !== 'read-only' && button('Create bucket', createBucket, {kind: 'primary', icon: 'plus'}),
    ]}),
    region(() => bucketList(session, signal)));
}
