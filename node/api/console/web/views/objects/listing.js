// Lists objects and versions. An entry is {key, folder, deleted, size, modified, etag, versionId, latest}.

import {isAbort, s3} from '../../lib/api.js';
import {children, decodeKey, text} from '../../lib/xml.js';

export const pageSize = 200;

export const folderOf = key => key.slice(0, key.lastIndexOf('/') + 1);
export const nameOf = key => key.slice(folderOf(key).length) || key;

// An empty object with a folder's own key only marks the folder.
export const isMarkerOf = (folder, {key, size, deleted}) => key === folder && size === 0 && !deleted;

export const contains = (outer, inner) => Boolean(outer.folder) && inner !== outer && inner.key.startsWith(outer.key);

const entry = element => ({
  key: decodeKey(text(element, 'Key')), deleted: element.localName === 'DeleteMarker', size: Number(text(element, 'Size')),
  modified: text(element, 'LastModified'), etag: text(element, 'ETag'),
  versionId: text(element, 'VersionId') || undefined, latest: text(element, 'IsLatest') !== 'false',
});

async function list(bucket, query, signal) {
  const {xml} = await s3('GET', {bucket, query: {'encoding-type': 'url', ...query}, signal});
  return {
    xml, truncated: text(xml, 'IsTruncated') === 'true',
    folders: children(xml, 'CommonPrefixes').map(e => ({key: decodeKey(text(e, 'Prefix')), folder: true})),
    objects: [...xml.children].filter(e => ['Contents', 'Version', 'DeleteMarker'].includes(e.localName)).map(entry),
  };
}

// inKeyOrder sorts by UTF-8 bytes, as S3 does. JavaScript compares UTF-16, which puts emoji elsewhere.
function inKeyOrder(entries) {
  const bytes = new Map(entries.map(e => [e, String.fromCharCode(...new TextEncoder().encode(e.key))]));
  return entries.toSorted((a, b) => bytes.get(a) < bytes.get(b) ? -1 : 1);
}

// listPage resolves to one page of a folder: {entries, next}. next is the "after" of the following page, if any.
// A recursive page has the objects at any depth, and no folders.
export async function listPage({bucket, prefix, after, deleted}, signal, {limit = pageSize, recursive = false} = {}) {
  const query = {prefix, delimiter: recursive ? null : '/'};
  const [current, all] = await Promise.all([
    deleted && recursive ? {folders: []} : list(bucket, {'list-type': 2, ...query, 'start-after': after || null, 'max-keys': limit}, signal),
    deleted && list(bucket, {versions: '', ...query, 'key-marker': after || null}, signal),
  ]);
  const {folders, objects, truncated} = all || current, present = new Set(current.folders.map(f => f.key));
  const found = inKeyOrder([
    ...folders.map(f => ({...f, deleted: !present.has(f.key)})),
    ...objects.filter(o => o.latest).map(o => ({...o, versionId: undefined})),
  ]);
  const entries = found.slice(0, limit);
  return {entries, next: truncated || found.length > limit ? entries.at(-1)?.key : undefined};
}

// objectsUnder yields the current objects with a prefix, a page at a time.
export async function* objectsUnder(bucket, prefix, signal) {
  for (let token; token !== '';) {
    const {xml, objects} = await list(bucket, {'list-type': 2, prefix, 'continuation-token': token}, signal);
    token = text(xml, 'NextContinuationToken');
    yield objects;
  }
}

// versionsOf yields {versions, more} for a folder or one key, by key and newest first. It includes delete markers.
export async function* versionsOf(bucket, {key, folder}, signal, limit = 1000) {
  for (let markers, more = true; more;) {
    const {xml, objects, truncated} = await list(bucket, {versions: '', prefix: key, 'max-keys': limit, ...markers}, signal);
    markers = {'key-marker': decodeKey(text(xml, 'NextKeyMarker')), 'version-id-marker': text(xml, 'NextVersionIdMarker')};
    more = truncated && (folder || markers['key-marker'] === key);
    yield {versions: objects.filter(v => folder || v.key === key), more};
  }
}

// versioningOf resolves to 'Enabled', 'Suspended', 'Off', or 'Unknown' if the user cannot read the setting.
export async function versioningOf(bucket, signal) {
  try {
    return text((await s3('GET', {bucket, query: {versioning: ''}, signal})).xml, 'Status') || 'Off';
  } catch (error) {
    if (isAbort(error)) throw error;
    return 'Unknown';
  }
}
