// The table of a folder's entries.

import {el, userText, visible} from '../../lib/dom.js';
import {input} from '../../lib/form.js';
import {size} from '../../lib/format.js';
import {icon} from '../../lib/icons.js';
import {menuButton} from '../../lib/menu.js';
import {badge, button, table, time} from '../../lib/ui.js';
import {contains} from './listing.js';
import {iconOf} from './preview.js';
import {orders} from './scan.js';

// sortable returns the heading of a column. A click sorts by it, and a second click reverses the order.
function sortable(title, sort, onSort) {
  const {column, direction} = orders.get(sort), [other] = [...orders].find(([id, order]) => order.column === title && id !== sort);
  return {
    sorted: column === title ? direction : null,
    title: el('button.sort', {type: 'button', 'aria-label': `Sort by ${title.toLowerCase()}`, onclick: () => onSort(other)}, title, icon('down')),
  };
}

// entryTable keeps the keys of the checked rows in the set selected, and then calls actions.select(). actions.sort
// takes an order. The others take an entry: link, open, and offer, which returns what its row can do.
export function entryTable(entries, {folder, sort}, selected, actions) {
  const name = entry => entry.key.slice(folder.length) || '(this folder)';
  const all = input({type: 'checkbox', 'aria-label': 'Select all', onchange: () => select(entries, all.checked)});
  const boxes = new Map(entries.map(entry => [entry, input({
    type: 'checkbox', 'aria-label': `Select ${visible(name(entry))}`, onchange: event => select([entry], event.target.checked),
  })]));

  function select(some, checked) {
    // An action on a folder includes its contents, so a folder is checked only if the search results in it are.
    const related = entries.filter(entry => some.some(other => contains(other, entry) || !checked && contains(entry, other)));
    for (const {key} of [...some, ...related]) selected[checked ? 'add' : 'delete'](key);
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

  const byDate = orders.get(sort).column === 'Modified'; // a phone screen fits the size or the date, not both
  const columns = [
    {title: el('label', all), kind: 'narrow', cell: entry => el('label', boxes.get(entry))},
    {...sortable('Name', sort, actions.sort), kind: 'main', cell: entry => [
      entry.folder
        ? el('a.named.folder', {href: actions.link(entry)}, icon('folder'), userText(name(entry)))
        : el('button.named', {type: 'button', onclick: () => actions.open(entry)}, icon(iconOf(entry.key)), userText(name(entry))),
      entry.deleted && badge('Deleted', 'warn'),
    ]},
    {...sortable('Size', sort, actions.sort), kind: byDate ? 'number.muted.wide' : 'number.muted',
      cell: entry => !entry.folder && !entry.deleted && size(entry.size)},
    {...sortable('Modified', sort, actions.sort), kind: byDate ? 'muted' : 'muted.wide', cell: entry => !entry.folder && time(entry.modified)},
    {kind: 'actions', cell: controls},
  ];
  select(entries.filter(({key}) => selected.has(key)), true);
  return Object.assign(table('Objects', columns, entries), {clearSelection() {
    select(entries, false);
    all.focus({preventScroll: true});
  }});
}
