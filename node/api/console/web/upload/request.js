// S3 requests that outlast a node restart, a leader change or a stalled connection.

import {APIError, s3} from '../lib/api.js';

const retryFor = 5 * 60_000;
const maxDelay = 8000;
const stallAfter = 60_000;

// 501 (not implemented) and 507 (drives are full) do not go away by waiting. An error inside a 200 has only its code.
export const isTransient = ({status, code}) =>
  [0, 408, 429].includes(status) || status >= 500 && status !== 501 && status !== 507 ||
  ['IncompleteBody', 'InternalError', 'RequestTimeout', 'ServiceUnavailable', 'SlowDown'].includes(code);

function sleep(ms, signal) {
  return new Promise(resolve => {
    const wake = () => {
      clearTimeout(timer);
      signal?.removeEventListener('abort', wake);
      resolve();
    };
    const timer = setTimeout(wake, ms);
    signal?.addEventListener('abort', wake);
  });
}

// retry calls attempt until it succeeds or fails permanently, and calls onRetry after each transient failure.
export async function retry(attempt, signal, onRetry) {
  // Counting the delays, and not the time, gives a laptop that wakes from sleep its remaining attempts.
  for (let waited = 0, delay = 500; ; waited += delay, delay = Math.min(2 * delay, maxDelay)) {
    signal?.throwIfAborted();
    try {
      return await attempt();
    } catch (error) {
      signal?.throwIfAborted();
      if (!isTransient(error) || waited >= retryFor) throw error;
      onRetry?.(error);
    }
    await sleep(delay * (0.75 + Math.random() / 2), signal);
  }
}

// put sends a body. It has no time limit while bytes are moving.
export async function put({signal, onProgress, ...request}) {
  signal.throwIfAborted();
  const control = new AbortController(), abort = () => control.abort(signal.reason);
  let timer;
  const watch = ms => {
    clearTimeout(timer);
    timer = setTimeout(() => control.abort(new APIError(0, 'Timeout', 'The connection stalled.')), ms);
  };
  signal.addEventListener('abort', abort);
  watch(stallAfter);
  try {
    return await s3('PUT', {...request, timeout: 0, signal: control.signal, onProgress(bytes) {
      watch(bytes < request.body.size ? stallAfter : 3 * stallAfter); // the last bytes may still be in a buffer or a proxy
      onProgress(bytes);
    }});
  } finally {
    clearTimeout(timer);
    signal.removeEventListener('abort', abort);
  }
}
