// The sign-in page.

import {api, setToken} from '../lib/api.js';
import {el, fill} from '../lib/dom.js';
import {field, form, input} from '../lib/form.js';
import {notice} from '../lib/ui.js';

export default function signIn({root, reason, onSignedIn}) {
  const id = input({name: 'username', autocomplete: 'username', required: true});
  const secret = input({name: 'password', type: 'password', autocomplete: 'current-password', required: true});
  async function onSubmit() {
    const {token} = await api('POST', 'session', {body: {access_key: id.value.trim(), secret_key: secret.value}});
    setToken(token);
    await onSignedIn();
  }
  fill(root, el('main.centered', el('div.sign-in.stack',
    el('p.brand', el('img', {src: 'logo.svg', alt: ''}), 'Partstore'),
    el('section.card',
      el('h1', 'Sign in'),
      reason && notice('info', reason),
      form({submit: 'Sign in', onSubmit}, field('Access key', id), field('Secret key', secret))),
    !isSecureContext && notice('warn', 'This connection is not encrypted. Others on the network can read your secret key.'))));
  id.focus();
}
