// Components that all views share. A tone is 'good', 'warn', 'bad', 'info' or 'neutral'.
// Forms are in form.js, and dialogs in dialog.js.

import {isAbort} from './api.js';
import {el, fill, userText} from './dom.js';
import {dateTime} from './format.js';
import {icon} from './icons.js';
import {href} from './router.js';

// whileBusy runs an action unless the control is already running one. aria-busy keeps the focus; disabled would not.
export async function whileBusy(control, action) {
  if (control.ariaBusy === 'true') return;
  control.ariaBusy = 'true';
  try {
    await action();
  } finally {
    control.ariaBusy = null;
  }
}

// button runs onclick, is busy until its promise settles, and shows an error as a toast.
// kind is 'primary', 'danger' or 'quiet', and may add '.small'. With iconOnly, the label is a tooltip.
export function button(label, onclick, {kind = '', icon: name, iconOnly, ...attributes} = {}) {
  const click = event => whileBusy(control, () => onclick(event)).catch(error => isAbort(error) || toast(error.message, 'bad'));
  const tooltip = iconOnly ? {'aria-label': label, title: label} : {};
  const control = el(`button.button.${kind}.${iconOnly ? 'square' : ''}`,
    {type: 'button', onclick: onclick ? click : null, ...tooltip, ...attributes}, name && icon(name), !iconOnly && label);
  return control;
}

export const linkButton = (label, target, {kind = '', icon: name, ...attributes} = {}) =>
  el(`a.button.${kind}`, {href: target, ...attributes}, name && icon(name), label);

export const badge = (label, tone = 'neutral') => el(`span.badge.${tone}`, label);

export const time = value => el('time', {datetime: value, title: value}, dateTime(value));

const withSeconds = new Intl.DateTimeFormat('en-GB', {dateStyle: 'medium', timeStyle: 'medium'});

// exactTime is for things that are often less than a minute apart, such as versions and parts.
export const exactTime = value => el('time', {datetime: value}, withSeconds.format(new Date(value)));

// pageHeader starts a view. crumbs are the [label, href] pairs of the pages above it.
export const pageHeader = ({title, subtitle, crumbs, actions}) => el('header.page-header',
  el('div', crumbs && breadcrumbs(crumbs), el('h1', title), subtitle && el('p.muted', subtitle)),
  actions && el('div.actions', actions));

export const breadcrumbs = (crumbs, label = 'Breadcrumbs') => el('nav.crumbs', {'aria-label': label},
  el('ol', crumbs.map(([name, target]) => el('li', target ? el('a', {href: target}, name) : el('span', {'aria-current': 'page'}, name)))));

// tabs links to the parts of a view. Each item is [id, label, href].
export const tabs = (label, items, current) => el('nav.tabs', {'aria-label': label},
  items.map(([id, name, target]) => el('a', {href: target, 'aria-current': id === current ? 'page' : null}, name)));

// bucketHeader starts the views of one bucket. current is 'objects', 'uploads', 'history' or 'settings'.
export const bucketHeader = (bucket, current, actions) => [
  pageHeader({title: userText(bucket), crumbs: [['Buckets', href('buckets')]], actions}),
  tabs('Bucket', [['objects', 'Objects'], ['uploads', 'Incomplete uploads'], ['history', 'History and restore'], ['settings', 'Settings']]
    .map(([view, label]) => [view, label, href(view, {bucket})]), current),
];

export const card = ({title, subtitle, actions}, ...content) => el('section.card',
  title && el('header', el('div', el('h2', title), subtitle && el('p.muted', subtitle)), actions && el('div.actions', actions)),
  content);

// stat is a headline figure. Put several in a div.stats.
export const stat = (label, value, ...notes) => el('div.stat', el('p.muted', label), el('p.value', value), notes);

// facts lists [name, value] pairs. It leaves out false entries.
export const facts = pairs => el('dl.facts', pairs.filter(Boolean).map(([name, value]) => [el('dt', name), el('dd', value)]));

export const meter = (label, share, tone = 'info') => el(`progress.${tone}`, {max: 1, value: share || 0, 'aria-label': label});

