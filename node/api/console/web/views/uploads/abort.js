// Aborts incomplete uploads.

import {s3} from '../../lib/api.js';
import {el} from '../../lib/dom.js';
import {notice, time} from '../../lib/ui.js';
import {bulkDialog, describe} from '../objects/bulk.js';

// S3 does not say which of the two happened.
export const alreadyEnded = 'This upload was already completed or aborted.';

async function abort({bucket, key, id}) {
  try {
    await s3('DELETE', {bucket, key, query: {uploadId: id}});
  } catch (error) {
    if (error.code === 'NoSuchUpload') error.message = alreadyEnded;
    throw error;
  }
}

// abortUploads asks for confirmation, and resolves to the number of uploads that it aborted.
export function abortUploads(uploads) {
  const only = uploads.length === 1 && uploads[0];
  return bulkDialog({
    title: only ? 'Abort upload' : 'Abort uploads',
    intro: [describe(uploads), only && el('p.hint', 'Started ', time(only.started), ', upload ID ', el('code', only.id))],
    plan: () => ({
      verb: 'Abort', done: 'Aborted', unit: 'upload', danger: true, find: () => [uploads].values(), each: abort,
      note: notice('warn', 'This permanently deletes the uploaded parts. A client that is still uploading must start again. '
        + 'Existing objects are not changed.'),
    }),
  });
}
