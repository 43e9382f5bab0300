// The progress panel. It stays on the page while the user moves between views.

import {el, fill, patch, userText, visible} from '../lib/dom.js';
import {count, duration, number, size} from '../lib/format.js';
import {icon} from '../lib/icons.js';
import {href} from '../lib/router.js';
import {button, meter, notice, toast} from '../lib/ui.js';
import {pick} from './files.js';
import * as queue from './queue.js';
import {bytesSent} from './transfer.js';

const maxRows = 100;
const paintEvery = 200;
const speedWindow = 5000;

// With more than maxRows jobs, the states that come first here are shown first.
const looks = {
  running: ['info', 'upload'], failed: ['bad', 'error'], conflict: ['warn', 'warning'], interrupted: ['warn', 'clock'],
  queued: ['neutral', 'clock'], cancelled: ['neutral', 'close'], skipped: ['neutral', 'right'], done: ['good', 'check'],
};

const folderOf = key => key.slice(0, key.lastIndexOf('/', key.length - 2) + 1);
const nameOf = job => job.key.slice(folderOf(job.key).length);
const sum = (jobs, field) => jobs.reduce((total, job) => total + job[field], 0);
const canRetry = job => job.state === 'failed' && job.file;

const title = el('h2'), totals = el('div.upload-totals'), question = el('div.upload-question');
const list = el('ul'), more = el('p.upload-more.muted'), announcer = el('p.sr-only', {role: 'status'});
const forAll = (test, action) => () => [...queue.jobs].filter(test).forEach(action);
const retryAll = button('Retry failed', forAll(canRetry, queue.restart), {kind: 'small'});
const discardAll = button('Discard failed', forAll(job => job.state === 'failed', queue.remove), {kind: 'small'});
const cancelAll = button('Cancel all', queue.cancelAll, {kind: 'small'});
const clearFinished = forAll(queue.isFinished, queue.remove);
const clear = button('Clear finished', clearFinished, {kind: 'small'});
const close = button('Close uploads', clearFinished, {kind: 'quiet', icon: 'close', iconOnly: true});
const footer = el('footer.actions', retryAll, discardAll, cancelAll, clear);
const details = el('div.upload-details', question, el('div.upload-list', list, more), footer);
const toggle = button('Upload details', () => expand(details.hidden), {kind: 'quiet', icon: 'down', iconOnly: true});
const panel = el('section.uploads', {'aria-label': 'Uploads', hidden: true}, el('header', title, toggle, close), totals, details);

const rows = new Map(); // by job, so that a row keeps the focus
let samples = []; // of [time, bytesSent]
let timer;

export function expand(open) {
  details.hidden = !open;
  toggle.ariaExpanded = String(open);
}

function chooseAgain(job) {
  pick({}, ([chosen]) => {
    if (!chosen || job.state !== 'interrupted' || !queue.jobs.has(job)) return;
    const {file} = chosen, renamed = file.size === job.size && file.lastModified === job.upload.modified;
    if (file.name === nameOf(job) || renamed) queue.resume(job, file);
    else toast(['That is a different file. Choose ', userText(nameOf(job)), ' to resume the upload.'], 'bad');
  });
}

function actions(job) {
  const action = (label, run, name) => button(label, run, {
    kind: name ? 'quiet.small' : 'small', icon: name, iconOnly: name, 'aria-label': `${label} ${visible(nameOf(job))}`,
  });
  const retry = job.file && action('Retry', () => queue.restart(job), 'refresh');
  switch (job.state) {
    case 'queued': case 'running': return action('Cancel', () => queue.cancel(job), 'close');
    case 'conflict': return [action('Replace', () => queue.decide(job, true)), action('Skip', () => queue.decide(job, false))];
    case 'interrupted': return [action('Resume', () => chooseAgain(job)), action('Discard', () => queue.cancel(job))];
    case 'failed': return [retry, action('Discard', () => queue.remove(job), 'close')];
    case 'cancelled': return retry;
  }
}

function status(job) {
  const reused = job.reused ? ` · ${size(job.reused)} reused` : '';
  switch (job.state) {
    case 'queued': return `Waiting · ${size(job.size)}`;
    case 'running': return job.retrying ? `Retrying: ${job.retrying}` : `${size(job.sent)} of ${size(job.size)}${reused}`;
    case 'conflict': return 'An object with this name already exists.';
    case 'interrupted': return `${size(job.size)} · To resume, choose the same file again.`;
    case 'failed': return job.error;
    case 'done': return `Uploaded · ${size(job.size)}${reused}`;
    case 'skipped': return 'Skipped. The existing object was kept.';
    case 'cancelled': return 'Cancelled';
  }
}

