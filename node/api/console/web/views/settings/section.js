// The layout that all settings share.

import {el} from '../../lib/dom.js';
import {input} from '../../lib/form.js';
import {card, region} from '../../lib/ui.js';

// section is a card that loads its content with render(reload). Its reload method loads it again.
export function section(title, subtitle, render) {
  const content = region(() => render(content.reload));
  return Object.assign(card({title, subtitle}, content), {reload: content.reload});
}

// row shows the state of a setting beside the buttons that change it.
export const row = (state, ...buttons) => el('div.setting', el('p', state), el('div.actions', buttons));

// entry is one rule or prefix of a list, with its buttons.
export const entry = (name, buttons, ...content) =>
  el('div.settings-entry', el('header', el('h3', name), el('div.actions', buttons)), content);

export const wholeNumber = (value, attributes) => input({type: 'number', min: 1, step: 1, value: value ?? '', ...attributes});

// numberIn returns the digits of a valid wholeNumber input, even if it was typed as 1e3, or null if it is empty.
export const numberIn = control => control.value === '' ? null : String(BigInt(Math.round(control.valueAsNumber)));
