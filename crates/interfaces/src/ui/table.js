// The table of a list, and its tabs. It can be of any length, because only the rows near the screen exist.

import { draw } from './draw.js';
import { byId, el, reference, renew, setAttribute, setClass, setText } from './elements.js';
import { wanted } from './filter.js';
import { known } from './known.js';
import { LISTS } from './lists.js';
import { choose, chosen, look, show, sortBy } from './selection.js';
import { number } from './text.js';

/** Maximum number of rows in a list. Browsers cannot draw higher pages. */
const ROWS_MAX = 200000;
/** Number of rows drawn above and below the screen, so that scrolling shows no gap. */
const ROWS_AHEAD = 12;

export const rows = {
  table: byId('table'),
  /** The filtered and sorted items of the list. */
  items: [],
  list: null,
  /** The rows that exist, and the index of the first one's item. */
  pool: [],
  begin: 0,
  height: 34,
  /** Key of the row that the keyboard is at. */
  active: null,

  build(name) {
    const list = LISTS[name];
    this.list = list;
    this.pool = [];
    this.active = null;
    setClass(this.table, `rows of-${name}`);
    const classOf = (column) =>
      [column.width, column.near ? 'c-near' : '', column.far ? 'c-far' : '', column.isNumber ? 'is-number' : '']
        .filter(Boolean)
        .join(' ');
    const head = el('tr', '');
    list.columns.forEach((column, index) => {
      const cell = el('th', classOf(column));
      cell.scope = 'col';
      if (column.sort) {
        const button = el('button', '', column.title);
        button.type = 'button';
        button.addEventListener('click', () => sortBy(index));
        cell.append(button);
      } else {
        cell.append(column.title);
      }
      head.append(cell);
    });
    const space = () => {
      // Only one cell: more would reserve space for columns that are hidden on a small screen.
      const cell = el('td', '');
      const body = el('tbody', 'space', el('tr', '', cell));
      body.setAttribute('aria-hidden', 'true');
      return body;
    };
    this.head = el('thead', '', head);
    this.above = space();
    this.body = el('tbody', '');
    this.below = space();
    this.caption = el('caption', 'unseen', list.word);
    this.classes = list.columns.map((column) =>
      [classOf(column), column.isCode ? 'is-code' : ''].filter(Boolean).join(' '),
    );
    this.table.replaceChildren(this.caption, this.head, this.above, this.body, this.below);
  },

  /** Creates an empty row with a cell for each column. The second cell has the button that selects the item. */
  row() {
    const line = { key: null, pick: el('button', 'pick') };
    line.pick.type = 'button';
    line.pick.addEventListener('click', (clicked) => {
      this.active = line.key;
      choose(this.list.kind, line.key);
      // After a click by keyboard the focus moves to the details. `clicked.detail` is 0 then.
      if (clicked.detail === 0) byId('detail').querySelector('h2')?.focus();
    });
    const cells = this.classes.map((className, index) => {
      if (index !== 1 || this.list === LISTS.events) return el('td', className);
      return Object.assign(el('th', className), { scope: 'row' });
    });
    cells[1].append(line.pick);
    return Object.assign(line, { row: el('tr', '', ...cells), places: cells.with(1, line.pick) });
  },

  fill(line, item, index, now) {
    line.key = this.list.key(item);
    setAttribute(line.row, 'aria-rowindex', `${index + 2}`);
    setClass(line.row, chosen.kind === this.list.kind && chosen.key === line.key ? 'is-chosen' : '');
    line.pick.tabIndex = -1;
    if (line.item === item && line.now === now) return;
    Object.assign(line, { item, now });
    this.list.columns.forEach((column, at) => renew(line.places[at], ...[column.cell(item, now)].flat()));
  },

  /** Moves the rows that were scrolled out to the other end. The others keep their items, and need no new layout. */
  rotate(by) {
    if (Math.abs(by) >= this.pool.length) return;
    const moved = by > 0 ? this.pool.slice(0, by) : this.pool.slice(this.pool.length + by);
    this.body[by > 0 ? 'append' : 'prepend'](...moved.map((line) => line.row));
    this.pool = [...this.pool.slice(by), ...this.pool.slice(0, by)];
  },

  /** Draws the rows near the screen. */
  draw(now) {
    const hadFocus = this.body.contains(document.activeElement);
    const top = this.above.getBoundingClientRect().top;
    const n = this.items.length;
    const visible = Math.ceil(window.innerHeight / this.height);
    let begin = Math.floor(-top / this.height) - ROWS_AHEAD;
    begin = Math.max(0, Math.min(begin, n - visible));
    const lastOnScreen = Math.ceil((window.innerHeight - top) / this.height);
    const end = Math.min(n, Math.max(begin, lastOnScreen) + ROWS_AHEAD);
    this.rotate(begin - this.begin);
    while (this.pool.length < end - begin) {
      const line = this.row();
      this.pool.push(line);
      this.body.append(line.row);
    }
    while (this.pool.length > end - begin) this.pool.pop().row.remove();
    for (let at = begin; at < end; at += 1) this.fill(this.pool[at - begin], this.items[at], at, now);
    this.begin = begin;
    this.above.firstChild.firstChild.style.height = `${begin * this.height}px`;
    this.below.firstChild.firstChild.style.height = `${(n - end) * this.height}px`;
    setAttribute(this.table, 'aria-rowcount', `${n + 1}`);
    const at = this.pool.find((line) => line.key === this.active) ?? this.pool[0];
    if (at) {
      at.pick.tabIndex = 0;
      // The element may display another item now. The focus stays with the item, not with the element.
      if (hadFocus && document.activeElement !== at.pick && at.key === this.active)
        at.pick.focus({ preventScroll: true });
    }
    const measured = this.pool[0]?.row.getBoundingClientRect().height;
    if (measured && Math.abs(measured - this.height) > 0.5) {
      this.height = measured;
      draw.soon();
    }
  },

  move(to, now) {
    if (this.items.length === 0) return;
    const index = Math.max(0, Math.min(this.items.length - 1, to));
    this.active = this.list.key(this.items[index]);
    const head = this.head.getBoundingClientRect();
    const covered = head.height + byId('lists').querySelector('.bar').getBoundingClientRect().height;
    const at = this.above.getBoundingClientRect().top + index * this.height;
    if (at < covered) window.scrollBy({ top: at - covered, behavior: 'instant' });
    else if (at + this.height > window.innerHeight) {
      window.scrollBy({ top: at + this.height - window.innerHeight, behavior: 'instant' });
    }
    this.draw(now);
    this.pool.find((line) => line.key === this.active)?.pick?.focus({ preventScroll: true });
  },

  keys(pressed) {
    if (pressed.ctrlKey || pressed.metaKey || pressed.altKey) return;
    const here = this.items.findIndex((item) => this.list.key(item) === this.active);
    const page = Math.max(1, Math.floor(window.innerHeight / this.height) - 4);
    const to = {
      ArrowDown: here + 1,
      ArrowUp: here - 1,
      PageDown: here + page,
      PageUp: here - page,
      Home: 0,
      End: this.items.length - 1,
    }[pressed.key];
    if (to === undefined || !this.body.contains(pressed.target)) return;
    pressed.preventDefault();
    this.move(to, draw.now);
  },
};

