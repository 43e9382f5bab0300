// Versioning and Object Lock.

import {s3} from '../../lib/api.js';
import {formDialog} from '../../lib/dialog.js';
import {el} from '../../lib/dom.js';
import {field, select} from '../../lib/form.js';
import {count} from '../../lib/format.js';
import {badge, button, notice, toast} from '../../lib/ui.js';
import {child, tag, text} from '../../lib/xml.js';
import {loadDocument} from './document.js';
import {numberIn, row, section, wholeNumber} from './section.js';

export const setVersioning = (bucket, status) =>
  s3('PUT', {bucket, query: {versioning: ''}, body: tag('VersioningConfiguration', tag('Status', status))});

const state = (label, tone, explanation) => [badge(label, tone), ' ', explanation];

// change returns a button that confirms a change in a dialog, and then reloads.
const change = (label, reload, {done, content, ...dialog}) => button(label, async () => {
  if (!await formDialog({title: label, submit: label, ...dialog}, content())) return;
  toast(done);
  await reload();
});

async function versioning(view, reload) {
  const [{xml}, lock] = await Promise.all([loadDocument(view, 'versioning'), loadDocument(view, 'object-lock').catch(() => ({}))]);
  const status = text(xml, 'Status');
  if (status === 'Enabled') {
    return row(state('Enabled', 'good', lock.xml && 'Object Lock keeps it enabled.'), !lock.xml && change('Suspend versioning', reload, {
      done: 'Versioning suspended', danger: true, onSubmit: () => setVersioning(view.bucket, 'Suspended'),
      content: () => el('p', 'Existing versions are kept. '
        + 'Objects that you write from now on cannot be restored after an overwrite or delete.'),
    }));
  }
  return row(status ? state('Suspended', 'warn', 'Existing versions are kept.') : state('Off'), change('Enable versioning', reload, {
    done: 'Versioning enabled', onSubmit: () => setVersioning(view.bucket, 'Enabled'),
    content: () => el('p', 'Old versions use storage until you or a lifecycle rule delete them. '
      + 'You can suspend versioning later, but not turn it off.'),
  }));
}

function editRetention(lock, {mode, unit, period}) {
  const modes = select([['', 'None'], ['GOVERNANCE', 'Governance'], ['COMPLIANCE', 'Compliance']], {value: mode, onchange: update});
  const units = select([['Days', 'Days'], ['Years', 'Years']], {value: unit, onchange: update});
  const length = wholeNumber(period, {required: true});
  const periodFields = el('div.fields', field('Retention period', length), field('Unit', units));
  const warning = notice('warn', 'No user can delete a version in compliance mode before its retention ends, not even an administrator.');
  function update() {
    periodFields.hidden = length.disabled = !modes.value;
    warning.hidden = modes.value !== 'COMPLIANCE';
    length.max = units.value === 'Days' ? 36_500 : 100;
  }
  update();
  const onSubmit = () => lock.save(tag('ObjectLockConfiguration', tag('ObjectLockEnabled', 'Enabled'),
    modes.value !== '' && tag('Rule', tag('DefaultRetention', tag('Mode', modes.value), tag(units.value, numberIn(length))))));
  return formDialog(lock.xml ? {title: 'Default retention', submit: 'Save retention', onSubmit}
    : {title: 'Enable Object Lock', submit: 'Enable permanently', danger: true, onSubmit},
  !lock.xml && notice('warn', 'You cannot turn Object Lock off again, or suspend versioning afterwards.'),
  field('Default retention', modes, 'Applies to new versions. Users with a special permission can bypass governance mode.'),
  periodFields, warning);
}

async function objectLock(view, reload) {
  const [lock, versions] = await Promise.all([loadDocument(view, 'object-lock'), loadDocument(view, 'versioning').catch(() => null)]);
  const rule = child(lock.xml, 'Rule', 'DefaultRetention'), unit = text(rule, 'Years') ? 'Years' : 'Days';
  const retention = {mode: text(rule, 'Mode'), unit, period: text(rule, unit)};
  async function edit() {
    if (!await editRetention(lock, retention)) return;
    toast('Object Lock saved');
    await reload();
  }
  if (lock.xml) {
    const period = count(Number(retention.period), unit === 'Days' ? 'day' : 'year');
    const explanation = rule ? `New versions are locked for ${period} in ${retention.mode.toLowerCase()} mode.` : 'No default retention.';
    return row(state('Enabled', 'good', explanation), button('Edit retention', edit));
  }
  if (versions && text(versions.xml, 'Status') !== 'Enabled') return row(state('Off', 'neutral', 'It needs versioning.'));
  return row(state('Off'), button('Enable Object Lock', edit));
}

export function versioningSections(view) {
  const reload = () => Promise.all(sections.map(s => s.reload()));
  const sections = [
    section('Versioning', 'Keep overwritten and deleted objects, so that you can restore them.', () => versioning(view, reload)),
    section('Object Lock', 'Prevent versions from being deleted for a fixed time.', () => objectLock(view, reload)),
  ];
  return sections;
}