// table shows one row per item. A column is {title, cell(item), kind}. kind is a class list: 'main' takes the free
// width, 'number' and 'actions' align right, 'narrow' is as small as possible, and 'wide' is hidden on a phone.
// The column that orders the items may have sorted: 'ascending' or 'descending'.
export const table = (label, columns, items) => el('div.table', el('table', {'aria-label': label},
  el('thead', el('tr', columns.map(({title, kind = '', sorted}) =>
    el(`th.${kind}`, {scope: 'col', 'aria-sort': sorted}, kind.includes('actions') ? el('span.sr-only', title || 'Actions') : title)))),
  el('tbody', items.map(item => el('tr', columns.map(({cell, kind = ''}) => el(`td.${kind}`, cell(item))))))));

const toneIcons = {good: 'check', warn: 'warning', bad: 'error', info: 'info', neutral: 'info'};

export const notice = (tone, ...content) =>
  el(`div.notice.${tone}`, {role: tone === 'bad' ? 'alert' : null}, icon(toneIcons[tone]), el('div', content));

// empty explains why there is nothing to show, and what to do next.
export const empty = ({icon: name = 'info', title, text, actions}) =>
  el('div.empty', icon(name), el('h2', title), text && el('p.muted', text), actions && el('div.actions', actions));

export const loading = (label = 'Loading…') => el('div.loading', {role: 'status'}, el('span.spinner'), label);

export function errorState(error, retry) {
  const title = {0: 'No response', 403: 'Access denied', 404: 'Not found', 503: 'Temporarily unavailable'}[error.status];
  const state = empty({
    icon: error.status === 403 ? 'lock' : 'error', title: title ?? 'Something went wrong',
    text: error.message.replace(/^access denied\.?$/i, 'Your access key or role does not have permission for this.'),
    actions: retry && button('Try again', retry, {icon: 'refresh'}),
  });
  state.role = 'alert';
  return state;
}

// region returns an element that shows a spinner, then what render resolves to or its error. Its reload method
// renders again and keeps the old content until then. Of overlapping calls, the last one wins.
export function region(render) {
  const element = el('div.region', loading());
  let latest = 0;
  element.reload = async () => {
    const call = ++latest;
    let content;
    try {
      content = await render();
    } catch (error) {
      if (isAbort(error)) return;
      if (error.status === undefined) reportError(error);
      content = errorState(error, element.reload);
    }
    // New content would close a menu under the user's pointer.
    while (call === latest && element.querySelector('.menu:popover-open')) await new Promise(resolve => setTimeout(resolve, 100));
    if (call !== latest) return;
    const hadFocus = element.contains(document.activeElement);
    fill(element, content);
    if (hadFocus) {
      element.tabIndex = -1;
      element.focus({preventScroll: true});
    }
  };
  element.ready = Promise.resolve().then(element.reload);
  return element;
}

// toast reports the result of an action for a few seconds. Errors stay longer.
export function toast(content, tone = 'good') {
  const toasts = document.getElementById('toasts'), item = el(`div.toast.${tone}`, icon(toneIcons[tone]), el('div', content));
  toasts.querySelector('.toast.good')?.remove(); // a stack of them would cover the navigation on a phone
  toasts.append(item);
  if (toasts.children.length > 3) toasts.firstChild.remove();
  toasts.togglePopover(false); // showing it again puts it above any open dialog
  toasts.togglePopover(true);
  setTimeout(() => item.remove(), tone === 'bad' ? 12_000 : 4000);
}

// copyButton copies text. It uses execCommand, because navigator.clipboard is missing on plain HTTP.
export const copyButton = (text, label = 'Copy') => button(label, ({currentTarget}) => {
  const copy = event => {
    event.clipboardData.setData('text/plain', text);
    event.preventDefault();
  };
  const selected = el('span.sr-only', text); // Safari copies only while something is selected
  currentTarget.after(selected);
  getSelection().selectAllChildren(selected);
  document.addEventListener('copy', copy);
  const copied = document.execCommand('copy');
  document.removeEventListener('copy', copy);
  selected.remove();
  if (copied) toast('Copied');
  else toast('The browser did not allow copying. Select the text and copy it yourself.', 'warn');
}, {kind: 'quiet.small', icon: 'copy', iconOnly: true});

// snippet shows a command, URL or secret with a button that copies it.
export const snippet = (text, label) => el('div.snippet', el('pre', text), copyButton(text, label));
