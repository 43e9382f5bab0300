// Links between the pages of an S3 listing.

import {el} from './dom.js';
import {linkButton} from './ui.js';

// S3 lists only forwards, so this maps the address of each page that was reached to that of the page before it.
const previousPages = new Map();

// pager ends a page. counts says what the page holds. first, current and next are addresses, and the last page has no next.
export function pager(counts, {first, current, next}) {
  const previous = previousPages.get(current), paged = current !== first || next;
  if (next) previousPages.set(next, current);
  return el('div.toolbar.pager', el('p.muted', counts, counts && paged && ' on this page'),
    paged && el('nav.actions', {'aria-label': 'Pages'},
      current !== first && previous !== first && linkButton('First page', first),
      previous && linkButton('Previous', previous, {icon: 'left'}),
      next && linkButton('Next', next, {icon: 'right', kind: 'next'})));
}
