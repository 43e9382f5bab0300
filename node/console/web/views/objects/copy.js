// Copies one object or version on the server. A source is {bucket, key, versionId, etag, size}, a target {bucket, key}.

import {s3} from '../../lib/api.js';
import {tag, text} from '../../lib/xml.js';
import {head, tagsOf} from './object.js';

const minPartSize = 256 * 2 ** 20, maxParts = 10_000;
const checksums = ['CRC32', 'CRC32C', 'CRC64NVME', 'MD5', 'SHA1', 'SHA256', 'SHA512', 'XXHASH64', 'XXHASH3', 'XXHASH128'];

const copySource = ({bucket, key, versionId, etag}) => ({
  'x-amz-copy-source': `${bucket}/${encodeURIComponent(key)}${versionId ? `?versionId=${versionId}` : ''}`,
  'x-amz-copy-source-if-match': etag,
});

// notInherited returns the attributes that CopyObject drops unless the request repeats them.
const notInherited = info => ['x-amz-storage-class', 'x-amz-website-redirect-location'].map(name => [name, info.header(name)]);

// copyInParts stores the data again. Unlike CopyObject, it must carry over all attributes itself.
export async function copyInParts(source, {bucket, key}, partSize, {condition, signal, onProgress}) {
  const [info, tags] = await Promise.all([head(source, signal), tagsOf(source, signal)]);
  const algorithm = checksums.find(name => info.header(`x-amz-checksum-${name}`)), checksum = `Checksum${algorithm}`;
  const type = algorithm?.startsWith('CRC') ? info.header('x-amz-checksum-type') : null; // in parts, the others can only be composite
  const headers = Object.fromEntries([
    ...info.stored, ...info.metadata, ...notInherited(info), ['x-amz-server-side-encryption', info.header('x-amz-server-side-encryption')],
    ['x-amz-checksum-algorithm', algorithm], ['x-amz-checksum-type', type],
    ['x-amz-tagging', String(new URLSearchParams(tags)) || null],
  ]);
  const uploadId = text((await s3('POST', {bucket, key, query: {uploads: ''}, headers})).xml, 'UploadId'), parts = [];
  try {
    for (let start = 0; start < info.size; start += partSize) {
      const end = Math.min(start + partSize, info.size), partNumber = parts.length + 1;
      const {xml} = await s3('PUT', {
        bucket, key, query: {uploadId, partNumber}, signal, timeout: 0,
        headers: {...copySource(source), 'x-amz-copy-source-range': `bytes=${start}-${end - 1}`},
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

// copy shares the source's data if the server can. condition has the headers that must hold for the target.
// signal stops only a copy in parts: the outcome of a single request would be unknown.
export async function copy(source, {bucket, key}, options) {
  const headers = {...Object.fromEntries(notInherited(await head(source))), ...copySource(source), ...options.condition};
  await s3('PUT', {bucket, key, headers, timeout: 0}).catch(error => {
    if (error.code !== 'EntityTooLarge') throw error;
    return copyInParts(source, {bucket, key}, Math.max(minPartSize, Math.ceil(source.size / maxParts)), options);
  });
}
