// A dialog that counts the objects of an operation, asks for confirmation, and then shows progress and failures.

import {isAbort} from '../../lib/api.js';
import {openDialog} from '../../lib/dialog.js';
import {el, fill, userText} from '../../lib/dom.js';
import {count, number, size} from '../../lib/format.js';
import {icon} from '../../lib/icons.js';
import {button, errorState, loading, notice, toast} from '../../lib/ui.js';

export const maxCounted = 50_000;
const maxNamed = 5, maxFailuresShown = 100, parallelItems = 4;

export const describe = entries => el('ul.object-names',
  entries.slice(0, maxNamed).map(e => el('li.named', icon(e.folder ? 'folder' : 'file'), userText(e.key))),
  entries.length > maxNamed && el('li.muted', `and ${number(entries.length - maxNamed)} more`));

// survey reads the first items. Its result also has the pages that follow, if there are too many to count.
async function survey(pages, onCount) {
  const items = [];
  while (items.length <= maxCounted) {
    const {value, done} = await pages.next();
    if (done) return {items};
    onCount(items.push(...value));
  }
  return {items, rest: pages};
}

async function* batches({items, rest}, length) {
  function* split(page) {
    for (let i = 0; i < page.length; i += length) yield page.slice(i, i + length);
  }
  yield* split(items);
  for await (const page of rest ?? []) yield* split(page);
}

// run applies the plan until it ends or signal is aborted. It waits for the requests in flight, so the counts are exact.
async function run(plan, found, signal, onProgress) {
  const result = {succeeded: 0, failed: 0, failures: []};
  async function record(items, work) {
    const failures = await work.catch(error => {
      if (![400, 403, 404, 409, 412].includes(error.status)) throw error; // the next batch would fail too
      return items.map(({key}) => ({key, message: error.message}));
    }) ?? [];
    result.succeeded += items.length - failures.length;
    result.failed += failures.length;
    result.failures.push(...failures.slice(0, maxFailuresShown - result.failures.length));
    onProgress(result.succeeded + result.failed);
  }
  try {
    for await (const batch of batches(found, plan.batchSize ?? parallelItems)) {
      signal.throwIfAborted();
      const work = plan.each ? batch.map(item => record([item], plan.each(item, signal))) : [record(batch, plan.apply(batch, signal))];
      await Promise.allSettled(work);
      await Promise.all(work);
    }
  } catch (error) {
    result.error = error;
  }
  return result;
}

const summary = (plan, {succeeded, failed, error}) => [
  `${plan.done} ${count(succeeded, plan.unit)}.`,
  failed > 0 && ` ${count(failed, plan.unit)} could not be ${plan.done.toLowerCase()}.`,
  error && (isAbort(error) ? ' Stopped before the end.' : ` Stopped by an error: ${error.message}`),
];

const failureList = ({failed, failures}) => failed > 0 && el('ul.object-failures', {tabindex: 0, 'aria-label': 'Failures'},
  failures.map(({key, message}) => el('li', el('strong', userText(key)), el('p.muted', userText(message)))),
  failed > failures.length && el('li.muted', `and ${number(failed - failures.length)} more`));

// bulkDialog resolves to the number of successes, once it is closed and its work has ended. A change of option calls plan again.
// A plan is {verb, done, unit, danger, note, nothing, batchSize, find(signal), apply(batch, signal)}. find yields arrays
// of {key, size}, and apply may resolve to an array of {key, message} for those that failed. Instead of batchSize and
// apply, a plan may have each(item, signal). After failures, its optional followUp() may return another plan to offer.
export async function bulkDialog({title, intro, option, plan: makePlan}) {
  const body = el('div.stack'), dialog = openDialog({title, kind: 'bulk'}, intro, option, body);
  const actions = (...buttons) => el('div.actions.end', buttons), close = label => button(label, () => dialog.close());
  let counting, work, succeeded = 0;

  function show(...content) {
    const hadFocus = body.contains(document.activeElement);
    fill(body, content);
    if (hadFocus) body.querySelector('.end button').focus();
  }

  async function prepare(plan = makePlan()) {
    counting?.abort();
    counting = new AbortController();
    const signal = AbortSignal.any([counting.signal, dialog.signal]), counter = el('span', 'Counting…');
    show(loading(counter), actions(close('Cancel')));
    try {
      const found = await survey(plan.find(signal), n => fill(counter, `Counting… ${number(n)}`));
      signal.throwIfAborted();
      if (found.items.length === 0) return show(notice('info', plan.nothing), actions(close('Done')));
      const amount = found.rest ? `more than ${count(maxCounted, plan.unit)}` : count(found.items.length, plan.unit);
      const bytes = found.rest ? 0 : found.items.reduce((sum, item) => sum + (item.size ?? 0), 0);
      show(el('p', `${plan.verb} `, el('strong', amount), bytes > 0 && ` (${size(bytes)})`, '?'), plan.note,
        actions(close('Cancel'), button(plan.verb, () => { work = start(plan, found); }, {kind: plan.danger ? 'danger' : 'primary'})));
    } catch (error) {
      if (!isAbort(error)) show(errorState(error, () => prepare(plan)), actions(close('Cancel')));
    }
  }

  async function start(plan, found) {
    const stop = new AbortController(), total = found.rest ? undefined : found.items.length;
    const bar = el('progress', {max: total, 'aria-label': 'Progress'}), status = el('p', {role: 'status'});
    function onProgress(n) {
      if (total) bar.value = n;
      fill(status, total ? `${number(n)} of ${count(total, plan.unit)} processed` : `${count(n, plan.unit)} processed`);
    }
    option?.remove();
    onProgress(0);
    show(status, bar, actions(button('Stop', () => stop.abort())));
    const result = await run(plan, found, AbortSignal.any([stop.signal, dialog.signal]), onProgress);
    succeeded += result.succeeded;
    if (!result.failed && !result.error) {
      dialog.close();
      toast(`${plan.done} ${count(succeeded, plan.unit)}`);
    } else if (dialog.open) {
      const tone = result.failed || !isAbort(result.error) ? 'bad' : 'warn', next = !result.error && plan.followUp?.();
      show(notice(tone, summary(plan, result)), failureList(result),
        actions(close('Done'), next && button(`${next.verb}…`, () => prepare(next))));
    } else {
      toast(summary(plan, result), 'warn');
    }
  }

  option?.addEventListener('change', () => prepare());
  prepare();
  await dialog.closed;
  await work;
  return succeeded;
}
