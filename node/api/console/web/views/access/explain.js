// Explains how a request is decided. The address can fill in the form: user or access_key, action, bucket and key.

import {admin} from '../../lib/api.js';
import {el, fill, newID, userText, visible} from '../../lib/dom.js';
import {field, form, input, select, textarea} from '../../lib/form.js';
import {shellWord} from '../../lib/format.js';
import {href, remember} from '../../lib/router.js';
import {badge, card, empty, notice, region} from '../../lib/ui.js';
import {bucketSuggestions} from './newkey.js';
import {loadUsers, nameOf, policyHref, userOptions} from './shared.js';

const commonActions = [
  'GetObject', 'PutObject', 'DeleteObject', 'ListBucket', 'ListAllMyBuckets', 'CreateBucket', 'DeleteBucket', 'GetObjectVersion',
  'DeleteObjectVersion', 'ListBucketVersions', 'GetObjectTagging', 'PutObjectTagging', 'AbortMultipartUpload',
  'GetBucketPolicy', 'PutBucketPolicy',
];
const layers = {
  credentials: 'Credentials', bucket_policy: 'Bucket policy', key_scope: 'Key scope', session_policy: 'Session policy', acl: 'Bucket ACL',
  object_acl: 'Object ACL', kms_key: 'KMS key', default: 'Default',
};
const verdicts = {allow: ['Allows', 'good'], deny: ['Denies', 'bad'], no_match: ['No match', 'neutral']};

// These choices of caller are not user IDs, which start with "usr-".
const byKey = 'access-key', anonymous = 'anonymous';

const sentence = text => text[0].toUpperCase() + text.slice(1);

// explainCommand is the partctl command for the question in the address, if there is one.
export function explainCommand(params, session) {
  const [user, action, bucket, key] = ['user', 'action', 'bucket', 'key'].map(name => params.get(name));
  if (!action) return undefined;
  const accessKey = params.get('access_key') || (!user || user === session.user_id) && session.access_key;
  const caller = accessKey ? ['--key', accessKey] : user === anonymous ? ['--anonymous'] : ['--user', user || session.user_id];
  const words = ['partctl', 'policy', 'explain', ...caller, '--', action, key ? `${bucket}/${key}` : bucket];
  return words.filter(Boolean).map(word => shellWord(visible(word))).join(' ');
}

function parseConditions(text) {
  return Object.fromEntries(text.split('\n').filter(line => line.trim()).map(line => {
    const [, name, value] = line.match(/^([^=]+)=(.*)$/) ?? [];
    if (!name) throw new Error('Write each condition value as NAME=VALUE, on its own line.');
    return [name.trim(), value.trim()];
  }));
}

function stepItem(step, users, bucket) {
  const title = {
    identity_policy: () => ['Policy ', el('a', {href: policyHref(step.name)}, userText(step.name))],
    bucket_policy: () => el('a', {href: href('settings', {bucket, tab: 'policy'})}, layers.bucket_policy),
    ownership: () => ['Bucket owner: ', userText(nameOf(users, step.name))],
  }[step.layer]?.() ?? layers[step.layer] ?? step.layer;
  return el('li',
    el('div', el('strong', title),
      step.statement && el('p.muted', `Statement ${step.statement}`, step.sid && [': ', userText(step.sid)]),
      step.skipped?.map(reason => el('p.muted', sentence(reason)))),
    badge(...verdicts[step.verdict]));
}

const explanation = ({allowed, reason, steps, missing_keys: missing}, users, bucket) => card({title: 'Result'},
  notice(allowed ? 'good' : 'bad', el('strong', allowed ? 'Allowed' : 'Denied'), el('p', userText(`${sentence(reason)}.`))),
  steps.length > 0 && el('ul.links.steps', steps.map(step => stepItem(step, users, bucket))),
  missing.length > 0 && notice('warn', 'A policy uses condition keys that have no value here, so a real request may get another result: ',
    el('code', userText(missing.join(', '))), '. Enter them under “Condition values”.'));

function explainPage(users, {params, session, signal}) {
  const options = [[byKey, 'An access key…'], [anonymous, 'Anonymous'], ...userOptions([...users.values()])];
  const named = params.get('user'), matches = [...users.values()].filter(u => u.name === named);
  const userID = !users.has(named) && matches.length === 1 ? matches[0].id : named || session.user_id;
  const initial = params.get('access_key') ? byKey : userID;
  if (!options.some(([value]) => value === initial)) options.push([initial, visible(initial)]); // the server says that it is unknown

  const caller = select(options, {value: initial, onchange: showKey});
  const accessKey = input({value: params.get('access_key')}), keyField = field('Access key ID', accessKey);
  const actions = el('datalist', {id: newID()}, commonActions.map(name => el('option', {value: `s3:${name}`})));
  const buckets = bucketSuggestions(signal);
  const action = input({value: params.get('action'), list: actions.id, placeholder: 's3:GetObject'});
  const bucket = input({value: params.get('bucket'), list: buckets.id}), key = input({value: params.get('key')});
  const conditions = textarea({rows: 3, placeholder: 'aws:SourceIp=192.0.2.7\naws:SecureTransport=true'});
  const intro = () => card({},
    empty({icon: 'shield', title: 'Check a request', text: 'See whether it is allowed, and which policy decides.'}));
  const result = el('div', {'aria-live': 'polite'}, intro());
  function showKey() {
    accessKey.required = caller.value === byKey;
    keyField.hidden = !accessKey.required;
  }
  showKey();

  async function onSubmit() {
    fill(result, intro());
    const who = accessKey.required ? {key: accessKey.value.trim()} : caller.value === anonymous ? {anonymous: true} : {user: caller.value};
    const body = {
      ...who, action: action.value.trim() || action.placeholder, bucket: bucket.value.trim(), object: key.value,
      context: parseConditions(conditions.value),
    };
    remember('access', {
      tab: 'explain', user: !who.key && caller.value, access_key: who.key, action: body.action, bucket: body.bucket, key: body.object,
    });
    fill(result, explanation(await admin('POST', 'v1/policy/explain', {body, signal}), users, body.bucket));
    result.scrollIntoView({block: 'nearest'});
  }
  const question = form({submit: 'Explain', onSubmit},
    field('Caller', caller, 'Choose an access key to include its scope and expiry.'), keyField,
    el('div.fields', field('Action', action), field('Bucket', bucket)), actions, buckets,
    field('Object key', key, 'For s3:ListBucket, enter the prefix. Leave it empty for other bucket actions.'),
    el('details', el('summary', 'Condition values'), field('One NAME=VALUE per line', conditions)));
  const subtitle = 'The request is only evaluated. Nothing is changed.';
  return el('div.columns.top', card({title: 'Request', subtitle}, question), result);
}

export default function explainTab(view) {
  const page = region(async () => explainPage(await loadUsers(view.signal), view));
  if (view.params.get('action')) page.ready.then(() => view.signal.aborted || page.querySelector('form')?.requestSubmit());
  return page;
}
