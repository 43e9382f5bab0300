// Runs a search or sort, and shows its results as they arrive.

import {isAbort} from '../../lib/api.js';
import {el, fill, userText} from '../../lib/dom.js';
import {count, number} from '../../lib/format.js';
import {icon} from '../../lib/icons.js';
import {button, empty} from '../../lib/ui.js';
import {pageSize} from './listing.js';

function progress({query: {search}, found, checked, complete}, running) {
  const items = count(found, 'item');
  if (!search) {
    if (complete) return `Sorted the whole list: ${items}.`;
    return running ? `Sorting… ${items} read so far.` : `Sorting stopped after ${items}. The list is incomplete.`;
  }
  const matches = [count(found, 'match', 'matches'), ' for “', userText(search), `” in ${count(checked, 'object')}`];
  if (complete) return ['Search complete: ', matches, '.'];
  return running ? ['Searching… ', matches, ' so far.'] : ['Search stopped: ', matches, '. The list is incomplete.'];
}

const noMatches = () => empty({
  icon: 'search', title: 'No matching objects', text: 'The search looks at names in this folder and below it, but not at contents.',
});

// results continues a scan until signal is aborted. showEntries(entries) returns the table of a page.
// The element's outdate method says that the scan may have missed an upload.
export function results(scan, showEntries, signal) {
  const status = el('p', {role: 'status'}), symbol = el('span.symbol'), rows = el('div'), range = el('p.muted');
  const toggle = button('Stop', () => { running ? running.abort() : run(); }, {kind: 'small'});
  const previous = button('Previous', () => turn(-1), {icon: 'left'}), next = button('Next', () => turn(1), {icon: 'right', kind: 'next'});
  const banner = el('div.scan-status', symbol, status, toggle);
  const pager = el('div.toolbar.pager', range, el('nav.actions', {'aria-label': 'Pages'}, previous, next));
  const element = el('div', {tabindex: -1}, banner, rows, pager);
  let first = 0, running, failure, outdated, drawn;

  function showStatus() {
    const cut = scan.found > scan.entries.length, partial = !running && (cut || outdated || !scan.complete);
    banner.classList.toggle('warn', Boolean(partial));
    status.ariaBusy = running ? 'true' : null;
    if (!running) fill(symbol, icon(partial ? 'warning' : 'check'));
    fill(status, progress(scan, running), failure && [' ', userText(failure.message)],
      cut && ` Only the first ${number(scan.entries.length)} are listed. To see others, filter by prefix or change the order.`,
      outdated && ' Refresh to include the latest uploads.');
    toggle.firstChild.data = running ? 'Stop' : 'Continue';
    toggle.hidden = scan.complete;
  }

  function showRows() {
    const page = scan.entries.slice(first, first + pageSize), state = String(page.map(e => [e.position, e.deleted]));
    const hadFocus = rows.contains(document.activeElement);
    if (page.length === 0) fill(rows, scan.complete && noMatches());
    else if (state !== drawn) fill(rows, showEntries(page));
    if (hadFocus && state !== drawn) element.focus({preventScroll: true});
    drawn = state;
    fill(range, `${number(first + 1)}–${number(first + page.length)} of ${number(scan.found)}`, !scan.complete && ' so far');
    previous.hidden = first === 0;
    next.hidden = first + pageSize >= scan.entries.length;
    pager.hidden = previous.hidden && next.hidden;
  }

  function turn(pages) {
    first += pages * pageSize;
    showRows();
    scrollTo(0, 0);
    element.focus({preventScroll: true});
  }

  async function run() {
    running = new AbortController();
    failure = undefined;
    fill(symbol, el('span.spinner'));
    const stopped = AbortSignal.any([signal, running.signal]);
    try {
      while (!scan.complete) {
        showStatus();
        if (!rows.querySelector(':checked, .menu')) showRows(); // rows in use stay in place
        await scan.step(stopped);
      }
    } catch (error) {
      if (!isAbort(error)) failure = error;
    }
    if (signal.aborted) return;
    running = undefined;
    showStatus();
    showRows();
  }

  element.outdate = () => {
    outdated = true;
    showStatus();
  };
  run();
  return element;
}
