// The versions of one object, in the details panel.

import {el, fill} from '../../lib/dom.js';
import {size} from '../../lib/format.js';
import {badge, button, exactTime, table} from '../../lib/ui.js';
import {versionsOf} from './listing.js';
import {download} from './object.js';
import {deleteVersion} from './remove.js';
import {restoreVersion} from './restore.js';
import {section} from './section.js';

const pageSize = 50;

// versionSection lists the versions. show(versionId) displays one, and changed() follows a restore or a delete.
export function versionSection({bucket, key, versionId: shownID}, {show, changed, may, signal}) {
  const versions = [], action = (label, icon, run) => button(label, run, {kind: 'quiet.small', icon, iconOnly: true});
  const current = () => versions.find(v => v.latest && !v.deleted);
  const columns = [
    {title: 'Version', kind: 'main', cell: v => [
      el('div.actions',
        v.deleted ? exactTime(v.modified) : el('button.named', {
          type: 'button', title: 'Show this version', 'aria-current': shownID ? v.versionId === shownID : v.latest,
          onclick: () => show(v.latest ? undefined : v.versionId),
        }, exactTime(v.modified)),
        v.deleted ? badge('Delete marker', 'warn') : v.latest && badge('Current', 'good')),
      el('p.hint', !v.deleted && `${size(v.size)} · `, el('code', {title: v.versionId}, v.versionId)),
    ]},
    {kind: 'actions', cell: v => [
      !v.deleted && !v.latest && may.write && button('Restore', async () => await restoreVersion(v, current(), signal) && changed(),
        {kind: 'small', title: 'Restore this version'}),
      !v.deleted && action('Download this version', 'download', () => download(v)),
      may.delete_versions && action(`Permanently delete this ${v.deleted ? 'delete marker' : 'version'}`, 'trash',
        async () => await deleteVersion(v) && changed()),
    ]},
  ];
  return section('Versions', async () => {
    const pages = versionsOf(bucket, {key}, signal, pageSize), list = el('div.stack.object-versions');
    async function showMore() {
      const {value} = await pages.next();
      if (!value) return changed(); // an error has ended the listing, so start again
      versions.push(...value.versions.map(v => ({bucket, ...v})));
      fill(list, versions.length ? table('Versions', columns, versions) : el('p.muted', 'No versions.'),
        value.more && button('Show older versions', showMore));
    }
    await showMore();
    return list;
  });
}
