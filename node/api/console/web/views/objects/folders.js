// Moving between folders, and creating one. A folder is a prefix that ends in a slash.

import {s3} from '../../lib/api.js';
import {formDialog} from '../../lib/dialog.js';
import {el, userText} from '../../lib/dom.js';
import {field, form, input} from '../../lib/form.js';
import {folderPermissions} from '../../lib/permissions.js';
import {href, navigate} from '../../lib/router.js';
import {breadcrumbs, empty, linkButton, toast} from '../../lib/ui.js';
import {listPage} from './listing.js';

export function folderPath(bucket, folder, {deleted, sort}) {
  const crumbs = [[userText(bucket), '']];
  for (const name of folder.split('/').slice(0, -1)) {
    crumbs.push([name.trim() ? userText(name) : el('em', '(no name)'), `${crumbs.at(-1)[1]}${name}/`]);
  }
  return breadcrumbs(crumbs.map(([name, prefix]) => [name, prefix !== folder && href('objects', {bucket, prefix, deleted, sort})]), 'Folder');
}

// createFolder stores an empty object whose key ends in a slash, as other S3 clients do, and opens the folder.
export async function createFolder(bucket, parent) {
  const name = input({required: true});
  async function onSubmit(signal) {
    const segments = name.value.trim().replace(/\/$/, '').split('/'), key = `${parent}${segments.join('/')}/`;
    if (segments.some(s => ['', '.', '..'].includes(s.trim()))) throw new Error('A folder name cannot be empty, “.” or “..”.');
    await s3('PUT', {bucket, key, headers: {'If-None-Match': '*'}, signal}).catch(error => {
      throw error.status === 412 ? new Error('A folder with this name already exists.') : error;
    });
    return key;
  }
  const prefix = await formDialog({title: 'New folder', submit: 'Create folder', onSubmit}, field('Folder name', name));
  if (!prefix) return;
  navigate('objects', {bucket, prefix});
  toast('Folder created');
}

// choosePrefix offers the prefixes below a folder that the user has been given, and opens the only one. It resolves to
// false if there are none. link(prefix) returns an address, or false for a prefix that the view cannot show.
export async function choosePrefix(bucket, folder, link, signal) {
  const address = location.hash, prefixes = (await folderPermissions(bucket, folder, signal)).prefixes.filter(link);
  signal.throwIfAborted();
  if (prefixes.length === 1 && location.hash === address) location.replace(link(prefixes[0]));
  return prefixes.length > 0 && empty({
    icon: 'folder', title: 'Choose a folder', text: 'Your access is limited to these prefixes.',
    actions: prefixes.map(prefix => linkButton(userText(prefix), link(prefix), {icon: 'folder'})),
  });
}

// listingDenied is the page for a user who may not list here, but may have access to a prefix or be allowed to upload.
export async function listingDenied({bucket, deleted, sort}, folder, signal) {
  const choices = await choosePrefix(bucket, folder, prefix => href('objects', {bucket, prefix, deleted, sort}), signal);
  if (choices) return choices;
  const name = input({required: true, value: folder});
  async function onSubmit() {
    const prefix = name.value, asTyped = prefix.endsWith('/') || await listPage({bucket, prefix}, signal).catch(() => false);
    signal.throwIfAborted();
    navigate('objects', {bucket, prefix: asTyped ? prefix : `${prefix}/`});
  }
  return el('div.listing-denied',
    empty({
      icon: 'lock', title: `You cannot list this ${folder ? 'folder' : 'bucket'}`,
      text: 'If your access is limited to a prefix, open it by name. If you have permission to write here, you can still upload.',
    }),
    form({submit: 'Open', onSubmit}, field('Prefix', name, 'For example, reports/2026/')));
}
