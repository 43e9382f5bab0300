// Creates an access key and shows its secret.

import {admin, s3} from '../../lib/api.js';
import {formDialog, openDialog} from '../../lib/dialog.js';
import {el, fill, newID, userText} from '../../lib/dom.js';
import {field, input, select} from '../../lib/form.js';
import {shellWord} from '../../lib/format.js';
import {button, notice, snippet} from '../../lib/ui.js';
import {child, children, text} from '../../lib/xml.js';
import {userOptions} from './shared.js';

export const accessLabels = new Map([['read-write', 'Read and write'], ['read-only', 'Read-only'], ['write-only', 'Write-only']]);

const lifetimes = [
  ['', 'Never'], [1, 'In 1 day'], [7, 'In 7 days'], [30, 'In 30 days'], [90, 'In 90 days'], [365, 'In 1 year'], ['date', 'On a date…'],
];

// bucketSuggestions is a <datalist> of the user's buckets. It stays empty if they cannot be listed: any name can be typed.
export function bucketSuggestions(signal) {
  const list = el('datalist', {id: newID()});
  s3('GET', {signal}).then(
    ({xml}) => fill(list, children(child(xml, 'Buckets'), 'Bucket').map(bucket => el('option', {value: text(bucket, 'Name')}))),
    () => {});
  return list;
}

function showSecret(key, session) {
  const dialog = openDialog({title: 'Key created', kind: 'large'},
    notice('warn', 'Copy the secret key now. It cannot be shown again.'),
    (key.warnings ?? []).map(warning => notice('warn', userText(warning))),
    el('h3', 'Access key ID'), snippet(key.id, 'Copy access key ID'),
    el('h3', 'Secret key'), snippet(key.secret, 'Copy secret key'),
    el('h3', 'Settings for the AWS CLI and SDKs'), snippet([
      `export AWS_ENDPOINT_URL=${shellWord(session.s3_url)}`, `export AWS_REGION=${shellWord(session.region)}`,
      `export AWS_ACCESS_KEY_ID=${shellWord(key.id)}`, `export AWS_SECRET_ACCESS_KEY=${shellWord(key.secret)}`,
    ].join('\n'), 'Copy settings'),
    el('p.muted', 'Older clients ignore AWS_ENDPOINT_URL and connect to AWS. Pass the endpoint to them too, as in ',
      el('code', 'aws --endpoint-url "$AWS_ENDPOINT_URL" s3 ls'), '.'),
    el('div.actions.end', button('Done', () => dialog.close(), {kind: 'primary'})));
  return dialog.closed;
}

// createKey asks for the user only if it has users and no owner.
export async function createKey({users, owner, session, signal, reload}) {
  const description = input({maxlength: 256}), suggestions = bucketSuggestions(signal);
  const user = users && !owner && select([['', 'Automatic'], ...userOptions([...users.values()].filter(u => !u.role))]);
  const bucket = input({list: suggestions.id, placeholder: 'All buckets'}), prefix = input({placeholder: 'All objects'});
  const access = select([...accessLabels]), date = input({type: 'datetime-local'}), dateField = field('Date and time', date);
  const lifetime = select(lifetimes, {onchange: showDate});
  function showDate() {
    date.required = lifetime.value === 'date';
    dateField.hidden = !date.required;
  }
  showDate();

  function request() {
    const name = bucket.value.trim();
    if (!name && (prefix.value || access.value !== 'read-write')) {
      throw new Error('Enter a bucket. Only a key for one bucket can have a prefix, or be read-only or write-only.');
    }
    return {
      user: owner || user?.value || (name ? undefined : session.user_id),
      description: description.value.trim(),
      ...name && {bucket: name, prefix: prefix.value, access: access.value},
      ...lifetime.value && {expires: new Date(date.required ? date.value : Date.now() + lifetime.value * 86400_000)},
    };
  }

  let sent; // closing the dialog does not cancel the request, and the secret must still be shown
  const onSubmit = () => (sent = admin('POST', 'v1/keys/create', {body: request()}));
  await formDialog({title: 'Create access key', submit: 'Create key', onSubmit},
    field('Description', description, 'Optional. Say who or what uses the key.'),
    el('div.fields', field('Bucket', bucket), field('Prefix', prefix)), suggestions,
    field('Permissions', access, 'A key never has more permissions than its user.'),
    user && field('User', user, 'Automatic is the owner of the bucket, or you if the key is for all buckets.'),
    el('div.fields', field('Expires', lifetime), dateField));
  const key = await sent?.catch(() => undefined); // the form showed the error
  if (!key || signal.aborted) return;
  await showSecret(key, session);
  await reload();
}
