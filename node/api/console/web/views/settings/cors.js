// The form for a CORS rule.

import {el, userText} from '../../lib/dom.js';
import {choice, field, input, textarea} from '../../lib/form.js';
import {count} from '../../lib/format.js';
import {facts} from '../../lib/ui.js';
import {children, tag, text} from '../../lib/xml.js';
import {oneLine, rulesSection} from './rules.js';
import {numberIn, wholeNumber} from './section.js';

const methods = ['GET', 'HEAD', 'PUT', 'POST', 'DELETE'];
const word = /^[^\s,]+$/;

const values = (rule, name) => children(rule, name).map(e => e.textContent);
const words = control => control.value.split(/[\s,]+/).filter(Boolean);

function describe(rule) {
  const list = (label, name) => children(rule, name).length > 0 && [label, userText(values(rule, name).join(', '))];
  const age = text(rule, 'MaxAgeSeconds');
  return facts([
    list('Origins', 'AllowedOrigin'), list('Methods', 'AllowedMethod'), list('Request headers', 'AllowedHeader'),
    list('Exposed headers', 'ExposeHeader'), age && ['Cached for', count(Number(age), 'second')],
  ]);
}

function fields(rule) {
  const initial = (name, otherwise) => rule ? values(rule, name) : otherwise;
  const id = input({value: text(rule, 'ID'), maxlength: 255});
  const origins = textarea({rows: 3, required: true, autofocus: true, value: initial('AllowedOrigin', []).join('\n')});
  const boxes = methods.map(value => input({type: 'checkbox', value, checked: initial('AllowedMethod', ['GET', 'HEAD']).includes(value)}));
  const headers = input({value: initial('AllowedHeader', ['*']).join(', ')});
  const exposed = input({value: initial('ExposeHeader', ['ETag']).join(', ')});
  const age = wholeNumber(text(rule, 'MaxAgeSeconds'), {min: 0});
  function build() {
    const chosen = boxes.filter(box => box.checked);
    if (chosen.length === 0) throw new Error('Choose at least one method.');
    // The server accepts such an origin, but no browser would ever send it.
    const wrong = words(origins).find(o => !initial('AllowedOrigin', []).includes(o) && !/^([^/]+:\/\/[^/]+|[^/]*\*[^/]*|null)$/.test(o));
    if (wrong) throw new Error(`“${wrong}” is not an origin. Give only the scheme and host, as in https://app.example.com.`);
    const each = (name, control) => words(control).map(value => tag(name, value));
    return tag('CORSRule', id.value !== '' && tag('ID', id.value), each('AllowedOrigin', origins),
      chosen.map(box => tag('AllowedMethod', box.value)), each('AllowedHeader', headers), each('ExposeHeader', exposed),
      age.value !== '' && tag('MaxAgeSeconds', numberIn(age)));
  }
  return {build, content: [
    field('Allowed origins', origins, 'One per line, such as https://app.example.com. Each can contain one *.'),
    el('fieldset', el('legend', 'Allowed methods'), el('div.methods', boxes.map(box => choice(box.value, box)))),
    el('div.fields',
      field('Allowed request headers', headers, 'Separated by commas. * allows all.'),
      field('Exposed response headers', exposed, 'Multipart uploads need ETag.')),
    el('div.fields',
      field('Cache time in seconds', age, 'Optional. How long browsers remember the permission.'),
      field('Rule name', id, 'Optional.')),
  ]};
}

export const corsSection = rulesSection({
  name: 'cors', root: 'CORSConfiguration', title: 'CORS rules', describe, fields,
  subtitle: 'Let web pages on other sites call this bucket. Their requests still need permission. The first matching rule applies.',
  none: {icon: 'globe', title: 'No CORS rules',
    text: 'Only the origins in the server’s cors_origins setting can call this bucket from a browser.'},
  paths: {
    ID: oneLine, AllowedOrigin: word, AllowedHeader: word, ExposeHeader: word, MaxAgeSeconds: /^\d{1,15}$/,
    AllowedMethod: new RegExp(`^(${methods.join('|')})$`),
  },
});
