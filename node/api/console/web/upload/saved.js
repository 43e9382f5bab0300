// Unfinished multipart uploads, kept in localStorage so that they can be resumed after a reload. Each has its own
// entry, so tabs never overwrite each other's. Without storage, uploads work but cannot be resumed.

import {browserStore} from '../lib/storage.js';

const PREFIX = 'partstore.upload.';

/** @typedef {{user: string, bucket: string, key: string, id: string, size: number, modified: number}} Upload */

const FIELDS = {user: 'string', bucket: 'string', key: 'string', id: 'string', size: 'number', modified: 'number'};

function parse(text) {
  try {
    const upload = JSON.parse(text);
    return Object.entries(FIELDS).every(([name, type]) => typeof upload[name] === type) ? upload : null;
  } catch {
    return null;
  }
}

/** @returns {Upload[]} */
export const load = user => browserStore.keys().filter(name => name.startsWith(PREFIX)).sort()
  .map(name => parse(browserStore.get(name))).filter(upload => upload?.user === user);

/** Returns false if storage is full or turned off. */
export const save = upload => browserStore.set(PREFIX + upload.id, JSON.stringify(upload));

export const forget = upload => browserStore.remove(PREFIX + upload.id);
