// Reads and replaces the documents of a bucket, and asks before a write that would lose something.

import {s3} from '../../lib/api.js';
import {formDialog} from '../../lib/dialog.js';
import {el} from '../../lib/dom.js';
import {notice} from '../../lib/ui.js';
import {tag} from '../../lib/xml.js';

const minimumSize = 'X-Amz-Transition-Default-Minimum-Object-Size';

// indented writes an element as XML with one child per line.
export function indented(element, margin = '') {
  const name = element.localName;
  if (element.children.length === 0) return margin + tag(name, element.textContent);
  return [`${margin}<${name}>`, ...[...element.children].map(e => indented(e, `${margin}  `)), `${margin}</${name}>`].join('\n');
}

async function read({bucket, signal}, name) {
  try {
    const {text, xml, header} = await s3('GET', {bucket, query: {[name]: ''}, signal});
    return {text: xml ? indented(xml) : text, xml, format: header('X-Partstore-Setting-Format'), minimumSize: header(minimumSize)};
  } catch (error) {
    if (['policy', 'notification'].includes(name) && error.status === 501) return {text: '', format: 'qingstor'};
    if (error.status === 404 && error.code && error.code !== 'NoSuchBucket') return {text: ''};
    throw error;
  }
}

// ask throws an AbortError if the user cancels, so that the form behind it stays open with its input.
async function ask(title, submit, ...content) {
  if (!await formDialog({title, submit, danger: true}, content)) throw new DOMException('The change was cancelled.', 'AbortError');
}

async function confirmReplacing(loaded, current, text) {
  if (current.text !== loaded.text || current.format !== loaded.format) {
    await ask('This setting has changed', 'Overwrite',
      el('p', 'It was changed elsewhere after this page loaded it. Overwriting discards that change. '
        + 'To keep it, cancel and reload the page.'),
      current.text ? el('pre.document', {tabindex: 0}, current.text) : !current.format && el('p', 'It was removed.'));
  }
  if (current.format === 'qingstor') {
    await ask('Replace the QingStor setting?', 'Replace',
      el('p', 'This setting was written with the QingStor API. Whatever this page does not show of it will be lost.'));
  }
  if (current.format === 'legacy' && text && /"NotAction"|"Action"\s*:\s*(\[[^\]]*)?"[^"]*[*?]/i.test(text)) {
    await ask('This policy may grant more', 'Save anyway',
      el('p', 'It was stored by an earlier release. Once you save it, NotAction and wildcards such as s3:* cover more actions, '
        + 'such as deleting objects anonymously and changing bucket settings.'));
  }
}

// loadDocument resolves to {text, xml, format, save(text)}. The text is '' if the setting is absent, and saving '' removes it.
// S3 has no conditional write for settings, so save compares just before it writes.
export async function loadDocument(view, name) {
  const loaded = await read(view, name);
  async function save(text) {
    const current = await read(view, name), request = {bucket: view.bucket, query: {[name]: ''}};
    await confirmReplacing(loaded, current, text);
    await (text ? s3('PUT', {...request, body: String(text), headers: {[minimumSize]: current.minimumSize}}) : s3('DELETE', request));
    await view.onSaved?.();
  }
  return {...loaded, save};
}

export const qingstorNotice = (...text) => notice('warn', el('strong', 'Set with the QingStor API. '), text);
