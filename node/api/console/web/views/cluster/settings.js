// The cluster settings, with the source of each value. They are loaded only while the list is open.

import {admin, isAbort} from '../../lib/api.js';
import {el, patch, userText} from '../../lib/dom.js';
import {badge, card, loading, notice, table} from '../../lib/ui.js';
import {capital} from './cards.js';
import {column} from './transfers.js';

const value = text => text ? userText(text) : '–';
const override = own => el('p', userText(own.node.name), ': ', value(own.value), ` (${own.source})`);

const columns = [
  column('Setting', s => el('code', s.key)),
  column('Value', s => value(s.value), 'text'),
  column('Source', s => badge(capital(s.source), s.source === 'default' ? 'neutral' : 'info')),
  column('Overrides', s => s.overrides?.map(override) ?? '–', 'text'),
  column('Meaning', s => capital(s.help), 'text'),
];

const describe = ({settings, silent = [], stale}) => [
  stale && notice('warn', 'The registry is unavailable, so these values may be out of date.'),
  silent.map(node => notice('warn', 'The values of ', userText(node.name), ' are unknown.')),
  table('Cluster settings', columns, settings),
];

export function settingsCard(options) {
  const list = el('div.stack.transfers', loading());
  const details = el('details', el('summary', 'Show settings'), list);
  const element = card({title: 'Settings'},
    el('p.muted', 'To change a setting on all nodes, run ', el('code', 'partctl config set KEY VALUE'), '.'), details);
  let busy;
  element.update = async () => {
    if (busy || !details.open) return;
    busy = true;
    try {
      patch(list, describe(await admin('GET', 'v1/config', options)));
    } catch (error) {
      if (isAbort(error)) return;
      if (error.status === undefined) reportError(error);
      patch(list, notice('warn', 'Cannot load the settings. ', capital(error.message)));
    }
    busy = false;
  };
  details.addEventListener('toggle', element.update);
  return element;
}
