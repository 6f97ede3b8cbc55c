// What the user has selected: a list, a filter, an order, and one item for the details.

import { draw } from './draw.js';
import { byId } from './elements.js';
import { LISTS } from './lists.js';

export const look = { list: 'services', filter: '', sort: null, isBack: false };
export const chosen = { kind: null, key: null };

export function readHash() {
  const [name, query] = location.hash.slice(1).split('?');
  setList(Object.hasOwn(LISTS, name) ? name : 'services');
  const given = new URLSearchParams(query ?? '');
  setFilter(given.get('q') ?? '');
  const kind = ['member', 'service', 'instance', 'event'].find((kind) => given.has(kind));
  chosen.kind = kind ?? null;
  chosen.key = kind ? given.get(kind) : null;
}

function setList(name) {
  if (look.list !== name) Object.assign(look, { list: name, sort: null, isBack: false });
}

function setFilter(text) {
  look.filter = text;
  byId('filter').value = text;
}

/** Writes the selection to the address, and draws it. Back undoes a `pushState`. */
function publish(method) {
  const given = new URLSearchParams();
  if (look.filter) given.set('q', look.filter);
  if (chosen.kind) given.set(chosen.kind, chosen.key);
  const query = `${given}`;
  const hash = `#${look.list}${query ? `?${query}` : ''}`;
  if (location.hash !== hash) history[method](null, '', hash);
  draw.at('look');
}

export function show(name) {
  setList(name);
  publish('pushState');
}

export function filterBy(text) {
  setFilter(text);
  publish('replaceState');
}

/** Shows a list with a filter, and without the details, which cover it on a phone. */
export function showOnly(name, filter) {
  setList(name);
  setFilter(filter);
  unchoose();
  const { top } = byId('lists').getBoundingClientRect();
  if (top < 0 || top > window.innerHeight * 0.75) byId('lists').scrollIntoView();
}

export function sortBy(index) {
  if (look.sort === index) look.isBack = !look.isBack;
  else [look.sort, look.isBack] = [index, false];
  draw.at('look');
}

export function choose(kind, key) {
  [chosen.kind, chosen.key] = [kind, key];
  publish('pushState');
}

export function unchoose() {
  const hadFocus = byId('detail').contains(document.activeElement);
  [chosen.kind, chosen.key] = [null, null];
  publish('pushState');
  if (hadFocus) (byId('table').querySelector('.pick[tabindex="0"]') ?? byId('filter')).focus();
}
