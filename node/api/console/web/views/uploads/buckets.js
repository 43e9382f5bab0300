// The buckets that have incomplete uploads. The total on the cluster page leads here.

import {admin} from '../../lib/api.js';
import {el, userText} from '../../lib/dom.js';
import {number, size} from '../../lib/format.js';
import {icon} from '../../lib/icons.js';
import {href} from '../../lib/router.js';
import {empty, pageHeader, region, table} from '../../lib/ui.js';

const columns = [
  {title: 'Bucket', kind: 'main', cell: b => el('a.named', {href: href('uploads', {bucket: b.name})}, icon('bucket'), userText(b.name))},
  {title: 'Uploads', kind: 'number', cell: b => number(b.uploads)},
  {title: 'Size', kind: 'number', cell: b => size(b.upload_bytes)},
];

async function bucketTable(signal) {
  const {buckets} = await admin('GET', 'v1/buckets', {signal});
  const found = (buckets ?? []).filter(b => b.uploads > 0 || b.upload_bytes > 0).sort((a, b) => b.upload_bytes - a.upload_bytes);
  return el('section.card.flush',
    found.length > 0 ? table('Buckets', columns, found) : empty({icon: 'upload', title: 'No bucket has incomplete uploads'}));
}

export const uploadsByBucket = signal => [
  pageHeader({title: 'Incomplete uploads', subtitle: 'Choose a bucket to see its uploads.', crumbs: [['Buckets', href('buckets')]]}),
  region(() => bucketTable(signal)),
];
