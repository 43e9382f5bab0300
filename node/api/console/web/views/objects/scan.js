// Searches and sorts. S3 lists only by prefix and in key order, so both must read the whole listing.

import {isMarkerOf, listPage} from './listing.js';

const batchSize = 1000;

// Folders have no size or date. They go first, except in a search, which can find very many of them.
const by = (value, sign) => (a, b, searching) =>
  a.folder || b.folder ? (searching ? 1 : -1) * (Boolean(a.folder) - Boolean(b.folder)) : sign * (value(a) - value(b));

// orders maps the parameter "sort" to an order. An entry's position is its place in key order, and breaks ties.
export const orders = new Map([
  ['', {label: 'Name, A to Z', column: 'Name', direction: 'ascending', compare: () => 0}],
  ['-name', {label: 'Name, Z to A', column: 'Name', direction: 'descending', compare: (a, b) => b.position - a.position}],
  ['-size', {label: 'Largest first', column: 'Size', direction: 'descending', compare: by(e => e.size, -1)}],
  ['size', {label: 'Smallest first', column: 'Size', direction: 'ascending', compare: by(e => e.size, 1)}],
  ['-date', {label: 'Newest first', column: 'Modified', direction: 'descending', compare: by(e => e.time, -1)}],
  ['date', {label: 'Oldest first', column: 'Modified', direction: 'ascending', compare: by(e => e.time, 1)}],
]);

// macOS stores accents as separate characters. The lower case of Σ depends on the next letter; upper case does not.
const fold = text => text.toUpperCase().normalize();

// A Scan reads a folder, or with query.search everything below it. The query is {bucket, prefix, deleted, search, sort}.
export class Scan {
  entries = []; // the first results in the order, at most limit
  found = 0; // all results so far
  checked = 0;
  complete = false;
  #after;
  #parents = []; // the folders above the last key, as {entry, live}

  constructor(query, folder, limit = 10_000) {
    Object.assign(this, {query: {...query}, folder, limit});
  }

  // step reads one more batch. If it fails, nothing has changed and it can be called again.
  async step(signal) {
    const {query, folder} = this, needle = fold(query.search), {compare} = orders.get(query.sort);
    const {entries, next} = await listPage({...query, after: this.#after}, signal, {limit: batchSize, recursive: needle !== ''});
    for (const entry of needle ? this.#withFolders(entries) : entries) {
      if (isMarkerOf(folder, entry) || !fold(entry.key.slice(folder.length)).includes(needle)) continue;
      this.entries.push(Object.assign(entry, {position: this.found++, time: Date.parse(entry.modified)}));
    }
    this.entries.sort((a, b) => compare(a, b, needle !== '') || a.position - b.position).splice(this.limit);
    this.checked += entries.length;
    this.#after = next;
    this.complete = next === undefined;
    if (this.complete) this.#leaveFolders('');
  }

  // withFolders yields each folder before its first object. A key that ends in a slash appears as its folder.
  * #withFolders(objects) {
    for (const object of objects) {
      const {key} = object;
      this.#leaveFolders(key);
      const known = this.#parents.at(-1)?.entry.key ?? this.query.prefix;
      for (let slash = key.indexOf('/', known.length); slash >= 0; slash = key.indexOf('/', slash + 1)) {
        const entry = {key: key.slice(0, slash + 1), folder: true, deleted: false};
        this.#parents.push({entry, live: false});
        yield entry;
      }
      for (const parent of this.#parents) parent.live ||= !object.deleted;
      if (!key.endsWith('/')) yield object;
    }
  }

  // Only after its last key is it known whether everything in a folder is deleted.
  #leaveFolders(key) {
    while (this.#parents.length > 0 && !key.startsWith(this.#parents.at(-1).entry.key)) {
      const {entry, live} = this.#parents.pop();
      entry.deleted = !live;
    }
  }
}
