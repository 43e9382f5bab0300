// Lists incomplete multipart uploads and their parts. An upload is {bucket, key, id, started}.

import {APIError, s3} from '../../lib/api.js';
import {children, decodeKey, text} from '../../lib/xml.js';
import {pageSize} from '../objects/listing.js';

// A proxy can respond with a page of its own, which must not look like an empty listing.
async function list(request) {
  const {xml, status} = await s3('GET', request), truncated = text(xml, 'IsTruncated');
  if (!truncated) throw new APIError(status, 'InvalidResponse', 'The response of the server is not a listing.');
  return {xml, more: truncated === 'true'};
}

// listUploads resolves to one page: {uploads, next}. next is the {after, afterId} of the following page, if any.
export async function listUploads({bucket, prefix, after, afterId}, signal) {
  const markers = {'key-marker': after || null, 'upload-id-marker': afterId || null};
  const {xml, more} = await list({bucket, query: {uploads: '', 'encoding-type': 'url', prefix, 'max-uploads': pageSize, ...markers}, signal});
  const upload = e => ({bucket, key: decodeKey(text(e, 'Key')), id: text(e, 'UploadId'), started: text(e, 'Initiated')});
  return {
    uploads: children(xml, 'Upload').map(upload),
    next: more && {after: decodeKey(text(xml, 'NextKeyMarker')), afterId: text(xml, 'NextUploadIdMarker')},
  };
}

const part = e => ({
  number: Number(text(e, 'PartNumber')), size: Number(text(e, 'Size')), modified: text(e, 'LastModified'),
  etag: text(e, 'ETag').replaceAll('"', ''),
});

// listParts resolves to all parts of an upload. The first request has no marker, because the QingStor API allows a part 0.
export async function listParts({bucket, key, id}, signal) {
  const parts = [];
  for (;;) {
    const {xml, more} = await list({bucket, key, query: {uploadId: id, 'part-number-marker': parts.at(-1)?.number}, signal});
    parts.push(...children(xml, 'Part').map(part));
    if (!more) return parts;
  }
}
