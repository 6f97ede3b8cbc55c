// What the user has selected: a list, a filter, an order, and one item for the details.

import { draw } from './draw.js';
import { byId } from './elements.js';
import { LISTS } from './lists.js';

export const look = { list: 'services', filter: '', sort: null, isBack: false };
export const chosen = { kind: null, key: null };

export function readHash() {
  const [name, query] = location.hash.slice(1).split('?');
  if (Object.hasOwn(LISTS, name)) look.list = name;
  const given = new URLSearchParams(query ?? '');
  look.filter = given.get('q') ?? '';
  const kind = ['member', 'service', 'instance', 'event'].find((kind) => given.has(kind));
  chosen.kind = kind ?? null;
  chosen.key = kind ? given.get(kind) : null;
}

function writeHash() {
  const given = new URLSearchParams();
  if (look.filter) given.set('q', look.filter);
  if (chosen.kind) given.set(chosen.kind, chosen.key);
  const query = `${given}`;
  const hash = `#${look.list}${query ? `?${query}` : ''}`;
  if (location.hash !== hash) history.replaceState(null, '', hash);
}

export function show(name) {
  look.list = name;
  look.sort = null;
  look.isBack = false;
  writeHash();
  draw.at('look');
}

export function filterBy(text) {
  look.filter = text;
  byId('filter').value = text;
  writeHash();
  draw.at('look');
}

/** Shows a list with a filter. */
export function showOnly(name, filter) {
  show(name);
  filterBy(filter);
  // On a phone, the list begins below the screen.
  if (byId('lists').getBoundingClientRect().top > window.innerHeight * 0.75) byId('lists').scrollIntoView();
}

export function sortBy(index) {
  if (look.sort === index) look.isBack = !look.isBack;
  else [look.sort, look.isBack] = [index, false];
  draw.at('look');
}

export function choose(kind, key) {
  [chosen.kind, chosen.key] = [kind, key];
  writeHash();
  draw.at('look');
}

export function unchoose() {
  const hadFocus = byId('detail').contains(document.activeElement);
  [chosen.kind, chosen.key] = [null, null];
  writeHash();
  draw.at('look');
  if (hadFocus) (byId('table').querySelector('.pick[tabindex="0"]') ?? byId('filter')).focus();
}
