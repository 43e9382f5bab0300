// The list of uploads, and what happens to each. It dispatches "change" on events after every change of state.

import {isAbort} from '../lib/api.js';
import * as saved from './saved.js';
import {Transfer, abortUpload, isMultipart} from './transfer.js';

/**
 * @typedef {object} Job
 * @property {'queued'|'running'|'conflict'|'failed'|'interrupted'|'done'|'skipped'|'cancelled'} state
 * @property {string} bucket
 * @property {string} key
 * @property {number} size
 * @property {File} [file] missing until an interrupted upload is resumed, or if a dropped file could not be read
 * @property {{replace?: boolean}} batch shared by the files of one drop or pick; holds the answer "for all"
 * @property {import('./saved.js').Upload} [upload]
 */

/** @type {Set<Job>} */
export const jobs = new Set();
export const events = new EventTarget();

export const isActive = job => job.state === 'queued' || job.state === 'running';
export const isFinished = job => ['done', 'skipped', 'cancelled'].includes(job.state);

// Browsers open six connections to a host. Uploads use about four, so that the other views stay responsive.
const small = {waiting: new Set(), running: new Set(), limit: () => large.running.size ? 1 : 4};
const large = {waiting: new Set(), running: new Set(), limit: () => 1};
const laneOf = job => isMultipart(job) ? large : small;

// Tabs tell each other which saved uploads they have taken, so that only one offers or continues each.
const tabs = (() => {
  try {
    return new BroadcastChannel('partstore.uploads');
  } catch {
    return {postMessage() {}}; // Firefox refuses a channel if storage is blocked, and then nothing is saved
  }
})();
const cancelled = new DOMException('The upload was cancelled.', 'AbortError');

let user;
let signedIn = new AbortController();

const changed = () => events.dispatchEvent(new Event('change'));
const newJob = fields => ({sent: 0, reused: 0, note: '', batch: {}, ...fields});

function set(job, state, fields) {
  laneOf(job).waiting.delete(job);
  Object.assign(job, {state, retrying: '', error: ''}, fields);
  if (state === 'queued') laneOf(job).waiting.add(job);
  changed();
}

function schedule() {
  for (const lane of [large, small]) {
    for (const job of lane.waiting) {
      if (lane.running.size >= lane.limit()) break;
      if (lane.running.has(job)) continue; // its last attempt is still ending
      lane.running.add(job);
      run(job).finally(() => {
        lane.running.delete(job);
        schedule();
      });
    }
  }
}

function explain(error) {
  if (error.code === 'AccessDenied') return 'Access denied. You do not have permission to upload to this location.';
  if (error.code === 'KeyTooLongError') return 'The name is too long. With its folders, it can have at most 1,024 bytes.';
  if (error.code === 'BadDigest') return 'The file changed during the upload, or was damaged in transit.';
  return error.message;
}

function succeed(job) {
  set(job, 'done', {sent: job.size});
  dispatchEvent(new CustomEvent('uploaded', {detail: {bucket: job.bucket, key: job.key}}));
}

async function run(job) {
  const control = new AbortController(), {signal} = control;
  set(job, 'running', {control, sent: 0, replace: job.replace || job.batch.replace});
  try {
    await new Transfer(job, user, signal).run();
    succeed(job);
  } catch (error) {
    if (signal.reason === cancelled) cleanUp(job);
    else if (signal.aborted) return;
    else if (error.code === 'Unreadable') set(job, 'failed', {error: error.message, file: undefined});
    else if (error.status !== 412) set(job, 'failed', {error: explain(error)});
    else if (job.key.endsWith('/')) succeed(job); // the empty folder exists
    else if (job.batch.replace === undefined) set(job, 'conflict');
    else if (job.batch.replace && !job.replace) set(job, 'queued');
    else end(job, 'skipped');
  }
}

// discardParts aborts the job's multipart upload, if it has one.
async function discardParts(job) {
  const {upload} = job;
  if (!upload) return;
  job.upload = undefined;
  tabs.postMessage({taken: [upload.id]});
  try {
    await abortUpload(upload, signedIn.signal);
  } catch (error) {
    if (!isAbort(error)) job.note = `The parts that were already sent could not be deleted: ${error.message}`;
    changed();
  }
}

