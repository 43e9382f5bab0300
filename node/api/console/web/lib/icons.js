// Line icons on a 24 by 24 grid. They repeat a label, so screen readers skip them.

import {svg} from './dom.js';

const circle = (x, y, r) => `M${x - r} ${y}a${r} ${r} 0 1 0 ${2 * r} 0a${r} ${r} 0 1 0 ${-2 * r} 0`;
const ring = circle(12, 12, 9);
const sheet = 'M6 3h8l5 5v13H6zM14 3v5h5';

const paths = {
  bucket: 'M4 6a8 3 0 1 0 16 0a8 3 0 1 0-16 0l2 12.5a6 2.5 0 0 0 12 0L20 6',
  folder: 'M3 5h6l2 3h10v11H3z',
  newFolder: 'M3 5h6l2 3h10v11H3zM12 11v5M9.5 13.5h5',
  move: 'M3 5h6l2 3h10v11H3zM8.5 13.5h7M13 11l2.5 2.5L13 16',
  file: sheet,
  text: `${sheet}M9.5 13h6M9.5 17h4`,
  image: `M4 4h16v16H4zM4 17l5-5 4 4 3-2 4 4${circle(15.5, 8.5, 1)}`,
  media: 'M4 4h16v16H4zM10 9l5 3-5 3z',
  key: `${circle(8, 16, 4)}M11 13l9-9M17 7l3 3M14.5 9.5l2 2`,
  user: `${circle(12, 8, 4)}M4.5 21a7.5 6 0 0 1 15 0`,
  group: `${circle(9, 8, 3.5)}M2.5 20a6.5 5.5 0 0 1 13 0M16 4.7a3.5 3.5 0 0 1 0 6.6M18 14.8a6 5.5 0 0 1 3.5 5.2`,
  shield: 'M12 3l8 3v6c0 4-3 7.5-8 9c-5-1.5-8-5-8-9V6z',
  cluster: 'M3 4h18v7H3zM3 13h18v7H3zM7 7.5h.01M7 16.5h.01',
  drive: 'M3 14l3-9h12l3 9v5H3zM3 14h18M17 16.5h.01',
  settings: `M4 7h8M17 7h3M4 17h3M12 17h8${circle(14.5, 7, 2.5)}${circle(9.5, 17, 2.5)}`,
  upload: 'M12 15V4M7.5 8.5L12 4l4.5 4.5M4 15v5h16v-5',
  download: 'M12 4v11M7.5 10.5L12 15l4.5-4.5M4 15v5h16v-5',
  link: 'M9.5 14.5l5-5M11 6.5l1.5-1.5a4.5 4.5 0 0 1 6.5 6.5L17.5 13M13 17.5L11.5 19A4.5 4.5 0 0 1 5 12.5L6.5 11',
  trash: 'M4 7h16M9 7V4h6v3M6 7l1 13h10l1-13M10 11v5M14 11v5',
  edit: 'M4 20l1-4.5L16.5 4L20 7.5L8.5 19zM14 6.5l3.5 3.5',
  copy: 'M9 9h11v11H9zM5.5 15H4V4h11v1.5',
  plus: 'M12 5v14M5 12h14',
  close: 'M6 6l12 12M18 6L6 18',
  check: 'M5 12.5l4.5 4.5L19 7.5',
  search: `${circle(10.5, 10.5, 6.5)}M15.5 15.5L20 20`,
  refresh: 'M20 12a8 8 0 1 1-2.5-5.8L20 8.5M20 4v4.5h-4.5',
  undo: 'M8 5L4 9l4 4M4 9h10.5a5.5 5.5 0 0 1 0 11H9',
  clock: `${ring}M12 7v5l3 2`,
  globe: `${ring}M3 12h18M12 3c-5 5-5 13 0 18c5-5 5-13 0-18`,
  lock: 'M5 11h14v10H5zM8 11V7a4 4 0 0 1 8 0v4',
  terminal: 'M3 4h18v16H3zM7 9l3 3-3 3M13 15h4',
  info: `${ring}M12 11v5.5M12 7.5h.01`,
  warning: 'M12 3.5L21.5 20h-19zM12 10v4M12 17h.01',
  error: `${ring}M12 7.5V13M12 16.5h.01`,
  left: 'M14.5 6l-6 6l6 6',
  right: 'M9.5 6l6 6l-6 6',
  down: 'M6 9.5l6 6l6-6',
  more: [5, 12, 19].map(x => circle(x, 12, .8)).join(''),
  theme: `${ring}M12 3v18M12 8h8M12 12h9M12 16h8`,
  signOut: 'M10 4H4v16h6M10 12h10M16 8l4 4l-4 4',
};

export const icon = name => svg('svg.icon', {viewBox: '0 0 24 24', 'aria-hidden': true}, svg('path', {d: paths[name]}));
