// Requests and components that the tabs of the access view share.

import {admin} from '../../lib/api.js';
import {formDialog} from '../../lib/dialog.js';
import {el, fill, userText, visible} from '../../lib/dom.js';
import {choice, field, input, searchBox, select} from '../../lib/form.js';
import {count, number} from '../../lib/format.js';
import {icon} from '../../lib/icons.js';
import {href} from '../../lib/router.js';
import {badge, breadcrumbs, button, card, empty, table, toast} from '../../lib/ui.js';

export const rootID = 'usr-root';
export const nameHint = 'Up to 64 letters, digits and + = , . @ _ -';
const pageSize = 50;

// loadUsers resolves to a Map by ID. It has the root user first, and marks the users that are OIDC roles.
export async function loadUsers(signal) {
  const [{users}, {roles}] = await Promise.all([admin('GET', 'v1/users', {signal}), admin('GET', 'v1/roles', {signal})]);
  const roleIDs = new Set(roles.map(role => role.id));
  users.sort((a, b) => a.name.localeCompare(b.name));
  return new Map([{id: rootID, name: 'root'}, ...users].map(user => [user.id, {...user, role: roleIDs.has(user.id)}]));
}

export const loadGroups = async signal => (await admin('GET', 'v1/user-groups', {signal})).groups;
export const loadPolicies = async signal => (await admin('GET', 'v1/policies', {signal})).policies;

export const nameOf = (users, id) => users.get(id)?.name || id;

// userOptions includes the ID where it does not follow from the name, because names need not be unique.
export const userOptions = users => users.map(({id, name}) => [id, visible(id === `usr-${name}` ? name : `${name} (${id})`)]);
export const nameOptions = items => items.map(({name}) => [name, name]);

export const userHref = id => href('access', {tab: 'users', id});
export const groupHref = name => href('access', {tab: 'groups', name});
export const policyHref = name => href('access', {tab: 'policies', name});

const namedLink = (kind, name, target) => el('a.named', {href: target}, icon(kind), userText(name));
export const userLink = (users, id) => namedLink('user', nameOf(users, id), userHref(id));
export const groupLink = name => namedLink('group', name, groupHref(name));
export const policyLink = name => namedLink('shield', name, policyHref(name));

// badges shows the first few names of a list.
export const badges = (names, shown = 3) => names.length === 0 ? el('span.muted', 'None') : el('div.badges',
  names.slice(0, shown).map(name => badge(userText(name))), names.length > shown && el('span.muted', `+${number(names.length - shown)}`));

// detailHeader starts the page of one user, group or policy.
export const detailHeader = (tab, listName, name, actions) => el('header.page-header.detail',
  el('div', breadcrumbs([[listName, href('access', {tab})]]), el('h2', userText(name))), el('div.actions', actions));

// filteredList is a card with a table, a filter over words(item), and a button that shows more rows. Passing the same
// state object again keeps the filter after a reload.
export function filteredList({label, nouns, columns, items, words, actions, whenEmpty, state = {}}) {
  if (items.length === 0) return el('section.card', empty({...whenEmpty, actions}));
  const rows = el('div'), total = el('p.muted', {role: 'status'});
  const filter = searchBox(`Filter ${label.toLowerCase()}`, {value: state.filter, oninput() {
    Object.assign(state, {filter: filter.value, limit: pageSize});
    show();
  }});
  function showMore() {
    const first = state.limit;
    state.limit += 4 * pageSize;
    show();
    rows.querySelectorAll('tbody tr')[first].querySelector('a, button').focus();
  }
  function show() {
    const wanted = filter.value.trim().toLowerCase(), limit = state.limit ??= pageSize;
    const matching = items.filter(item => words(item).some(word => word?.toLowerCase().includes(wanted)));
    total.textContent = (wanted ? `${number(matching.length)} of ` : '') + count(items.length, ...nouns);
    fill(rows,
      matching.length ? table(label, columns, matching.slice(0, limit))
        : empty({icon: 'search', title: `No matching ${label.toLowerCase()}`}),
      matching.length > limit && el('div.more', button('Show more', showMore)));
  }
  show();
  return el('section.card.flush.access-list', el('div.toolbar', filter, total, actions), rows);
}

// confirmChange asks before it runs a change, and resolves to whether the change was made.
export async function confirmChange({title, submit = title, danger = true, change, done}, ...content) {
  const changed = await formDialog({title, submit, danger, onSubmit: change}, content);
  if (changed) toast(done);
  return changed;
}

// checklist offers names with checkboxes. Its chosen method returns the checked ones.
export function checklist(legend, names) {
  const boxes = names.map(value => input({type: 'checkbox', value}));
  const element = el('fieldset', el('legend', legend), el('div.checklist', boxes.map(box => choice(userText(box.value), box))));
  element.hidden = names.length === 0;
  element.chosen = () => boxes.filter(box => box.checked).map(box => box.value);
  return element;
}

const attachment = {
  add: 'Attach', remove: 'Detach', added: 'Policy attached', removed: 'Policy detached', paths: ['v1/policy/attach', 'v1/policy/detach'],
  effect: 'The policy’s Allow and Deny statements stop applying within a second.',
};
const membership = {
  add: 'Add', remove: 'Remove', added: 'Added to the group', removed: 'Removed from the group',
  paths: ['v1/user-group/add', 'v1/user-group/remove'],
  effect: 'The group’s policies stop applying to the user within a second.',
};

// linkCard lists the users, groups or policies that are linked to something, and adds and removes them. all has
// [id, name] for every candidate, and body(id) is the request that names one link. locksOut(id) reports
// whether removing it could take the signed-in user's own permissions.
const linkCard = kind => ({title, noun, addLabel = `${kind.add} ${noun}`, linked, all, link, body, locksOut, reload}) => {
  const names = new Map(all), present = new Set(linked), candidates = all.filter(([id]) => !present.has(id));
  const send = (path, id) => admin('POST', path, {body: body(id)});
  async function add() {
    const picked = select([['', `Choose a ${noun}…`], ...candidates], {required: true});
    const chooser = field(noun[0].toUpperCase() + noun.slice(1), picked);
    const change = () => send(kind.paths[0], picked.value);
    if (await confirmChange({title: addLabel, submit: kind.add, danger: false, change, done: kind.added}, chooser)) await reload();
  }
  async function remove(id) {
    const question = el('p', `${kind.remove} `, el('strong', userText(names.get(id) ?? id)), `? ${kind.effect}`);
    const warning = locksOut?.(id) && el('p', el('strong', 'This affects your own permissions. You may lose access to this page.'));
    const change = () => send(kind.paths[1], id);
    const options = {title: `${kind.remove} ${noun}`, submit: kind.remove, change, done: kind.removed};
    if (await confirmChange(options, question, warning)) await reload();
  }
  const row = id => el('li', link(id),
    button(kind.remove, () => remove(id), {kind: 'quiet.small', 'aria-label': `${kind.remove} ${names.get(id) ?? id}`}));
  return card({title, actions: button(addLabel, add, {kind: 'small', icon: 'plus', disabled: candidates.length === 0})},
    linked.length ? el('ul.links', linked.map(row)) : el('p.muted', 'None yet.'));
};

export const attachmentCard = linkCard(attachment);
export const membershipCard = linkCard(membership);
