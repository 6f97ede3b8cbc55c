// Announcements by screen readers: the headline, when it has changed, but not too often.

import { draw } from './draw.js';
import { byId, setText } from './elements.js';
import { headline } from './facts.js';
import { known } from './known.js';
import { link } from './requests.js';

/** Minimum time between two announcements by a screen reader. */
const SAY_EVERY = 10000;

const said = { last: '', at: -Infinity, timer: 0 };

export function say(sentence) {
  const now = `${link.word === 'lost' ? 'The agent is lost. ' : ''}${sentence}`;
  if (known.readAt === null || now === said.last || said.timer) return;
  const wait = Math.max(1000, said.at + SAY_EVERY - performance.now());
  said.timer = setTimeout(() => {
    said.timer = 0;
    const latest = `${link.word === 'lost' ? 'The agent is lost. ' : ''}${headline(draw.now)}`;
    if (latest === said.last) return;
    said.last = latest;
    said.at = performance.now();
    setText(byId('said'), latest);
  }, wait);
}
