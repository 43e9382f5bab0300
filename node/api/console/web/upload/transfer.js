// Sends one file: in one request, or as a multipart upload that reuses the parts that the server already has.

import {APIError, s3} from '../lib/api.js';
import {crc32, crc32Header} from '../lib/crc32.js';
import {children, tag, text} from '../lib/xml.js';
import {isTransient, put, retry} from './request.js';
import * as saved from './saved.js';

const MiB = 1 << 20;
const minPartSize = 16 * MiB;
const maxParts = 10_000;
const partsAtOnce = 3;
const checksumHeader = 'x-amz-checksum-crc32';

export const isMultipart = job => job.size > minPartSize;

// bytesSent counts what this page has put on the network. Reused parts do not count.
export let bytesSent = 0;

async function read(blob) {
  try {
    return new Uint8Array(await blob.arrayBuffer());
  } catch {
    throw new APIError(undefined, 'Unreadable', 'The file was changed or moved, or cannot be read. Upload it again.');
  }
}

// checksum reads in small pieces. Bodies are sent straight from the disk, so no part is ever held in memory.
async function checksum(blob, signal) {
  let crc = 0;
  for (let at = 0; at < blob.size; at += 2 * MiB) {
    signal.throwIfAborted();
    crc = crc32(await read(blob.slice(at, at + 2 * MiB)), crc);
  }
  return crc32Header(crc);
}

function split(file) {
  const size = Math.max(minPartSize, Math.ceil(file.size / maxParts));
  return Array.from({length: Math.ceil(file.size / size)}, (_, i) => file.slice(i * size, (i + 1) * size));
}

// Transfer is one attempt at a job. It reports in job.sent, job.reused, job.retrying and job.note, and keeps
// job.upload and job.maybeStored for the next attempt.
export class Transfer {
  constructor(job, user, signal) {
    Object.assign(this, {job, user, signal, target: {bucket: job.bucket, key: job.key}});
    this.contentType = {'Content-Type': job.file.type || 'application/octet-stream'};
    this.condition = job.replace ? {} : {'If-None-Match': '*'};
  }

  // run fails with status 412 if the key exists and the job may not replace it.
  async run() {
    const {job} = this;
    if (!isMultipart(job)) return this.sendWhole();
    try {
      await this.sendParts();
    } catch (error) {
      if (error.code !== 'NoSuchUpload') throw error;
      const completed = job.upload.completing && await this.isStored();
      this.forgetUpload();
      if (completed) return;
      job.note = 'The server no longer has the earlier parts, so the upload started again.';
      await this.sendParts();
    }
    this.forgetUpload();
  }

  forgetUpload() {
    saved.forget(this.job.upload);
    this.job.upload = undefined;
  }

  async retry(attempt, signal = this.signal) {
    const result = await retry(attempt, signal, error => {
      this.job.retrying = error.code === 'NetworkError' ? 'Cannot reach the server.' : error.message;
    });
    this.job.retrying = '';
    return result;
  }

  request(method, options) {
    return this.retry(() => s3(method, {...this.target, signal: this.signal, ...options}));
  }

  // head resolves to undefined if there is no object, or the user may not see it.
  async head() {
    try {
      return await this.request('HEAD', {headers: {'x-amz-checksum-mode': 'ENABLED'}});
    } catch (error) {
      if (!(error instanceof APIError) || isTransient(error)) throw error;
    }
  }

  // refuseExisting finds a conflict before the bytes are sent. If-None-Match covers an object that appears later.
  async refuseExisting() {
    if (!this.job.replace && await this.head()) throw new APIError(412, 'PreconditionFailed', 'The object already exists.');
  }

  // isStored tells whether the object has this file's size and checksum, for when the last response was lost.
  async isStored() {
    const {job, signal} = this, object = await this.head();
    if (object?.header('x-object-content-length') !== String(job.size)) return false;
    if (!isMultipart(job)) return object.header(checksumHeader) === await checksum(job.file, signal);
    const parts = split(job.file);
    let crc = 0;
    for (const part of parts) crc = crc32(Uint8Array.from(atob(await checksum(part, signal)), c => c.charCodeAt(0)), crc);
    return object.header(checksumHeader) === `${crc32Header(crc)}-${parts.length}`;
  }

  async sendBody(request) {
    const {job} = this;
    let counted = 0;
    const count = bytes => {
      bytesSent += Math.max(bytes - counted, 0);
      job.sent += bytes - counted;
      counted = bytes;
      if (bytes > 0) job.retrying = '';
    };
    try {
      const response = await put({...this.target, ...request, onProgress: count});
      count(request.body.size);
      return response;
    } catch (error) {
      count(0);
      if (error.status === 0) await read(request.body.slice(0, 1)); // a changed file looks like a network error
      throw error;
    }
  }

