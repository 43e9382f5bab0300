// Downloads files and folders as one ZIP, which the node streams to the browser's download manager.

import {api, APIError} from '../../lib/api.js';
import {formDialog} from '../../lib/dialog.js';
import {el, newID, userText} from '../../lib/dom.js';
import {count} from '../../lib/format.js';
import {notice, toast} from '../../lib/ui.js';

const maxSelection = 700 * 1024, maxShown = 5;

const confirmOmissions = omitted => formDialog({title: 'The ZIP will be incomplete', submit: 'Download the rest'},
  omitted.slice(0, maxShown).map(({key, reason}) => notice('warn', el('strong', userText(key)), ': ', userText(reason))),
  el('p', omitted.length > maxShown && `At least ${omitted.length - maxShown} more cannot be read. `,
    'The file _OMITTED-FILES.txt in the ZIP lists everything that is left out.'));

function errorIn(frame) {
  try {
    return JSON.parse(frame.contentDocument.querySelector('pre').textContent).message;
  } catch {
    return 'The server or its proxy refused the request. Try again.';
  }
}

// post submits a form to a hidden frame, so that an error does not replace the console. A download
// loads nothing into the frame, and no event tells when it starts, so the frame stays.
function post({url, selection}) {
  const frame = el('iframe', {name: newID(), hidden: true});
  const form = el('form', {method: 'post', action: url, target: frame.name, hidden: true},
    el('input', {type: 'hidden', name: 'selection', value: selection}));
  document.body.append(frame, form);
  frame.addEventListener('load', () => {
    if (frame.contentDocument?.URL === 'about:blank') return;
    toast(`The ZIP was not downloaded. ${errorIn(frame)}`, 'bad');
    frame.remove();
  });
  form.submit();
  form.remove();
}

// downloadZIP downloads entries of a listing. Their names in the ZIP are relative to the open folder.
export async function downloadZIP(entries, {bucket, folder: prefix, signal}) {
  const names = keep => entries.filter(keep).map(e => e.key.slice(prefix.length));
  const body = {bucket, prefix, files: names(e => !e.folder), folders: names(e => e.folder)};
  if (new Blob([JSON.stringify(body)]).size > maxSelection) {
    throw new APIError(400, '', 'Too many files are selected for one ZIP. Select fewer, or download their folder.');
  }
  const plan = await api('POST', 'zip', {body, signal, timeout: 0});
  if (plan.omitted && !await confirmOmissions(plan.omitted)) return;
  post(plan);
  if (!plan.omitted) toast(`Starting the download of ${count(plan.files, 'file')} as a ZIP.`, 'info');
}