export function drawTabs(now) {
  const place = byId('tabs');
  if (place.children.length === 0) {
    for (const [name, list] of Object.entries(LISTS)) {
      const tab = el('button', '', list.word, el('span', ''));
      tab.type = 'button';
      tab.id = `tab-${name}`;
      tab.setAttribute('role', 'tab');
      tab.setAttribute('aria-controls', 'panel');
      tab.addEventListener('click', () => show(name));
      place.append(tab);
    }
    place.addEventListener('keydown', (pressed) => {
      const tabs = [...place.children];
      const here = tabs.indexOf(document.activeElement);
      const to = { ArrowRight: here + 1, ArrowLeft: here - 1 + tabs.length, Home: 0, End: tabs.length - 1 }[
        pressed.key
      ];
      if (here < 0 || to === undefined) return;
      pressed.preventDefault();
      const tab = tabs[to % tabs.length];
      tab.focus();
      tab.click();
    });
  }
  const sizes = {
    members: known.members.size,
    services: now.services.length,
    instances: now.instances.length,
    events: known.events.length,
  };
  for (const tab of place.children) {
    const name = tab.id.slice(4);
    setAttribute(tab, 'aria-selected', `${name === look.list}`);
    tab.tabIndex = name === look.list ? 0 : -1;
    setText(tab.lastChild, known.readAt === null ? '' : ` ${number(sizes[name])}`);
  }
  setAttribute(byId('panel'), 'aria-labelledby', `tab-${look.list}`);
}

export function drawRows(now) {
  const list = LISTS[look.list];
  if (rows.list !== list) rows.build(look.list);
  const all = list.rows(now);
  const items = matching(list, now);
  if (look.list !== 'events') {
    const column = look.sort === null ? list.columns[0] : list.columns[look.sort];
    const back = look.isBack ? -1 : 1;
    const byName = list.columns[1].sort;
    items.sort((a, b) => back * column.sort(a, b, now) || byName(a, b) || (list.key(a) < list.key(b) ? -1 : 1));
  }
  const cut = items.length > ROWS_MAX;
  rows.items = cut ? items.slice(0, ROWS_MAX) : items;
  [...rows.head.firstChild.children].forEach((cell, index) => {
    const isSorted = look.list !== 'events' && index === (look.sort ?? 0);
    setAttribute(cell, 'aria-sort', isSorted ? (look.isBack ? 'descending' : 'ascending') : null);
  });
  const found = look.filter ? `${number(items.length)} of ${number(all.length)}` : '';
  setText(byId('found'), cut ? `${found || number(items.length)}, the first ${number(ROWS_MAX)} shown` : found);
  const empty = byId('empty');
  empty.hidden = items.length > 0;
  rows.table.hidden = items.length === 0;
  if (items.length > 0) rows.draw(now);
  else renew(empty, el('span', '', whyEmpty(list, all)), ...otherMatches(now));
}

function whyEmpty(list, all) {
  if (known.readAt === null) return 'Waiting for the agent.';
  return all.length > 0 ? 'Nothing in this list matches the filter.' : list.nothing;
}

function matching(list, now) {
  const isWanted = wanted(look.filter);
  return list.rows(now).filter((item) => !look.filter || isWanted(list.fields(item)));
}

/** A link to each list in which the filter finds something. */
function otherMatches(now) {
  if (!look.filter) return [];
  return Object.entries(LISTS).flatMap(([name, list]) => {
    const found = matching(list, now).length;
    return found > 0 ? [reference(`${number(found)} in ${list.word}`, () => show(name))] : [];
  });
}
