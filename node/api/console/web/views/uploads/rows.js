// The table of one page of uploads.

import {el, fill, userText, visible} from '../../lib/dom.js';
import {input} from '../../lib/form.js';
import {size} from '../../lib/format.js';
import {button, table, time} from '../../lib/ui.js';
import {listParts} from './listing.js';

const sizeReaders = 2; // leaves connections for the user's own requests

// sizeCells returns a cell for each upload, and fills them in later, because S3 lists uploads without their sizes.
function sizeCells(uploads, signal) {
  const cells = new Map(uploads.map(upload => [upload, el('span')])), pending = cells.entries();
  async function read() {
    for (const [upload, cell] of pending) {
      if (signal.aborted) return;
      try {
        fill(cell, size((await listParts(upload, signal)).reduce((sum, part) => sum + part.size, 0)));
      } catch (error) {
        fill(cell, el('span', {title: error.message}, '–'));
      }
    }
  }
  for (let i = 0; i < sizeReaders; i++) read();
  return cells;
}

// uploadTable calls open with an upload, and abort and onSelect with a list of them. Without abort, nothing can be selected.
// The uploads with the IDs in selected start out checked.
export function uploadTable(uploads, selected, {open, abort, onSelect, signal}) {
  const sizes = sizeCells(uploads, signal);
  const boxes = new Map(uploads.map(upload => [upload, input({
    type: 'checkbox', 'aria-label': `Select ${visible(upload.key)}`, checked: selected.includes(upload.id), onchange: reportSelection,
  })]));
  const all = input({type: 'checkbox', 'aria-label': 'Select all on this page', onchange() {
    for (const box of boxes.values()) box.checked = all.checked;
    reportSelection();
  }});

  function reportSelection() {
    const checked = uploads.filter(upload => boxes.get(upload).checked);
    all.checked = checked.length === uploads.length;
    all.indeterminate = !all.checked && checked.length > 0;
    onSelect(checked);
  }

  if (abort) reportSelection();
  return table('Incomplete uploads', [
    abort && {title: el('label', all), kind: 'narrow', cell: upload => el('label', boxes.get(upload))},
    {title: 'Key', kind: 'main', cell: upload => el('button.named', {type: 'button', onclick: () => open(upload)},
      upload.key.trim() ? userText(upload.key) : el('em', '(only white space)'))},
    {title: 'Upload ID', kind: 'muted.upload-id', cell: upload => el('code', upload.id)},
    {title: 'Size', kind: 'number', cell: upload => sizes.get(upload)},
    {title: 'Started', kind: 'muted', cell: upload => time(upload.started)},
    abort && {kind: 'actions', cell: upload =>
      button('Abort', () => abort([upload]), {kind: 'small', 'aria-label': `Abort ${visible(upload.key)}`})},
  ].filter(Boolean), uploads);
}
