// The object browser. The address holds its state: bucket, prefix (the folder and the filter), after (the page),
// deleted, and key (the object whose details are open).

import {el, fill} from '../../lib/dom.js';
import {choice, input, searchBox} from '../../lib/form.js';
import {count, number} from '../../lib/format.js';
import {menuButton} from '../../lib/menu.js';
import {href, remember} from '../../lib/router.js';
import {bucketHeader, button, empty, linkButton, notice, region} from '../../lib/ui.js';
import {acceptDrops} from '../../upload/index.js';
import {folderActions, rowActions, selectionActions} from './actions.js';
import {showDetails} from './details.js';
import {folderPath, listingDenied} from './folders.js';
import {folderOf, listPage, versioningOf} from './listing.js';
import {entryTable} from './rows.js';

const filterDelay = 200, uploadRefreshDelay = 700;

// S3 lists only forwards, so this maps the address of each page that was reached to that of the page before it.
const previousPages = new Map();

function pager({bucket, prefix, deleted, after}, entries, next) {
  const page = after => href('objects', {bucket, prefix, deleted, after}), previous = previousPages.get(page(after));
  if (next) previousPages.set(page(next), page(after));
  const folders = entries.filter(e => e.folder).length, objects = entries.length - folders;
  const counts = [folders > 0 && count(folders, 'folder'), objects > 0 && count(objects, 'object')].filter(Boolean).join(' and ');
  return el('div.toolbar.pager', el('p.muted', counts, counts && (after || next) && ' on this page'),
    (after || next) && el('nav.actions', {'aria-label': 'Pages'},
      after && previous !== page() && linkButton('First page', page()),
      previous && linkButton('Previous', previous, {icon: 'left'}),
      next && linkButton('Next', page(next), {icon: 'right', kind: 'next'})));
}

function nothingHere({prefix, after}, folder) {
  if (after) return empty({icon: 'folder', title: 'No more objects'});
  if (prefix !== folder) {
    return empty({icon: 'search', title: 'No matching objects', text: 'The filter matches the start of a name, and is case-sensitive.'});
  }
  return empty({icon: 'upload', title: `This ${folder ? 'folder' : 'bucket'} is empty`, text: 'Drop files or folders here to upload them.'});
}

const noBucket = () => empty({
  icon: 'bucket', title: 'Bucket not found', text: 'Check the name. The bucket may have been deleted.',
  actions: linkButton('Go to buckets', href('buckets')),
});

const versioningOff = bucket => notice('info', 'This bucket does not keep deleted objects. To keep them, enable versioning in its ',
  el('a', {href: href('settings', {bucket})}, 'settings'), '.');

export default function objects({root, params, signal, setTitle}) {
  const state = Object.fromEntries(['bucket', 'prefix', 'after', 'deleted', 'key'].map(name => [name, params.get(name) ?? '']));
  const {bucket} = state, folder = folderOf(state.prefix), target = {bucket, prefix: folder};
  if (!bucket) return fill(root, noBucket());
  const selected = new Set(), path = el('div'), selection = el('div.actions.selection'), listing = region(render);
  let address = location.hash, shown = [], renders = 0, filterTimer, uploadTimer;

  function update(changes) {
    if (signal.aborted || location.hash !== address) return; // the address changes before the view is left
    remember('objects', Object.assign(state, changes));
    address = location.hash;
  }

  function search(changes) {
    update({...changes, after: ''});
    selected.clear();
    showSelection();
    listing.reload();
  }

  async function open({key}) {
    update({key});
    await showDetails(bucket, key, listing.reload).closed;
    update({key: ''});
  }

  // offer returns the actions of a table that apply to the entries. Their run takes no arguments.
  function offer(table, entries) {
    const view = {bucket, folder, deleted: state.deleted !== '', signal};
    return table.filter(action => !action.when || action.when(entries, view)).map(action => ({...action, async run() {
      const result = await action.run(entries, view);
      if (table === folderActions || !(action.writes || action.deletes)) return;
      if (result) for (const {key} of entries) selected.delete(key);
      await listing.reload();
    }}));
  }

  function showSelection() {
    const entries = shown.filter(e => selected.has(e.key));
    if (entries.length === 0) return fill(selection);
    const offered = offer(selectionActions, entries), plain = offered.filter(action => !action.kind);
    fill(selection, el('span', `${number(entries.length)} selected`),
      plain.length > 0 && menuButton('Actions', plain, {kind: 'phone'}),
      offered.map(({label, run, icon, kind = 'wide'}) => button(label, run, {icon, kind})));
  }

  const actions = {
    open, select: showSelection, link: ({key}) => href('objects', {bucket, prefix: key, deleted: state.deleted}),
    offer: entry => offer(rowActions, [entry]),
  };

  async function render() {
    const call = ++renders;
    fill(path, folderPath(bucket, folder, state.deleted));
    const [page, versioning] = await Promise.all([
      listPage(state, signal).catch(error => error), state.deleted && versioningOf(bucket, signal),
    ]);
    if (call !== renders) return; // a later call owns the selection
    // An empty object with the folder's own key only marks the folder.
    shown = page.entries?.filter(e => e.key !== folder || e.size > 0 || e.deleted) ?? [];
    showSelection();
    if (page.code === 'NoSuchBucket') return noBucket();
    if (page.status === 403 && !state.deleted) return listingDenied(bucket, folder, signal);
    if (page instanceof Error) throw page;
    return [
      versioning === 'Off' && versioningOff(bucket),
      shown.length > 0 ? entryTable(shown, folder, selected, actions) : nothingHere(state, folder),
      (shown.length > 0 || state.after) && pager(state, shown, page.next),
    ];
  }

  const filter = searchBox('Filter by prefix', {value: state.prefix.slice(folder.length), oninput() {
    clearTimeout(filterTimer);
    filterTimer = setTimeout(() => search({prefix: folder + filter.value}), filterDelay);
  }});
  const deleted = input({type: 'checkbox', checked: state.deleted !== '', onchange: () => search({deleted: deleted.checked ? '1' : ''})});

  addEventListener('uploaded', ({detail}) => {
    if (detail.bucket !== bucket || !detail.key.startsWith(state.prefix)) return;
    uploadTimer ??= setTimeout(() => {
      uploadTimer = undefined;
      listing.reload();
    }, uploadRefreshDelay);
  }, {signal});

  root.classList.add('objects-view');
  setTitle(folder ? `${bucket}/${folder}` : bucket);
  const here = offer(folderActions, [{key: folder, folder: true}]);
  fill(root,
    bucketHeader(bucket, 'objects', here.filter(a => a.writes).map(({label, run, icon, kind}) => button(label, run, {icon, kind}))),
    el('section.card.flush.object-browser',
      el('div.toolbar.path', path,
        here.filter(a => !a.writes).map(({label, run, icon}) => button(el('span', label), run, {icon, kind: 'quiet', 'aria-label': label})),
        button('Refresh', listing.reload, {kind: 'quiet', icon: 'refresh', iconOnly: true})),
      el('div.toolbar.filters', filter, choice('Show deleted', deleted), selection),
      listing));
  acceptDrops(root, target, signal);
  if (state.key) open(state);
}
