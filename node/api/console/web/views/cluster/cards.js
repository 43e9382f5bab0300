// The figures of the cluster view. Each function takes the overview.

import {el, userText, visible} from '../../lib/dom.js';
import {count, dateTime, duration, number, size, storedBytes} from '../../lib/format.js';
import {href} from '../../lib/router.js';
import {facts, meter, notice, stat} from '../../lib/ui.js';

export const capital = text => text.charAt(0).toUpperCase() + text.slice(1);
export const shorten = text => visible(text.length > 240 ? `${text.slice(0, 240)}…` : text);

const percent = share => `${Math.floor(100 * share)}%`;
const pair = (left, right) => el('p.pair', el('span', left), ' ', el('span', right));
const usedShare = space => 1 - space.free_bytes / space.capacity_bytes || 0;

export function spaceMeter(label, space) {
  const share = usedShare(space);
  return meter(label, share, share >= 0.9 ? 'bad' : share >= 0.8 ? 'warn' : 'info');
}

const queueNote = ({waiting, longest_seconds: seconds, refused}) =>
  (waiting > 0 ? `For up to ${seconds.toFixed(1)} s` : 'Nothing is waiting') + (refused > 0 ? `, ${number(refused)} refused` : '');

export function headline({stored, status, space, nodes}) {
  const usable = status.usable ?? space; // usable is absent while the cluster forms
  const active = nodes.filter(node => node.state !== 'retired');
  const drives = active.flatMap(node => node.drives).filter(drive => !['out', 'dead'].includes(drive.state));
  const up = items => number(items.filter(item => item.state !== 'down').length);
  const unknown = label => stat(label, '–', el('p.hint', 'The registry did not respond'));
  return [
    stored ? stat('Objects', number(stored.objects), el('p.hint', count(stored.noncurrent_objects, 'older version'))) : unknown('Objects'),
    stored ? stat('Data stored', size(storedBytes(stored)), el('p.hint', 'Total in buckets')) : unknown('Data stored'),
    stat('Usable capacity', size(usable.capacity_bytes), el('p.hint', `${size(usable.free_bytes)} free`)),
    stat('Nodes up', `${up(active)} of ${number(active.length)}`, el('p.hint', `${up(drives)} of ${count(drives.length, 'drive')} up`)),
    status.queue && stat('Queued requests', number(status.queue.waiting), el('p.hint', queueNote(status.queue))),
  ];
}

// breakdown has the lines of "partctl space".
function breakdown(usage) {
  const amount = bytes => size(bytes) + (usage.estimated ? ' (estimated)' : '');
  return [
    ['Current objects', size(usage.bytes)],
    ['Old versions', size(usage.noncurrent_bytes)],
    [el('a', {href: href('uploads')}, 'Incomplete uploads'), size(usage.upload_bytes)],
    usage.shared_bytes > 0 && ['Shared or not copied yet', `−${size(usage.shared_bytes)}`],
    usage.writing_bytes > 0 && ['Writes in progress', size(usage.writing_bytes)],
    ['Parity', amount(usage.parity_bytes)],
    ['Being freed', amount(usage.freeing_bytes)],
    ['Total on drives', el('strong', amount(usage.drive_bytes))],
  ];
}

export function capacity({space, status, forecast, can_rebuild: canRebuild}) {
  const usable = status.usable ?? space, [data, parity] = status.scheme.split('+').map(Number);
  const oneCopy = status.reasons.some(reason => reason.code === 'no_redundancy') && status.stores.total === 1;
  const used = status.stores.down + status.stores.fenced > 0 ? 'used or offline' : 'used';
  return [
    el('div', pair(el('strong', `${percent(usedShare(usable))} ${used}`), `${size(usable.free_bytes)} free`),
      spaceMeter('Usable capacity that is not free', usable)),
    space.days_to_full !== null && space.days_to_full < 14 ? notice('warn', forecast) : el('p', forecast),
    facts([
      data > 0 && ['Scheme', oneCopy ? 'One copy, until you add a drive' : `${status.scheme} (${data} data, ${parity} parity)`],
      ['Raw space', `${size(space.free_bytes)} free of ${size(space.capacity_bytes)}`],
      canRebuild && ['Can rebuild', capital(canRebuild)],
      space.fullest && ['Fullest drive', [`${space.fullest_percent}%, on `, userText(space.fullest.node.name)]],
      ...status.usage ? breakdown(status.usage) : [],
    ]),
  ];
}

export const job = ({kind, what, done, left, paused, stalled}, progress) => el('div',
  pair(el('strong', capital(what)), progress?.[kind]),
  meter(capital(what), done / (done + left) || 0, paused || stalled ? 'warn' : 'info'));

export const work = overview => [
  overview.work.every(({kind}) => kind === 'scrub') && el('p.muted', 'Nothing is being healed or moved.'),
  overview.work.map(one => job(one, overview.progress)),
];

const event = ({time, age_seconds: age, reason, text = reason}) => el('li',
  el('time.muted', {datetime: time, title: dateTime(time)}, `${duration(age)} ago`), ' ',
  el('p', shorten(text)));

export const events = overview =>
  overview.events.length > 0 ? el('ul.events', overview.events.toReversed().map(event)) : el('p.muted', 'No events yet.');
