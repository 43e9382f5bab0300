// Reads one object. An object is {bucket, key, versionId}; without versionId it is the current version.

import {api, APIError, s3} from '../../lib/api.js';
import {el} from '../../lib/dom.js';
import {child, children, text} from '../../lib/xml.js';

export const request = (method, {bucket, key, versionId}, {query, ...options} = {}) =>
  s3(method, {bucket, key, query: {...query, versionId}, ...options});

// A response to HEAD has no body, so its status is the only explanation.
const headErrors = {
  400: ['CustomerKey', 'This object is encrypted with a key that the client provides (SSE-C). Read it with an S3 client and that key.'],
  403: ['AccessDenied', 'Your access key or role does not have permission to read this object.'],
  404: ['NoSuchKey', 'This object does not exist. It may have been deleted.'],
};

// head resolves to {size, type, header(name), stored, metadata}. stored and metadata are [header, value] pairs.
export async function head(object, signal) {
  const {header, headers} = await request('HEAD', object, {headers: {'x-amz-checksum-mode': 'ENABLED'}, signal}).catch(error => {
    throw error.status in headErrors ? new APIError(error.status, ...headErrors[error.status]) : error;
  });
  const stored = ['Content-Type', 'Content-Encoding', 'Content-Disposition', 'Content-Language', 'Cache-Control', 'Expires']
    .map(name => [name, header(`X-Object-${name}`)]).filter(([, value]) => value);
  return {
    size: Number(header('X-Object-Content-Length')), type: header('X-Object-Content-Type') ?? '', header, stored,
    metadata: headers().filter(([name]) => name.startsWith('x-amz-meta-')),
  };
}

// tagsOf resolves to [key, value] pairs.
export async function tagsOf(object, signal) {
  const {xml} = await request('GET', object, {query: {tagging: ''}, signal});
  return children(child(xml, 'TagSet'), 'Tag').map(t => [text(t, 'Key'), text(t, 'Value')]);
}

// explainCustomerKey throws a clearer error than S3's if a request failed because the object has SSE-C.
export async function explainCustomerKey(object, error) {
  if (error.status === 400) await head(object);
}

// linkTo resolves to the {url, expires} of a 'ticket', 'public-url' or 'share'. Only the last has seconds.
export function linkTo(route, object, {seconds, signal} = {}) {
  const body = {bucket: object.bucket, key: object.key, version_id: object.versionId, seconds};
  return api('POST', route, {body, signal}).catch(async error => {
    await explainCustomerKey(object, error);
    throw error;
  });
}

export const contentURL = async (object, signal) => (await linkTo('ticket', object, {signal})).url;

// publicURL resolves to the URL at which anyone can read the object, or to ''.
export const publicURL = async (object, signal) => (await linkTo('public-url', object, {signal})).url;

export const download = async object => el('a', {href: await contentURL(object), download: ''}).click();
