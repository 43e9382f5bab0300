// The dialogs that rename, move and copy objects and folders. Each resolves to the number of objects that it handled.

import {APIError} from '../../lib/api.js';
import {formDialog} from '../../lib/dialog.js';
import {el, userText, visible} from '../../lib/dom.js';
import {field} from '../../lib/form.js';
import {notice, toast} from '../../lib/ui.js';
import {bulkDialog, describe, maxCounted} from './bulk.js';
import {destinationPicker, parentOf, pathInput} from './destination.js';
import {objectsUnder, versioningOf} from './listing.js';
import {relocate} from './relocate.js';

const baseName = ({key}) => key.slice(parentOf(key).length).replace(/\/$/, '');
const covers = (entry, key) => entry.folder ? key.startsWith(entry.key) : key === entry.key;

// withTargets gives each entry its bucket and its target. It throws if the destination makes no sense.
function withTargets(bucket, entries, place, name, {done}) {
  const taken = new Set();
  return entries.map(entry => {
    if (name === '' && baseName(entry)) throw new Error('Enter a name.');
    const key = place.prefix + (name ?? baseName(entry)) + (entry.key.endsWith('/') ? '/' : '');
    if (place.bucket === bucket && covers(entry, key)) {
      throw new Error(key === entry.key ? 'The destination is the same as the source. Choose another name or folder.'
        : `A folder cannot be ${done.toLowerCase()} into itself.`);
    }
    if (taken.has(key)) throw new Error(`More than one selected item would become “${visible(key)}”. Select only one of them.`);
    taken.add(key);
    return {...entry, bucket, target: {bucket: place.bucket, key}};
  });
}

async function* itemsOf(sources, signal) {
  yield sources.filter(s => !s.folder);
  for (const {bucket, key, target} of sources.filter(s => s.folder)) {
    for await (const objects of objectsUnder(bucket, key, signal)) {
      yield objects.map(o => ({...o, bucket, target: {...target, key: target.key + o.key.slice(key.length)}}));
    }
  }
}

const replacePlan = ({done, keepSource}, items, versioning) => ({
  verb: 'Replace', done, unit: 'object', danger: true,
  note: [
    el('p', 'Already at the destination:'), describe(items.map(item => item.target)),
    versioning === 'Enabled' ? notice('info', 'The bucket keeps what you replace as an old version.')
      : notice('warn', versioning === 'Unknown' ? 'Unless the bucket has versioning enabled, this cannot be undone.' : 'This cannot be undone.'),
  ],
  async* find() { yield items; },
  each: (item, signal) => relocate(item, {keepSource, replace: true, signal}),
});

// firstPlan replaces nothing, and then offers to replace the objects that were in the way.
function firstPlan(operation, sources, versioning) {
  const {verb, done, keepSource, leavesVersions} = operation, conflicts = [];
  return {
    verb, done, unit: 'object', nothing: 'These objects no longer exist.',
    note: [
      el('p.muted', 'Folders with the same name are merged. You are asked before an object is replaced. Keep this page open until the end.'),
      leavesVersions && notice('info', 'Versioning keeps all versions under the old names, where they still count toward quotas.'),
    ],
    find: signal => itemsOf(sources, signal),
    async each(item, signal) {
      // Moving a/a/ up one level would put a/a/a/x onto a/a/x, which is a source too.
      if (item.target.bucket === item.bucket && sources.some(source => covers(source, item.target.key))) {
        throw new APIError(400, 'Overlap', 'Its destination is inside the selection. Choose another destination for it.');
      }
      await relocate(item, {keepSource, signal}).catch(error => {
        if (error.code === 'TargetExists' && conflicts.length < maxCounted) conflicts.push(item);
        throw error;
      });
    },
    followUp: () => conflicts.length > 0 && replacePlan(operation, conflicts, versioning),
  };
}

const dialogFor = operation => async (entries, {bucket, folder, signal}) => {
  const {verb, done, keepSource, inPlace} = operation, [first] = entries;
  const here = {bucket, prefix: entries.length === 1 ? parentOf(first.key) : folder};
  const picker = inPlace ? undefined : destinationPicker(here, signal);
  const name = entries.length === 1 ? pathInput(baseName(first)) : undefined, oneObject = name && !first.folder;
  const title = `${verb} ${oneObject ? 'object' : name ? 'folder' : 'objects'}`;
  let work;

  // One object needs no count, so it is handled while the form can still show an error.
  async function relocateOne(item, signal) {
    await relocate(item, {keepSource, signal});
    toast(`${done} 1 object`);
    return 1;
  }

  async function onSubmit(signal) {
    if (oneObject && name.value.trim().endsWith('/')) throw new Error('The name of an object cannot end in a slash.');
    const place = picker?.value() ?? here, sources = withTargets(bucket, entries, place, name?.path(), operation);
    if (oneObject) {
      work = relocateOne(sources[0], signal);
      await work.catch(error => { if (error.code !== 'TargetExists') throw error; });
    }
    return {place, sources};
  }

  const chosen = await formDialog({title, submit: oneObject ? verb : 'Continue', onSubmit},
    describe(entries), picker?.fields, name && field(inPlace ? 'New name' : 'Name', name));
  if (await work?.catch(() => 0)) return 1; // also if the form was closed too late to prevent it
  if (!chosen) return 0;
  const {place, sources} = chosen, versioning = await versioningOf(place.bucket, signal);
  const leavesVersions = !keepSource && (place.bucket === bucket ? versioning : await versioningOf(bucket, signal)) === 'Enabled';
  return bulkDialog({
    title, intro: [describe(entries), el('p', 'To ', el('strong', userText(`${place.bucket}/${name ? sources[0].target.key : place.prefix}`)))],
    plan: () => (oneObject ? replacePlan : firstPlan)({...operation, leavesVersions}, sources, versioning),
  });
};

export const renameEntry = dialogFor({verb: 'Rename', done: 'Renamed', inPlace: true});
export const moveEntries = dialogFor({verb: 'Move', done: 'Moved'});
export const copyEntries = dialogFor({verb: 'Copy', done: 'Copied', keepSource: true});
