// What to offer the user in a folder. The server still authorizes every request.

import {api} from './api.js';

// folderPermissions resolves to {write, delete, prefixes}. write and delete are false if no key with the prefix allows them.
// prefixes are those below it that the user has been given. It never rejects: without a response, everything is offered.
export const folderPermissions = (bucket, prefix, signal) =>
  api('GET', 'permissions', {query: {bucket, prefix}, signal}).catch(() => ({write: true, delete: true, prefixes: []}));
