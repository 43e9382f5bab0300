// Undeletes objects and restores old versions.

import {APIError} from '../../lib/api.js';
import {formDialog} from '../../lib/dialog.js';
import {el, fill, userText} from '../../lib/dom.js';
import {meter, notice, time, toast} from '../../lib/ui.js';
import {bulkDialog, describe} from './bulk.js';
import {copy} from './copy.js';
import {versioningOf, versionsOf} from './listing.js';
import {request} from './object.js';

const changed = () => new APIError(412, 'Changed', 'The object has changed in the meantime, so it was not replaced. Refresh to see it.');

// makeCurrent copies a version onto its key, unless the key has changed. current is its entry, or missing if it is deleted.
async function makeCurrent(version, current, options) {
  const condition = current ? {'If-Match': current.etag} : {'If-None-Match': '*'};
  await copy(version, version, {condition, ...options}).catch(error => {
    throw error.status === 412 || error.code === 'NoSuchKey' ? changed() : error;
  });
}

const suspendedWarning = versioning => versioning === 'Suspended' && notice('warn',
  'Versioning is suspended. A restored copy permanently replaces the version with the ID “null”, if there is one.');

// restoreVersion asks for confirmation, and resolves to whether the version was restored.
export async function restoreVersion(version, current, signal) {
  const progress = el('div.problem'), versioning = await versioningOf(version.bucket, signal);
  const onProgress = share => fill(progress, meter('Copied', share));
  const restored = await formDialog(
    {title: 'Restore version', submit: 'Restore', onSubmit: signal => makeCurrent(version, current, {signal, onProgress})},
    el('p', 'A copy of the version from ', time(version.modified), ' becomes the current version of ',
      el('strong', userText(version.key)), '.', versioning === 'Enabled' && ' All other versions are kept.'),
    suspendedWarning(versioning), progress);
  if (restored) toast('Version restored');
  return restored;
}

// lastVersions yields the newest version with data of each deleted object among the entries.
async function* lastVersions(bucket, entries, signal) {
  for (const entry of entries) {
    let deletedKey;
    for await (const {versions} of versionsOf(bucket, entry, signal)) {
      const found = [];
      for (const version of versions) {
        if (version.latest) deletedKey = version.deleted ? version.key : undefined;
        if (version.deleted || version.key !== deletedKey) continue;
        found.push({bucket, ...version});
        deletedKey = undefined;
      }
      yield found;
      if (!entry.folder && deletedKey === undefined) break;
    }
  }
}

// markersAbove resolves to the delete markers that hide a version now, newest first. It throws if anything else does.
async function markersAbove({bucket, key, versionId}) {
  const markers = [];
  for await (const {versions} of versionsOf(bucket, {key}, undefined, 20)) {
    for (const version of versions) {
      if (version.deleted) markers.push({bucket, ...version});
      else if (version.versionId === versionId) return markers;
      else throw changed();
    }
  }
  throw changed();
}

// bringBack removes the delete markers above a version, which adds no usage. A user who may not remove them gets a copy.
async function bringBack(version, signal) {
  const markers = await markersAbove(version);
  try {
    for (const marker of markers) {
      // While versioning is suspended, a new upload takes over the ID "null", and must not be deleted in the marker's place.
      const headers = marker.versionId === 'null' ? {'x-amz-if-match-size': 0, 'x-amz-if-match-last-modified-time': marker.modified} : {};
      await request('DELETE', marker, {headers});
    }
  } catch (error) {
    if (error.status !== 403) throw error.status === 412 ? changed() : error;
    await makeCurrent(version, undefined, {signal});
  }
}

// undelete brings back the deleted objects among the entries and in their folders, and resolves to their number.
export async function undelete(bucket, entries, signal) {
  const versioning = await versioningOf(bucket, signal);
  if (entries.length === 1 && !entries[0].folder && versioning !== 'Suspended') {
    for await (const [version] of lastVersions(bucket, entries, signal)) {
      if (!version) continue;
      await bringBack(version, signal);
      toast('Undeleted 1 object');
      return 1;
    }
  }
  return bulkDialog({
    title: 'Undelete objects', intro: describe(entries),
    plan: () => ({
      verb: 'Undelete', done: 'Undeleted', unit: 'object',
      nothing: 'There is nothing to undelete: these objects exist, or have no version with data.',
      note: suspendedWarning(versioning) || el('p', 'The last version of each deleted object becomes current again. ',
        'Removing delete markers makes the bucket’s history until now incomplete. If you plan to restore the bucket, do that first.'),
      find: signal => lastVersions(bucket, entries, signal),
      each: bringBack,
    }),
  });
}
