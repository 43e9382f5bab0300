// The form for a notification rule.

import {el, userText} from '../../lib/dom.js';
import {choice, field, input, select} from '../../lib/form.js';
import {facts} from '../../lib/ui.js';
import {child, children, tag, text} from '../../lib/xml.js';
import {deliverySections, targetField} from './deliveries.js';
import {oneLine} from './rules.js';

const groups = new Map([
  ['s3:ObjectCreated:*', 'Object created'], ['s3:ObjectRemoved:*', 'Object deleted'],
  ['s3:LifecycleExpiration:*', 'Object expired by a lifecycle rule'], ['s3:ObjectTagging:*', 'Tags changed'],
]);
const sent = /^s3:(ObjectCreated:(Put|Post|Copy|CompleteMultipartUpload)|(ObjectRemoved|LifecycleExpiration):Delete(MarkerCreated)?|ObjectTagging:(Put|Delete))$/;
const formats = {aws: 'Amazon S3', minio: 'MinIO'};

const eventLabel = event => groups.get(event) ?? (sent.test(event) ? event : `${event} (never sent)`);

function read(rule) {
  const kind = rule?.localName.replace('Configuration', '') ?? 'Queue', arn = text(rule, kind), minio = arn.startsWith('arn:minio:');
  const filter = name => text(children(child(rule, 'Filter', 'S3Key'), 'FilterRule').find(f => text(f, 'Name').toLowerCase() === name), 'Value');
  return {
    kind, arn, id: text(rule, 'Id'), target: arn.split(':').at(minio ? 4 : -1), format: minio ? 'minio' : 'aws',
    events: rule ? children(rule, 'Event').map(e => e.textContent) : ['s3:ObjectCreated:*'], prefix: filter('prefix'), suffix: filter('suffix'),
  };
}

function describe(rule) {
  const r = read(rule);
  return facts([
    ['Target', userText(r.target)], ['Events', r.events.map(eventLabel).join(', ')],
    r.prefix && ['Keys start with', el('code', userText(r.prefix))], r.suffix && ['Keys end with', el('code', userText(r.suffix))],
    ['Message format', formats[r.format]],
  ]);
}

function fields(rule, targets) {
  const r = read(rule), [target, targetChoice] = targetField(targets, r.target), format = select(Object.entries(formats), {value: r.format});
  const id = input({value: r.id, maxlength: 255}), prefix = input({value: r.prefix, maxlength: 1024}), suffix = input({value: r.suffix, maxlength: 1024});
  const boxes = [...new Set([...groups.keys(), ...r.events])].map(value => input({type: 'checkbox', value, checked: r.events.includes(value)}));
  function arn() {
    if (target.value === r.target && format.value === r.format) return r.arn;
    const type = targets.find(t => t.name === target.value)?.type;
    if (!type) throw new Error('Choose a target that is available to you.');
    return format.value === 'minio' ? `arn:minio:sqs::${target.value}:${type}` : `arn:aws:sqs:::${target.value}`;
  }
  function build() {
    const events = boxes.filter(box => box.checked).map(box => tag('Event', box.value));
    if (events.length === 0) throw new Error('Choose at least one event.');
    const filters = Object.entries({prefix, suffix}).filter(([, control]) => control.value !== '')
      .map(([name, control]) => tag('FilterRule', tag('Name', name), tag('Value', control.value)));
    return tag(`${r.kind}Configuration`, id.value !== '' && tag('Id', id.value), tag(r.kind, arn()), events,
      filters.length > 0 && tag('Filter', tag('S3Key', filters)));
  }
  return {build, content: [
    el('div.fields', targetChoice, field('Message format', format, 'The JSON that the receiver expects.')),
    el('fieldset', el('legend', 'Events'), boxes.map(box => choice(eventLabel(box.value), box))),
    el('div.fields', field('Prefix', prefix, 'Optional. The start of the keys, such as images/.'),
      field('Suffix', suffix, 'Optional. The end of the keys, such as .jpg.')),
    field('Rule name', id, 'Optional.'),
  ]};
}

export const notificationSections = deliverySections({
  name: 'notification', root: 'NotificationConfiguration', title: 'Notification rules', describe, fields, targetTypes: 'webhook, NATS or Kafka',
  subtitle: 'Send a message when objects change. Each event is delivered at least once.',
  none: {icon: 'info', title: 'No notification rules', text: 'Changes in this bucket are not sent to any target.'},
  withoutRules: '<NotificationConfiguration/>',
  onDelete: 'If this is the last rule for its target, events that are not yet delivered are discarded.',
  paths: {
    Id: oneLine, Event: oneLine, Queue: oneLine, Topic: oneLine, CloudFunction: oneLine,
    'Filter/S3Key/FilterRule/Name': /^(prefix|suffix)$/i, 'Filter/S3Key/FilterRule/Value': oneLine,
  },
});
