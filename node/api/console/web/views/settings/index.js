// The settings of one bucket. Each section loads on its own, because a key may be allowed to read only some of them.

import {s3} from '../../lib/api.js';
import {el, fill} from '../../lib/dom.js';
import {href} from '../../lib/router.js';
import {bucketHeader, empty, linkButton, notice, tabs} from '../../lib/ui.js';
import {missingGrants} from '../access/grants.js';
import {corsSection} from './cors.js';
import {deleteSection} from './delete.js';
import {encryptionSection} from './encryption.js';
import {lifecycleSection} from './lifecycle.js';
import {notificationSections} from './notifications.js';
import {policySection} from './policy.js';
import {versioningSections} from './protection.js';
import {publicSections} from './public.js';
import {replicationSections} from './replication.js';
import {usageSection} from './usage.js';
import {websiteSection} from './website.js';

const pages = [
  ['general', 'General', [usageSection, versioningSections, encryptionSection, deleteSection]],
  ['public', 'Public access', [publicSections]],
  ['website', 'Website', [websiteSection]],
  ['policy', 'Policy', [policySection]],
  ['cors', 'CORS', [corsSection]],
  ['lifecycle', 'Lifecycle', [lifecycleSection]],
  ['notifications', 'Notifications', [notificationSections]],
  ['replication', 'Replication', [replicationSections]],
];

const notFound = () => el('section.card', empty({
  icon: 'bucket', title: 'Bucket not found', text: 'No bucket has this name. It may have been deleted.',
  actions: linkButton('Go to buckets', href('buckets')),
}));

export default async function settings({root, params, session, signal, setTitle}) {
  const bucket = params.get('bucket');
  if (!bucket) return fill(root, notFound());
  const [current, title, sections] = pages.find(([id]) => id === params.get('tab')) ?? pages[0];
  setTitle(`${title} · ${bucket}`);
  let warnings = [];
  async function checkGrants() {
    if (!session.can.manage_access) return;
    const found = await missingGrants({bucket}, signal);
    warnings.forEach(warning => warning.remove());
    warnings = found;
    content.lastElementChild.prepend(...warnings);
  }
  const content = el('div.settings',
    tabs('Settings', pages.map(([tab, label]) => [tab, label, href('settings', {bucket, tab})]), current),
    el('div.stack', session.scope?.bucket && notice('info', 'Your access key is limited to objects, and cannot change these settings.'),
      sections.map(section => section({bucket, session, signal, onSaved: checkGrants}))));
  fill(root, bucketHeader(bucket, 'settings'), content);
  // The sections report every other error.
  await s3('HEAD', {bucket, signal}).catch(error => error.status === 404 && content.replaceWith(notFound()));
  await checkGrants();
}
