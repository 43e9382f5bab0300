// Notifications, replication and migrations. A section appears only if the cluster uses the feature.

import {admin, isAbort} from '../../lib/api.js';
import {el, patch, userText} from '../../lib/dom.js';
import {count, duration, number, size} from '../../lib/format.js';
import {badge, meter, notice, table} from '../../lib/ui.js';
import {capital, shorten} from './cards.js';

const maxRows = 50;

// The states, in the order in which they are listed.
const consumerTones = {diverged: 'bad', blocking: 'bad', failing: 'bad', paused: 'warn', waiting: 'info', scanning: 'info', delivering: 'info', idle: 'good'};
const migrationTones = {
  stopped: 'bad', failed: 'bad', differs: 'bad', retrying: 'warn', paused: 'warn', incomplete: 'warn', canceled: 'warn', unchecked: 'warn',
  indexing: 'info', copying: 'info', comparing: 'info', copied: 'good', finished: 'neutral',
};

const rank = (tones, item) => Object.keys(tones).indexOf(item.state);
const name = text => el('strong', userText(text));
const problem = text => text && el('p.hint', el('bdi', shorten(text)));

// column repeats its title in each cell, which is shown when the table is too narrow for a header.
export const column = (title, cell, kind) => ({title, kind, cell: item => [el('span.label.muted', title), el('div', cell(item))]});

const consumerColumns = [
  column('Bucket', c => [name(c.bucket), c.bucket_deleted && [' ', badge('Deleted')]]),
  column('Target', c => [userText(c.target), el('p.hint', capital(c.kind))]),
  column('Status', c => badge(capital(c.state), consumerTones[c.state])),
  column('Lag', c => c.lag_seconds > 0 ? duration(Math.ceil(c.lag_seconds)) : '–', 'number'),
  column('Backlog', c => number(c.backlog), 'number'),
  column('Lost', c => c.lost_unacknowledged > 0 ? badge(number(c.lost), 'bad') : number(c.lost), 'number'),
  column('Failed', c => c.failed > 0 ? badge(number(c.failed), 'bad') : '0', 'number'),
  column('Last error', c => problem(c.last_error) || '–', 'text'),
];

function progress(m) {
  if (!m.indexed) return `${count(m.total.versions, 'version')} indexed so far`;
  // Only a complete copy reaches 100%.
  const lacking = unit => m.left[unit] + m.dropped[unit], unit = lacking('bytes') > 0 ? 'bytes' : 'versions';
  const share = ['copied', 'finished'].includes(m.state) ? 1 : Math.min(0.99, 1 - (lacking(unit) / m.total[unit] || 0));
  return [
    meter(`Migration of ${m.bucket}`, share, migrationTones[m.state]),
    el('p.hint', `${Math.floor(100 * share)}%: ${number(m.copied.versions)} of ${count(m.total.versions, 'version')} copied, ${size(m.left.bytes)} left`,
      m.dropped.versions > 0 && `, ${number(m.dropped.versions)} dropped`,
      m.differences > 0 && `, ${count(m.differences, 'difference')} from the source`,
      m.state === 'unchecked' && ', not compared with the source',
      m.size_only > 0 && `, ${number(m.size_only)} unverified`,
      m.seconds_left > 0 && `, about ${duration(m.seconds_left)}`),
  ];
}

const failuresHint = m => (m.failed > 0 || m.differences > 0 || m.dropped.versions > 0) &&
  el('p.hint', 'See ', el('code', `partctl migrate status --bucket ${m.bucket}`));

const migrationColumns = [
  column('Bucket', m => name(m.bucket)),
  column('Source', m => userText(m.target)),
  column('Status', m => badge(capital(m.state), migrationTones[m.state])),
  column('Progress', progress, 'text'),
  column('Failed', m => m.failed > 0 ? badge(number(m.failed), 'bad') : '0', 'number'),
  column('Last error', m => problem(m.problem) || failuresHint(m) || '–', 'text'),
];

const needsAttention = c => c.lost_unacknowledged > 0 || c.failed > 0;

const sections = [{
  title: 'Notifications and replication', route: 'v1/feed', command: 'partctl feed status', columns: consumerColumns,
  rows: ({consumers}) => consumers.toSorted((a, b) =>
    needsAttention(b) - needsAttention(a) || rank(consumerTones, a) - rank(consumerTones, b)),
}, {
  title: 'Migrations', route: 'v1/migrations', command: 'partctl migrate status', columns: migrationColumns,
  rows: migrations => migrations.toSorted((a, b) => rank(migrationTones, a) - rank(migrationTones, b)),
}];

// section loads its own data on each update, so that it cannot delay the rest of the page.
function section({title, route, command, columns, rows}, options) {
  const element = el('section.card.flush.transfers', {hidden: true});
  let items = [], busy;
  element.update = async () => {
    if (busy) return;
    busy = true;
    let failure;
    try {
      items = rows(await admin('GET', route, options));
    } catch (error) {
      if (isAbort(error)) return;
      if (error.status === undefined) reportError(error);
      failure = error;
    }
    busy = false;
    element.hidden = items.length === 0 && (!failure || failure.status === 404 || failure.status === 501);
    patch(element, el('div.toolbar', el('h2', title)),
      failure && notice('warn', items.length > 0 ? 'These figures are out of date. ' : 'Cannot load this section. ', capital(failure.message)),
      items.length > 0 && table(title, columns, items.slice(0, maxRows)),
      items.length > maxRows && el('p.muted', `Showing ${maxRows} of ${number(items.length)}. Run `, el('code', command), ' to see all.'));
  };
  return element;
}

export const transferCards = options => sections.map(s => section(s, options));
