// What the object browser can do with entries and with the open folder. An action has these properties:
//
//   label, icon, kind  describe its button.
//   writes, deletes    say that it needs this permission where the entries are. It is hidden from a key without it.
//                      writes is 'elsewhere' if the user chooses the destination.
//   permitted(may), if present, replaces that check.
//   when(entries, view), if present, says whether it applies.
//   run(entries, view) performs it. After one that writes or deletes, the list is read again, and a truthy result
//                      clears the selection.
//
// view is {bucket, folder, deleted, signal}. Search results are at any depth below view.folder, but entries never
// contains both a folder and something in it.

import {mayUndelete} from '../../lib/permissions.js';
import {navigate} from '../../lib/router.js';
import {pickFiles, pickFolder} from '../../upload/index.js';
import {createFolder} from './folders.js';
import {copyEntries, moveEntries, renameEntry} from './move.js';
import {download} from './object.js';
import {deleteEntries} from './remove.js';
import {undelete} from './restore.js';
import {share} from './share.js';
import {downloadZIP} from './zip.js';

export const isPermitted = ({writes, deletes, permitted}, may) => permitted ? permitted(may)
  : (!writes || (writes === true ? may.write : may.writeElsewhere)) && (!deletes || may.delete);

const isObject = ([entry]) => !entry.folder && !entry.deleted;

const undeleting = {
  label: 'Undelete', icon: 'undo', writes: true, permitted: mayUndelete, run: (entries, {bucket, signal}) => undelete(bucket, entries, signal),
};
const deleting = {label: 'Delete', icon: 'trash', deletes: true, run: (entries, {bucket, signal}) => deleteEntries(bucket, entries, signal)};

// onExisting makes an action skip the deleted entries of a selection, as it skips the deleted objects in a folder.
const onExisting = run => ({
  when: entries => entries.some(e => !e.deleted), run: (entries, view) => run(entries.filter(e => !e.deleted), view),
});

const relocating = [
  {label: 'Rename', icon: 'edit', writes: true, deletes: true, when: entries => entries.length === 1 && !entries[0].deleted, run: renameEntry},
  {label: 'Move', icon: 'move', writes: 'elsewhere', deletes: true, ...onExisting(moveEntries)},
  {label: 'Copy', icon: 'copy', writes: 'elsewhere', ...onExisting(copyEntries)},
];

// On a phone, those without a kind are in the menu "Actions".
export const selectionActions = [
  {label: 'Download ZIP', icon: 'download', ...onExisting(downloadZIP)},
  {...undeleting, when: (entries, {deleted}) => deleted && entries.some(e => e.deleted || e.folder)},
  ...relocating,
  {...deleting, kind: 'danger'},
];

// These get one entry. All are in the menu "Actions for NAME". quick is 'icon' or 'label' for a button in the row too.
export const rowActions = [
  {...undeleting, quick: 'label', when: ([entry]) => entry.deleted},
  {label: 'Download', icon: 'download', quick: 'icon', when: isObject, run: ([{key}], {bucket}) => download({bucket, key})},
  {label: 'Download as ZIP', icon: 'download', when: ([entry]) => entry.folder && !entry.deleted, run: downloadZIP},
  {label: 'Share', icon: 'link', quick: 'icon', when: isObject, run: ([{key}], {bucket}) => share({bucket, key})},
  ...relocating,
  {...deleting, quick: 'icon'},
];

// These get the open folder as their entry, and do not reload the list. Those that write are in the page header,
// and the others are next to the path.
export const folderActions = [
  {label: 'Download folder', icon: 'download', run: downloadZIP},
  {label: 'Go back in time', icon: 'clock', run: (_, {bucket, folder}) => navigate('history', {bucket, prefix: folder})},
  {label: 'New folder', icon: 'newFolder', writes: true, run: (_, {bucket, folder}) => createFolder(bucket, folder)},
  {label: 'Upload folder', icon: 'folder', writes: true, run: (_, {bucket, folder}) => pickFolder({bucket, prefix: folder})},
  {label: 'Upload files', icon: 'upload', kind: 'primary', writes: true, run: (_, {bucket, folder}) => pickFiles({bucket, prefix: folder})},
];
