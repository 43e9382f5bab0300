// The table of one page of uploads.

import {el, userText, visible} from '../../lib/dom.js';
import {input} from '../../lib/form.js';
import {button, table, time} from '../../lib/ui.js';

// uploadTable calls open with an upload, and abort and onSelect with a list of them. Without abort, nothing can be selected.
// The uploads with the IDs in selected start out checked.
export function uploadTable(uploads, selected, {open, abort, onSelect}) {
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
    {title: 'Started', kind: 'muted', cell: upload => time(upload.started)},
    abort && {kind: 'actions', cell: upload =>
      button('Abort', () => abort([upload]), {kind: 'small', 'aria-label': `Abort ${visible(upload.key)}`})},
  ].filter(Boolean), uploads);
}
