// Default encryption.

import {s3} from '../../lib/api.js';
import {formDialog} from '../../lib/dialog.js';
import {el, userText} from '../../lib/dom.js';
import {choice, field, input} from '../../lib/form.js';
import {badge, button, toast} from '../../lib/ui.js';
import {child, children, tag, text} from '../../lib/xml.js';
import {loadDocument} from './document.js';
import {row, section} from './section.js';

const defaultOf = xml => child(xml, 'Rule', 'ApplyServerSideEncryptionByDefault');
const blockedTypes = xml => children(child(xml, 'Rule', 'BlockedEncryptionTypes'), 'EncryptionType').map(e => e.textContent);

// withDefault returns a configuration with another default, or none. It keeps the options that the form does not show.
function withDefault(xml, byDefault) {
  const bucketKey = text(xml, 'Rule', 'BucketKeyEnabled'), blocked = blockedTypes(xml);
  return tag('ServerSideEncryptionConfiguration', tag('Rule', byDefault,
    bucketKey !== '' && tag('BucketKeyEnabled', bucketKey),
    blocked.length > 0 && tag('BlockedEncryptionTypes', blocked.map(type => tag('EncryptionType', type)))));
}

function edit(setting) {
  const current = defaultOf(setting.xml), usesKMS = text(current, 'SSEAlgorithm') === 'aws:kms';
  const radio = checked => input({type: 'radio', name: 'algorithm', checked, onchange: () => { keyField.hidden = !kms.checked; }});
  const kms = radio(usesKMS), keyID = input({value: text(current, 'KMSMasterKeyID'), maxlength: 255});
  const keyField = field('KMS key ID', keyID, 'The name or ARN of a key that you may use. Leave it empty for the default key.');
  keyField.hidden = !usesKMS;
  function onSubmit() {
    const id = kms.checked ? keyID.value.trim() : '';
    return setting.save(withDefault(setting.xml, tag('ApplyServerSideEncryptionByDefault',
      tag('SSEAlgorithm', kms.checked ? 'aws:kms' : 'AES256'), id !== '' && tag('KMSMasterKeyID', id))));
  }
  const [title, submit] = current ? ['Change encryption', 'Save encryption'] : ['Enable encryption', 'Enable encryption'];
  return formDialog({title, submit, onSubmit},
    el('fieldset', el('legend', 'Encryption type'),
      choice('SSE-S3', radio(!usesKMS), 'The server manages the keys.'),
      choice('SSE-KMS', kms, 'Only users who may use the KMS key can read and write the objects.')),
    keyField,
    el('p', 'Existing objects stay as they are, and unfinished unencrypted uploads must start again. '
      + 'Back up the server’s key-encryption key: without it, encrypted objects cannot be read.'));
}

function disable(setting, bucket) {
  async function onSubmit() {
    await setting.save(''); // this also unblocks SSE-C
    if (!blockedTypes(setting.xml).includes('SSE-C')) return;
    await s3('PUT', {bucket, query: {encryption: ''}, body: withDefault(setting.xml)});
  }
  return formDialog({title: 'Disable encryption', submit: 'Disable encryption', danger: true, onSubmit},
    el('p', 'New objects are stored unencrypted unless the client asks for encryption. Encrypted objects stay encrypted.'));
}

function describe(byDefault) {
  if (text(byDefault, 'SSEAlgorithm') !== 'aws:kms') return 'SSE-S3';
  const id = text(byDefault, 'KMSMasterKeyID');
  return id ? ['SSE-KMS with the key ', el('code', userText(id))] : 'SSE-KMS with the default key';
}

async function encryption(view, reload) {
  const setting = await loadDocument(view, 'encryption'), current = defaultOf(setting.xml);
  const change = (label, dialog, done) => button(label, async () => {
    if (!await dialog(setting, view.bucket)) return;
    toast(done);
    await reload();
  });
  if (!current) return row(badge('Off'), change('Enable encryption', edit, 'Default encryption enabled'));
  return row([badge('Enabled', 'good'), ' ', describe(current)],
    change('Change encryption', edit, 'Default encryption saved'), change('Disable encryption', disable, 'Default encryption disabled'));
}

export const encryptionSection = view =>
  section('Default encryption', 'Encrypt new objects with SSE-S3 or SSE-KMS.', reload => encryption(view, reload));
