// The kinds of cells in the table of a list.

import { dot, el } from './elements.js';
import { STATE_WORDS } from './states.js';
import { number } from './text.js';

/** The number of characters at the end of a name that stay visible. Long names mostly differ there. */
const TAIL_CHARS = 12;

/** A name that loses its middle if it does not fit. */
export function name(text) {
  const chars = [...text];
  const isLong = chars.length > 2 * TAIL_CHARS;
  const parts = isLong ? [chars.slice(0, -TAIL_CHARS), chars.slice(-TAIL_CHARS)] : [chars];
  const spans = parts.map((part) => el('span', '', part.join('')));
  return Object.assign(el('span', isLong ? 'name is-long' : 'name', ...spans), { title: text });
}

/** A text that loses its end if it does not fit. */
export const text = (value) => Object.assign(el('span', '', value), { title: value });

/** A word with the colour and the shape of a state. */
export function state(grade, word = grade) {
  return el('span', `state word-${STATE_WORDS.has(grade) ? grade : 'left'}`, dot(grade), text(word));
}

export function meter(part, all) {
  const bar = el('i', '');
  bar.setAttribute('aria-hidden', 'true');
  bar.style.setProperty('--part', `${part / (all || 1)}`);
  const grade = part === 0 ? ' is-none' : part < all ? ' is-some' : '';
  return el('span', `meter${grade}`, bar, el('b', '', `${number(part)} of ${number(all)}`));
}
