// Undeletes objects and restores old versions. Both copy a version onto its key, because removing a delete marker
// would erase history that a restore of the whole bucket needs.

import {APIError, s3} from '../../lib/api.js';
import {formDialog} from '../../lib/dialog.js';
import {el, fill, userText} from '../../lib/dom.js';
import {meter, notice, time, toast} from '../../lib/ui.js';
import {tag, text} from '../../lib/xml.js';
import {bulkDialog, describe} from './bulk.js';
import {versioningOf, versionsOf} from './listing.js';
import {explainCustomerKey, head, tagsOf} from './object.js';

const maxSingleCopy = 5 * 2 ** 30, minPartSize = 256 * 2 ** 20, maxParts = 10_000;
const checksums = ['CRC32', 'CRC32C', 'CRC64NVME', 'MD5', 'SHA1', 'SHA256', 'SHA512'];

const copySource = ({bucket, key, versionId}) => ({'x-amz-copy-source': `${bucket}/${encodeURIComponent(key)}?versionId=${versionId}`});

// copyInParts copies a version of any size. Unlike CopyObject, it must carry over the attributes itself.
export async function copyInParts(version, partSize, {condition, signal, onProgress}) {
  const {bucket, key} = version, [info, tags] = await Promise.all([head(version, signal), tagsOf(version, signal)]);
  const algorithm = checksums.find(name => info.header(`x-amz-checksum-${name}`)), checksum = `Checksum${algorithm}`;
  const headers = Object.fromEntries([
    ...info.stored, ...info.metadata, ...['x-amz-storage-class', 'x-amz-server-side-encryption'].map(name => [name, info.header(name)]),
    ['x-amz-checksum-algorithm', algorithm], ['x-amz-checksum-type', algorithm && info.header('x-amz-checksum-type')],
    ['x-amz-tagging', String(new URLSearchParams(tags)) || null],
  ]);
  const uploadId = text((await s3('POST', {bucket, key, query: {uploads: ''}, headers})).xml, 'UploadId'), parts = [];
  try {
    for (let start = 0; start < info.size; start += partSize) {
      const end = Math.min(start + partSize, info.size), partNumber = parts.length + 1;
      const {xml} = await s3('PUT', {
        bucket, key, query: {uploadId, partNumber}, signal, timeout: 0,
        headers: {...copySource(version), 'x-amz-copy-source-range': `bytes=${start}-${end - 1}`},
      });
      parts.push(tag('Part', tag('PartNumber', partNumber), tag('ETag', text(xml, 'ETag')),
        algorithm && tag(checksum, text(xml, checksum))));
      onProgress?.(end / info.size);
    }
    // As bytes, because a checksum header on this request would describe the object.
    const body = new TextEncoder().encode(String(tag('CompleteMultipartUpload', parts)));
    await s3('POST', {bucket, key, query: {uploadId}, headers: condition, body});
  } catch (error) {
    await s3('DELETE', {bucket, key, query: {uploadId}}).catch(() => {}); // the first error is the one to report
    throw error;
  }
}

// makeCurrent copies a version onto its key, unless the key has changed. current is its entry, or missing if it is deleted.
async function makeCurrent(version, current, options) {
  const {bucket, key, size} = version, condition = current ? {'If-Match': current.etag} : {'If-None-Match': '*'};
  try {
    if (size > maxSingleCopy) await copyInParts(version, Math.max(minPartSize, Math.ceil(size / maxParts)), {condition, ...options});
    else await s3('PUT', {bucket, key, headers: {...copySource(version), ...condition}, timeout: 0});
  } catch (error) {
    await explainCustomerKey(version, error);
    if (error.status !== 412 && error.code !== 'NoSuchKey') throw error;
    throw new APIError(412, error.code, 'The object has changed in the meantime, so it was not replaced. Refresh to see it.');
  }
}

const suspendedWarning = versioning => versioning === 'Suspended' && notice('warn',
  'Versioning is suspended. The restored copy permanently replaces the version with the ID “null”, if there is one.');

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

// undelete brings back the deleted objects among the entries and in their folders, and resolves to their number.
export async function undelete(bucket, entries, signal) {
  const versioning = await versioningOf(bucket, signal);
  if (entries.length === 1 && !entries[0].folder && versioning !== 'Suspended') {
    for await (const [version] of lastVersions(bucket, entries, signal)) {
      if (!version || version.size > maxSingleCopy) continue;
      await makeCurrent(version);
      toast('Undeleted 1 object');
      return 1;
    }
  }
  return bulkDialog({
    title: 'Undelete objects', intro: describe(entries),
    plan: () => ({
      verb: 'Undelete', done: 'Undeleted', unit: 'object', batchSize: 1,
      nothing: 'There is nothing to undelete: these objects exist, or have no version with data.',
      note: suspendedWarning(versioning) || el('p', 'The last version of each deleted object becomes current again.'),
      find: signal => lastVersions(bucket, entries, signal),
      apply: ([version], signal) => makeCurrent(version, undefined, {signal}),
    }),
  });
}
