// The object browser. The address holds its state: bucket, prefix (the folder and the filter), after (the page),
// search, sort, deleted, and key (the object whose details are open).

import {el, fill} from '../../lib/dom.js';
import {choice, input, searchBox, select} from '../../lib/form.js';
import {count, number} from '../../lib/format.js';
import {menuButton} from '../../lib/menu.js';
import {pager} from '../../lib/pager.js';
import {folderPermissions} from '../../lib/permissions.js';
import {href, remember} from '../../lib/router.js';
import {bucketHeader, button, empty, linkButton, loading, notice, region} from '../../lib/ui.js';
import {acceptDrops} from '../../upload/index.js';
import {folderActions, isPermitted, rowActions, selectionActions} from './actions.js';
import {showDetails} from './details.js';
import {folderPath, listingDenied} from './folders.js';
import {contains, folderOf, isMarkerOf, listPage, versioningOf} from './listing.js';
import {results} from './results.js';
import {entryTable} from './rows.js';
import {orders, Scan} from './scan.js';

const filterDelay = 200, uploadRefreshDelay = 700;

function footer({bucket, prefix, deleted, after}, entries, next) {
  const page = after => href('objects', {bucket, prefix, deleted, after});
  const folders = entries.filter(e => e.folder).length, objects = entries.length - folders;
  const counts = [folders > 0 && count(folders, 'folder'), objects > 0 && count(objects, 'object')].filter(Boolean).join(' and ');
  return pager(counts, {first: page(), current: page(after), next: next && page(next)});
}

function nothingHere({prefix, after}, folder, may) {
  if (after) return empty({icon: 'folder', title: 'No more objects'});
  if (prefix !== folder) {
    return empty({icon: 'search', title: 'No matching objects', text: 'The filter matches the start of a name, and is case-sensitive.'});
  }
  return empty({icon: 'upload', title: `This ${folder ? 'folder' : 'bucket'} is empty`, text: may.write && 'Drop files or folders here to upload them.'});
}

const noBucket = () => empty({
  icon: 'bucket', title: 'Bucket not found', text: 'Check the name. The bucket may have been deleted.',
  actions: linkButton('Go to buckets', href('buckets')),
});

const versioningOff = bucket => notice('info', 'This bucket does not keep deleted objects. To keep them, enable versioning in its ',
  el('a', {href: href('settings', {bucket})}, 'settings'), '.');

const replicaNotice = () => notice('info', 'This bucket is a replica, so it is read-only. Make changes in its source.');

// cannotBrowse tells a user who may not list here from one who only may not list versions.
const cannotBrowse = ({bucket, prefix}, signal) => listPage({bucket, prefix}, signal).then(() => false, error => error.status === 403);

