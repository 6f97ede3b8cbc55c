// The kinds of cells in the table of a list.

import { dot, el } from './elements.js';
import { STATE_WORDS } from './states.js';
import { number } from './text.js';

/** The number of characters at the end of a name that stay visible. Long names mostly differ there. */
const TAIL_CHARS = 12;

/** In two parts, such a name would be read in the wrong order. */
const RIGHT_TO_LEFT = /[\p{sc=Hebrew}\p{sc=Arabic}\p{sc=Syriac}\p{sc=Thaana}\p{sc=Nko}\p{sc=Adlam}]/u;
const GRAPHEMES = new Intl.Segmenter();

/** A name that loses its middle if it does not fit. */
export function name(text) {
  const chars = /^[ -~]*$/.test(text) ? [...text] : Array.from(GRAPHEMES.segment(text), (part) => part.segment);
  const isLong = chars.length > 2 * TAIL_CHARS && !RIGHT_TO_LEFT.test(text);
  const parts = isLong ? [chars.slice(0, -TAIL_CHARS), chars.slice(-TAIL_CHARS)] : [chars];
  const spans = parts.map((part) => el('span', '', part.join('')));
  return Object.assign(el('span', isLong ? 'name is-long' : 'name', ...spans), { title: text });
}

/** A text that loses its end if it does not fit. */
export const text = (value) => Object.assign(el('span', '', value), { title: value });

/** A sentence that loses the end of its subject before it loses what has happened. */
export function sentence(words) {
  const verb = Math.max(0, words.search(/ (is|was|has|gets) /));
  const parts = [words.slice(0, verb), words.slice(verb)].filter(Boolean).map((part) => el('span', '', part));
  return Object.assign(el('span', 'sentence', ...parts), { title: words });
}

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
