// The panel that shows one object: preview, properties, metadata, tags and versions.

import {openDialog} from '../../lib/dialog.js';
import {el, userText} from '../../lib/dom.js';
import {count, size} from '../../lib/format.js';
import {folderPermissions, mayUndelete} from '../../lib/permissions.js';
import {badge, button, copyButton, facts, notice, region, time} from '../../lib/ui.js';
import {nameOf, versioningOf} from './listing.js';
import {download, head, publicURL} from './object.js';
import {preview} from './preview.js';
import {deleteEntries} from './remove.js';
import {undelete} from './restore.js';
import {section} from './section.js';
import {share} from './share.js';
import {tagSection} from './tags.js';
import {versionSection} from './versions.js';

// headerText shows a header value, which the browser reads as Latin-1 although clients usually send UTF-8.
function headerText(value) {
  const decoded = new TextDecoder().decode(Uint8Array.from(value, c => c.charCodeAt(0)));
  return userText(decoded.includes('\ufffd') ? value : decoded);
}

const isoTime = date => time(new Date(date).toISOString());

// publicFact resolves to the row for an object that anyone can read. A failed check must not look like "private".
const publicFact = (object, signal) => publicURL(object, signal).then(
  url => url && ['Public URL', el('div.object-key', el('span', url), copyButton(url, 'Copy public URL'))],
  () => ['Public URL', el('span.muted', 'Could not check whether this object is public.')]);

function encryption(header) {
  const algorithm = header('x-amz-server-side-encryption'), keyID = header('x-amz-server-side-encryption-aws-kms-key-id');
  if (algorithm !== 'aws:kms') return algorithm ? 'SSE-S3 (AES-256)' : 'None';
  return keyID ? ['SSE-KMS with the key ', el('code', userText(keyID))] : 'SSE-KMS with a key that you may not use, or that was deleted';
}

function properties({key}, {size: bytes, header, stored}, publicRow) {
  const optional = (label, name, show = userText) => header(name) && [label, show(header(name))];
  const expiry = header('x-amz-expiration')?.match(/expiry-date="([^"]+)"/)?.[1];
  return facts([
    ['Key', el('div.object-key', userText(key), copyButton(key, 'Copy key'))],
    publicRow,
    ['Size', bytes < 1024 ? count(bytes, 'byte') : `${size(bytes)} (${count(bytes, 'byte')})`],
    optional('Modified', 'Last-Modified', isoTime),
    ...stored.map(([name, value]) => [name === 'Content-Type' ? 'Type' : name, headerText(value)]),
    optional('ETag', 'ETag', etag => el('code', userText(etag.replaceAll('"', '')))),
    optional('Version ID', 'x-amz-version-id', id => el('code', id)),
    optional('Storage class', 'x-amz-storage-class'),
    ['Encryption', encryption(header)],
    optional('Retention', 'x-amz-object-lock-mode', mode =>
      [mode === 'COMPLIANCE' ? 'Compliance' : 'Governance', ' mode until ', isoTime(header('x-amz-object-lock-retain-until-date'))]),
    optional('Legal hold', 'x-amz-object-lock-legal-hold', hold => hold === 'ON' ? badge('On', 'warn') : 'Off'),
    expiry && ['Lifecycle', ['Expires on ', isoTime(expiry)]],
  ]);
}

// showDetails opens the panel and returns its dialog. onChange follows anything that may have changed the listing.
export function showDetails(bucket, key, onChange) {
  let versionId, may;
  const content = region(render), dialog = openDialog({title: userText(nameOf(key)), kind: 'drawer'}, content), {signal} = dialog;

  async function show(id) {
    versionId = id;
    await content.reload();
    dialog.scrollTo(0, 0);
  }

  function changed() {
    onChange();
    return show(undefined);
  }

  async function remove(bytes) {
    const deleted = await deleteEntries(bucket, [{key, size: bytes}], signal);
    onChange();
    if (deleted) dialog.close();
  }

  // unreadable explains why HeadObject failed, and offers what may still work.
  const unreadable = (object, error, versioned) => [
    notice(error.status === 403 ? 'warn' : 'info', error.message),
    !versionId && el('div.actions', error.status === 404
      ? versioned && mayUndelete(may) && button('Undelete', () => undelete(bucket, [{key}], signal).then(changed), {kind: 'primary', icon: 'undo'})
      : may.delete && button('Delete', () => remove(), {icon: 'trash'})),
    error.code === 'CustomerKey' && tagSection(object, may, signal),
  ];

  const readable = (object, info, publicRow) => [
    el('div.actions',
      button('Download', () => download(object), {kind: 'primary', icon: 'download'}),
      button('Share', () => share(object), {icon: 'link'}),
      !versionId && may.delete && button('Delete', () => remove(info.size), {icon: 'trash'})),
    region(() => preview(object, info, signal)),
    properties(object, info, publicRow),
    info.metadata.length > 0 && section('Metadata', () =>
      facts(info.metadata.map(([name, value]) => [userText(name.slice('x-amz-meta-'.length)), headerText(value)]))),
    tagSection(object, may, signal),
  ];

  async function render() {
    const object = {bucket, key, versionId}, permissions = folderPermissions(bucket, key, signal);
    const [info, versioning] = await Promise.all([head(object, signal).catch(error => error), versioningOf(bucket, signal)]);
    may = await permissions;
    const failed = info instanceof Error;
    if (failed && ![400, 403, 404].includes(info.status)) throw info;
    const versioned = versioning === 'Unknown' ? failed || info.header('x-amz-version-id') !== null : versioning !== 'Off';
    return [
      versionId && notice('info', el('div.object-key', 'This is an older version.', button('Show current', () => show(), {kind: 'small'}))),
      failed ? unreadable(object, info, versioned) : readable(object, info, await publicFact(object, signal)),
      versioned && versionSection(object, {show, changed, may, signal}),
    ];
  }

  return dialog;
}
