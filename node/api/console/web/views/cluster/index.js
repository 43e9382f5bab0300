// The cluster at a glance. It refreshes in place, so focus, selection and open lists stay.

import {admin, isAbort} from '../../lib/api.js';
import {el, fill, patch, userText} from '../../lib/dom.js';
import {shellWord} from '../../lib/format.js';
import {card, empty, errorState, facts, loading, notice, pageHeader, snippet} from '../../lib/ui.js';
import {capacity, capital, events, headline, work} from './cards.js';
import {requests, throughput} from './charts.js';
import {healthCard} from './health.js';
import {nodesCard} from './nodes.js';
import {settingsCard} from './settings.js';
import {transferCards} from './transfers.js';

const interval = 5000; // between refreshes, in milliseconds
const timeout = 15_000;

const clock = time => new Date(time).toLocaleTimeString('en-GB');

const endpointCard = session => card({title: 'S3 endpoint'},
  session.s3_url ? snippet(session.s3_url, 'Copy endpoint') : el('p.muted', 'The S3 API is turned off on this node.'),
  facts([['Region', session.region], ['Version', session.version]]));

const notAllowed = session => el('div.stack',
  el('section.card', empty({
    icon: 'lock', title: 'You cannot view the cluster',
    text: ['This page needs the permission ', el('code', 'admin:ViewCluster'), '. ', session.access_key
      ? 'An administrator can grant it, along with full access, with this command. It has no effect on keys limited to a bucket.'
      : 'Ask an administrator to add it to the policies of your role.'],
    actions: session.access_key && snippet(`partctl policy attach admin --user ${shellWord(session.user_id)}`, 'Copy command'),
  })),
  endpointCard(session));

// live makes an element that shows what render returns for each overview.
function live(selector, render) {
  const element = el(selector);
  element.update = overview => patch(element, render(overview));
  return element;
}

function dashboard(session, signal) {
  const parts = [], add = part => { parts.push(part); return part; };
  const liveCard = (title, render) => card({title}, add(live('div.stack', render)));
  const element = el('div.stack.cluster',
    add(healthCard()),
    add(live('div.stats', headline)),
    el('div.columns', add(live('section.card', throughput)), add(live('section.card', requests))),
    add(nodesCard()),
    transferCards({signal, timeout}).map(add),
    el('div.columns', liveCard('Capacity', capacity), el('div.stack', endpointCard(session), liveCard('Background work', work))),
    add(settingsCard({signal, timeout})),
    liveCard('Recent events', events));
  element.update = overview => parts.forEach(part => part.update(overview));
  return element;
}

export default function cluster({root, session, signal}) {
  const origin = el('span'), problem = el('div.problem'), body = el('div', loading());
  const board = dashboard(session, signal), denial = notAllowed(session);
  fill(root, pageHeader({title: 'Cluster', subtitle: origin}), problem, body);
  let shownAt, timer, busy;

  function show(overview) {
    shownAt = Date.now();
    patch(origin, 'Reported by ', userText(overview.status.node.name), ` at ${clock(shownAt)}`);
    fill(problem);
    board.classList.remove('stale');
    board.update(overview);
    if (!board.isConnected) fill(body, board);
  }

  function showFailure(error) {
    if (error.status === 403) {
      shownAt = undefined;
      fill(origin);
      fill(problem);
      if (!denial.isConnected) fill(body, denial);
    } else if (shownAt) {
      board.classList.add('stale');
      patch(problem, notice('bad', el('strong', `Out of date: these figures are from ${clock(shownAt)}. `), capital(error.message),
        el('p', 'This page keeps trying. The status page on the admin port of each node works without quorum.')));
    } else {
      fill(body, errorState(error, refresh));
    }
  }

  async function refresh() {
    if (busy) return;
    busy = true;
    clearTimeout(timer);
    try {
      show(await admin('GET', 'v1/overview', {signal, timeout}));
    } catch (error) {
      if (isAbort(error)) return;
      if (error.status === undefined) reportError(error);
      showFailure(error);
    }
    busy = false;
    timer = setTimeout(() => document.hidden || refresh(), interval);
  }

  document.addEventListener('visibilitychange', () => document.hidden || refresh(), {signal});
  signal.addEventListener('abort', () => clearTimeout(timer));
  refresh();
}
