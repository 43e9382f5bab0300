// Moves or copies one object. An item is a listed object, {bucket, key, etag, size, modified}, with its target {bucket, key}.

import {APIError} from '../../lib/api.js';
import {copy} from './copy.js';
import {head, request} from './object.js';

async function deleteSource(item) {
  const headers = {'If-Match': item.etag, 'x-amz-if-match-last-modified-time': item.modified};
  await request('DELETE', item, {headers}).catch(({status, message}) => {
    if (status === 404) return;
    throw new APIError(status, 'SourceKept',
      `It was copied, but deleting the original failed. ${status === 412 ? 'It has changed in the meantime.' : message}`);
  });
}

async function move(item, options) {
  const headers = {
    'x-amz-rename-source': `/${item.bucket}/${encodeURIComponent(item.key)}`, 'x-amz-rename-source-if-match': item.etag, ...options.condition,
  };
  if (item.bucket === item.target.bucket) {
    try {
      return await request('PUT', item.target, {query: {renameObject: ''}, headers, timeout: 0});
    } catch (error) {
      if (error.code !== 'InvalidArgument') throw error; // the bucket needs the data encrypted, which only a copy does
    }
  }
  await copy(item, item.target, options);
  await deleteSource(item);
}

// relocate throws an error with the code "TargetExists" if the target exists, unless replace is set.
export async function relocate(item, {keepSource, replace, signal}) {
  const options = {condition: replace ? {} : {'If-None-Match': '*'}, signal};
  try {
    await (keepSource ? copy(item, item.target, options) : move(item, options));
  } catch (error) {
    if (error.code !== 'PreconditionFailed') throw error;
    const etag = await head(item).then(info => info.header('ETag'), () => undefined);
    if (replace || etag && etag !== item.etag) {
      throw new APIError(412, 'SourceChanged', 'The object has changed since it was listed, so it was left as it is. Refresh and try again.');
    }
    const marksFolder = etag && item.size === 0 && item.key.endsWith('/'); // folders merge
    if (!marksFolder) throw new APIError(412, 'TargetExists', 'An object with this name already exists at the destination.');
    if (!keepSource) await deleteSource(item);
  }
}
