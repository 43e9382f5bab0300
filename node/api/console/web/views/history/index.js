// A bucket as it was at an earlier time. Times stay strings, because a Date would lose their microseconds.

import {api} from '../../lib/api.js';
import {el, fill} from '../../lib/dom.js';
import {field, form, input} from '../../lib/form.js';
import {preciseTime} from '../../lib/format.js';
import {href, navigate, refresh, remember} from '../../lib/router.js';
import {bucketHeader, button, card, empty, linkButton, notice, region} from '../../lib/ui.js';
import {choosePrefix} from '../objects/folders.js';
import {folderOf} from '../objects/listing.js';
import {pastFolder, pastPath} from './folder.js';
import {previewRestore} from './preview.js';
import {restoreStatus} from './status.js';

const shortcuts = [['10 minutes ago', 600], ['1 hour ago', 3600], ['1 day ago', 86400], ['1 week ago', 7 * 86400]];

// localValue returns a time as a datetime-local input holds it, or '' if it is invalid.
function localValue(time) {
  const date = new Date(time ?? NaN);
  return Number.isNaN(+date) ? '' : new Date(date - date.getTimezoneOffset() * 60_000).toISOString().slice(0, 19);
}

function unavailable(error, bucket) {
  if (error.code === 'NoHistory') return empty({icon: 'clock', title: 'No history to show', text: error.message});
  if (error.code === 'VersioningRequired') {
    return empty({icon: 'clock', title: 'History needs versioning', text: error.message,
      actions: linkButton('Open settings', href('settings', {bucket}), {kind: 'primary'})});
  }
  return undefined;
}

export default function bucketHistory({root, params, session, signal, setTitle}) {
  const place = {bucket: params.get('bucket'), prefix: folderOf(params.get('prefix') ?? ''), at: params.get('at')};
  const {bucket, prefix} = place, after = params.get('after'), mayRestore = session.can.manage_access;
  if (!bucket) return navigate('buckets');
  setTitle(`History · ${bucket}`);

  const when = input({type: 'datetime-local', step: 1, required: true, max: '9999-01-01T00:00', value: localValue(place.at)});
  let unedited = when.value;
  const chosen = () => when.value === unedited ? place.at : new Date(when.value).toISOString();
  const show = at => at === place.at ? refresh() : navigate('history', {...place, at});
  const earliest = el('p.hint');
  const picker = card({title: 'Go back in time', subtitle: ['Browse and download objects as they were. ',
    mayRestore ? 'You see a preview before anything is restored.' : 'An administrator can restore the bucket or a folder to that time.']},
  form({submit: 'Show', kind: '', onSubmit: () => show(chosen())},
    field(`Date and time (${Intl.DateTimeFormat().resolvedOptions().timeZone})`, when)),
  el('div.actions', shortcuts.map(([label, seconds]) =>
    button(label, () => show(new Date((Math.floor(Date.now() / 1000) - seconds) * 1000).toISOString()), {kind: 'small'}))),
  earliest);

  function adopt(page) {
    if (!place.at) {
      place.at = page.at;
      remember('history', {...place, after});
      if (!when.value) {
        when.value = localValue(page.at);
        unedited = when.value;
      }
    }
    fill(earliest, 'The history is complete since ',
      el('a', {href: href('history', {...place, at: page.earliest_exact})}, preciseTime(page.earliest_exact)),
      '. Undeleting an object or permanently deleting a version can move this time forward.');
  }
  const toolbar = el('div.toolbar');
  const listing = region(async () => {
    try {
      const page = await api('GET', 'history', {query: {...place, after}, signal, timeout: 0});
      adopt(page);
      return [
        !page.exact && notice('warn', 'The history of this time is incomplete. Objects may be missing, or shown in another version.'),
        pastFolder(place, page, after),
      ];
    } catch (error) {
      const link = prefix => prefix.endsWith('/') && href('history', {...place, prefix});
      const explanation = error.status === 403 ? await choosePrefix(bucket, prefix, link, signal) : unavailable(error, bucket);
      if (!explanation) throw error;
      picker.hidden = toolbar.hidden = true;
      return explanation;
    } finally {
      fill(toolbar, el('div', pastPath(place), localValue(place.at) && el('p.hint', `As of ${preciseTime(place.at)}`)),
        mayRestore && button(prefix ? 'Restore this folder…' : 'Restore this bucket…', restoreChosen, {kind: 'primary', icon: 'undo'}));
    }
  });
  const folder = el('section.card.flush', toolbar, listing);

  async function restore(request) {
    const started = await previewRestore(request);
    await status.update(started); // also after a cancel: a request that was under way may have started it
  }
  function restoreChosen() {
    if (!when.reportValidity()) return undefined;
    if (chosen() !== place.at) throw new Error('You changed the time. Choose Show first, to see what you would restore.');
    return restore({bucket, prefix, to: place.at});
  }
  const status = mayRestore && restoreStatus({bucket, signal, restore, onChange(running) {
    folder.hidden = running;
    if (!running) listing.reload();
  }});
  return fill(root, bucketHeader(bucket, 'history'), el('div.stack.history', status, picker, folder));
}
