// Reads why a member or an instance is in its state, the values of a member, and the callers of a service.

import { draw } from './draw.js';
import { known } from './known.js';
import { CALLERS_EVERY, READ_EVERY, link, read, why } from './requests.js';
import { MINUTE } from './text.js';

/** The explanations on the page, by their path. */
const explanations = new Map();

/** The last explanation at a path; undefined before the first. It is read again when it is old, or `state` differs. */
function explanation(path, state, every = READ_EVERY) {
  const kept = explanations.get(path) ?? {};
  if (link.word === 'live' && (kept.state !== state || performance.now() - kept.askedAt > every)) {
    explanations.set(path, Object.assign(kept, { state, askedAt: performance.now() }));
    explanations.forEach((old, key) => kept.askedAt - old.askedAt > MINUTE && explanations.delete(key));
    read(path)
      .catch((error) => ({ ...kept.answer, missing: why(error) }))
      .then((answer) => {
        if (kept.state === state) kept.answer = answer;
        draw.soon();
      });
  }
  return kept.answer;
}

const pathOfMember = (id) => `/members/${encodeURIComponent(id)}`;

export const explanationOfMember = (member) => explanation(`${pathOfMember(member.id)}/explain`, member.word);

export const valuesOfMember = ({ id, word }) => explanation(`/values?member=${encodeURIComponent(id)}`, word)?.values;

export const callersOf = (service) => explanation(`/callers?service=${encodeURIComponent(service)}`, '', CALLERS_EVERY);

/** The agent cannot explain a saved instance, whose member it has not met. */
export const explanationOfInstance = ({ memberId, origin, record, state }) =>
  (origin || known.members.has(memberId) || undefined) &&
  explanation(`${pathOfMember(memberId)}/instances/${encodeURIComponent(record.id)}/explain`, state);
