// Deletes an empty bucket.

import {s3} from '../../lib/api.js';
import {formDialog} from '../../lib/dialog.js';
import {el, userText} from '../../lib/dom.js';
import {field, input} from '../../lib/form.js';
import {navigate} from '../../lib/router.js';
import {button, card, toast} from '../../lib/ui.js';

async function deleteBucket(bucket) {
  const name = input({required: true});
  async function onSubmit() {
    if (name.value.trim() !== bucket) throw new Error('The name does not match this bucket.');
    await s3('DELETE', {bucket}).catch(error => {
      if (error.code !== 'BucketNotEmpty') throw error;
      throw new Error('The bucket is not empty. Delete its objects first, including old versions and delete markers.');
    });
  }
  const deleted = await formDialog({title: 'Delete bucket', submit: 'Delete bucket', danger: true, onSubmit},
    el('p', 'This permanently deletes ', el('strong', userText(bucket)), ' with its settings and unfinished uploads.'),
    field('Type the bucket name to confirm', name));
  if (!deleted) return;
  navigate('buckets');
  toast('Bucket deleted');
}

export const deleteSection = ({bucket}) => card({
  title: 'Delete bucket', subtitle: 'Only an empty bucket can be deleted. Its name then becomes available to others.',
  actions: button('Delete bucket', () => deleteBucket(bucket), {kind: 'danger', icon: 'trash'}),
});
