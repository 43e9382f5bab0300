// Policy documents stay text. Parsing one would drop repeated condition keys, which all apply, and round long numbers.

import {adminText} from '../../lib/api.js';

const tokens = text => text.match(/"(?:[^"\\]|\\.)*"|[{}[\],:]|[^\s{}[\],:"]+/g) ?? [];

// indent formats valid JSON like JSON.stringify(value, null, 2).
export function indent(text) {
  let depth = 0;
  const line = () => `\n${'  '.repeat(depth)}`, opens = t => t === '{' || t === '[', closes = t => t === '}' || t === ']';
  return tokens(text).map((token, i, all) => {
    if (opens(token)) depth++;
    if (closes(token)) depth--;
    if (opens(token) && !closes(all[i + 1]) || token === ',') return token + line();
    if (closes(token) && !opens(all[i - 1])) return line() + token;
    if (token === ':') return ': ';
    return token.startsWith('"') ? JSON.stringify(JSON.parse(token)) : token;
  }).join('');
}

// loadPolicy resolves to a policy whose document is indented text.
export async function loadPolicy(name, signal) {
  const text = await adminText('GET', 'v1/policy', {query: {name}, signal});
  const field = '"document":'; // the last one of the response
  return {...JSON.parse(text), document: indent(text.slice(text.indexOf(field) + field.length, text.lastIndexOf('}')))};
}

// savePolicy resolves to the server's warnings. It leaves out the indentation, which would count toward the size limit.
export async function savePolicy(name, document) {
  try {
    JSON.parse(document);
  } catch (error) {
    throw new Error(`The policy is not valid JSON: ${error.message}`);
  }
  const body = `{"name":${JSON.stringify(name)},"document":${tokens(document).join('')}}`;
  return JSON.parse(await adminText('POST', 'v1/policy', {body})).warnings;
}
