// Shows GET v1/overview. Text of the cluster only ever becomes text nodes.

const interval = 5000; // between two questions, in milliseconds
const responseTimeout = 10000; // milliseconds
const namedNodes = 24; // more are shown as dots
const worstNodes = 12; // of those, so many by name

const $ = id => document.getElementById(id);

// Elements

function el(selector, ...children) {
  const [tag, ...classes] = selector.split('.');
  const element = document.createElement(tag);
  element.classList.add(...classes);
  element.append(...children.flat().filter(Boolean));
  return element;
}

function set(element, attributes) {
  for (const [name, value] of Object.entries(attributes)) element.setAttribute(name, value);
  return element;
}

// A graphic only repeats the text beside it, so screen readers skip it.
function graphic(classes, width, rects) {
  const svg = (tag, attributes) => set(document.createElementNS('http://www.w3.org/2000/svg', tag), attributes);
  const picture = svg('svg', {class: classes, viewBox: `0 0 ${width} 1`, preserveAspectRatio: 'none', 'aria-hidden': true});
  picture.append(...rects.map(rect => svg('rect', rect)));
  return picture;
}

const bar = (tone, share) => graphic(`bar ${tone}`, 1, [{width: share > 0 ? Math.max(share, 0.01) : 0, height: 1}]);
const mark = tone => el(`span.mark.${tone}`);
const pair = (left, right) => el('p.pair', el('span', left), ' ', el('span', right));

// patch gives an element other children and touches only what differs, so that focus,
// selection and open lists stay, and a screen reader hears of changes alone.
function patch(parent, children) {
  const before = [...parent.childNodes];
  children.forEach((child, i) => {
    const old = before[i];
    if (!old) return parent.append(child);
    if (old.isEqualNode(child)) return;
    if (old.nodeName !== child.nodeName || child.nodeType === Node.TEXT_NODE) return old.replaceWith(child);
    for (const name of old.getAttributeNames()) if (name !== 'open' && !child.hasAttribute(name)) old.removeAttribute(name);
    for (const {name, value} of child.attributes) old.setAttribute(name, value);
    patch(old, [...child.childNodes]);
  });
  before.slice(children.length).forEach(old => old.remove());
}

const fill = (id, ...children) => patch($(id), [...el('div', ...children).childNodes]);

// Words

const number = new Intl.NumberFormat('en', {maximumFractionDigits: 1}).format;
const percent = share => `${Math.floor(100 * share)}%`;
const clock = time => new Date(time).toLocaleTimeString('en-GB');
const capital = text => text.charAt(0).toUpperCase() + text.slice(1);
const brief = text => text.length > 240 ? text.slice(0, 240) + '…' : text;
const shellWord = word => /^[\w@%+:,./-]+$/.test(word) ? word : `'${word.replaceAll("'", "'\\''")}'`;

function size(bytes) {
  const power = Math.min(Math.floor(Math.log2(Math.max(bytes, 1)) / 10), 6);
  return `${number(bytes / 1024 ** power)} ${['B', 'KiB', 'MiB', 'GiB', 'TiB', 'PiB', 'EiB'][power]}`;
}

function span(seconds) {
  const units = [[365 * 86400, 'years'], [86400, 'days'], [3600, 'h'], [60, 'min']];
  const [length, name] = units.find(([length]) => seconds >= 2 * length) ?? [1, 's'];
  return `${number(Math.round(Math.max(seconds, 0) / length))} ${name}`;
}

function latency(seconds) {
  if (seconds >= 1) return `${number(seconds)} s`;
  return `${number(seconds >= 0.01 ? Math.round(1000 * seconds) : 1000 * seconds)} ms`;
}

// Health

function say(tone, verdict, sentence) {
  document.title = `${verdict} · Partstore`;
  $('health').className = `card ${tone}`;
  fill('sentence', mark(tone), el(`strong.${tone}`, `${verdict}.`), ` ${sentence}`);
}

function verdict({health, reasons, needs_attention: needsAttention}) {
  const has = severity => reasons.some(reason => reason.severity === severity);
  if (health === 'unavailable') return ['bad', 'Unavailable'];
  if (health === 'degraded') return [has('critical') ? 'bad' : 'warn', 'Degraded'];
  return needsAttention ? ['warn', 'Needs attention'] : ['good', 'Healthy'];
}

