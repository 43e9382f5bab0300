// Shows what a restore would change, and starts it. A request is {bucket, prefix, to}.

import {admin} from '../../lib/api.js';
import {openDialog} from '../../lib/dialog.js';
import {el, fill, userText} from '../../lib/dom.js';
import {choice, form, input} from '../../lib/form.js';
import {count, number, preciseTime} from '../../lib/format.js';
import {badge, button, facts, notice, region} from '../../lib/ui.js';

const maxListed = 100; // keys of each action
const actions = {restore: ['Restore', 'info'], delete: ['Delete', 'warn'], skip: ['Skip', 'bad']};

export const scopeOf = ({prefix}) => prefix ? el('strong', userText(prefix)) : 'the whole bucket';

// readPlan counts all changes, and keeps the first keys.
async function readPlan(request, signal, onProgress) {
  const plan = {request, checked: 0, restored: 0, deleted: 0, skipped: 0, keys: {skip: [], delete: [], restore: []}};
  let after;
  do {
    const page = await admin('GET', 'v1/bucket/restore/plan', {query: {...request, prefix: request.prefix || null, after}, signal});
    for (const name of ['checked', 'restored', 'deleted', 'skipped']) plan[name] += page[name];
    for (const item of page.keys) if (plan.keys[item.action].length < maxListed) plan.keys[item.action].push(item);
    onProgress(plan.checked);
    after = page.next;
  } while (after);
  return plan;
}

function describe({checked, restored, deleted, skipped, keys}) {
  const listed = Object.values(keys).flat(), affected = restored + deleted + skipped;
  return [
    facts([
      ['Get their earlier version back', count(restored, 'object')], ['Deleted, as they did not exist then', count(deleted, 'object')],
      skipped > 0 && ['Skipped, as their version is gone', count(skipped, 'object')], ['Unchanged', count(checked - affected, 'key')],
    ]),
    listed.length > 0 && el('ul.restore-keys', {tabindex: 0, 'aria-label': 'Changes'},
      listed.map(({key, action}) => el('li', badge(...actions[action]), ' ', userText(key)))),
    listed.length < affected && el('p.hint', `Showing ${number(listed.length)} of ${number(affected)}. To list all, use `,
      el('code', 'partctl bucket restore --dry-run'), '.'),
  ];
}

// previewRestore resolves to the {id, total} of the restore, where total counts its keys, or to undefined if none was started.
export async function previewRestore(request) {
  let started;
  const progress = el('p.hint', {role: 'status', hidden: true});
  const read = inexact => readPlan({...request, inexact}, dialog.signal, checked => {
    progress.hidden = false;
    fill(progress, `Compared ${count(checked, 'key')} so far…`);
  }).finally(() => { progress.hidden = true; });

  async function render() {
    const plan = await read(false).catch(error => {
      if (error.code !== 'before_earliest_exact') throw error;
      return read(true);
    });
    const warning = plan.request.inexact && notice('warn', 'The history of this time is incomplete. '
      + 'An object may get an older version, be deleted, or stay missing.');
    if (plan.restored + plan.deleted === 0) return [warning, describe(plan), notice('info', 'A restore would change nothing.')];
    async function onSubmit() {
      const {id} = await admin('POST', 'v1/bucket/restore', {body: plan.request}).catch(error => {
        if (error.status === 0 || error.status >= 500) error.message += ' The restore may have started. Close this dialog to check.';
        throw error;
      });
      started = {id, total: plan.checked};
      dialog.close();
    }
    return form({submit: 'Start restore', kind: 'danger', onSubmit, buttons: button('Cancel', () => dialog.close())}, warning, describe(plan),
      notice('info', 'Clients cannot read or write any object in this bucket until the restore ends. '
        + 'Writes made after this preview are rolled back too. No version is removed, so you can undo the restore.'),
      warning && choice('Restore from the incomplete history', input({type: 'checkbox', required: true})));
  }
  const dialog = openDialog({title: 'Preview of the restore', kind: 'large.restore-preview'},
    el('p', 'Return ', scopeOf(request), ' to ', el('strong', preciseTime(request.to)), '.'), region(render), progress);
  await dialog.closed;
  return started;
}