// cleanUp follows a cancelled transfer. If it was too late to stop it, the job says so.
async function cleanUp(job) {
  const maybeStored = job.maybeStored || job.upload?.completing;
  await discardParts(job);
  if (!maybeStored) return;
  const stored = await new Transfer({...job}, user, signedIn.signal).isStored().catch(() => false);
  if (stored && job.state === 'cancelled') succeed(job);
}

function end(job, state) {
  const running = job.state === 'running' && !job.control.signal.aborted && state === 'cancelled';
  set(job, state, {note: ''});
  if (running) job.control.abort(cancelled);
  else discardParts(job);
}

export function cancel(job) {
  if (!isFinished(job)) end(job, 'cancelled');
}

export function restart(job) {
  set(job, 'queued', {note: ''});
  schedule();
}

// resume continues a job with a file that the user chose again. CRC32 misses some edits, such as those to blocks
// that end with their own CRC32, so a file with another size or modification time starts from the beginning.
export function resume(job, file) {
  const {upload} = job, modified = upload && (upload.size !== file.size || upload.modified !== file.lastModified);
  if (modified) discardParts(job);
  else if (upload) tabs.postMessage({taken: [upload.id]});
  const note = modified ? 'The file has changed, so the upload started again.' : '';
  set(job, 'queued', {file, size: file.size, note, replace: false, maybeStored: false});
  schedule();
}

// add queues files under a prefix. A file for the key of an interrupted or failed upload continues that upload.
export async function add({bucket, prefix = ''}, files) {
  const {signal} = signedIn, batch = {};
  const stopped = new Map([...jobs].filter(job => job.bucket === bucket).map(job => [job.key, job]));
  let added = 0;
  for await (const {file, path, error} of files) {
    if (++added % 1000 === 0) await new Promise(resolve => setTimeout(resolve)); // let the page paint
    if (signal.aborted || batch.cancelled) break;
    const key = prefix + path, earlier = stopped.get(key);
    const continues = jobs.has(earlier) && ['interrupted', 'failed'].includes(earlier.state);
    const job = continues ? Object.assign(earlier, {batch}) : newJob({bucket, key, batch, size: 0});
    jobs.add(job);
    if (error) set(job, 'failed', {error: 'The browser cannot read this file or folder. Check its permissions.'});
    else resume(job, file);
  }
  return added;
}

// decide answers the question whether to replace an existing object.
export function decide(job, replace) {
  if (replace) set(job, 'queued', {replace});
  else end(job, 'skipped');
  schedule();
}

// decideAll also answers for conflicts that are found later among the same files.
export function decideAll(replace) {
  for (const job of [...jobs].filter(job => job.state === 'conflict')) {
    job.batch.replace = replace;
    decide(job, replace);
  }
}

export function cancelAll() {
  for (const job of jobs) {
    if (!isActive(job) && job.state !== 'conflict') continue;
    job.batch.cancelled = true; // its folder may still be being read
    cancel(job);
  }
}

export function remove(job) {
  cancel(job);
  jobs.delete(job);
  changed();
}

// start lists the user's unfinished uploads. After a new sign-in in the same tab, their files are still at hand.
export function start(owner) {
  if (owner !== user) jobs.clear();
  user = owner;
  signedIn = new AbortController();
  const known = new Set([...jobs].map(job => job.upload?.id));
  for (const upload of saved.load(user).filter(({id}) => !known.has(id))) {
    jobs.add(newJob({state: 'interrupted', bucket: upload.bucket, key: upload.key, size: upload.size, upload}));
  }
  tabs.postMessage({asking: true});
  changed();
}

// stop interrupts all transfers, and keeps their parts for the next sign-in.
export function stop() {
  signedIn.abort();
  for (const job of [...jobs].filter(isActive)) {
    job.control?.abort();
    set(job, 'failed', {error: 'Your session ended before the upload finished.'});
  }
}

tabs.onmessage = ({data: {asking, taken = []}}) => {
  const unfinished = [...jobs].filter(job => job.upload);
  if (asking && !signedIn.signal.aborted) {
    tabs.postMessage({taken: unfinished.filter(job => job.file).map(job => job.upload.id)});
  }
  for (const job of unfinished) if (!isActive(job) && taken.includes(job.upload.id)) jobs.delete(job);
  changed();
};
