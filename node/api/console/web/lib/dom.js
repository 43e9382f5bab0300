// Builds elements. Strings always become text nodes, never markup.

const properties = new Set(['value', 'checked', 'selected', 'indeterminate']);

const isAttributes = x => x != null && Object.getPrototypeOf(x) === Object.prototype;
const nodes = children => children.flat(Infinity).filter(child => child || child === 0);

function build(element, classes, children) {
  element.classList.add(...classes.filter(Boolean));
  const attributes = isAttributes(children[0]) ? children.shift() : {};
  element.append(...nodes(children));
  for (const [name, value] of Object.entries(attributes)) {
    if (value == null) continue;
    if (name.startsWith('on')) element.addEventListener(name.slice(2), value);
    else if (properties.has(name)) element[name] = value;
    else if (name.startsWith('aria-')) element.setAttribute(name, value);
    else if (value !== false) element.setAttribute(name, value === true ? '' : value);
  }
  return element;
}

// el('a.button.primary', {href, onclick}, 'text', [more], condition && node). The attributes are optional.
export function el(selector, ...children) {
  const [tag, ...classes] = selector.split('.');
  return build(document.createElement(tag), classes, children);
}

export function svg(selector, ...children) {
  const [tag, ...classes] = selector.split('.');
  return build(document.createElementNS('http://www.w3.org/2000/svg', tag), classes, children);
}

export const fill = (parent, ...children) => parent.replaceChildren(...nodes(children));

// patch is like fill, but changes only what differs, so focus, selection and open <details> stay.
// Elements that stay keep their old event listeners.
export function patch(parent, ...children) {
  const before = [...parent.childNodes];
  const after = [...el('div', children).childNodes];
  after.forEach((child, i) => {
    const old = before[i];
    if (!old) return parent.append(child);
    if (old.isEqualNode(child)) return;
    if (old.nodeName !== child.nodeName || child.nodeType === Node.TEXT_NODE) return old.replaceWith(child);
    for (const name of old.getAttributeNames()) if (name !== 'open' && !child.hasAttribute(name)) old.removeAttribute(name);
    for (const {name, value} of child.attributes) old.setAttribute(name, value);
    patch(old, [...child.childNodes]);
  });
  before.slice(after.length).forEach(old => old.remove());
}

const invisible = /[\p{Cc}\u061c\u200e\u200f\u2028-\u202e\u2066-\u2069]/gu;

// visible spells out control characters and direction overrides, which could disguise a name.
export const visible = text => String(text).replace(invisible, c => `\\u${c.charCodeAt(0).toString(16).padStart(4, '0')}`);

// userText shows a name that a user chose, without letting it affect the text around it.
export const userText = text => el('bdi', visible(text));

let lastID = 0;
export const newID = () => `id${++lastID}`;
