// The incomplete multipart uploads of a bucket. The address holds the state: bucket, prefix (the filter), and after and
// afterId (the page). Without a bucket, the view lists the buckets that have such uploads.

import {el, fill} from '../../lib/dom.js';
import {searchBox} from '../../lib/form.js';
import {count, number} from '../../lib/format.js';
import {pager} from '../../lib/pager.js';
import {folderPermissions} from '../../lib/permissions.js';
import {href, remember} from '../../lib/router.js';
import {bucketHeader, button, empty, region} from '../../lib/ui.js';
import {choosePrefix} from '../objects/folders.js';
import {abortUploads} from './abort.js';
import {uploadsByBucket} from './buckets.js';
import {showUpload} from './details.js';
import {listUploads} from './listing.js';
import {uploadTable} from './rows.js';

const filterDelay = 200;

function nothingHere({prefix, after}) {
  if (after) return empty({icon: 'upload', title: 'No more uploads'});
  if (prefix) return empty({icon: 'search', title: 'No matching uploads', text: 'The filter matches the start of a key, and is case-sensitive.'});
  return empty({icon: 'upload', title: 'No incomplete uploads'});
}

async function denied({bucket, prefix}, signal) {
  return await choosePrefix(bucket, prefix, prefix => href('uploads', {bucket, prefix}), signal) || empty({
    icon: 'lock', title: 'You cannot list these uploads',
    text: ['You need the permission ', el('code', 's3:ListBucketMultipartUploads'), '. If your access is limited to a prefix, filter by it.'],
  });
}

function footer(state, {uploads, next}) {
  const page = markers => href('uploads', {bucket: state.bucket, prefix: state.prefix, ...markers});
  return pager(uploads.length > 0 && count(uploads.length, 'upload'), {first: page(), current: page(state), next: next && page(next)});
}

function uploadBrowser(state, signal) {
  const listing = region(render), filter = searchBox('Filter by prefix', {value: state.prefix, oninput});
  const abortSelected = button('', () => abort(selected), {kind: 'danger', hidden: true});
  let selected = [], reading, filterTimer;

  function oninput() {
    const address = location.hash;
    clearTimeout(filterTimer);
    filterTimer = setTimeout(() => {
      if (signal.aborted || location.hash !== address) return; // the address changes before the view is left
      remember('uploads', Object.assign(state, {prefix: filter.value, after: '', afterId: ''}));
      listing.reload();
    }, filterDelay);
  }

  function onSelect(uploads) {
    selected = uploads;
    abortSelected.hidden = uploads.length === 0;
    fill(abortSelected, `Abort ${number(uploads.length)} selected`);
  }

  // A request that failed may have taken effect, so the list is read again in any case.
  async function abort(uploads) {
    const aborted = await abortUploads(uploads);
    await listing.reload();
    if (abortSelected.hidden && [abortSelected, document.body].includes(document.activeElement)) refresh.focus();
    return aborted;
  }

  async function render() {
    reading?.abort();
    reading = new AbortController();
    const current = AbortSignal.any([signal, reading.signal]);
    const [page, may] = await Promise.all([
      listUploads(state, current).catch(error => error), folderPermissions(state.bucket, state.prefix, current),
    ]);
    current.throwIfAborted(); // a later call owns the selection
    const selectedIDs = selected.map(upload => upload.id);
    onSelect([]);
    if (page.status === 403) return denied(state, current);
    if (page instanceof Error) throw page;
    if (page.uploads.length === 0) return [nothingHere(state), state.after && footer(state, page)];
    const open = upload => showUpload(upload, {abort: may.abort && (() => abort([upload])), onEnded: listing.reload});
    return [uploadTable(page.uploads, selectedIDs, {open, abort: may.abort && abort, onSelect, signal: current}), footer(state, page)];
  }

  const refresh = button('Refresh', listing.reload, {kind: 'quiet', icon: 'refresh', iconOnly: true});
  return el('section.card.flush.object-browser.upload-browser', el('div.toolbar', filter, el('div.actions', abortSelected, refresh)), listing);
}

export default function incompleteUploads({root, params, signal, setTitle}) {
  const state = Object.fromEntries(['bucket', 'prefix', 'after', 'afterId'].map(name => [name, params.get(name) ?? '']));
  const {bucket} = state;
  setTitle(bucket ? `Incomplete uploads · ${bucket}` : 'Incomplete uploads');
  if (!bucket) return fill(root, uploadsByBucket(signal));
  return fill(root, bucketHeader(bucket, 'uploads'),
    el('p.muted', 'The parts of a multipart upload use space until it is completed or aborted. A ',
      el('a', {href: href('settings', {bucket, tab: 'lifecycle'})}, 'lifecycle rule'), ' can abort old uploads automatically.'),
    uploadBrowser(state, signal));
}
