// Previews. Object bytes reach the page only as an image, as media or as plain text, so they never run.
// A PDF goes to the browser's viewer, which has its own origin.

import {APIError} from '../../lib/api.js';
import {el} from '../../lib/dom.js';
import {size} from '../../lib/format.js';
import {icon} from '../../lib/icons.js';
import {button} from '../../lib/ui.js';
import {contentURL} from './object.js';

const maxText = 256 * 1024, maxImage = 50 * 1024 * 1024;

// Each kind has its content types, and the file extensions that count if the type says nothing.
const kinds = [
  ['image', /^image\/(png|jpeg|gif|webp|avif|bmp)$/, /\.(png|jpe?g|gif|webp|avif|bmp)$/i],
  ['video', /^video\//, /\.(mp4|m4v|mov|webm|ogv)$/i],
  ['audio', /^audio\//, /\.(mp3|m4a|ogg|oga|opus|wav|flac)$/i],
  ['pdf', /^application\/pdf$/, /\.pdf$/i],
  ['text', /^text\/|[/+](json|xml|yaml|javascript)$/, /\.(txt|md|log|csv|tsv|json|xml|ya?ml|toml|ini|conf|html?|svg|css|js)$/i],
];

function kindOf(key, contentType = '') {
  const type = contentType.split(';')[0].trim().toLowerCase();
  return (kinds.find(([, types]) => types.test(type)) ?? kinds.find(([, , extensions]) => extensions.test(key)))?.[0];
}

export const iconOf = key => ({image: 'image', video: 'media', audio: 'media', text: 'text', pdf: 'text'})[kindOf(key)] ?? 'file';

const unavailable = reason => el('div.preview.none', icon('file'), el('p.muted', reason));

function mediaPreview(kind, src) {
  const onerror = () => box.replaceWith(unavailable('The browser cannot display this object. Download it to open it.'));
  const box = el('div.preview', kind === 'image'
    ? el('img', {src, alt: 'Preview', onerror})
    : el(kind, {src, controls: true, preload: 'metadata', 'aria-label': 'Preview', onerror}));
  return box;
}

async function firstBytes(url, length, signal) {
  let bytes;
  try {
    const response = await fetch(url, {headers: {Range: `bytes=0-${length - 1}`}, signal});
    if (response.ok) bytes = await response.arrayBuffer();
  } catch {
    signal.throwIfAborted();
  }
  if (!bytes) throw new APIError(503, '', 'The preview could not be loaded.');
  return bytes;
}

// pdfPreview waits for a click, because a document's scripts can open dialogs that seem to come from the console.
function pdfPreview(object, signal) {
  if (!navigator.pdfViewerEnabled) return unavailable('This browser has no PDF viewer. Download the document to read it.');
  const box = el('div.preview.none', button('Preview PDF', async () => box.replaceWith(await pdfFrame(object, signal)), {icon: 'text'}));
  return box;
}

async function pdfFrame(object, signal) {
  const url = await contentURL(object, signal);
  const start = new TextDecoder().decode(await firstBytes(url, 1024, signal));
  if (!start.includes('%PDF-')) return unavailable('This object is not a PDF document. Download it to open it.');
  return el('iframe.preview', {src: `${url}&pdf#navpanes=0&view=FitH`, title: 'PDF preview', allow: 'fullscreen'});
}

// textPreview also tries objects of an unknown kind, and shows them if they are UTF-8 text.
async function textPreview(url, length, kind, signal) {
  const bytes = await firstBytes(url, maxText, signal);
  const cut = length > maxText, content = new TextDecoder().decode(bytes, {stream: cut});
  if (content.includes('\0') || (kind !== 'text' && content.includes('\ufffd'))) {
    return unavailable('There is no preview for this type of object. Download it to open it.');
  }
  return [
    el('pre.preview', {tabindex: 0, role: 'group', 'aria-label': 'Preview'}, content),
    cut && el('p.hint', `The preview shows the first ${size(maxText)} of ${size(length)}.`),
  ];
}

// preview resolves to the preview of an object, given the result of head.
export async function preview(object, info, signal) {
  const kind = kindOf(object.key, info.type);
  if (info.size === 0) return unavailable('This object is empty.');
  if (kind === 'image' && info.size > maxImage) return unavailable(`Images larger than ${size(maxImage)} have no preview.`);
  if (kind === 'pdf') return pdfPreview(object, signal);
  const url = await contentURL(object, signal);
  return ['image', 'video', 'audio'].includes(kind) ? mediaPreview(kind, url) : textPreview(url, info.size, kind, signal);
}
