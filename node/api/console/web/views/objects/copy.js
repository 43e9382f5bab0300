// Copies one object or version on the server. A source is {bucket, key, versionId, etag, size}, a target {bucket, key}.

import {APIError, s3} from '../../lib/api.js';
import {child, tag, text} from '../../lib/xml.js';
import {contentURL, head, tagsOf} from './object.js';

const minPartSize = 256 * 2 ** 20, maxParts = 10_000;
const checksums = ['CRC32', 'CRC32C', 'CRC64NVME', 'MD5', 'SHA1', 'SHA256', 'SHA512', 'XXHASH64', 'XXHASH3', 'XXHASH128'];

const copySource = ({bucket, key, versionId, etag}) => ({
  'x-amz-copy-source': `${bucket}/${encodeURIComponent(key)}${versionId ? `?versionId=${versionId}` : ''}`,
  'x-amz-copy-source-if-match': etag,
});

// notInherited returns the attributes that CopyObject drops unless the request repeats them.
const notInherited = info => ['x-amz-storage-class', 'x-amz-website-redirect-location'].map(name => [name, info.header(name)]);

const algorithmHeader = 'x-amz-server-side-encryption', keyHeader = `${algorithmHeader}-aws-kms-key-id`;

// encryptsByDefault resolves to whether a bucket has default encryption, or to undefined if the user may not know.
const encryptsByDefault = bucket => s3('GET', {bucket, query: {encryption: ''}}).then(
  ({xml}) => Boolean(child(xml, 'Rule', 'ApplyServerSideEncryptionByDefault')),
  error => {
    if (error.status === 404) return false;
    if (error.status !== 403) throw error;
  });

// kmsHeaders resolves to the headers that ask for the KMS key of a source, or to null if it has none.
// HEAD hides the ID of a key that the user cannot use, and a request without the ID would get the default key.
async function kmsHeaders(source, info) {
  if (info.header(algorithmHeader) !== 'aws:kms') return null;
  if (!info.header(keyHeader)) {
    await contentURL(source); // throws the server's reason
    throw new APIError(403, 'AccessDenied', 'The KMS key of this object is unknown, so a copy could not keep it. Try again.');
  }
  return [algorithmHeader, keyHeader, `${algorithmHeader}-bucket-key-enabled`].map(name => [name, info.header(name)]);
}

// encryptionInParts resolves to the encryption headers of a copy in parts. As with CopyObject, the bucket's default
// replaces SSE-S3.
async function encryptionInParts(source, info, bucket) {
  const algorithm = info.header(algorithmHeader);
  return await kmsHeaders(source, info) ?? (algorithm && !await encryptsByDefault(bucket) ? [[algorithmHeader, algorithm]] : []);
}

// copyInParts stores the data again. Unlike CopyObject, it must carry over all attributes itself.
export async function copyInParts(source, {bucket, key}, partSize, {condition, signal, onProgress}) {
  const [info, tags] = await Promise.all([head(source, signal), tagsOf(source, signal)]);
  const algorithm = checksums.find(name => info.header(`x-amz-checksum-${name}`)), checksum = `Checksum${algorithm}`;
  const type = algorithm?.startsWith('CRC') ? info.header('x-amz-checksum-type') : null; // in parts, the others can only be composite
  const headers = Object.fromEntries([
    ...info.stored, ...info.metadata, ...notInherited(info), ...await encryptionInParts(source, info, bucket),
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
  const info = await head(source), kms = await kmsHeaders(source, info);
  const send = encryption => s3('PUT', {
    bucket, key, timeout: 0, headers: {...Object.fromEntries([...notInherited(info), ...encryption]), ...copySource(source), ...options.condition},
  });
  // Only a copy without encryption headers keeps the encryption context, which HEAD does not return. But the bucket's
  // default would then replace the KMS key, and a policy may require the headers.
  const inherits = kms && await encryptsByDefault(bucket) === false;
  const copied = inherits ? send([]).catch(error => error.status === 403 ? send(kms) : Promise.reject(error)) : send(kms ?? []);
  await copied.catch(error => {
    if (error.code !== 'EntityTooLarge') throw error;
    return copyInParts(source, {bucket, key}, Math.max(minPartSize, Math.ceil(source.size / maxParts)), options);
  });
}