export default function objects({root, params, session, signal, setTitle}) {
  const state = Object.fromEntries(['bucket', 'prefix', 'after', 'search', 'sort', 'deleted', 'key'].map(name => [name, params.get(name) ?? '']));
  const {bucket} = state, folder = folderOf(state.prefix);
  if (!bucket) return fill(root, noBucket());
  if (!orders.has(state.sort)) state.sort = '';
  const selected = new Set(), path = el('div'), selection = el('div.actions.selection'), listing = region(render);
  const headerButtons = el('div.folder-actions'), pathButtons = el('div.folder-actions');
  const permissionsKnown = folderPermissions(bucket, folder, signal).then(showFolderActions);
  let address = location.hash, may, shown = [], rows, reading, scanned, filterTimer, uploadTimer;

  function update(changes) {
    if (signal.aborted || location.hash !== address) return; // the address changes before the view is left
    remember('objects', Object.assign(state, changes));
    address = location.hash;
  }

  // applyControls lists what the controls above the list ask for.
  function applyControls() {
    clearTimeout(filterTimer);
    update({prefix: folder + filter.value, search: search.value, sort: order.value, deleted: deleted.checked ? '1' : '', after: ''});
    selected.clear();
    showSelection();
    if (scanned || state.search || state.sort) fill(listing, loading());
    return listing.reload();
  }

  async function sortBy(sort) {
    order.value = sort;
    await applyControls();
    if (document.activeElement === document.body) listing.querySelector('[aria-sort] button')?.focus();
  }

  async function open({key}) {
    update({key});
    await showDetails(bucket, key, listing.reload).closed;
    update({key: ''});
  }

  // offer returns the actions of a table that apply to the entries. Their run takes no arguments.
  function offer(table, entries) {
    const view = {bucket, folder, deleted: state.deleted !== '', signal};
    return table.filter(action => isPermitted(action, may) && (!action.when || action.when(entries, view))).map(action => ({...action, async run() {
      const result = await action.run(entries, view);
      if (table === folderActions || !(action.writes || action.deletes)) return;
      if (result) for (const key of selected) if (entries.some(e => e.key === key || contains(e, {key}))) selected.delete(key);
      await listing.reload();
    }}));
  }

  function showFolderActions(permissions) {
    may = {...permissions, writeElsewhere: session.scope?.access !== 'read-only'};
    const here = offer(folderActions, [{key: folder, folder: true}]);
    fill(headerButtons, here.filter(a => a.writes).map(({label, run, icon, kind}) => button(label, run, {icon, kind})));
    fill(pathButtons, here.filter(a => !a.writes)
      .map(({label, run, icon}) => button(el('span', label), run, {icon, kind: 'quiet', 'aria-label': label})));
    if (may.write) acceptDrops(root, {bucket, prefix: folder}, signal);
  }

  function showSelection() {
    const entries = shown.filter(e => selected.has(e.key));
    if (entries.length === 0) return fill(selection);
    const outermost = entries.filter(entry => !entries.some(other => contains(other, entry)));
    const offered = offer(selectionActions, outermost), plain = offered.filter(action => !action.kind);
    fill(selection, button('Clear selection', () => rows.clearSelection(), {kind: 'quiet.small', icon: 'close', iconOnly: true}),
      el('span', `${number(entries.length)} selected`),
      plain.length > 0 && menuButton('Actions', plain, {kind: 'collapsed'}),
      offered.map(({label, run, icon, kind = 'expanded'}) => button(label, run, {icon, kind})));
  }

  const actions = {
    open, select: showSelection, link: ({key}) => href('objects', {bucket, prefix: key, deleted: state.deleted, sort: state.sort}),
    sort: sortBy, offer: entry => offer(rowActions, [entry]),
  };

  function showEntries(entries) {
    shown = state.search ? entries : [...entries.filter(e => e.folder), ...entries.filter(e => !e.folder)];
    for (const key of selected) if (!shown.some(e => e.key === key)) selected.delete(key);
    rows = entryTable(shown, {folder, sort: state.sort}, selected, actions);
    return rows;
  }

  function showPage({entries: all, next}) {
    const entries = all.filter(e => !isMarkerOf(folder, e));
    return [
      entries.length > 0 ? showEntries(entries) : nothingHere(state, folder, may),
      (entries.length > 0 || state.after) && footer(state, entries, next),
    ];
  }

  function showScan(scan, current) {
    if (scan.complete && scan.found === 0 && !state.search) return nothingHere(state, folder, may);
    scanned = {scan, element: results(scan, showEntries, current)};
    return scanned.element;
  }

  async function render() {
    reading?.abort();
    reading = new AbortController();
    const current = AbortSignal.any([signal, reading.signal]), scan = (state.search || state.sort) && new Scan(state, folder);
    fill(path, folderPath(bucket, folder, state));
    const [page, versioning] = await Promise.all([
      (scan ? scan.step(current) : listPage(state, current)).catch(error => error), state.deleted && versioningOf(bucket, current),
      permissionsKnown,
    ]);
    current.throwIfAborted(); // a later call owns the selection
    shown = [];
    scanned = undefined;
    showSelection();
    if (page instanceof Error) {
      if (page.code === 'NoSuchBucket') return noBucket();
      if (page.status === 403 && !state.search && (!state.deleted || await cannotBrowse(state, current))) return listingDenied(state, folder, current);
      throw page;
    }
    return [may.replica && replicaNotice(), versioning === 'Off' && versioningOff(bucket), scan ? showScan(scan, current) : showPage(page)];
  }

  function oninput() {
    clearTimeout(filterTimer);
    filterTimer = setTimeout(applyControls, filterDelay);
  }
  const search = searchBox('Search by name', {value: state.search, oninput});
  const filter = searchBox('Filter by prefix', {value: state.prefix.slice(folder.length), oninput});
  const order = select([...orders].map(([id, {label}]) => [id, label]), {'aria-label': 'Sort order', value: state.sort, onchange: applyControls});
  const deleted = input({type: 'checkbox', checked: state.deleted !== '', onchange: applyControls});

  addEventListener('uploaded', ({detail}) => {
    if (detail.bucket !== bucket || !detail.key.startsWith(state.prefix)) return;
    uploadTimer ??= setTimeout(() => {
      uploadTimer = undefined;
      if (scanned?.scan.complete === false) scanned.element.outdate(); // starting again for each upload would never end
      else listing.reload();
    }, uploadRefreshDelay);
  }, {signal});

  root.classList.add('objects-view');
  setTitle(folder ? `${bucket}/${folder}` : bucket);
  fill(root,
    bucketHeader(bucket, 'objects', headerButtons),
    el('section.card.flush.object-browser',
      el('div.toolbar.path', path, pathButtons, button('Refresh', listing.reload, {kind: 'quiet', icon: 'refresh', iconOnly: true})),
      el('div.toolbar.filters', search, order, filter, choice('Show deleted', deleted), selection),
      listing));
  if (state.key) open(state);
}