  async sendWhole() {
    const {job, signal} = this;
    try {
      await this.refuseExisting();
      const headers = {...this.contentType, ...this.condition, [checksumHeader]: await checksum(job.file, signal)};
      job.maybeStored = true; // even without a visible failure: browsers silently repeat a request on a broken connection
      await this.retry(() => this.sendBody({body: job.file, headers, signal}));
    } catch (error) {
      if (error.status !== 412 || !job.maybeStored || !await this.isStored()) throw error;
    }
  }

  async sendParts() {
    const {job} = this;
    Object.assign(job, {sent: 0, reused: 0});
    const stored = job.upload ? await this.listParts() : new Map();
    await this.refuseExisting();
    if (!job.upload) await this.createUpload();

    const failed = new AbortController(), signal = AbortSignal.any([this.signal, failed.signal]);
    const pending = split(job.file).entries(), parts = []; // the workers share one iterator
    const work = async () => {
      for (const [i, body] of pending) parts[i] = await this.sendPart(i + 1, body, stored.get(i + 1), signal);
    };
    await Promise.all(Array.from({length: partsAtOnce}, () => work().catch(error => failed.abort(error))));
    signal.throwIfAborted();

    job.upload.completing = true;
    saved.save(job.upload);
    const query = {uploadId: job.upload.id}, body = tag('CompleteMultipartUpload', parts);
    const headers = {...this.condition, [checksumHeader]: null}; // here it would be taken for the checksum of the object
    // The server recognizes a repeated request. A 200 that was cut short, or came from a proxy, proves nothing.
    await this.retry(async () => {
      const {xml} = await s3('POST', {...this.target, query, body, headers, signal});
      if (!text(xml, 'ETag')) throw new APIError(0, 'Incomplete', 'The server did not confirm the upload.');
    });
  }

  async createUpload() {
    const {job, user, target} = this, headers = {...this.contentType, 'x-amz-checksum-algorithm': 'CRC32'};
    // This request is not interrupted, because cancelling needs the upload ID to abort the upload.
    const {xml} = await this.request('POST', {query: {uploads: ''}, headers, signal: undefined});
    job.upload = {user, ...target, id: text(xml, 'UploadId'), size: job.size, modified: job.file.lastModified};
    if (!saved.save(job.upload)) job.note = 'Browser storage is full or turned off, so this upload cannot resume after a reload.';
  }

  async listParts() {
    const parts = new Map();
    try {
      for (let marker = '0'; marker;) {
        const {xml} = await this.request('GET', {query: {uploadId: this.job.upload.id, 'part-number-marker': marker}});
        for (const part of children(xml, 'Part')) {
          parts.set(+text(part, 'PartNumber'), {size: +text(part, 'Size'), crc: text(part, 'ChecksumCRC32'), etag: text(part, 'ETag')});
        }
        marker = text(xml, 'IsTruncated') === 'true' && text(xml, 'NextPartNumberMarker');
      }
    } catch (error) {
      if (error.status !== 403) throw error;
      this.job.note = 'You do not have permission to list the earlier parts, so they were not reused.';
    }
    return parts;
  }

  // sendPart resolves to the part's entry for CompleteMultipartUpload.
  async sendPart(partNumber, body, stored, signal) {
    const {job} = this, crc = await checksum(body, signal);
    let etag = stored?.etag;
    if (stored?.crc === crc && stored.size === body.size) {
      job.sent += body.size;
      job.reused += body.size;
    } else {
      const request = {query: {uploadId: job.upload.id, partNumber}, headers: {[checksumHeader]: crc}, body, signal};
      etag = (await this.retry(() => this.sendBody(request), signal)).header('ETag');
    }
    return tag('Part', tag('PartNumber', partNumber), tag('ETag', etag), tag('ChecksumCRC32', crc));
  }
}

// abortUpload deletes the parts of a multipart upload. If the server cannot be reached, the upload stays saved
// and is offered again after a reload.
export async function abortUpload(upload, signal) {
  const {bucket, key, id} = upload;
  try {
    await retry(() => s3('DELETE', {bucket, key, query: {uploadId: id}, signal}), signal);
  } catch (error) {
    if (error.status === 403) saved.forget(upload);
    if (error.status !== 404) throw error;
  }
  saved.forget(upload);
}