// The worst cause is open, and the others are a line each.
function cause({summary, severity, since, detail, code, effects = [], risk, steps = [], last_resort: last}, now, worst) {
  const lasting = since && `for ${span((new Date(now) - new Date(since)) / 1000)}`;
  const commands = from => (from?.commands ?? []).slice(0, 3).map(words => words.map(shellWord).join(' '))
    .map(line => el('p.command', el('code', line), set(el('button', 'Copy'), {'aria-label': `Copy ${line}`})));
  const title = [el('strong', brief(code ? capital(summary) : summary)), ' ', el('span.aside', [code, severity, lasting].filter(Boolean).join(', '))];
  const advice = [
    detail && el('p.effect.aside', brief(detail)),
    ...effects.map(effect => el('p.effect', brief(effect.message), ' ', el('span.aside', effect.code))),
    risk && el('p.effect.aside', `Impact: ${risk}.`),
    ...steps.flatMap(step => [el('p', capital(step.text).replace(/(?<![.:])$/, '.')), ...commands(step)]),
    ...(last ? [el('p', el('strong.bad', 'Last resort.'), ` ${last.warning}`), ...commands(last)] : []),
  ];
  return worst ? el('li', el('p', title), advice) : el('li', el('details', el('summary', title), advice));
}

// Cards

function parts({status}) {
  const steps = (status.margins?.by_spare ?? []).toReversed();
  const total = steps.reduce((sum, step) => sum + step.parts, 0);
  if (total === 0) return el('p.aside', 'No parts have been counted yet.');
  const parity = Number(status.scheme.split('+')[1]);
  const oneDrive = status.reasons.some(reason => reason.code === 'no_redundancy');
  const tone = spare => spare >= parity ? 'good' : spare > 0 ? 'warn' : spare === 0 && oneDrive ? 'idle' : 'bad';
  const name = spare => spare < 0 ? 'Cannot be read now' : spare === 0 ? 'No redundancy' : `Can lose ${spare} ${spare === 1 ? 'chunk' : 'chunks'}`;
  return el('ul.rows', steps.filter(step => step.parts > 0 || step.spare >= 0 && step.spare <= parity).map(step =>
    el('li', pair(name(step.spare), el(step.parts ? 'strong' : 'span', number(step.parts))), bar(tone(step.spare), step.parts / total))));
}

function space({space, status, stored, forecast}) {
  const shown = status.usable ?? space; // usable is absent while the cluster forms
  const used = shown.capacity_bytes - shown.free_bytes, share = used / shown.capacity_bytes || 0;
  const days = space.days_to_full;
  return el('div.rows',
    el('div', pair([el('strong.figure', percent(share)), ` of ${size(shown.capacity_bytes)}${status.usable ? ' usable' : ''}`], `${size(shown.free_bytes)} free`),
      bar(share >= 0.9 ? 'bad' : share >= 0.8 ? 'warn' : 'good', share)),
    stored && el('p', el('strong', number(stored.objects)), stored.objects === 1 ? ' object, ' : ' objects, ',
      el('strong', size(stored.bytes + stored.noncurrent_bytes + stored.upload_bytes)), ' stored'),
    stored && el('p.aside', `${size(stored.bytes)} current objects, ${size(stored.noncurrent_bytes)} old versions, `
      + `${size(stored.upload_bytes)} incomplete uploads.`),
    status.usage && el('p.aside', `On drives: ${size(status.usage.drive_bytes)}, with ${size(status.usage.parity_bytes)} parity `
      + `and ${size(status.usage.freeing_bytes)} being freed.`),
    days === null ? el('p.aside', forecast) : el('p', el(days < 14 ? 'strong.warn' : 'strong', forecast)),
    status.usable && el('p.aside', `The drives have ${size(space.free_bytes)} of ${size(space.capacity_bytes)} free before redundancy.`),
    space.fullest && el('p.aside', `The fullest drive is on ${space.fullest.node.name}: ${space.fullest_percent}%.`));
}

