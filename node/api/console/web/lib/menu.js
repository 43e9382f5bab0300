// A button that opens a list of actions.

import {el} from './dom.js';
import {button} from './ui.js';

const margin = 4;

function openMenu(opener, label, items) {
  const open = new AbortController(), {signal} = open;
  function close() {
    if (signal.aborted) return;
    open.abort();
    if (menu.contains(document.activeElement)) opener.focus({preventScroll: true});
    opener.ariaExpanded = 'false';
    menu.remove();
  }
  function place() {
    const {top, right, bottom} = opener.getBoundingClientRect(), fitsBelow = bottom + menu.offsetHeight + margin <= innerHeight;
    menu.style.left = `${Math.max(right - menu.offsetWidth, margin)}px`;
    menu.style.top = `${fitsBelow ? bottom + margin : Math.max(top - menu.offsetHeight - margin, margin)}px`;
  }
  function onkeydown(event) {
    const at = buttons.indexOf(document.activeElement), to = {ArrowDown: at + 1, ArrowUp: at - 1, Home: 0, End: -1}[event.key];
    if (['Escape', 'Tab'].includes(event.key)) close();
    if (to === undefined) return;
    event.preventDefault();
    buttons.at(to % buttons.length).focus();
  }
  const buttons = items.map(({label, icon, run}) => button(label, () => {
    close();
    return run();
  }, {kind: 'quiet', icon, role: 'menuitem'}));
  const menu = el('div.menu', {popover: 'manual', role: 'menu', 'aria-label': label, onkeydown}, buttons);
  opener.after(menu);
  opener.ariaExpanded = 'true';
  menu.showPopover();
  place();
  buttons[0].focus({preventScroll: true});
  addEventListener('click', ({target}) => menu.contains(target) || opener.contains(target) || close(), {signal, capture: true});
  for (const type of ['scroll', 'resize']) addEventListener(type, place, {signal});
  return close;
}

// menuButton takes the options of button. Each item is {label, icon, run()}.
export function menuButton(label, items, options) {
  let close;
  const opener = button(label, () => {
    if (opener.ariaExpanded === 'true') close();
    else close = openMenu(opener, label, items);
  }, {icon: 'more', 'aria-haspopup': 'menu', 'aria-expanded': false, ...options});
  return opener;
}
