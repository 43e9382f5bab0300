// The bucket policy as JSON text.

import {formDialog} from '../../lib/dialog.js';
import {el} from '../../lib/dom.js';
import {field, form, textarea} from '../../lib/form.js';
import {button, toast} from '../../lib/ui.js';
import {loadDocument, qingstorNotice} from './document.js';
import {readablePolicy} from './prefixes.js';
import {section} from './section.js';

const example = bucket => JSON.stringify({
  Version: '2012-10-17',
  Statement: [{
    Effect: 'Allow', Principal: {AWS: 'usr-ID'}, Action: ['s3:GetObject', 's3:ListBucket'],
    Resource: [`arn:aws:s3:::${bucket}`, `arn:aws:s3:::${bucket}/*`],
  }],
}, null, 2);

function checkSyntax(text) {
  try {
    JSON.parse(text);
  } catch (error) {
    throw new Error(`The policy is not valid JSON. ${error.message}`); // unlike the server, the browser names the line
  }
}

async function policyEditor(view, reload) {
  const policy = await loadDocument(view, 'policy'), foreign = policy.format === 'qingstor';
  const editor = textarea({rows: 20, required: true, value: readablePolicy(policy.text)});
  async function onSubmit() {
    checkSyntax(editor.value);
    await policy.save(editor.value);
    toast('Policy saved');
    await reload();
  }
  async function remove() {
    const removed = await formDialog({title: 'Remove the policy?', submit: 'Remove', danger: true, onSubmit: () => policy.save('')},
      el('p', 'Everything that it allows or denies ends, including public access.'));
    if (!removed) return;
    toast('Policy removed');
    await reload();
  }
  function insertExample() {
    if (editor.value.trim()) throw new Error('Clear the editor first. The example would replace your text.');
    editor.value = example(view.bucket);
    editor.focus();
  }
  const buttons = policy.text || foreign ? button('Remove policy', remove) : button('Insert example', insertExample);
  return [
    foreign && qingstorNotice('This policy is in effect, but only that API can show it. Saving a policy here replaces it.'),
    !foreign && !policy.text && el('p', 'This bucket has no policy.'),
    form({submit: 'Save policy', onSubmit, buttons},
      field('Policy (JSON)', editor, 'The AWS bucket policy format, up to 20 KiB.')),
  ];
}

export const policySection = view =>
  section('Bucket policy', 'Allow or deny access for other users and anonymous clients.', reload => policyEditor(view, reload));
