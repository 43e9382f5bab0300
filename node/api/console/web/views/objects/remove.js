// Deletes objects, folders and versions.

import {s3} from '../../lib/api.js';
import {formDialog} from '../../lib/dialog.js';
import {el, userText} from '../../lib/dom.js';
import {choice, input} from '../../lib/form.js';
import {notice, time, toast} from '../../lib/ui.js';
import {children, tag, text} from '../../lib/xml.js';
import {bulkDialog, describe} from './bulk.js';
import {objectsUnder, versioningOf, versionsOf} from './listing.js';
import {request} from './object.js';

const batchSize = 250; // keeps the body under the limit of 2 MiB even if every character is escaped
const notXML = /[^\t\n\r\x20-\ufffd\u{10000}-\u{10ffff}]/u;

const consequences = {
  Enabled: ['info', 'You can undo this: the bucket keeps old versions. Select “Show deleted” to find them.'],
  Suspended: ['warn', 'Versioning is suspended. Objects written while versioning was not enabled are deleted permanently.'],
  Off: ['warn', 'This cannot be undone, because the bucket does not keep old versions.'],
  Unknown: ['warn', 'Unless the bucket has versioning enabled, this cannot be undone.'],
};

// deleteBatch resolves to the failures. A key that XML cannot carry gets its own request.
async function deleteBatch(bucket, items) {
  const failures = [], together = items.filter(item => !notXML.test(item.key));
  if (together.length > 0) {
    const objects = together.map(({key, versionId}) => tag('Object', tag('Key', key), versionId && tag('VersionId', versionId)));
    const {xml} = await s3('POST', {bucket, query: {delete: ''}, body: tag('Delete', tag('Quiet', 'true'), objects)});
    failures.push(...children(xml, 'Error').map(e => ({key: text(e, 'Key'), message: text(e, 'Message')})));
  }
  for (const item of items.filter(item => notXML.test(item.key))) {
    await request('DELETE', {bucket, ...item}).catch(({message}) => failures.push({key: item.key, message}));
  }
  return failures;
}

async function* currentObjects(bucket, entries, signal) {
  yield entries.filter(e => !e.folder && !e.deleted);
  for (const {key} of entries.filter(e => e.folder)) yield* objectsUnder(bucket, key, signal);
}

async function* allVersions(bucket, entries, signal) {
  for (const entry of entries) for await (const {versions} of versionsOf(bucket, entry, signal)) yield versions;
}

// deleteEntries deletes objects and the contents of folders after confirmation, and resolves to their number.
export async function deleteEntries(bucket, entries, signal) {
  const versioning = await versioningOf(bucket, signal), permanently = input({type: 'checkbox'});
  const versioned = ['Enabled', 'Suspended'].includes(versioning);
  const common = {done: 'Deleted', danger: true, batchSize, apply: items => deleteBatch(bucket, items)};
  return bulkDialog({
    title: entries.length > 1 ? 'Delete objects' : `Delete ${entries[0].folder ? 'folder' : 'object'}`, intro: describe(entries),
    option: versioned ? choice('Delete all versions permanently', permanently) : undefined,
    plan: () => permanently.checked ? {
      ...common, verb: 'Permanently delete', unit: 'version', nothing: 'There are no versions to delete.',
      note: notice('warn', 'This cannot be undone. It removes the current versions, all old versions and all delete markers.'),
      find: signal => allVersions(bucket, entries, signal),
    } : {
      ...common, verb: 'Delete', unit: 'object', note: notice(...consequences[versioning]),
      nothing: ['These objects are already deleted.', versioned && ' To remove their old versions too, select the option above.'],
      find: signal => currentObjects(bucket, entries, signal),
    },
  });
}

// deleteVersion asks for confirmation, and resolves to whether the version or delete marker was removed.
export async function deleteVersion(version) {
  const what = version.deleted ? 'delete marker' : 'version';
  const deleted = await formDialog(
    {title: `Delete ${what}`, submit: 'Permanently delete', danger: true, onSubmit: () => request('DELETE', version)},
    el('p', `Permanently delete the ${what} of `, el('strong', userText(version.key)), ' from ', time(version.modified), '?'),
    notice('warn', 'This cannot be undone.', version.latest && ' The previous version, if there is one, becomes current.'));
  if (deleted) toast(`Deleted the ${what}`);
  return deleted;
}
