// What an operator can do to an instance, and the request for each of these actions.

import { ANSWER_MAX, ask } from './requests.js';
import { shown } from './text.js';

/**
 * @typedef {object} Instance The part of a listed instance that the actions need.
 * @property {string} memberId
 * @property {{id: string}} record The record as the agent sent it.
 * @property {string} status
 * @property {number} weight
 * @property {boolean} isEntry Whether it is shared and has no lease. Its changes then outlive its member.
 */

/**
 * @typedef {object} Field The value that an action asks for.
 * @property {string} label
 * @property {Record<string, string>} attributes Those of its `<input>`.
 * @property {(instance: Instance) => string} initial
 * @property {(text: string) => object} body Makes the body of the request from the entered text.
 */

/**
 * @typedef {object} Action
 * @property {string} word The text of its buttons.
 * @property {string} effect What will happen, in a sentence or two.
 * @property {'PUT' | 'POST' | 'DELETE'} method
 * @property {string} route What follows the id of the instance in the path.
 * @property {Field} [field]
 * @property {string} [change] What it sets, if a restart of the owner can end that.
 * @property {(record: object) => boolean} [hasFailed] Whether the record after it shows that it had no effect.
 * @property {boolean} [isFinal] Whether the page cannot undo it.
 * @property {number} [answerMax] How long the agent may take, in milliseconds.
 */

/** The longest drain that a client can ask of an agent, in milliseconds. */
const DRAIN_MAX = 600000;

const ENDS_AT_RESTART =
  'This ends if the member that has the instance restarts without a data directory, as a program usually does.';

/** @type {Action} */
const WEIGHT = {
  word: 'Change weight',
  effect: `The instances of a service get calls in proportion to their weights. ${ENDS_AT_RESTART}`,
  method: 'PUT',
  route: '/weight',
  change: 'weight',
  field: {
    label: 'Weight',
    attributes: { type: 'number', min: '0', max: '65535', step: '1', required: '' },
    initial: (instance) => `${instance.weight}`,
    body: (text) => ({ weight: Number(text) }),
  },
};

/** @type {Action} */
const START_MAINTENANCE = {
  word: 'Start maintenance',
  effect: `The instance stays registered, but gets no calls during the maintenance. ${ENDS_AT_RESTART}`,
  method: 'PUT',
  route: '/maintenance',
  change: 'maintenance',
  field: {
    label: 'Reason (optional)',
    attributes: { type: 'text' },
    initial: () => '',
    body: (reason) => ({ reason }),
  },
};

/** @type {Action} */
const END_MAINTENANCE = {
  word: 'End maintenance',
  effect: 'The instance gets calls again if it is healthy. A maintenance of its machine does not end.',
  method: 'DELETE',
  route: '/maintenance',
  hasFailed: (record) => record.status.state === 'maintenance',
};

/** @type {Action} */
const DRAIN = {
  word: 'Drain',
  effect: 'The instance gets no new calls, and is deregistered once all members know this. The page cannot undo it.',
  method: 'POST',
  route: '/drain',
  isFinal: true,
  answerMax: DRAIN_MAX + ANSWER_MAX,
};

/** @type {Action} */
const DEREGISTER = {
  word: 'Deregister',
  effect: 'The instance is removed at once, without a drain. The page cannot undo it.',
  method: 'DELETE',
  route: '',
  isFinal: true,
};

/**
 * @param {Instance} instance
 * @returns {Action[]}
 */
export function actionsOf(instance) {
  return [WEIGHT, instance.status === 'maintenance' ? END_MAINTENANCE : START_MAINTENANCE, DRAIN, DEREGISTER];
}

/**
 * Whether a browser can name the instance in a path. It resolves `.` and `..` even if they are encoded, and
 * `/registrations/../drain` would drain the agent itself.
 *
 * @param {Instance} instance
 * @returns {boolean}
 */
export const hasPath = (instance) => !['.', '..'].includes(instance.record.id);

/**
 * Has the owner of the instance do the action. Throws `Refused` if the agent answers with an error.
 *
 * @param {Action} action
 * @param {Instance} instance
 * @param {{text: string, bearer: string}} entered The text of the action's field, and the token to send.
 * @returns {Promise<{text: string, isWarning: boolean}>} What the user must be told.
 */
export async function perform(action, instance, { text, bearer }) {
  // Several members can have an instance with this id, so the request always names the owner.
  const owner = new URLSearchParams({ member: instance.memberId });
  const response = await ask(`/registrations/${encodeURIComponent(instance.record.id)}${action.route}?${owner}`, {
    method: action.method,
    body: action.field?.body(text),
    bearer,
    signal: AbortSignal.timeout(action.answerMax ?? ANSWER_MAX),
  });
  const answer = await response.json();
  if (action.hasFailed?.(answer.record)) return { text: `Not done: ${shown(answer.done)}.`, isWarning: true };
  const why = action.change && !instance.isEntry && (await whyRestartForgets(answer.member_id, bearer));
  const warning = why ? ` The ${action.change} ends if ${shown(answer.member)} restarts: ${why}.` : '';
  return { text: `Done: ${shown(answer.done)}.${warning}`, isWarning: Boolean(why) };
}

/** Why a member forgets a change at a restart, in the words of the command line; null if it does not. */
async function whyRestartForgets(memberId, bearer) {
  const request = { bearer, signal: AbortSignal.timeout(ANSWER_MAX) };
  try {
    const { settings } = await (await ask(`/config?member=${encodeURIComponent(memberId)}`, request)).json();
    const directory = settings.find((setting) => setting.key === 'data_dir');
    if (!directory) return 'a program that embeds tidings keeps it only in memory';
    return directory.value ? null : 'it has no data directory; with --data-dir it keeps such a change';
  } catch {
    // The change is made, so a member that does not show its settings is no reason to fail.
    return null;
  }
}
