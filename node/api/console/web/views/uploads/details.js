// The panel of one incomplete upload, with its parts.

import {openDialog} from '../../lib/dialog.js';
import {el, fill, userText} from '../../lib/dom.js';
import {select} from '../../lib/form.js';
import {count, number, preciseTime, size} from '../../lib/format.js';
import {button, copyButton, exactTime, facts, notice, table} from '../../lib/ui.js';
import {nameOf, pageSize} from '../objects/listing.js';
import {section} from '../objects/section.js';
import {alreadyEnded} from './abort.js';
import {listParts} from './listing.js';

const columns = [
  {title: 'Part', cell: part => part.number},
  {title: 'Size', kind: 'number', cell: part => el('span', {title: count(part.size, 'byte')}, size(part.size))},
  {title: 'Uploaded and ETag', kind: 'main', cell: part => [exactTime(part.modified), el('p.hint', el('code', part.etag))]},
];

// partTable shows the total of all parts, and one page of them.
function partTable(parts) {
  if (parts.length === 0) return el('p.muted', 'No parts have been uploaded.');
  const rows = el('div'), bytes = parts.reduce((sum, part) => sum + part.size, 0), pages = [];
  for (let i = 0; i < parts.length; i += pageSize) pages.push(parts.slice(i, i + pageSize));
  const show = i => fill(rows, table('Parts', columns, pages[i]));
  const ranges = pages.map((page, i) => [i, `Parts ${number(page[0].number)}–${number(page.at(-1).number)}`]);
  show(0);
  return el('div.stack.upload-parts',
    el('p', `${count(parts.length, 'part')}, ${size(bytes)} in total`),
    pages.length > 1 && select(ranges, {'aria-label': 'Parts to show', onchange: event => show(event.target.value)}),
    rows);
}

const copyable = (content, value, label) => el('div.object-key', content, copyButton(value, label));

// showUpload opens the panel. abort is falsy if the user may not abort, and otherwise resolves to whether it succeeded.
// onEnded is called if the upload no longer exists.
export function showUpload(upload, {abort, onEnded}) {
  const abortButton = abort && button('Abort upload', async () => await abort() ? dialog.close() : parts.reload(), {icon: 'trash'});
  const actions = el('div.actions', {hidden: !abort}, abortButton);
  async function loadParts() {
    try {
      return partTable(await listParts(upload, dialog.signal));
    } catch (error) {
      if (error.code !== 'NoSuchUpload') throw error;
      actions.remove();
      onEnded();
      return notice('info', alreadyEnded);
    }
  }
  const parts = section('Parts', loadParts, button('Refresh parts', () => parts.reload(), {kind: 'quiet.small', icon: 'refresh', iconOnly: true}));
  const dialog = openDialog({title: userText(nameOf(upload.key)), kind: 'drawer'},
    actions,
    facts([
      ['Key', copyable(userText(upload.key), upload.key, 'Copy key')],
      ['Upload ID', copyable(el('code', upload.id), upload.id, 'Copy upload ID')],
      ['Started', preciseTime(upload.started)],
    ]),
    parts);
}
