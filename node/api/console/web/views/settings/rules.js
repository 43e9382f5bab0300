// Edits an XML document that is a list of rules. A change to one rule copies all others as they are.

import {formDialog} from '../../lib/dialog.js';
import {el, userText, visible} from '../../lib/dom.js';
import {field, textarea} from '../../lib/form.js';
import {button, empty, toast} from '../../lib/ui.js';
import {text} from '../../lib/xml.js';
import {indented, loadDocument, qingstorNotice} from './document.js';
import {entry, section} from './section.js';

// leaves returns the [path, text] pairs of the elements without children.
const leaves = (parent, prefix = '') => [...parent.children].flatMap(e =>
  e.children.length ? leaves(e, `${prefix}${e.localName}/`) : [[prefix + e.localName, e.textContent]]);

// A kind of document has:
//   name, root            its query parameter and root element
//   title, subtitle, none the texts of the section, and its empty state
//   paths                 a pattern for each element that the form can hold; a rule with anything else is edited as XML
//   describe(rule)        a summary of a rule that fits the form
//   fields(rule)          {content, build()}: the form for a rule, which is undefined if it is new
// It may have:
//   notRules              the names of other children of the root, which are kept
//   withoutRules          the document that removes the setting, if S3 has no DELETE for it
//   onDelete              a warning before a rule is deleted
//   readOnly, noNewRules  hide the buttons that change rules, or those that add one
export async function ruleList(view, kind, reload) {
  const setting = await loadDocument(view, kind.name), elements = [...setting.xml?.children ?? []];
  const others = elements.filter(e => kind.notRules?.includes(e.localName)), rules = elements.filter(e => !others.includes(e));
  const fits = rule => leaves(rule).every(([path, value]) => kind.paths[path]?.test(value));
  const nameOf = rule => visible(text(rule, 'ID') || text(rule, 'Id')) || `Rule ${rules.indexOf(rule) + 1}`;

  // replace writes the document with other XML in the place of a rule, or at the end.
  function replace(rule, xml) {
    const all = [...rules.map(r => r === rule ? xml : indented(r)), !rule && xml].filter(Boolean);
    if (all.length === 0) return setting.save(kind.withoutRules ?? '');
    return setting.save(`<${kind.root}>${[...others.map(e => indented(e)), ...all].join('')}</${kind.root}>`);
  }
  async function change(done, dialog, ...content) {
    if (!await formDialog(dialog, content)) return;
    toast(done);
    await reload();
  }
  function editXML() {
    const editor = textarea({rows: 20, required: true, value: setting.text || `<${kind.root}>\n</${kind.root}>`});
    const onSubmit = () => setting.save(editor.value);
    return change('Rules saved', {title: `${kind.title} as XML`, kind: 'large', submit: 'Save rules', onSubmit},
      field('Rules (XML)', editor, 'The document of the S3 API. It replaces all rules.'));
  }
  function edit(rule) {
    if (rule && !fits(rule)) return editXML();
    const {content, build} = kind.fields(rule), onSubmit = () => replace(rule, build());
    return change('Rule saved', {title: rule ? 'Edit rule' : 'Add rule', kind: 'large', submit: 'Save rule', onSubmit}, content);
  }
  const remove = rule => change('Rule deleted',
    {title: 'Delete this rule?', submit: 'Delete rule', danger: true, onSubmit: () => replace(rule, '')}, show(rule),
    kind.onDelete && el('p', kind.onDelete));

  const show = (rule, ...buttons) => entry(userText(nameOf(rule)), buttons, fits(rule) ? kind.describe(rule) : [
    el('p.muted', 'This rule has options that the form lacks, so it is edited as XML.'),
    el('pre.document', {tabindex: 0}, indented(rule)),
  ]);
  const actions = !kind.noNewRules && [button('Add rule', () => edit(), {kind: 'primary', icon: 'plus'}), button('Edit as XML', editXML)];
  if (setting.format === 'qingstor' && !setting.xml) {
    return [qingstorNotice('This page cannot show these rules. A change here replaces all of them.'), el('div.actions', actions)];
  }
  return [
    setting.format === 'qingstor' && qingstorNotice('These are the closest S3 rules. A change here converts all of them.'),
    rules.map(rule => show(rule, !kind.readOnly && [
      button(`Edit ${nameOf(rule)}`, () => edit(rule), {kind: 'quiet.small', icon: 'edit', iconOnly: true}),
      button(`Delete ${nameOf(rule)}`, () => remove(rule), {kind: 'quiet.small', icon: 'trash', iconOnly: true}),
    ])),
    rules.length === 0 ? empty({...kind.none, actions}) : actions && el('div.actions', actions),
  ];
}

export const rulesSection = kind => view => section(kind.title, kind.subtitle, reload => ruleList(view, kind, reload));

// oneLine matches text that an input keeps unchanged.
export const oneLine = /^\P{Cc}*$/u;
