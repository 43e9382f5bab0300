// Uploads, as the rest of the console sees them. A destination is {bucket, prefix}.
// Each stored file dispatches "uploaded" on window, with {bucket, key} as its detail.

import {el, userText} from '../lib/dom.js';
import {icon} from '../lib/icons.js';
import {toast} from '../lib/ui.js';
import {dropped, pick} from './files.js';
import * as panel from './panel.js';
import * as queue from './queue.js';

export function start(session) {
  queue.start(JSON.stringify([session.user_id, session.user_name, session.subject])); // several people can have one role
  panel.mount();
}

export function stop() {
  queue.stop();
  panel.unmount();
}

async function upload(destination, files) {
  panel.expand(true);
  if (await queue.add(destination, files) === 0) toast('There are no files to upload.', 'info');
}

export const pickFiles = destination => pick({multiple: true}, files => upload(destination, files));
export const pickFolder = destination => pick({webkitdirectory: true}, files => upload(destination, files));

const hasFiles = event => event.dataTransfer?.types.includes('Files');

// acceptDrops uploads what is dropped on an element, until the signal is aborted.
export function acceptDrops(element, destination, signal) {
  const hint = el('div.drop-hint', el('p', icon('upload'),
    el('span', 'Drop to upload to ', el('strong', userText(`${destination.bucket}/${destination.prefix ?? ''}`)))));
  const on = (type, handle) => element.addEventListener(type, event => hasFiles(event) && handle(event), {signal});
  const over = event => {
    event.preventDefault();
    event.dataTransfer.dropEffect = 'copy';
    if (!hint.isConnected) element.append(hint);
  };
  element.classList.add('drop-area');
  on('dragenter', over);
  on('dragover', over);
  on('dragleave', event => element.contains(event.relatedTarget) || hint.remove());
  on('drop', event => {
    event.preventDefault();
    hint.remove();
    upload(destination, dropped(event.dataTransfer));
  });
  signal.addEventListener('abort', () => hint.remove());
}

// The browser would open a file that is dropped anywhere else.
for (const type of ['dragover', 'drop']) {
  addEventListener(type, event => {
    if (event.defaultPrevented || !hasFiles(event)) return;
    event.preventDefault();
    event.dataTransfer.dropEffect = 'none';
  });
}

addEventListener('beforeunload', event => {
  if ([...queue.jobs].some(job => queue.isActive(job) || job.state === 'conflict')) event.preventDefault();
});
