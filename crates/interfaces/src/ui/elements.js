// Makes and changes elements. Texts are always inserted as text, never as markup.

import { STATE_WORDS } from './states.js';
import { shown } from './text.js';

export const byId = (id) => document.getElementById(id);

export function el(tag, className, ...children) {
  const element = document.createElement(tag);
  if (className) element.className = className;
  element.append(...children.filter((child) => child !== null && child !== undefined && child !== ''));
  return element;
}

export function setText(element, text) {
  if (element.textContent !== text) element.textContent = text;
}

export function setClass(element, className) {
  if (element.className !== className) element.className = className;
}

export function setAttribute(element, name, value) {
  if (value === null) element.removeAttribute(name);
  else if (element.getAttribute(name) !== value) element.setAttribute(name, value);
}

export function dot(state) {
  const mark = el('i', `dot is-${STATE_WORDS.has(state) ? state : 'left'}`);
  mark.setAttribute('aria-hidden', 'true');
  return mark;
}

export function stateWord(state, text) {
  return el('span', `state word-${STATE_WORDS.has(state) ? state : 'left'}`, dot(state), shown(text ?? state));
}

export function reference(text, act) {
  const button = el('button', 'plain', text);
  button.type = 'button';
  button.addEventListener('click', act);
  return button;
}

/** Replaces the last child of an element, unless nothing has changed. So the reader's selection and focus stay. */
export function renew(place, body) {
  const old = place.lastChild;
  if (old.isEqualNode(body)) return;
  const focused = [...old.querySelectorAll('button')].indexOf(document.activeElement);
  place.replaceChild(body, old);
  if (focused >= 0) body.querySelectorAll('button')[focused]?.focus({ preventScroll: true });
}
