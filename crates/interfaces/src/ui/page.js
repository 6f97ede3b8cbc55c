// Starts the page, which displays the cluster. It uses `/v2` like any other client.

import { listenToActions } from './action-dialog.js';
import { say } from './announcements.js';
import { stayConnected } from './connection.js';
import { drawDetail } from './details.js';
import { draw } from './draw.js';
import { byId, setText } from './elements.js';
import { headline, isOld } from './facts.js';
import { drawLink, drawTitle } from './header.js';
import { drawNotices } from './notices.js';
import { drawHour, drawMap, drawTiles, listenToMap } from './overview.js';
import { chosen, filterBy, look, readHash, showOnly, unchoose } from './selection.js';
import { drawSources } from './sources.js';
import { drawRows, drawTabs, rows } from './table.js';
import { drawTroubles } from './troubles.js';

function drawPage(now) {
  drawTitle(now);
  // The rest of a hidden page is drawn when it becomes visible.
  if (document.hidden) return;
  drawLink();
  setText(byId('headline'), headline(now));
  drawNotices(now);
  drawTiles(now);
  drawTroubles(now);
  drawHour();
  drawMap(now);
  drawSources();
  drawTabs(now);
  drawRows(now);
  drawDetail(now);
  say(headline(now));
}

function begin() {
  readHash();
  byId('filter').addEventListener('input', (typed) => filterBy(typed.target.value));
  listenToMap();
  listenToActions();
  byId('hour-events').addEventListener('click', () => showOnly('events', ''));
  byId('minutes').addEventListener(
    'click',
    ({ target }) => target.dataset.time && showOnly('events', `time:${target.dataset.time}`),
  );
  rows.table.addEventListener('keydown', (pressed) => rows.keys(pressed));
  rows.table.addEventListener('focusin', (entered) => {
    const line = rows.pool.find((line) => line.pick === entered.target);
    if (line) rows.active = line.key;
  });
  document.addEventListener('keydown', (pressed) => {
    if (document.querySelector('dialog[open]')) return;
    const inText = pressed.target.matches?.('input');
    if (pressed.key === '/' && !inText && !pressed.ctrlKey && !pressed.metaKey) {
      pressed.preventDefault();
      byId('filter').focus();
    } else if (pressed.key === 'Escape') {
      if (inText && look.filter) filterBy('');
      else if (chosen.kind) unchoose();
    }
  });
  byId('skip').addEventListener('click', (clicked) => {
    // Following the link would replace the selection in the address.
    clicked.preventDefault();
    byId('lists').focus();
  });
  let scrolled = false;
  const scroll = () => {
    if (scrolled) return;
    scrolled = true;
    requestAnimationFrame(() => {
      scrolled = false;
      if (rows.list && rows.items.length > 0) rows.draw(draw.now);
    });
  };
  // The head of the list sticks below the bar. Only the browser knows the height of the bar.
  const bar = document.querySelector('.bar');
  new ResizeObserver(() => byId('lists').style.setProperty('--bar', `${bar.offsetHeight}px`)).observe(bar);
  window.addEventListener('scroll', scroll, { passive: true });
  window.addEventListener('resize', scroll);
  window.addEventListener('hashchange', () => {
    readHash();
    draw.at('look');
  });
  draw.page = drawPage;
  draw.at('change');
  // No answer causes a drawing while the agent is silent or lost.
  setInterval(() => (isOld() ? draw.soon() : drawLink()), 1000);
  stayConnected();
}

begin();
