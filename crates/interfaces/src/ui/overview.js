// The cluster at a glance: the tiles with numbers, the last hour, and the members by zone.

import { byId, dot, el, setAttribute, setClass, setText } from './elements.js';
import { known } from './known.js';
import { choose, chosen, look, showOnly } from './selection.js';
import { STATES } from './states.js';
import { MINUTE, count, number, order, timeOf } from './text.js';

const TILES = [
  {
    name: 'reachable',
    word: 'reachable',
    state: 'reachable',
    list: 'members',
    filter: 'state:reachable',
    value: (now) => now.states.reachable,
  },
  {
    name: 'suspect',
    word: 'suspect',
    state: 'suspect',
    list: 'members',
    filter: 'state:suspect',
    value: (now) => now.states.suspect,
  },
  {
    name: 'unreachable',
    word: 'unreachable',
    state: 'unreachable',
    list: 'members',
    filter: 'state:unreachable',
    value: (now) => now.states.unreachable,
  },
  {
    name: 'down',
    word: 'members down',
    state: 'down',
    list: 'members',
    filter: 'state:down',
    value: (now) => now.states.down,
  },
  { name: 'services', word: 'services', list: 'services', filter: '', value: (now) => now.services.length },
  {
    name: 'out',
    word: 'instances out',
    list: 'instances',
    filter: 'state:out',
    value: (now) => now.instances.length - now.called,
  },
];

export function drawTiles(now) {
  const place = byId('tiles');
  if (place.children.length === 0) {
    for (const tile of TILES) {
      const button = el('button', 'tile', el('b', ''), el('span', '', tile.state ? dot(tile.state) : null, tile.word));
      button.type = 'button';
      button.addEventListener('click', () => {
        const isOn = look.list === tile.list && look.filter === tile.filter && tile.filter !== '';
        showOnly(tile.list, isOn ? '' : tile.filter);
      });
      place.append(el('li', '', button));
    }
  }
  TILES.forEach((tile, index) => {
    const button = place.children[index].firstChild;
    const value = tile.value(now);
    setText(button.firstChild, known.readAt === null ? '–' : number(value));
    setClass(button, `tile${value === 0 ? ' is-none' : ''}`);
    if (tile.filter) setAttribute(button, 'aria-pressed', `${look.list === tile.list && look.filter === tile.filter}`);
  });
}

/** Draws a cell for each minute of the last hour, by its gravest event. */
export function drawHour() {
  const place = byId('minutes');
  const first = Math.floor(Date.now() / MINUTE) - 59;
  const minutes = Array.from({ length: 60 }, () => []);
  known.events.forEach((event) => minutes[Math.floor(event.at / MINUTE) - first]?.push(event));
  minutes.forEach((events, index) => {
    const cell = place.children[index] ?? place.appendChild(el('i', ''));
    const gravest =
      ['critical', 'warning'].map((grade) => events.find((event) => event.grade === grade)).find(Boolean) ?? events[0];
    const isKnown = (first + index + 1) * MINUTE > known.completeSince;
    setClass(cell, gravest ? `has-events is-${gravest.grade}` : isKnown ? 'is-quiet' : '');
    cell.dataset.time = timeOf(new Date((first + index) * MINUTE)).slice(0, 5);
    cell.title = `${cell.dataset.time}: ${gravest?.text ?? (isKnown ? 'nothing happened' : 'not recorded')}`;
  });
  const recorded =
    known.completeSince > first * MINUTE && known.readAt !== null
      ? `, recorded since ${timeOf(new Date(known.completeSince))}`
      : '';
  setText(byId('hour-events'), `${count(minutes.flat().length, 'event', 'events')}${recorded}`);
}

/** The member that each dot stands for. Attributes on a thousand dots would take longer to set. */
const membersOfDots = new WeakMap();

/** Lets a dot name its member when the pointer is on it, and select it at a click. */
export function listenToMap() {
  byId('zones').addEventListener('pointermove', ({ target }) => {
    const member = membersOfDots.get(target);
    if (member) target.title = `${member.name}, ${member.word}`;
  });
  byId('zones').addEventListener('click', ({ target }) => {
    const member = membersOfDots.get(target);
    if (member) choose('member', member.id);
  });
}

export function drawMap(now) {
  const place = byId('zones');
  const size = known.members.size;
  byId('map').hidden = size === 0;
  setClass(byId('map'), `map${size > 400 ? ' is-crowd' : size > 80 ? ' is-many' : size < 50 ? ' is-few' : ''}`);
  const zones = [...now.zones.values()].sort((a, b) => (a.name === '') - (b.name === '') || order(a.name, b.name));
  while (place.children.length > zones.length) place.lastChild.remove();
  while (place.children.length < zones.length) {
    const name = el('th', '', el('b', ''), el('span', ''));
    name.scope = 'row';
    const dots = el('div', 'dots');
    // Hidden from screen readers, because the list below has the same members in words.
    dots.setAttribute('aria-hidden', 'true');
    place.append(el('tr', '', name, el('td', '', el('span', 'unseen'), dots)));
  }
  zones.forEach((zone, index) => {
    const row = place.children[index];
    setText(row.firstChild.firstChild, zone.name || '(no zone)');
    const away = zone.lost > 0 ? `, ${number(zone.lost)} away` : '';
    setText(row.firstChild.lastChild, `${count(zone.members.length, 'member', 'members')}${away}`);
    setClass(row.firstChild.lastChild, zone.lost > 0 ? 'bad' : '');
    const [words, dots] = row.lastChild.children;
    const states = STATES.map((state) => [state, zone.members.filter((member) => member.state === state).length]);
    setText(
      words,
      states
        .filter(([, many]) => many > 0)
        .map(([state, many]) => `${many} ${state}`)
        .join(', '),
    );
    while (dots.children.length > zone.members.length) dots.lastChild.remove();
    while (dots.children.length < zone.members.length) dots.append(el('i', 'dot'));
    let at = dots.firstChild;
    for (const member of zone.members) {
      const isChosen = chosen.kind === 'member' && chosen.key === member.id;
      setClass(at, `dot is-${member.word}${member.isSelf ? ' is-self' : ''}${isChosen ? ' is-chosen' : ''}`);
      membersOfDots.set(at, member);
      at = at.nextSibling;
    }
  });
}
