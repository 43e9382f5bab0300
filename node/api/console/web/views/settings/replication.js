// The form for a replication rule.

import {el, userText} from '../../lib/dom.js';
import {choice, field, input, select} from '../../lib/form.js';
import {badge, facts} from '../../lib/ui.js';
import {tag, text} from '../../lib/xml.js';
import {deliverySections, targetField} from './deliveries.js';
import {oneLine} from './rules.js';
import {numberIn, wholeNumber} from './section.js';

const onOrOff = /^(Enabled|Disabled)$/;
const markerChoices = {'': 'Replicated only to an exact replica', Enabled: 'Replicated', Disabled: 'Not replicated'};

function read(rule) {
  const arn = text(rule, 'Destination', 'Bucket');
  return {
    arn, target: arn.split(':').at(arn.startsWith('arn:minio:') ? 4 : -1), id: text(rule, 'ID'), priority: text(rule, 'Priority'),
    enabled: text(rule, 'Status') !== 'Disabled', prefix: text(rule, 'Filter', 'Prefix') || text(rule, 'Prefix'),
    existing: text(rule, 'ExistingObjectReplication', 'Status') !== 'Disabled',
    markers: text(rule, 'DeleteMarkerReplication', 'Status'), deletes: text(rule, 'DeleteReplication', 'Status') === 'Enabled',
  };
}

function describe(rule) {
  const r = read(rule);
  return facts([
    ['Status', r.enabled ? badge('Enabled', 'good') : badge('Disabled')], ['Target', userText(r.target)],
    ['Applies to', r.prefix ? ['Keys that start with ', el('code', userText(r.prefix))] : 'The whole bucket'],
    ['Existing objects', r.existing ? 'Copied' : 'Not copied'], ['Delete markers', markerChoices[r.markers]],
    ['Permanent deletes', r.deletes ? 'Replicated' : r.markers === 'Enabled' ? 'Replicated only if this bucket has no versioning' : 'Not replicated'],
    r.priority && ['Priority', r.priority],
  ]);
}

function fields(rule, targets) {
  const r = read(rule), [target, targetChoice] = targetField(targets, r.target), markers = select(Object.entries(markerChoices), {value: r.markers});
  const id = input({value: r.id, maxlength: 255}), prefix = input({value: r.prefix, maxlength: 1024, placeholder: 'The whole bucket'});
  const priority = wholeNumber(r.priority, {min: 0, max: 999_999_999});
  const [enabled, existing, deletes] = [r.enabled, r.existing, r.deletes].map(checked => input({type: 'checkbox', checked}));
  const status = box => tag('Status', box.checked ? 'Enabled' : 'Disabled');
  const build = () => tag('Rule', tag('ID', id.value), priority.value !== '' && tag('Priority', numberIn(priority)),
    tag('Filter', tag('Prefix', prefix.value)), status(enabled), tag('ExistingObjectReplication', status(existing)),
    tag('Destination', tag('Bucket', target.value === r.target ? r.arn : `arn:aws:s3:::${target.value}`)),
    markers.value !== '' && tag('DeleteMarkerReplication', tag('Status', markers.value)), deletes.checked && tag('DeleteReplication', status(deletes)));
  return {build, content: [
    el('div.fields', targetChoice, field('Prefix', prefix, 'The start of the keys, such as originals/.')),
    choice('Copy existing objects', existing),
    field('Delete markers', markers, 'If this bucket has no versioning, “Replicated” makes each delete remove the copy too.'),
    choice('Replicate permanent deletes', deletes, 'What is deleted permanently here is then deleted at the target too.'),
    el('div.fields', field('Rule name', id, 'Optional.'), field('Priority', priority, 'Optional. Of a target’s matching rules, the highest applies.')),
    choice('Rule is enabled', enabled),
  ]};
}

export const replicationSections = deliverySections({
  name: 'replication', root: 'ReplicationConfiguration', title: 'Replication rules', describe, fields, targetTypes: 'S3',
  subtitle: 'Copy objects to a bucket in another store, in the background.',
  none: {icon: 'copy', title: 'No replication rules', text: 'This bucket is not copied to another store.'},
  notRules: ['Role'],
  onDelete: 'The copies at the target stay. Changes that are not yet copied may never reach it.',
  paths: {
    ID: oneLine, Priority: /^\d{1,9}$/, Status: onOrOff, Prefix: oneLine, Filter: /^$/, 'Filter/Prefix': oneLine, 'Destination/Bucket': oneLine,
    'ExistingObjectReplication/Status': onOrOff, 'DeleteMarkerReplication/Status': onOrOff, 'DeleteReplication/Status': onOrOff,
  },
});
