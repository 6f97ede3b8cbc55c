// Decides when the page is drawn.

import { facts } from './facts.js';
import { known } from './known.js';

/** Minimum time between two updates of the page. */
const DRAW_EVERY = 100;

export const first = { isDone: false };

export const draw = {
  timer: 0,
  last: 0,
  now: facts(),
  /** Draws every part of the page. `begin` sets it, so that this module imports none of them. */
  page: null,

  /** Draws the page soon, but not more often than every `DRAW_EVERY` milliseconds. */
  soon() {
    if (draw.timer) return;
    const wait = first.isDone ? Math.max(0, draw.last + DRAW_EVERY - performance.now()) : 0;
    draw.timer = setTimeout(() => {
      draw.timer = 0;
      draw.at('change');
    }, wait);
  },

  /** Draws the page now. The cause 'change' means new data, so that counts and services are computed again. */
  at(cause) {
    draw.last = performance.now();
    if (cause === 'change') draw.now = facts();
    draw.page(draw.now);
    if (!first.isDone && known.readAt !== null) {
      first.isDone = true;
      performance.mark('tidings-drawn');
      requestAnimationFrame(() => setTimeout(() => performance.mark('tidings-seen')));
    }
  },
};
