// A titled part of the details panel that loads on its own, because each needs its own permission.

import {el} from '../../lib/dom.js';
import {region} from '../../lib/ui.js';

export function section(title, render, action) {
  const content = region(async () => {
    try {
      return await render();
    } catch (error) {
      if (error.status !== 403) throw error;
      action?.remove();
      return el('p.muted', 'Your access key or role does not have permission to see this.');
    }
  });
  return Object.assign(el('section.object-section', el('header', el('h3', title), action), content), {reload: content.reload});
}
