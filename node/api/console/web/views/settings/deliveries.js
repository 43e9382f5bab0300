// What notifications and replication share: rules that name targets, and the state of each target.

import {api} from '../../lib/api.js';
import {el, patch, userText} from '../../lib/dom.js';
import {field, select} from '../../lib/form.js';
import {count, duration} from '../../lib/format.js';
import {poll} from '../../lib/poll.js';
import {badge, card, facts, notice, time} from '../../lib/ui.js';
import {ruleList} from './rules.js';
import {entry, section} from './section.js';

const states = {
  paused: ['Paused', 'warn', 'The cluster’s metadata was restored. An operator can continue with partctl feed resume.'],
  diverged: ['Diverged', 'bad', 'The replica may have changes that this bucket lacks, and refuses new ones. Ask an operator.'],
  blocking: ['Blocking writes', 'bad', 'The backlog is full. The bucket refuses writes until the target catches up.'],
  waiting: ['Waiting', 'info', 'It continues when the migration or restore of this bucket ends.'],
  failing: ['Failing', 'bad', 'Deliveries are retried automatically.'],
  scanning: ['Scanning', 'info', 'Both buckets are being compared.'],
  delivering: ['Delivering', 'info', 'Changes are being sent.'],
  idle: ['Idle', 'good', 'No changes are waiting.'],
};

function describe(c) {
  const [label, tone, meaning] = states[c.state];
  return entry(userText(c.target), badge(label, tone), el('p.muted', meaning), facts([
    c.backlog > 0 && ['Backlog', count(c.backlog, 'change')],
    c.lag_seconds > 0 && ['Behind by', duration(Math.ceil(c.lag_seconds))],
    c.failed > 0 && ['Failed', badge(count(c.failed, 'object'), 'bad')],
    c.lost > 0 && ['Lost', badge(count(c.lost, 'notification'), c.lost_unacknowledged > 0 ? 'bad' : 'neutral')],
    c.last_scan && ['Last scan', time(c.last_scan)],
    c.last_error && ['Last error', userText(c.last_error)],
  ]));
}

// stateCard shows no state while it cannot be loaded, because an old "Idle" would mislead.
function stateCard({bucket, signal}, kind) {
  const content = el('div.stack'), element = Object.assign(card({title: 'Delivery status'}, content), {hidden: true});
  const load = () => api('GET', 'deliveries', {query: {bucket, kind}, signal, timeout: 20_000});
  element.update = poll({signal, load, interval: () => 5000, show(result, error) {
    element.hidden = error ? error.status === 403 : result.consumers.length === 0;
    patch(content, error ? notice('warn', 'The status is unknown. ', error.message) : result.consumers.map(describe));
  }});
  return element;
}

// targetField offers the usable targets. A rule keeps its current one unless the user chooses another.
export function targetField(targets, current) {
  const options = targets.map(({name, type}) => [name, `${name} (${type})`]);
  if (current && !targets.some(t => t.name === current)) options.unshift([current, `${current} (not available to you)`]);
  const control = select(options, {required: true, value: current || options[0]?.[0]});
  return [control, field('Target', control, 'An operator decides which targets you can use.')];
}

// deliverySections is rulesSection for a kind whose fields(rule, targets) also takes the usable targets.
export const deliverySections = kind => view => {
  const state = stateCard(view, kind.name);
  return [section(kind.title, kind.subtitle, async reload => {
    const {targets, may_change: mayChange} = await api('GET', 'targets', {query: {bucket: view.bucket, kind: kind.name}, signal: view.signal});
    const usable = {...kind, fields: rule => kind.fields(rule, targets), readOnly: !mayChange, noNewRules: targets.length === 0};
    return [
      !mayChange && notice('neutral', 'You can see these rules, but do not have permission to change them.'),
      mayChange && targets.length === 0 && notice('info', `No ${kind.targetTypes} target is granted to both you and the bucket’s owner. `,
        'An operator can add one with ', el('code', 'partctl target add'), '.'),
      await ruleList(view, usable, () => {
        state.update();
        return reload();
      }),
    ];
  }), state];
};
