// The form fields that choose a bucket and a folder, by name or by browsing.

import {isAbort, s3} from '../../lib/api.js';
import {el, fill, newID, userText} from '../../lib/dom.js';
import {field, input} from '../../lib/form.js';
import {icon} from '../../lib/icons.js';
import {region} from '../../lib/ui.js';
import {child, children, text} from '../../lib/xml.js';
import {folderOf, listPage} from './listing.js';

const typingDelay = 250;

export const parentOf = key => folderOf(key.slice(0, -1));

// pathInput returns a text field whose path() is what was typed, or exactly what set() put there. An existing name may
// have line breaks, which the field drops, or segments that are refused in a new name.
export function pathInput(initial, attributes) {
  const control = input(attributes);
  let exact, shown;
  control.set = value => {
    control.value = exact = value;
    shown = control.value;
  };
  control.path = () => {
    if (control.value === shown) return exact;
    const path = control.value.trim().replace(/^\/|\/$/g, '');
    if (path && path.split('/').some(s => ['', '.', '..'].includes(s.trim()))) throw new Error('A name cannot be empty, “.” or “..”.');
    return path;
  };
  control.set(initial);
  return control;
}

// destinationPicker returns {fields, value()}. The value is {bucket, prefix}.
export function destinationPicker(start, signal) {
  const names = el('datalist', {id: newID()}), folders = region(render);
  const bucket = input({required: true, value: start.bucket, list: names.id, oninput}), folder = pathInput(start.prefix, {oninput, autofocus: true});
  const value = () => ({bucket: bucket.value.trim(), prefix: folder.path().replace(/[^/]$/, '$&/')});
  let timer;

  function oninput() {
    clearTimeout(timer);
    timer = setTimeout(folders.reload, typingDelay);
  }

  const link = (prefix, symbol, label) => el('button.named', {type: 'button', onclick() {
    folder.set(prefix);
    folders.reload();
  }}, icon(symbol), label);

  async function render() {
    try {
      const place = value(), {entries, next} = await listPage(place, signal), found = entries.filter(e => e.folder);
      return [
        place.prefix && link(parentOf(place.prefix), 'left', 'Parent folder'),
        found.map(({key}) => link(key, 'folder', userText(key.slice(place.prefix.length)))),
        next ? el('p.muted', 'There may be more folders. Type a name above.') : found.length === 0 && el('p.muted', 'No folders here.'),
      ];
    } catch (error) {
      if (isAbort(error)) throw error;
      return el('p.muted', bucket.value.trim() ? `Cannot list folders here. ${error.message}` : 'Choose a bucket.');
    }
  }

  s3('GET', {signal}).then(({xml}) => fill(names, children(child(xml, 'Buckets'), 'Bucket').map(b => el('option', text(b, 'Name')))),
    () => {}); // without suggestions, the user can still type a name
  return {value, fields: [
    field('Bucket', bucket), names, field('Folder', folder, 'Leave it empty for the top level. A folder that does not exist is created.'),
    el('div.destination-folders', {role: 'group', 'aria-label': 'Folders'}, folders),
  ]};
}
