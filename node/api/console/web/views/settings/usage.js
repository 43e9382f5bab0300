// What a bucket holds, and its quota.

import {admin, api} from '../../lib/api.js';
import {formDialog} from '../../lib/dialog.js';
import {el} from '../../lib/dom.js';
import {field, input, select} from '../../lib/form.js';
import {count, number, size, storedBytes} from '../../lib/format.js';
import {href} from '../../lib/router.js';
import {button, meter, notice, stat, toast} from '../../lib/ui.js';
import {numberIn, row, section, wholeNumber} from './section.js';

const units = ['bytes', 'KiB', 'MiB', 'GiB', 'TiB', 'PiB'].map((name, power) => [1024 ** power, name]);

async function loadUsage({bucket, session, signal}) {
  const {buckets: [summary]} = await api('GET', 'buckets', {query: {bucket}, signal});
  if (summary?.usage || !session.can.view_cluster) return summary?.usage;
  return (await admin('GET', 'v1/buckets', {signal})).buckets.find(b => b.name === bucket);
}

function editQuota(bucket, {bytes = 0, objects = 0}) {
  const [factor] = units.findLast(([length]) => bytes && bytes % length === 0) ?? units[3];
  const amount = input({type: 'number', min: 0, step: 'any', placeholder: 'No limit', value: bytes ? bytes / factor : ''});
  const unit = select(units, {value: factor}), most = wholeNumber(objects || '', {placeholder: 'No limit'});
  async function onSubmit() {
    const limit = Math.round(amount.value * unit.value), query = {bucket};
    if (amount.value !== '' && !(limit >= 1 && limit <= 2 ** 60)) {
      throw new Error('The size limit must be between 1 byte and 1,024 PiB. Leave it empty for no limit.');
    }
    // A limit that is left out is kept, even if it was changed elsewhere.
    if (limit !== bytes) query.bytes = BigInt(limit);
    if (Number(most.value) !== objects) query.objects = numberIn(most) ?? 0;
    if ('bytes' in query || 'objects' in query) await admin('POST', 'v1/quota', {query});
  }
  return formDialog({title: 'Edit quota', submit: 'Save quota', onSubmit},
    el('p.muted', 'Writes that would exceed a limit are refused. Nothing is deleted. Old versions and incomplete uploads count too.'),
    el('div.fields', field('Size limit', amount), field('Unit', unit)), field('Object limit', most));
}

function gauge(label, used, limit, format) {
  const share = used / limit;
  return el('div.field', el('p', el('strong', label), ` ${format(used)} of ${format(limit)}`),
    meter(label, share, share >= 1 ? 'bad' : share >= 0.8 ? 'warn' : 'info'));
}

function figures(bucket, u) {
  const uploads = el('a', {href: href('uploads', {bucket})}, 'incomplete uploads');
  const note = text => el('p.hint', text), {bytes, objects} = u.quota ?? {};
  return [
    el('div.stats',
      stat('Objects', number(u.objects)),
      stat('Size', size(u.bytes), u.upload_bytes > 0 && note([`and ${size(u.upload_bytes)} in `, uploads])),
      stat('Old versions', number(u.noncurrent_objects), u.noncurrent_objects > 0 && note(size(u.noncurrent_bytes)),
        u.delete_markers > 0 && note(count(u.delete_markers, 'delete marker'))),
      stat('Total size', size(storedBytes(u)))),
    bytes > 0 && gauge('Size quota', storedBytes(u), bytes, size),
    objects > 0 && gauge('Object quota', u.objects + u.noncurrent_objects, objects, number),
  ];
}

export const usageSection = view => section('Usage and quota', null, async reload => {
  const usage = await loadUsage(view);
  if (!usage) return notice('neutral', 'You need the permission s3:GetBucketStats to see the usage of this bucket.');
  const quota = usage.quota ?? {}, limited = quota.bytes > 0 || quota.objects > 0, mayEdit = view.session.can.manage_access;
  async function edit() {
    if (!await editQuota(view.bucket, quota)) return;
    toast('Quota saved');
    await reload();
  }
  return [figures(view.bucket, usage), row(
    el('span.muted', limited ? 'Writes beyond the quota are refused.' : 'This bucket has no quota.',
      !mayEdit && ' Only an administrator can change the quota.'),
    mayEdit && button(limited ? 'Edit quota' : 'Set quota', edit))];
});
