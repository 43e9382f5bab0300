// Labelled form controls, and forms that show their errors in place.

import {isAbort} from './api.js';
import {el, fill, newID} from './dom.js';
import {button, notice, whileBusy} from './ui.js';

const plain = {autocomplete: 'off', autocapitalize: 'none', spellcheck: 'false'};

export const input = attributes => el('input', {type: 'text', ...plain, ...attributes});
export const textarea = attributes => el('textarea', {rows: 12, ...plain, ...attributes});

// select offers [value, label] pairs.
export const select = (options, attributes = {}) => el('select', attributes, options.map(([value, label]) => el('option', {value}, label)));

// field gives a control a label and an optional hint.
export function field(label, control, hint) {
  control.id ||= newID();
  if (hint) control.setAttribute('aria-describedby', `${control.id}-hint`);
  return el('div.field', el('label', {for: control.id}, label), control, hint && el('p.hint', {id: `${control.id}-hint`}, hint));
}

// choice labels a checkbox or radio button, such as input({type: 'checkbox'}).
export function choice(label, control, hint) {
  const element = field(label, control, hint);
  element.className = 'choice';
  element.prepend(control);
  return element;
}

export const searchBox = (label, attributes) => input({type: 'search', 'aria-label': label, placeholder: label, ...attributes});

// form runs onSubmit. If that throws, the form shows the message and keeps the input. buttons go before the submit button.
export function form({submit, kind = 'primary', onSubmit, buttons}, ...content) {
  const problem = el('div.problem'), send = button(submit, null, {kind, type: 'submit'});
  async function onsubmit(event) {
    event.preventDefault();
    fill(problem);
    try {
      await whileBusy(send, onSubmit);
    } catch (error) {
      if (isAbort(error)) return;
      fill(problem, notice('bad', error.message));
      problem.scrollIntoView({block: 'nearest'});
    }
  }
  return el('form.stack', {onsubmit}, content, problem, el('div.actions', buttons, send));
}
