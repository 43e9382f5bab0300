// The nodes with their addresses and drives. Nodes with a problem come first.

import {el, patch, userText} from '../../lib/dom.js';
import {searchBox} from '../../lib/form.js';
import {count, dateTime, duration, number, size} from '../../lib/format.js';
import {badge, button, empty, table} from '../../lib/ui.js';
import {capital, spaceMeter} from './cards.js';

const firstRows = 12, moreRows = 100;
const listedDrives = 2; // a node with more gets a list that opens

// The states of nodes, in the order in which they are listed.
const nodeTones = {down: 'bad', troubled: 'warn', draining: 'info', up: 'good', retired: 'neutral'};
const driveTones = {down: 'bad', fenced: 'bad', full: 'warn', draining: 'info', out: 'neutral', dead: 'neutral'};

const rank = node => Object.keys(nodeTones).indexOf(node.state);
const byName = new Intl.Collator('en', {numeric: true}).compare;
const words = code => capital(code.replace(/^store_/, 'drive_').replaceAll('_', ' '));

function drive(d) {
  const known = d.state !== 'down' && d.free_bytes >= 0;
  return el('div.drive',
    el('span', el('code', userText(d.name)), ' ', d.state !== 'up' && badge(capital(d.state), driveTones[d.state])),
    known ? spaceMeter(`Space used on ${d.name}`, d) : el('span'),
    el('span.hint', known && `${size(d.free_bytes)} free of `, size(d.capacity_bytes)));
}

function drives({drives: all}) {
  if (all.length === 0) return el('span.muted', 'No drives');
  if (all.length <= listedDrives) return all.map(drive);
  const problems = Object.entries(driveTones).map(([state, tone]) => {
    const n = all.filter(d => d.state === state).length;
    return n > 0 && [' ', badge(`${n} ${state}`, tone)];
  });
  const alive = all.filter(d => d.state !== 'dead');
  const separate = alive.filter((d, i) => !d.space || alive.findIndex(other => other.space === d.space) === i);
  const total = size(separate.reduce((sum, d) => sum + d.capacity_bytes, 0));
  return el('details', el('summary', `${count(all.length, 'drive')}, ${total}`, problems), all.map(drive));
}

const columns = (now, manyZones, manyVersions) => [
  {title: 'Node', cell: node => [
    el('strong', userText(node.name)),
    manyZones && el('p.hint', userText(node.zone)), manyVersions && el('p.hint', userText(node.version)),
  ]},
  {title: 'Status', cell: node => [
    badge(words(node.trouble ?? node.state), nodeTones[node.state]),
    node.leads && [' ', badge('Leader')],
    node.maintenance_until && [' ', badge('Maintenance', 'info'), el('p.hint', `Until ${dateTime(node.maintenance_until)}`)],
    node.last_seen && el('p.hint', {title: dateTime(node.last_seen)}, `Seen ${duration((now - new Date(node.last_seen)) / 1000)} ago`),
  ]},
  {title: 'Address', cell: node => node.address ? el('code', userText(node.address)) : el('span.muted', 'Unknown')},
  {title: 'Drives', cell: drives},
];

export function nodesCard() {
  let nodes = [], limit = firstRows, now;
  const filter = searchBox('Filter nodes', {oninput: () => showAtMost(firstRows)});
  const rows = el('div'), shown = el('p.muted', {tabindex: -1});
  const more = button('Show more', () => {
    showAtMost(limit + moreRows);
    if (more.hidden) shown.focus();
  }, {kind: 'small'});
  const footer = el('div.toolbar', shown, more);

  function showAtMost(n) {
    limit = n;
    const wanted = filter.value.trim().toLowerCase(), differ = field => new Set(nodes.map(node => node[field]).filter(Boolean)).size > 1;
    const matching = nodes.filter(node => [node.name, node.zone, node.address, node.state].some(text => text.toLowerCase().includes(wanted)));
    patch(rows, matching.length > 0 ? table('Nodes', columns(now, differ('zone'), differ('version')), matching.slice(0, limit))
      : empty({icon: 'search', title: wanted ? 'No matching nodes' : 'No nodes yet'}));
    patch(shown, `Showing ${number(Math.min(limit, matching.length))} of ${count(matching.length, 'node')}`);
    filter.hidden = footer.hidden = nodes.length <= firstRows && !wanted;
    more.hidden = matching.length <= limit;
  }

  const element = el('section.card.flush.nodes', el('div.toolbar', el('h2', 'Nodes'), filter), rows, footer);
  element.update = overview => {
    now = new Date(overview.time);
    nodes = overview.nodes.toSorted((a, b) => rank(a) - rank(b) || byName(a.name, b.name));
    showAtMost(limit);
  };
  return element;
}
