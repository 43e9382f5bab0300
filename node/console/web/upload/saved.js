// Unfinished multipart uploads, kept in localStorage so that they can be resumed after a reload. Each has its own
// entry, so tabs never overwrite each other's. Without storage, uploads work but cannot be resumed.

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
export function load(user) {
  try {
    return Object.keys(localStorage).filter(name => name.startsWith(PREFIX)).sort()
      .map(name => parse(localStorage.getItem(name))).filter(upload => upload?.user === user);
  } catch {
    return [];
  }
}

/** Returns false if storage is full or turned off. */
export function save(upload) {
  try {
    localStorage.setItem(PREFIX + upload.id, JSON.stringify(upload));
    return true;
  } catch {
    return false;
  }
}

export function forget(upload) {
  try {
    localStorage.removeItem(PREFIX + upload.id);
  } catch {
    // Storage is turned off, so nothing was saved.
  }
}