function work({work, progress}) {
  const rows = work.map(job => el('li', el('p', el('strong', capital(job.what))),
    bar(job.paused || job.stalled ? 'warn' : 'busy', job.done / (job.done + job.left) || 0), el('p', progress[job.kind])));
  return el('ul.rows', work.every(job => job.kind === 'scrub') && el('li', 'Nothing is being healed or moved.'), rows);
}

// The states of nodes, worst first.
const tones = {down: 'bad', troubled: 'warn', draining: 'busy', retired: 'idle', up: 'good'};
const rank = node => Object.keys(tones).indexOf(node.state);

function nodeName(node) {
  const trouble = node.trouble?.replace(/^store_/, 'drive_').replaceAll('_', ' ');
  const note = [node.leads && 'leader', node.state !== 'up' && (trouble ?? node.state)].filter(Boolean).join(', ');
  return el(`li.${tones[node.state]}`, mark(tones[node.state]), node.name, note && el('span.aside', ` ${note}`));
}

function upOf(nodes) {
  const expected = nodes.filter(node => node.state !== 'retired');
  return `${number(expected.filter(node => node.state !== 'down').length)} of ${number(expected.length)} up`;
}

function zone({name, nodes}, few) {
  const title = [el('strong', name), el('span.aside', ` ${upOf(nodes)}`)];
  const names = el('ul.names', nodes.map(nodeName));
  if (few) return el('div', el('p', title), names);
  return el('details', el('summary', title, el('span.dots', nodes.map(node => mark(tones[node.state])))), names);
}

// Where a node that is down was last seen.
function offline({name, last_address: address, last_seen: seen, drives}) {
  const when = seen ? `last seen ${seen}` : 'last-seen time unknown';
  return el('li', el('strong', name), ` is down: ${when}, ${address ? `address ${address}` : 'address unknown'}`,
    drives.length > 0 && `, drives ${drives.map(drive => drive.dir ?? drive.id).join(', ')}`);
}

function locate({name, address, drives}) {
  const drive = d => `${d.name} (${d.state === 'up' && d.free_bytes >= 0 ? `${size(d.free_bytes)} free` : d.state}, ${size(d.capacity_bytes)} in total)`;
  return el('li', el('strong', name), ` ${address || 'address unknown'} `, el('span.aside', drives.map(drive).join(', ')));
}

function nodes({zones, status, nodes}) {
  const all = zones.flatMap(zone => zone.nodes), few = all.length <= namedNodes;
  const worst = few ? [] : all.filter(node => node.state !== 'up').sort((a, b) => rank(a) - rank(b));
  const more = worst.length > worstNodes && el('li', `and ${number(worst.length - worstNodes)} more`);
  return [
    el('p', el('strong.figure', upOf(all))),
    el('div', worst.length > 0 && el('ul.names', worst.slice(0, worstNodes).map(nodeName), more)),
    el('ul.aside', (status.offline ?? []).slice(0, worstNodes).map(offline)),
    el('div.zones', zones.map(one => zone(one, few))),
    nodes.flatMap(node => node.drives).length <= namedNodes ? el('ul.locations', nodes.map(locate))
      : el('details.locations', el('summary', 'Addresses and drives'), el('ul', nodes.map(locate))),
  ];
}

function answerTimes(name, {requests, p50, p99, p99_by_minute: minutes}) {
  const peak = Math.max(...minutes);
  const column = (seconds, x) => ({x, width: 0.8, y: 1 - seconds / peak, height: seconds / peak});
  return el('li',
    pair(name, requests ? ['p50 ', el('strong', latency(p50)), ' · p99 ', el('strong', latency(p99))] : 'no recent requests'),
    peak > 0 && [graphic('chart busy', minutes.length, minutes.map(column)), el('p.aside', `p99 over the last hour, peak ${latency(peak)}`)]);
}

function answers({answers: {reads, writes, failed, minutes}, throughput, status: {queue}}) {
  return el('ul.rows',
    el('li', pair('Throughput', [el('strong', `${size(throughput.bytes_in)}/s`), ' in · ', el('strong', `${size(throughput.bytes_out)}/s`), ' out'])),
    answerTimes('Reads', reads), answerTimes('Writes', writes),
    queue?.waiting > 0 && el('li', pair('Queued requests', [el('strong', number(queue.waiting)), `, for up to ${latency(queue.longest_seconds)}`])),
    el('li', `Last ${minutes} min: ${number(reads.requests + writes.requests)} served, `, el(failed ? 'strong.bad' : 'span', `${number(failed)} failed`)));
}

