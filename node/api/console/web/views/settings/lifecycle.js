// The form for a lifecycle rule.

import {el, userText} from '../../lib/dom.js';
import {choice, field, input} from '../../lib/form.js';
import {count} from '../../lib/format.js';
import {badge, facts, notice} from '../../lib/ui.js';
import {tag, text} from '../../lib/xml.js';
import {oneLine, rulesSection} from './rules.js';
import {numberIn, wholeNumber} from './section.js';

const positive = /^[1-9]\d*$/;

const read = rule => ({
  id: text(rule, 'ID'),
  enabled: text(rule, 'Status') !== 'Disabled',
  prefix: text(rule, 'Filter', 'Prefix') || text(rule, 'Prefix'),
  expire: text(rule, 'Expiration', 'Days'),
  markers: text(rule, 'Expiration', 'ExpiredObjectDeleteMarker') === 'true',
  noncurrent: text(rule, 'NoncurrentVersionExpiration', 'NoncurrentDays'),
  keep: text(rule, 'NoncurrentVersionExpiration', 'NewerNoncurrentVersions'),
  abort: text(rule, 'AbortIncompleteMultipartUpload', 'DaysAfterInitiation'),
});

function describe(rule) {
  const r = read(rule), after = days => days && `after ${count(Number(days), 'day')}`;
  return facts([
    ['Status', r.enabled ? badge('Enabled', 'good') : badge('Disabled')],
    ['Applies to', r.prefix ? ['Keys that start with ', el('code', userText(r.prefix))] : 'The whole bucket'],
    r.expire && ['Objects', `Deleted ${after(r.expire)}`],
    (r.noncurrent || r.keep) && ['Old versions', `Deleted ${after(r.noncurrent)}`.trim() + (r.keep && `, except the newest ${r.keep}`)],
    r.markers && ['Delete markers', 'Removed when no version is left'],
    r.abort && ['Unfinished uploads', `Aborted ${after(r.abort)}`],
  ]);
}

function fields(rule) {
  const r = read(rule), days = value => wholeNumber(value, {max: 100_000, placeholder: 'Never'});
  const id = input({value: r.id, maxlength: 255}), prefix = input({value: r.prefix, maxlength: 1024, placeholder: 'The whole bucket'});
  const expire = days(r.expire), noncurrent = days(r.noncurrent), abort = days(r.abort), keep = wholeNumber(r.keep, {max: 100});
  const markers = input({type: 'checkbox', checked: r.markers}), enabled = input({type: 'checkbox', checked: r.enabled});
  const warning = notice('warn', 'This rule deletes every object in the bucket when it reaches that age, including existing objects.');
  prefix.oninput = expire.oninput = () => { warning.hidden = prefix.value !== '' || expire.value === ''; };
  prefix.oninput();
  function build() {
    if (markers.checked && expire.value) {
      throw new Error('A rule that deletes objects already removes their delete markers. Choose one of the two.');
    }
    const optional = (name, control) => control.value !== '' && tag(name, numberIn(control));
    const actions = [
      ['Expiration', optional('Days', expire), markers.checked && tag('ExpiredObjectDeleteMarker', 'true')],
      ['NoncurrentVersionExpiration', optional('NoncurrentDays', noncurrent), optional('NewerNoncurrentVersions', keep)],
      ['AbortIncompleteMultipartUpload', optional('DaysAfterInitiation', abort)],
    ].filter(([, ...parts]) => parts.some(Boolean)).map(action => tag(...action));
    if (actions.length === 0) throw new Error('The rule does nothing yet. Enter a number of days, or remove delete markers.');
    return tag('Rule', tag('ID', id.value), tag('Filter', tag('Prefix', prefix.value)),
      tag('Status', enabled.checked ? 'Enabled' : 'Disabled'), actions);
  }
  return {build, content: [
    el('div.fields', field('Rule name', id, 'Optional.'), field('Prefix', prefix, 'The start of the keys, such as logs/.')),
    el('div.fields',
      field('Delete objects after (days)', expire, 'With versioning, they become old versions.'),
      field('Abort unfinished uploads after (days)', abort, 'Frees the space of their parts.')),
    warning,
    el('div.fields',
      field('Delete old versions after (days)', noncurrent, 'Permanent. Counted from when they were replaced.'),
      field('Old versions to keep', keep, 'The newest ones. Without days, all others are deleted.')),
    choice('Remove delete markers that have no versions left', markers), choice('Rule is enabled', enabled),
  ]};
}

export const lifecycleSection = rulesSection({
  name: 'lifecycle', root: 'LifecycleConfiguration', title: 'Lifecycle rules', describe, fields,
  subtitle: 'Delete objects, old versions and unfinished uploads automatically. A new or changed rule takes effect after one day.',
  none: {icon: 'clock', title: 'No lifecycle rules', text: 'Everything in this bucket is kept until you delete it.'},
  paths: {
    'ID': oneLine, 'Status': oneLine, 'Prefix': oneLine, 'Filter': /^$/, 'Filter/Prefix': oneLine,
    'Expiration/Days': positive, 'Expiration/ExpiredObjectDeleteMarker': /^true$/,
    'NoncurrentVersionExpiration/NoncurrentDays': positive, 'NoncurrentVersionExpiration/NewerNoncurrentVersions': positive,
    'AbortIncompleteMultipartUpload/DaysAfterInitiation': positive,
  },
});
