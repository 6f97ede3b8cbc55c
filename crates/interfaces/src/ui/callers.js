// The callers' view: who has called a service, and the instances that their callers avoid.

import { el, reference } from './elements.js';
import { fullName } from './facts.js';
import { known, placeOf } from './known.js';
import { choose } from './selection.js';
import { count, list, number, shown, span } from './text.js';

/** Maximum number of instances in the details, and of callers for each. `tidings callers` shows more. */
const INSTANCES_MAX = 20;
const CALLERS_MAX = 10;
/** Maximum number of avoided instances in the notice of a service. */
const AVOIDED_MAX = 2;

const placeOfRow = (row) => placeOf(row.member_id, row.instance);

/** The sentences of a notice about what only callers know: avoided instances, and keys without an owner. */
export function callersFindings(service) {
  const avoided = service.instances.filter((instance) => instance.avoidance);
  const rest = avoided.length - AVOIDED_MAX;
  return [
    ...avoided.slice(0, AVOIDED_MAX).map(avoidance),
    rest > 0 && `Callers avoid ${count(rest, 'more instance', 'more instances')}.`,
    service.unownedKeys && `It has keys without an owner: ${shown(service.unownedKeys)}.`,
  ].filter(Boolean);
}

/** Says who avoids an instance. */
export function avoidance(instance) {
  const { ejected_at: names, ejected_by: ejecting, callers, calls, failed } = instance.avoidance;
  const who = `${names.map(shown).join(', ')}${ejecting > names.length ? ' and others' : ''}`;
  const share = `${number(ejecting)} of ${count(callers, 'caller', 'callers')}`;
  const failures = `${number(failed)} of ${number(calls)} recent calls have failed`;
  return `${fullName(instance)} is listed as healthy, but is ejected by ${who} (${share}); ${failures}.`;
}

/**
 * The section of the details with an answer of `/v2/callers`.
 *
 * @param {object | undefined} answer Undefined while the agent asks the members.
 * @param {(instance: object | undefined) => boolean} isWanted Selects the instances. One that has ended is undefined.
 */
export function callersSection(answer, isWanted) {
  const title = `Callers${answer?.window_ms ? ` in the last ${span(answer.window_ms)}` : ''}`;
  const parts = answer?.instances ? callersParts(answer, isWanted) : [];
  const status = answer ? answer.missing && `The callers cannot be read: ${answer.missing}.` : 'Asking the members…';
  return el('div', 'callers', el('h3', '', title), status && remark(status), ...parts);
}

const remark = (text) => el('p', 'sum quiet', text);

function callersParts(answer, isWanted) {
  const called = answer.instances.filter((row) => isWanted(known.instances.get(placeOfRow(row))));
  const calls = Map.groupBy(answer.calls, placeOfRow);
  const rowsOf = (sum) => calls.get(placeOfRow(sum)) ?? [];
  const groups = called.slice(0, INSTANCES_MAX).map((sum) => callsOfInstance(sum, rowsOf(sum)));
  const agents = answer.agents.slice(0, CALLERS_MAX).map((agent) => {
    return tableRow(shown(agent.member), number(agent.lookups), number(agent.watchers));
  });
  const isCut =
    called.length > INSTANCES_MAX ||
    answer.agents.length > CALLERS_MAX ||
    called.some((sum) => sum.callers > CALLERS_MAX);
  return [
    groups.length > 0
      ? table(['Instance and its callers', 'Calls', 'Failed'], ...groups)
      : remark('No program that embeds tidings reports a call.'),
    agents.length > 0 ? table(['Agent', 'Lookups', 'Watchers'], el('tbody', '', ...agents)) : null,
    isCut || answer.is_summary ? remark('This is a summary, with the worst first.') : null,
    answer.not_replied_count > 0 ? remark(notReplied(answer)) : null,
  ];
}

/** The calls of all callers to an instance, and below them those of each caller. */
function callsOfInstance(sum, rows) {
  const instance = known.instances.get(placeOfRow(sum));
  const title = instance
    ? reference(fullName(instance), () => choose('instance', instance.key))
    : `${shown(sum.instance)} on ${shown(sum.member)}`;
  const line = (who, verdict, row) => {
    const mark = verdict ? el('b', 'word-critical', ` ${verdict}`) : null;
    return tableRow(el('span', '', who, mark), number(row.calls), failedShare(row));
  };
  const callers = rows.slice(0, CALLERS_MAX).map((row) => line(shown(row.caller), row.ejected && 'ejected', row));
  return el('tbody', 'called', line(title, sum.is_avoided && 'avoided', sum), ...callers);
}

function failedShare(row) {
  const percent = (100 * row.failed) / Math.max(1, row.calls);
  return percent > 0 && percent < 0.1 ? '<0.1 %' : `${percent.toFixed(1)} %`;
}

function notReplied({ not_replied: members, not_replied_count: all }) {
  const byReason = [...Map.groupBy(members, (one) => shown(one.reason))];
  const named = byReason.map(([reason, some]) => `${list(some.map((one) => shown(one.member)))} (${reason})`);
  return `${count(all, 'member', 'members')} did not reply: ${list(named)}.`;
}

function table(titles, ...bodies) {
  const head = el('tr', '', ...titles.map((title) => Object.assign(el('th', '', title), { scope: 'col' })));
  return el('table', 'counts', el('thead', '', head), ...bodies);
}

function tableRow(name, ...values) {
  const cells = values.map((value) => el('td', '', value));
  return el('tr', '', Object.assign(el('th', '', name), { scope: 'row' }), ...cells);
}