function events({events}) {
  if (events.length === 0) return el('p.aside', 'No events yet.');
  return el('ul', events.toReversed().map(event => el('li',
    set(el('time.aside', `${span(event.age_seconds)} ago`), {datetime: event.time, title: event.time}), ' ',
    el('span', brief(event.text)))));
}

// Asking

let shown; // the last overview
let timer;
let round = 0; // only the answer to the last question counts

function show(overview) {
  const {status, time, summary} = shown = overview;
  say(...verdict(status), summary);
  fill('tolerance', overview.fault_tolerance && `Fault tolerance: ${overview.fault_tolerance}`);
  fill('backup', overview.last_backup && `Last complete backup: ${overview.last_backup}`);
  const {traffic} = status;
  fill('traffic', traffic && `Traffic now: ${number(traffic.requests)} requests/s, ${size(traffic.bytes_in)}/s in, ${size(traffic.bytes_out)}/s out`);
  fill('findings', status.causes && el('ul', status.causes.map((one, i) => cause(one, time, i === 0))));
  for (const [id, card] of Object.entries({parts, space, work, nodes, answers, events})) fill(id, card(overview));
  fill('endpoint', overview.s3_url && ['S3 endpoint: ', el('code', overview.s3_url)]);
  fill('origin', `cluster ${status.cluster_id} · scheme ${status.scheme} · version ${status.version} · seen by ${status.node.name} at ${clock(time)}`);
  $('cards').className = '';
  $('cards').hidden = false;
  $('login').hidden = true;
  $('logout').hidden = !sessionStorage.token;
}

// What was green must not stay so when nobody knows.
function showSilence(why) {
  say('bad', 'No response', `${capital(why)}.`);
  fill('tolerance');
  fill('backup');
  fill('traffic');
  fill('findings', el('p', 'The rest of the cluster may be healthy: open this page on another node.', shown && ` The data below is from ${clock(shown.time)}.`));
  $('cards').className = 'stale';
}

function askForToken(sentence) {
  round++;
  clearTimeout(timer);
  sessionStorage.removeItem('token');
  shown = undefined;
  say('idle', 'Locked', sentence);
  fill('tolerance');
  fill('backup');
  fill('traffic');
  fill('findings');
  fill('endpoint');
  fill('origin');
  $('cards').hidden = $('logout').hidden = true;
  $('login').hidden = false;
  $('token').focus();
}

async function ask(token) {
  // A header takes bytes, and a token may be any text.
  const headers = token ? {Authorization: `Bearer ${String.fromCharCode(...new TextEncoder().encode(token))}`} : {};
  try {
    const response = await fetch('v1/overview', {headers, cache: 'no-store', signal: AbortSignal.timeout(responseTimeout)});
    return {status: response.status, body: await response.json()};
  } catch {
    return {body: {}};
  }
}

async function look() {
  clearTimeout(timer);
  const mine = ++round, token = sessionStorage.token;
  const {status, body} = await ask(token);
  if (mine !== round) return;
  if (status === 401) return askForToken(token ? 'The token is not valid on this node.' : 'This page needs a token.');
  if (status === 403) return askForToken('This token may only scrape metrics.');
  timer = setTimeout(look, document.hidden ? 12 * interval : interval);
  if (status !== 200) return showSilence(body.message ?? 'this node cannot be reached');
  try {
    show(body);
  } catch (error) {
    showSilence('the response could not be displayed: reload the page');
    throw error;
  }
}

$('login').addEventListener('submit', event => {
  event.preventDefault();
  sessionStorage.token = $('token').value.trim();
  $('token').value = '';
  look();
});

$('logout').addEventListener('click', () => askForToken('The token was removed from this tab.'));

// Unlike navigator.clipboard, this works without TLS too.
$('findings').addEventListener('click', ({target}) => {
  if (target.tagName !== 'BUTTON') return;
  getSelection().selectAllChildren(target.previousSibling);
  if (document.execCommand('copy')) target.textContent = 'Copied';
});

document.addEventListener('visibilitychange', () => document.hidden || !$('login').hidden || look());

look();
