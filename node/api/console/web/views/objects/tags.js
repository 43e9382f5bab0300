// Shows and edits the tags of an object.

import {formDialog} from '../../lib/dialog.js';
import {el, userText} from '../../lib/dom.js';
import {input} from '../../lib/form.js';
import {button, facts, toast} from '../../lib/ui.js';
import {tag} from '../../lib/xml.js';
import {request, tagsOf} from './object.js';
import {section} from './section.js';

const maxTags = 10;

function editTags(object, tags) {
  const rows = el('div.tag-rows'), add = button('Add tag', () => addRow().firstChild.focus(), {icon: 'plus'});
  const limit = () => { add.disabled = rows.children.length >= maxTags; };
  function addRow([key, value] = ['', '']) {
    const remove = () => {
      row.remove();
      limit();
      add.focus();
    };
    const row = el('div',
      input({value: key, 'aria-label': 'Tag key', placeholder: 'Key'}), input({value, 'aria-label': 'Tag value', placeholder: 'Value'}),
      button('Remove tag', remove, {kind: 'quiet', icon: 'close', iconOnly: true}));
    rows.append(row);
    limit();
    return row;
  }
  function onSubmit(signal) {
    const pairs = [...rows.children].map(row => [...row.querySelectorAll('input')].map(i => i.value)).filter(pair => pair.join(''));
    const body = tag('Tagging', tag('TagSet', pairs.map(([key, value]) => tag('Tag', tag('Key', key), tag('Value', value)))));
    return request('PUT', object, {query: {tagging: ''}, body, signal});
  }
  for (const pair of tags.length ? tags : [undefined]) addRow(pair);
  return formDialog({title: 'Edit tags', submit: 'Save tags', onSubmit}, rows, el('div.actions', add),
    el('p.hint', `Use letters, digits, spaces and +-=._:/@. Limits: ${maxTags} tags, 128 characters per key, 256 per value.`));
}

export function tagSection(object, may, signal) {
  async function edit() {
    if (!await editTags(object, await tagsOf(object, signal))) return;
    toast('Tags saved');
    await element.reload();
  }
  const element = section('Tags', async () => {
    const tags = await tagsOf(object, signal);
    return tags.length ? facts(tags.map(pair => pair.map(userText))) : el('p.muted', 'No tags.');
  }, may.tag ? button('Edit tags', edit, {kind: 'quiet.small', icon: 'edit'}) : undefined);
  return element;
}
