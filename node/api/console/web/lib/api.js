// Requests to the console's server.

import {crc32, crc32Header} from './crc32.js';
import {getToken} from './session.js';
import {text} from './xml.js';

const sessionHeader = 'X-Partstore-Session';
const defaultTimeout = 60_000;

// APIError is a failed request. Its status is 0 if there was no response.
export class APIError extends Error {
  constructor(status, code, message) {
    super(message);
    Object.assign(this, {status, code});
  }
}

export const isAbort = error => error?.name === 'AbortError';

function withQuery(path, query = {}) {
  const pairs = Object.entries(query).filter(([, value]) => value != null)
    .flatMap(([name, values]) => [values].flat().map(value => `${name}=${encodeURIComponent(value)}`));
  return pairs.length ? `${path}?${pairs.join('&')}` : path;
}

function parseJSON(source) {
  try {
    return JSON.parse(source);
  } catch {
    return undefined;
  }
}

// Parsing an empty response would make the browser build an error page, whose inline style violates the CSP.
const xmlOf = request => request.responseText ? request.responseXML?.documentElement : undefined;

const sessionEnded = request => request.getResponseHeader(sessionHeader) === 'ended';

// failure reads S3's XML errors, the console's JSON errors, and the pages of a proxy.
function failure(request) {
  const status = sessionEnded(request) ? 401 : request.status, xml = xmlOf(request), json = parseJSON(request.responseText);
  const fallback = {403: 'Access denied.', 404: 'Not found.', 413: 'The request is too large for the server or its proxy.'}[status];
  return new APIError(status, text(xml, 'Code') || json?.code || '',
    text(xml, 'Message') || json?.message || fallback || `The server responded with status ${status}.`);
}

// send resolves to {status, text, xml, header(name), headers()}, where xml is the root element. It uses
// XMLHttpRequest for its upload progress and XML parser. An ended session dispatches "signedout" on window.
function send(method, url, {headers = {}, body, signal, onProgress, timeout = defaultTimeout}) {
  return new Promise((resolve, reject) => {
    signal?.throwIfAborted();
    const request = new XMLHttpRequest(), token = getToken(), abort = () => request.abort();
    request.open(method, url);
    request.timeout = timeout;
    // Without this header the response could be 401, after which the browser forgets the password of a proxy.
    request.setRequestHeader(sessionHeader, token || 'none');
    for (const [name, value] of Object.entries(headers)) if (value != null) request.setRequestHeader(name, value);
    if (onProgress) request.upload.onprogress = event => onProgress(event.loaded);
    signal?.addEventListener('abort', abort);
    request.onloadend = () => signal?.removeEventListener('abort', abort);
    request.onabort = () => reject(signal?.reason ?? new DOMException('The request was cancelled.', 'AbortError'));
    request.onerror = () => reject(new APIError(0, 'NetworkError', 'Cannot reach the server. Check your connection and try again.'));
    request.ontimeout = () => reject(new APIError(0, 'Timeout', 'The server did not respond in time.'));
    request.onload = () => {
      const {status} = request, xml = xmlOf(request);
      if (sessionEnded(request) && token && token === getToken()) dispatchEvent(new Event('signedout'));
      // A slow copy or completion reports its error after status 200.
      if (status >= 300 || xml?.localName === 'Error') return reject(failure(request));
      const headers = () => request.getAllResponseHeaders().split('\r\n').filter(Boolean).map(line => line.split(/: (.*)/s, 2));
      resolve({status, xml, text: request.responseText, header: name => request.getResponseHeader(name), headers});
    };
    request.send(body);
  });
}

// api calls a JSON route, such as api('POST', 'ticket', {body: {bucket, key}}), and resolves to the parsed response.
export async function api(method, path, {query, body, ...options} = {}) {
  if (body !== undefined) Object.assign(options, {body: JSON.stringify(body), headers: {'Content-Type': 'application/json'}});
  const response = await send(method, withQuery(`api/${path}`, query), options);
  return parseJSON(response.text);
}

// The admin API words its errors for a terminal, as in "refused: the root user cannot be deleted".
function rethrowAsSentence(error) {
  if (error instanceof APIError) {
    const message = error.message.replace(/^(invalid request|refused|forbidden): (the policy was rejected: )?/, '');
    error.message = message.replace(/^[a-z]+ /, word => word[0].toUpperCase() + word.slice(1)).replace(/\.?$/, '.');
  }
  throw error;
}

// admin calls the admin API, such as admin('GET', 'v1/keys').
export const admin = (method, path, options) => api(method, `admin/${path}`, options).catch(rethrowAsSentence);

// adminText is admin with JSON text as the body and the result, for documents that parsing could change.
export const adminText = (method, path, {query, ...options}) =>
  send(method, withQuery(`api/admin/${path}`, query), {headers: {'Content-Type': 'application/json'}, ...options})
    .then(response => response.text, rethrowAsSentence);

// s3 makes an S3 request, such as s3('GET', {bucket, query: {versioning: ''}, signal}). See send for the other options
// and the result. A Blob or typed array is sent unchanged. Any other body is sent as text, with its checksum.
export function s3(method, {bucket, key, query, headers, body, ...options} = {}) {
  if (body != null && !(body instanceof Blob) && !ArrayBuffer.isView(body)) {
    body = new TextEncoder().encode(String(body));
    headers = {'x-amz-checksum-crc32': crc32Header(crc32(body)), ...headers};
  }
  // Browsers add a Cache-Control of their own, so that of an object has another name.
  headers = Object.fromEntries(Object.entries(headers ?? {}).map(([name, value]) => [name.replace(/^cache-control$/i, 'X-Object-$&'), value]));
  return send(method, withQuery('api/s3', {bucket, key, ...query}), {headers, body, ...options});
}