function row(job) {
  const item = rows.get(job) ?? el('li'), {bucket, state} = job, prefix = folderOf(job.key), name = nameOf(job);
  rows.set(job, item);
  if (item.dataset.state !== state) {
    const [tone, symbol] = looks[state];
    item.dataset.state = state;
    item.className = tone;
    fill(item, icon(symbol),
      el('div.upload-name', el('strong', {title: visible(name)}, userText(name)),
        el('a', {href: href('objects', {bucket, prefix})}, userText(`${bucket}/${prefix}`))),
      el('div.actions', actions(job)), el('div.upload-status'));
  }
  patch(item.lastChild, state === 'running' && meter(`Progress of ${visible(name)}`, job.size && job.sent / job.size),
    el('p', userText(status(job))), job.note && el('p', userText(job.note)));
  return item;
}

function paintRows(by) {
  const {jobs} = queue, chosen = new Set(Object.values(by).flatMap(group => group.slice(0, maxRows)).slice(0, maxRows));
  const shown = jobs.size > maxRows ? [...chosen] : [...jobs];
  for (const [job, item] of rows) {
    if (chosen.has(job)) continue;
    item.remove();
    rows.delete(job);
  }
  shown.map(row).forEach((item, i) => list.children[i] === item || list.insertBefore(item, list.children[i] ?? null));
  more.hidden = jobs.size === shown.length;
  more.textContent = `and ${count(jobs.size - shown.length, 'more file')}`;
}

function paintQuestion({conflict, queued, running}) {
  question.hidden = conflict.length === 0 || conflict.length + queued.length + running.length === 1;
  patch(question, notice('warn', el('p', `${count(conflict.length, 'object already exists', 'objects already exist')}.`),
    el('div.actions',
      button('Replace all', () => queue.decideAll(true), {kind: 'small'}),
      button('Skip all', () => queue.decideAll(false), {kind: 'small'}))));
}

// speed is the recent rate in bytes per second, or 0 if it is too early to say.
function speed() {
  const now = performance.now();
  samples.push([now, bytesSent]);
  while (samples.length > 2 && now - samples[0][0] > speedWindow) samples.shift();
  const [then, before] = samples[0];
  return now - then < 1000 ? 0 : (bytesSent - before) / (now - then) * 1000;
}

function paintTotals(active, done) {
  totals.hidden = active.length === 0;
  if (totals.hidden) {
    samples = [];
    return;
  }
  const batches = new Set(active.map(job => job.batch)), all = [...active, ...done.filter(job => batches.has(job.batch))];
  const total = sum(all, 'size'), sent = sum(all.filter(job => job.state !== 'queued'), 'sent'), rate = speed();
  patch(totals, meter('Total progress', total ? sent / total : 1 - active.length / all.length),
    el('p.muted', el('span', `${size(sent)} of ${size(total)}`),
      rate > 0 && el('span', `${size(rate)}/s · ${duration(Math.ceil((total - sent) / rate))} left`)));
}

function outcome(by) {
  const words = {conflict: 'to confirm', failed: 'failed', interrupted: 'interrupted', done: 'uploaded', skipped: 'skipped', cancelled: 'cancelled'};
  return Object.entries(words).filter(([state]) => by[state].length)
    .map(([state, word], i) => `${i ? number(by[state].length) : count(by[state].length, 'file')} ${word}`).join(', ');
}

function paint() {
  timer = undefined;
  const by = Object.fromEntries(Object.keys(looks).map(state => [state, []]));
  for (const job of queue.jobs) by[job.state].push(job);
  const active = [...by.running, ...by.queued], hadFocus = panel.contains(document.activeElement);
  const trouble = [by.conflict.length && 'Some objects already exist.', by.failed.length && 'Some uploads failed.'].filter(Boolean);

  panel.hidden = queue.jobs.size === 0;
  patch(title, active.length ? `Uploading ${count(active.length, 'file')}` : outcome(by));
  patch(announcer, active.length ? ['Uploading.', ...trouble].join(' ') : outcome(by)); // not the figures, which keep changing
  paintTotals(active, by.done);
  paintQuestion(by);
  paintRows(by);
  retryAll.hidden = !by.failed.some(canRetry);
  discardAll.hidden = by.failed.length < 2;
  cancelAll.hidden = active.length === 0;
  const finished = by.done.length + by.skipped.length + by.cancelled.length;
  close.hidden = finished < queue.jobs.size;
  clear.hidden = finished === 0 || !close.hidden;
  footer.hidden = [...footer.children].every(control => control.hidden);
  toggle.classList.toggle('attention', trouble.length > 0);

  const focused = document.activeElement;
  if (hadFocus && (!panel.contains(focused) || focused.closest('[hidden]'))) {
    (panel.hidden ? document.querySelector('main') : toggle)?.focus({preventScroll: true});
  }
  if (active.length) paintSoon();
}

function paintSoon() {
  timer ??= setTimeout(paint, paintEvery);
}

export function mount() {
  document.body.append(panel, announcer);
  expand(true);
  paint();
}

export function unmount() {
  panel.remove();
  announcer.remove();
}

queue.events.addEventListener('change', paintSoon);
// The page gets this much space at its end, so that nothing stays hidden behind the panel.
new ResizeObserver(() => document.documentElement.style.setProperty('--uploads-height', `${panel.offsetHeight}px`)).observe(panel);
