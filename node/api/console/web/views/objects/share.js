// Creates a link that lets anyone download one object for a limited time.

import {openDialog} from '../../lib/dialog.js';
import {el, fill, userText} from '../../lib/dom.js';
import {field, form, select} from '../../lib/form.js';
import {button, notice, snippet, time} from '../../lib/ui.js';
import {nameOf} from './listing.js';
import {linkTo} from './object.js';

const hour = 3600, day = 24 * hour;
const durations = [[hour / 4, '15 minutes'], [hour, '1 hour'], [12 * hour, '12 hours'], [day, '1 day'], [7 * day, '7 days']];

export function share(object) {
  const {key, versionId} = object, result = el('div.stack.share-link', {role: 'status'});
  const duration = select(durations, {value: day, onchange: () => fill(result)});
  async function onSubmit() {
    const seconds = Number(duration.value), {signal} = dialog;
    fill(result);
    const {url, expires} = await linkTo('share', object, {seconds, signal});
    const shortened = new Date(expires) < Date.now() + (seconds - 300) * 1000; // allows for clocks that differ
    fill(result, snippet(url, 'Copy link'), notice(shortened ? 'warn' : 'good', 'The link expires on ', time(expires), '.',
      shortened && ' That is earlier than you chose, because a link cannot outlast your access key or sign-in.'));
    result.querySelector('button').focus();
  }
  const dialog = openDialog({title: 'Share object'},
    form({submit: 'Create link', onSubmit, buttons: button('Done', () => dialog.close())},
      el('p', 'Anyone who has the link can download ', versionId && 'this version of ', el('strong', userText(nameOf(key))),
        ' without signing in.'),
      field('Link expires after', duration), result));
}
