// The cluster's health, and what to do about each finding.

import {el, fill, patch, visible} from '../../lib/dom.js';
import {duration, shellWord} from '../../lib/format.js';
import {icon} from '../../lib/icons.js';
import {badge, notice, snippet} from '../../lib/ui.js';
import {capital, shorten} from './cards.js';

const severityTones = {critical: 'bad', warning: 'warn', info: 'info'};
const toneIcons = {good: 'check', warn: 'warning', bad: 'error'};

function verdict({health, reasons}) {
  const has = severity => reasons.some(reason => reason.severity === severity);
  if (health === 'unavailable') return ['bad', 'Unavailable'];
  if (health === 'degraded') return [has('critical') ? 'bad' : 'warn', 'Degraded'];
  return has('warning') || has('critical') ? ['warn', 'Needs attention'] : ['good', 'Healthy'];
}

const commands = advice => (advice?.commands ?? []).slice(0, 3).map(words => words.map(shellWord).join(' '));
const snippets = advice => commands(advice).map(line => snippet(line, `Copy ${line}`));

function finding(reason, now) {
  const since = reason.since ? `, for ${duration((new Date(now) - new Date(reason.since)) / 1000)}` : '';
  return el('details.finding',
    el('summary', badge(capital(reason.severity), severityTones[reason.severity]), ' ', el('strong', capital(shorten(reason.message)))),
    el('p', `${capital(visible(reason.do))}.`),
    snippets(reason),
    reason.last_resort ? [notice('warn', el('strong', 'Last resort.'), ` ${reason.last_resort.warning}`), ...snippets(reason.last_resort)] : [],
    el('p.hint', `Impact: ${reason.risk}. Code `, el('code', reason.code), `${since}.`));
}

export function healthCard() {
  const summary = el('div.verdict', {role: 'status'}), findings = el('div.findings');
  const element = el('section.card.flush', {'aria-label': 'Health'}, summary, findings);
  let shownAdvice;
  element.update = ({status, time, summary: sentence, fault_tolerance: tolerance}) => {
    const [tone, title] = verdict(status);
    summary.className = `verdict ${tone}`;
    patch(summary, icon(toneIcons[tone]), el('div', el('h2', title), el('p', visible(sentence))),
      el('div.tolerance', el('p.muted', 'Fault tolerance'), el('p', capital(visible(tolerance)))));

    // patch keeps the old copy buttons, so it is safe only while the commands are the same.
    const advice = JSON.stringify(status.reasons.map(reason => [reason.code, commands(reason), commands(reason.last_resort)]));
    const list = status.reasons.map(reason => finding(reason, time));
    if (advice === shownAdvice) return patch(findings, list);
    shownAdvice = advice;
    if (list.length > 0 && status.reasons[0].severity !== 'info') list[0].open = true;
    fill(findings, list);
  };
  return element;
}
