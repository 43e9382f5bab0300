// One folder at an earlier time. A place is {bucket, prefix, at}.

import {el, userText, visible} from '../../lib/dom.js';
import {size} from '../../lib/format.js';
import {icon} from '../../lib/icons.js';
import {href} from '../../lib/router.js';
import {badge, breadcrumbs, button, empty, linkButton, table, time} from '../../lib/ui.js';
import {download} from '../objects/object.js';
import {iconOf} from '../objects/preview.js';

export function pastPath(place) {
  const names = place.prefix.split('/').slice(0, -1);
  return breadcrumbs([place.bucket, ...names].map((name, depth) => [
    name.trim() ? userText(name) : el('em', '(no name)'),
    depth < names.length && href('history', {...place, prefix: names.slice(0, depth).map(n => `${n}/`).join('')}),
  ]), 'Folder');
}

function change({lost, deleted, differs}) {
  if (lost) return badge('Version is gone', 'bad');
  return deleted ? badge('Deleted since', 'warn') : differs && badge('Changed since', 'info');
}

export function pastFolder(place, {entries, next}, after) {
  const {bucket, prefix} = place, name = entry => entry.key.slice(prefix.length) || '(this folder)';
  const columns = [
    {title: 'Name', kind: 'main', cell: entry => entry.folder
      ? el('a.named', {href: href('history', {...place, prefix: entry.key})}, icon('folder'), userText(name(entry)))
      : [el('span.named', icon(iconOf(entry.key)), userText(name(entry))), ' ', change(entry)]},
    {title: 'Size', kind: 'number.muted', cell: entry => entry.version_id && size(entry.size)},
    {title: 'Modified', kind: 'wide.muted', cell: entry => entry.version_id && time(entry.modified)},
    {kind: 'actions', cell: entry => entry.version_id && button(`Download ${visible(name(entry))}`,
      () => download({bucket, key: entry.key, versionId: entry.version_id}), {kind: 'quiet.small', icon: 'download', iconOnly: true})},
  ];
  return [
    entries.length > 0
      ? table('Objects at that time', columns, [...entries.filter(e => e.folder), ...entries.filter(e => !e.folder)])
      : empty({icon: 'folder', title: after ? 'No more objects' : 'Nothing was here at that time', text: 'Choose another time above.'}),
    (after || next) && el('div.toolbar', after && linkButton('First page', href('history', place), {kind: 'small'}),
      next && linkButton('Next page', href('history', {...place, after: next}), {kind: 'small'})),
  ];
}
