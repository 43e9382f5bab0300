// What to offer the user in a folder. The server still authorizes every request.

import {api} from './api.js';

// folderPermissions resolves to {write, delete, delete_versions, tag, abort, replica, prefixes}. The first five are falsy if no key
// with the prefix allows them. A replica allows only abort. prefixes are those below it that the user has been given.
// It never rejects: without a response, everything is offered.
export const folderPermissions = (bucket, prefix, signal) =>
  api('GET', 'permissions', {query: {bucket, prefix}, signal})
    .catch(() => ({write: true, delete: true, delete_versions: true, tag: true, abort: true, prefixes: []}));

// Undelete removes delete markers, or else writes a copy.
export const mayUndelete = may => may.delete_versions || may.write;
