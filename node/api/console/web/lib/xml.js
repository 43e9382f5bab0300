// Reads and writes S3's XML. Documents come from responseXML, because Trusted Types blocks DOMParser.

// children returns the direct children with a name. The parent may be missing.
export const children = (parent, name) => [...parent?.children ?? []].filter(e => e.localName === name);

// child follows a path of names, and returns undefined if a step is missing.
export const child = (parent, ...path) => path.reduce((e, name) => children(e, name)[0], parent);

// text returns the text at a path, or ''.
export const text = (parent, ...path) => child(parent, ...path)?.textContent ?? '';

// decodeKey decodes a key or prefix of a listing with encoding-type=url.
export const decodeKey = encoded => decodeURIComponent(encoded.replaceAll('+', ' '));

class Markup {
  constructor(source) { this.source = source; }
  toString() { return this.source; }
}

const escape = value => value instanceof Markup ? value : String(value).replace(/[<>&\r\n\t]/g, c => `&#${c.charCodeAt(0)};`);

// tag('Tag', tag('Key', key), [more], condition && tag(...)) builds a request body. Strings and numbers are escaped.
// false, null and undefined are left out, so write a boolean as a string.
export function tag(name, ...content) {
  const inside = content.flat(Infinity).filter(x => x != null && x !== false).map(escape).join('');
  return new Markup(`<${name}>${inside}</${name}>`);
}
