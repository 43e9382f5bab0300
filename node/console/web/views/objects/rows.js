// The table of a folder's entries.

import {el, userText, visible} from '../../lib/dom.js';
import {input} from '../../lib/form.js';
import {size} from '../../lib/format.js';
import {icon} from '../../lib/icons.js';
import {menuButton} from '../../lib/menu.js';
import {badge, button, table, time} from '../../lib/ui.js';
import {iconOf} from './preview.js';

// entryTable shows folders first. It keeps the keys of the checked rows in the set selected, and then calls
// actions.select(). The other actions take an entry: link, open, and offer, which returns what its row can do.
export function entryTable(entries, folder, selected, actions) {
  const name = entry => entry.key.slice(folder.length) || '(this folder)';
  const all = input({type: 'checkbox', 'aria-label': 'Select all', onchange: () => select(entries, all.checked)});
  const boxes = new Map(entries.map(entry => [entry, input({
    type: 'checkbox', 'aria-label': `Select ${visible(name(entry))}`, onchange: event => select([entry], event.target.checked),
  })]));

  function select(some, checked) {
    for (const {key} of some) selected[checked ? 'add' : 'delete'](key);
    for (const [{key}, box] of boxes) box.checked = selected.has(key);
    all.checked = entries.every(({key}) => selected.has(key));
    all.indeterminate = !all.checked && entries.some(({key}) => selected.has(key));
    actions.select();
  }

  function controls(entry) {
    const offered = actions.offer(entry), subject = visible(name(entry));
    return offered.length > 0 && [
      offered.filter(action => action.quick).map(({label, icon, quick, run}) => button(label, run,
        {kind: quick === 'icon' ? 'quiet.small.wide' : 'small.wide', icon, iconOnly: quick === 'icon', 'aria-label': `${label} ${subject}`})),
      menuButton(`Actions for ${subject}`, offered, {kind: 'quiet.small', iconOnly: true, title: 'Actions'}),
    ];
  }

  const columns = [
    {title: el('label', all), kind: 'narrow', cell: entry => el('label', boxes.get(entry))},
    {title: 'Name', kind: 'main', cell: entry => [
      entry.folder
        ? el('a.named.folder', {href: actions.link(entry)}, icon('folder'), userText(name(entry)))
        : el('button.named', {type: 'button', onclick: () => actions.open(entry)}, icon(iconOf(entry.key)), userText(name(entry))),
      entry.deleted && badge('Deleted', 'warn'),
    ]},
    {title: 'Size', kind: 'number.muted', cell: entry => !entry.folder && !entry.deleted && size(entry.size)},
    {title: 'Modified', kind: 'wide.muted', cell: entry => !entry.folder && time(entry.modified)},
    {kind: 'actions', cell: controls},
  ];
  select([], false);
  return table('Objects', columns, [...entries.filter(e => e.folder), ...entries.filter(e => !e.folder)]);
}
