// The running or most recent restore of a bucket, whoever started it.

import {admin} from '../../lib/api.js';
import {formDialog} from '../../lib/dialog.js';
import {el, fill, patch, userText} from '../../lib/dom.js';
import {count, number, preciseTime} from '../../lib/format.js';
import {poll} from '../../lib/poll.js';
import {badge, button, notice} from '../../lib/ui.js';
import {scopeOf} from './preview.js';

const states = {running: ['Running', 'info'], stalled: ['Stalled', 'bad'], done: ['Finished', 'good'], aborted: ['Stopped', 'warn']};

const isRunning = r => ['running', 'stalled'].includes(r?.state);

// describe needs the total number of keys for a percentage. Only the page that previewed the restore knows it.
const describe = (r, total) => [
  el('h2', isRunning(r) ? 'Restore ' : 'Last restore ', badge(...states[r.state])),
  el('p', 'Of ', scopeOf(r), ` to ${preciseTime(r.to)}, started ${preciseTime(r.started)}.`, r.inexact && ' Its history may be incomplete.'),
  isRunning(r) && total > 0 && el('progress', {max: 1, value: Math.min(r.checked / total, 0.99), 'aria-label': 'Progress of the restore'}),
  el('p.muted', `${count(r.checked, 'key')} checked: ${number(r.restored)} restored, ${number(r.deleted)} deleted`,
    r.skipped > 0 && `, ${number(r.skipped)} skipped`, '.'),
  r.problem && notice('bad', 'The restore cannot continue, and is being retried: ', userText(r.problem)),
  isRunning(r) && notice('info', 'The bucket is closed to clients. The restore continues if you leave this page.'),
  r.state === 'aborted' && notice('warn', 'The bucket is open, and may be partly restored.'),
];

// restoreStatus calls onChange(running) when a restore starts or ends. Its update method takes the result of previewRestore.
export function restoreStatus({bucket, signal, restore, onChange}) {
  const text = el('div.stack', {role: 'status'}), buttons = el('div.actions'), element = el('section.card.restore-status', {hidden: true}, text, buttons);
  let shown, started;

  async function stop() {
    const onSubmit = () => admin('POST', 'v1/bucket/restore/abort', {query: {bucket}});
    await formDialog({title: 'Stop the restore?', submit: 'Stop restore', danger: true, onSubmit},
      el('p', 'The bucket reopens partly restored. You can then complete the restore or undo it.'));
    await update();
  }
  const actions = r => isRunning(r) ? button('Stop…', stop) : [
    r.state === 'aborted' && button('Complete the restore…', () => restore({bucket, prefix: r.prefix, to: r.to})),
    r.restored + r.deleted > 0 && button('Undo the restore…', () => restore({bucket, prefix: r.prefix, to: r.undo_to}), {icon: 'undo'}),
  ];

  // shown is undefined until the first response, and null if the bucket was never restored.
  const load = () => admin('GET', 'v1/bucket/restore', {query: {bucket}, signal}).catch(error => {
    if (error.status !== 404) throw error;
    return null;
  });
  const update = poll({signal, load, interval: () => isRunning(shown) ? 500 : 5000, show(r, error) {
    if (r && (r.id !== shown?.id || r.state !== shown.state)) {
      fill(buttons, actions(r));
      if (shown !== undefined || isRunning(r)) onChange(isRunning(r));
    }
    if (!error) shown = r;
    element.hidden = !shown && !error;
    patch(text, shown && describe(shown, started?.id === shown.id ? started.total : 0),
      error && notice('warn', 'Cannot check the state of restores. ', error.message));
  }});
  element.update = async result => {
    started = result ?? started;
    await update();
    if (result) element.scrollIntoView({block: 'nearest'});
  };
  return element;
}
