// What an operator can do to an instance, and the request for each of these actions.

import { ANSWER_MAX, ask } from './requests.js';
import { shown } from './text.js';

/**
 * @typedef {object} Instance The part of a listed instance that the actions need.
 * @property {string} memberId
 * @property {{id: string}} record The record as the agent sent it.
 * @property {string} status
 * @property {number} weight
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
  field: {
    label: 'Weight',
    // The agent knows the upper limit, and names it in its error.
    attributes: { type: 'number', min: '0', step: '1', required: '' },
    initial: (instance) => `${instance.weight}`,
    body: (text) => ({ weight: Number(text) }),
  },
};

/** @type {Action} */
const START_MAINTENANCE = {
  word: 'Start maintenance',
  effect: `The instance stays registered, but gets no calls until you end the maintenance. ${ENDS_AT_RESTART}`,
  method: 'PUT',
  route: '/maintenance',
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
 * @returns {Promise<string>} What the agent says it has done.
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
  return shown((await response.json()).done);
}
