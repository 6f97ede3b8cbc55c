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

/** What each button does. `renew` keeps a button in the page, but gives it the action of its successor. */
const actions = new WeakMap();

/** A button that calls `act` with itself. */
export function button(className, text, act) {
  const made = el('button', className, text);
  made.type = 'button';
  actions.set(made, act);
  made.addEventListener('click', () => actions.get(made)(made));
  return made;
}

export const reference = (text, act) => button('plain', text, act);

/**
 * Makes the children of an element equal to these, and changes only what differs. So the reader's selection and focus
 * stay, and so does a button between its press and its release.
 */
export function renew(place, ...children) {
  const wanted = children.filter(Boolean);
  while (place.childNodes.length > wanted.length) place.lastChild.remove();
  wanted.forEach((fresh, index) => {
    const old = place.childNodes[index];
    if (!old) place.append(fresh);
    else if (old.nodeName !== fresh.nodeName) old.replaceWith(fresh);
    else if (old.nodeType === Node.TEXT_NODE) renewText(old, fresh.data);
    else renewElement(old, fresh);
  });
}

function renewElement(old, fresh) {
  for (const name of new Set([...old.getAttributeNames(), ...fresh.getAttributeNames()])) {
    // The content security policy forbids setting the attribute, but not the property.
    if (name === 'style') old.style.cssText = fresh.style.cssText;
    else setAttribute(old, name, fresh.getAttribute(name));
  }
  if (actions.has(fresh)) actions.set(old, actions.get(fresh));
  renew(old, ...fresh.childNodes);
}

/** Keeps the common start of the old and the new text, because a selection ends where its text is replaced. */
function renewText(node, text) {
  if (node.data === text) return;
  let same = 0;
  while (same < text.length && node.data[same] === text[same]) same += 1;
  node.replaceData(same, node.length - same, text.slice(same));
}
