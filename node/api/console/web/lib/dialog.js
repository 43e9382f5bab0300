// Modal dialogs. They close on Escape, on navigation and on sign-out.

import {el, newID} from './dom.js';
import {form} from './form.js';
import {button} from './ui.js';

// openDialog shows a dialog and returns it. kind is 'large', or 'drawer' for a panel at the side.
// Its closed property is a promise, and its signal property is aborted when it closes.
export function openDialog({title, kind = ''}, ...content) {
  const id = newID(), open = new AbortController(), body = el('div.dialog-body.stack', content);
  const close = button('Close', () => dialog.close(), {kind: 'quiet', icon: 'close', iconOnly: true});
  const dialog = el(`dialog.${kind}`, {'aria-labelledby': id}, el('header', el('h2', {id}, title), close), body);
  dialog.signal = open.signal;
  document.body.append(dialog);
  dialog.showModal();
  // The close event waits for the next frame. Until then, the button that opened the dialog would have the
  // focus but still be busy, and ignore a key press or click. An observer runs before any further input.
  dialog.closed = new Promise(resolve => new MutationObserver(() => {
    dialog.remove();
    open.abort();
    resolve();
  }).observe(dialog, {attributeFilter: ['open']}));
  (body.querySelector('[autofocus]') ?? body.querySelector('input, select, textarea'))?.focus();
  return dialog;
}

// formDialog shows a form that closes once onSubmit(signal) succeeds. It resolves to the result of onSubmit,
// to true if there is none, or to false if the user cancels.
export async function formDialog({title, kind, submit, danger, onSubmit}, ...content) {
  let result = false;
  const dialog = openDialog({title, kind}, form({
    submit, kind: danger ? 'danger' : 'primary', buttons: button('Cancel', () => dialog.close()),
    async onSubmit() {
      result = await onSubmit?.(dialog.signal) ?? true;
      dialog.close();
    },
  }, content));
  await dialog.closed;
  return result;
}

export const closeDialogs = () => document.querySelectorAll('dialog[open]').forEach(dialog => dialog.close());
