// The buttons of the actions, and the dialog in which the user confirms one. Nothing else on the page writes.

import { actionsOf, hasPath, perform } from './actions.js';
import { button, byId, el, setAttribute, setClass, setText } from './elements.js';
import { label } from './facts.js';
import { addressOf, idOf } from './known.js';
import { Refused, keepToken, token, why } from './requests.js';
import { ignoreSecondPress } from './second-press.js';
import { NOT_A_TOKEN, isToken } from './token.js';

/** @typedef {import('./actions.js').Action} Action */
/** @typedef {import('./actions.js').Instance} Instance */
/** @typedef {{action: Action, instance: Instance, isSent: boolean}} Attempt */

/** How long the message about a successful action stays, in milliseconds. Warnings and errors stay. */
const DONE_SHOWN = 8000;

/** @type {Attempt | null} What the dialog was last opened for. */
let current = null;
let outcomeTimer = 0;
const startIgnoring = ignoreSecondPress(byId('act'));

/** @type {(attempt: Attempt) => boolean} The user may have closed the dialog while the agent was at work. */
const isInDialog = (attempt) => attempt === current && byId('act').open;

/**
 * @param {Instance} instance
 * @returns {HTMLElement} A button for each action, which opens the dialog.
 */
export function actionButtons(instance) {
  if (!hasPath(instance)) return el('p', 'sum quiet', 'A browser cannot name this id in a request. Use the commands.');
  const buttons = actionsOf(instance).map((action) => {
    const open = () => openDialog({ action, instance, isSent: false });
    const opener = button(action.isFinal ? 'action is-final' : 'action', action.word, open);
    opener.setAttribute('aria-haspopup', 'dialog');
    return opener;
  });
  return el('div', 'actions', ...buttons);
}

/** Connects the buttons of the dialog, and that of the message after it. */
export function listenToActions() {
  byId('act-form').addEventListener('submit', (submitted) => {
    submitted.preventDefault();
    if (!current.isSent) send(current);
  });
  byId('act-cancel').addEventListener('click', () => byId('act').close());
  byId('act').addEventListener('close', () => {
    // The event comes late, so the dialog may be open for the next action already.
    if (byId('act').open) return;
    byId('act-token').value = '';
    // The browser gives the focus back to the button, unless new data has replaced the button.
    if (!byId('detail').contains(document.activeElement)) byId('detail-title')?.focus();
  });
  byId('outcome-close').addEventListener('click', () => tellOutcome('', ''));
}

/** @param {Attempt} attempt */
function openDialog(attempt) {
  const { action, instance } = attempt;
  current = attempt;
  setText(byId('act-title'), `${action.word}: ${label(instance)}`);
  setText(byId('act-instance'), `${idOf(instance)} at ${addressOf(instance)}`);
  setText(byId('act-effect'), action.effect);
  setText(byId('act-wrong'), '');
  setClass(byId('act-send'), action.isFinal ? 'main is-final' : 'main');
  byId('act-field').replaceChildren(...(action.field ? fieldOf(attempt) : []), ...(action.isFinal ? [consent()] : []));
  byId('act-rights').hidden = true;
  byId('act-token').value = '';
  drawButtons(attempt);
  byId('act').showModal();
  startIgnoring();
  (byId('act-value') ?? byId('act-consent') ?? byId('act-send')).focus();
  byId('act-value')?.select();
}

/** A box that must be ticked first. So no repeated press, however slow, confirms what cannot be undone. */
function consent() {
  const box = Object.assign(el('input', ''), { id: 'act-consent', type: 'checkbox', required: true });
  return el('label', 'consent', box, 'Yes, remove this instance');
}

/**
 * @param {Attempt} attempt
 * @returns {HTMLElement[]}
 */
function fieldOf({ action, instance }) {
  const input = el('input', '');
  const attributes = { id: 'act-value', autocomplete: 'off', ...action.field.attributes };
  Object.entries(attributes).forEach(([name, value]) => input.setAttribute(name, value));
  input.value = action.field.initial(instance);
  const name = el('label', '', action.field.label);
  name.htmlFor = input.id;
  return [name, input];
}

/** @param {Attempt} attempt */
function drawButtons({ action, isSent }) {
  setText(byId('act-send'), isSent ? 'Waiting…' : action.word);
  // A button that is really disabled would lose the focus.
  setAttribute(byId('act-send'), 'aria-disabled', isSent ? 'true' : null);
  // A request that was sent cannot be taken back.
  setText(byId('act-cancel'), isSent ? 'Close' : 'Cancel');
}

/** @param {Attempt} attempt */
async function send(attempt) {
  const entered = byId('act-token').value.trim();
  if (entered && !isToken(entered)) {
    setText(byId('act-wrong'), NOT_A_TOKEN);
    return;
  }
  attempt.isSent = true;
  setText(byId('act-wrong'), '');
  drawButtons(attempt);
  try {
    const text = byId('act-value')?.value ?? '';
    const done = await perform(attempt.action, attempt.instance, { text, bearer: entered || token() });
    // Only a token that worked replaces the one with which the page reads.
    if (entered) keepToken(entered);
    succeed(attempt, done);
  } catch (error) {
    fail(attempt, error);
  }
}

/**
 * @param {Attempt} attempt
 * @param {{text: string, isWarning: boolean}} done
 */
function succeed(attempt, { text, isWarning }) {
  if (isInDialog(attempt)) {
    byId('act').close();
    // The buttons may be about to go with their instance.
    byId('detail-title')?.focus();
  }
  tellOutcome(isWarning ? 'is-warn' : 'is-note', text);
  if (!isWarning) outcomeTimer = setTimeout(() => tellOutcome('', ''), DONE_SHOWN);
}

/**
 * @param {Attempt} attempt
 * @param {Error} error
 */
function fail(attempt, error) {
  const isAnswered = error instanceof Refused;
  const text = isAnswered ? `The agent says: ${why(error)}.` : `The change may or may not be made: ${why(error)}.`;
  if (!isInDialog(attempt)) {
    tellOutcome('is-bad', `${attempt.action.word}: ${label(attempt.instance)}. ${text}`);
    return;
  }
  attempt.isSent = false;
  drawButtons(attempt);
  setText(byId('act-wrong'), text);
  // Another token does not help with the other refusals, such as that of an owner.
  if (isAnswered && ['unauthorized', 'forbidden'].includes(error.code)) {
    byId('act-rights').hidden = false;
    byId('act-token').focus();
    byId('act-token').select();
  }
}

/**
 * Shows a message at the edge of the screen. An empty text removes it.
 *
 * @param {string} grade The class of the notice.
 * @param {string} text
 */
function tellOutcome(grade, text) {
  clearTimeout(outcomeTimer);
  // The element stays in the page, because screen readers announce only changes within an existing one.
  setClass(byId('outcome'), text ? `outcome notice ${grade}` : 'unseen');
  setText(byId('outcome-text'), text);
  byId('outcome-close').hidden = !text;
}
