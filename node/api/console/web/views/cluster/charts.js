// Client traffic, as one bar per minute.

import {el, svg} from '../../lib/dom.js';
import {number, size} from '../../lib/format.js';

const minMinutes = 10; // a cluster with less than an hour of traffic gets wider bars

const byteRate = bytes => `${size(Math.round(bytes))}/s`;
const requestRate = requests => requests > 0 && requests < 0.1 ? '< 0.1/s' : `${number(requests)}/s`;
const latency = seconds => seconds >= 1 ? `${number(seconds)} s` : `${number(seconds >= 0.01 ? Math.round(1000 * seconds) : 1000 * seconds)} ms`;

const clockTime = minutesAgo => new Date(Date.now() - minutesAgo * 60_000).toLocaleTimeString([], {timeStyle: 'short'});

// chart stacks the given fields of each minute.
function chart(name, hour, fields, format) {
  const first = hour.findIndex(minute => minute.requests > 0);
  if (first < 0) return el('p.chart.idle.muted', 'No requests in the last hour');
  const minutes = hour.slice(Math.min(first, hour.length - minMinutes));
  const total = minute => fields.reduce((sum, field) => sum + minute[field], 0), peak = Math.max(...minutes.map(total));
  const bar = (minute, x) => {
    let y = 1;
    return svg('g', svg('title', format(total(minute))), fields.map((field, i) => {
      const height = minute[field] / peak || 0;
      return svg(`rect.series${i}`, {x: x + 0.12, width: 0.76, y: y -= height, height});
    }));
  };
  const label = `${name} over the last ${minutes.length} minutes, peak ${format(peak)}`;
  return el('div',
    svg('svg.chart', {viewBox: `0 0 ${minutes.length} 1`, preserveAspectRatio: 'none', role: 'img', 'aria-label': label}, minutes.map(bar)),
    el('p.pair.hint', {'aria-hidden': true}, el('span', clockTime(minutes.length)), el('span', `Peak ${format(peak)}`), el('span', 'Now')));
}

const header = (title, minutes) => el('header', el('h2', title), el('p.hint', `Figures cover ${minutes} min`));
const figure = (label, value, series) => el('p', el(`span.hint.${series ?? ''}`, label), ' ', el('strong', value));

export const throughput = ({throughput: load, answers}) => [
  header('Throughput', answers.minutes),
  el('div.figures', figure('Upload', byteRate(load.bytes_in), 'series0'), figure('Download', byteRate(load.bytes_out), 'series1')),
  chart('Throughput', load.by_minute, ['bytes_in', 'bytes_out'], byteRate),
];

export const requests = ({throughput: load, answers: {reads, writes, failed, minutes}}) => [
  header('Requests', minutes),
  el('div.figures', figure('Rate', requestRate(load.requests), 'series0'), figure('Failed', number(failed)),
    figure('Read p99', reads.requests ? latency(reads.p99) : '–'), figure('Write p99', writes.requests ? latency(writes.p99) : '–')),
  chart('Requests', load.by_minute, ['requests'], requestRate),
];
