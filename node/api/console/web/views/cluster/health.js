// The cluster's health, and what to do about each cause.

import {el, fill, patch, visible} from '../../lib/dom.js';
import {duration, shellWord} from '../../lib/format.js';
import {icon} from '../../lib/icons.js';
import {badge, notice, snippet} from '../../lib/ui.js';
import {capital, job, shorten} from './cards.js';

const severityTones = {critical: 'bad', warning: 'warn', info: 'info'};
const toneIcons = {good: 'check', warn: 'warning', bad: 'error'};

function verdict({health, reasons, needs_attention: needsAttention}) {
  const has = severity => reasons.some(reason => reason.severity === severity);
  if (health === 'unavailable') return ['bad', 'Unavailable'];
  if (health === 'degraded') return [has('critical') ? 'bad' : 'warn', 'Degraded'];
  return needsAttention ? ['warn', 'Needs attention'] : ['good', 'Healthy'];
}

const commands = advice => (advice?.commands ?? []).slice(0, 3).map(words => words.map(shellWord).join(' '));
const snippets = advice => commands(advice).map(line => snippet(line, `Copy ${line}`));

const sentence = text => capital(visible(text)).replace(/(?<![.:])$/, '.');

// A summary that is not a finding may begin with a node's name, which keeps its case.
function cause({summary, severity, since, detail, code, effects = [], risk, steps = [], last_resort: last}, now) {
  const lasting = since && `For ${duration((new Date(now) - new Date(since)) / 1000)}.`;
  return el('details.finding',
    el('summary', badge(capital(severity), severityTones[severity]), ' ', el('strong', shorten(code ? capital(summary) : summary))),
    detail && el('p.muted', shorten(detail)),
    effects.length > 0 && el('ul', effects.map(effect => el('li', shorten(effect.message), ' ', el('code.hint', effect.code)))),
    steps.flatMap(step => [el('p', sentence(step.text)), ...snippets(step)]),
    last ? [notice('warn', el('strong', 'Last resort.'), ` ${last.warning}`), ...snippets(last)] : [],
    el('p.hint', risk && `Impact: ${risk}. `, code && ['Code ', el('code', code), '. '], lasting));
}

// Behind a load balancer, a node of an earlier release may respond. It reports only findings.
const asCause = reason => ({...reason, summary: reason.message, steps: [{text: reason.do, commands: reason.commands}]});

export function healthCard() {
  const summary = el('div.verdict', {role: 'status'}), findings = el('div.findings'), jobs = el('div.stack.jobs');
  const element = el('section.card.flush', {'aria-label': 'Health'}, summary, findings, jobs);
  let shownAdvice;
  element.update = ({status, time, summary: overall, fault_tolerance: tolerance, last_backup: backup, work, progress}) => {
    const [tone, title] = verdict(status);
    summary.className = `verdict ${tone}`;
    const backupAge = backup && el('p.muted.backup', `Last complete backup: ${visible(backup)}`);
    patch(summary, icon(toneIcons[tone]), el('div', el('h2', title), el('p', visible(overall)), backupAge),
      el('div.tolerance', el('p.muted', 'Fault tolerance'), el('p', capital(visible(tolerance)))));
    patch(jobs, work.filter(({kind}) => kind !== 'scrub').map(one => job(one, progress)));

    // patch keeps the old copy buttons, so it is safe only while the commands are the same.
    const causes = status.causes ?? status.reasons.map(asCause);
    const advice = JSON.stringify(causes.map(({code, steps, last_resort: last}) => [code, steps?.map(commands), commands(last)]));
    const list = causes.map(one => cause(one, time));
    if (advice === shownAdvice) return patch(findings, list);
    shownAdvice = advice;
    if (list.length > 0 && causes[0].severity !== 'info') list[0].open = true;
    fill(findings, list);
  };
  return element;
}
