// The callers' view: who has called a service, and what they find wrong.

import { el, reference } from './elements.js';
import { fullName } from './facts.js';
import { known, placeOf } from './known.js';
import { link } from './requests.js';
import { choose } from './selection.js';
import { count, number, shown, span } from './text.js';

/** Maximum number of instances in the details, and of callers for each. `tidings callers` shows more. */
const INSTANCES_MAX = 20;
const CALLERS_MAX = 10;
/** Maximum number of findings in the notice of a service. */
const FINDINGS_MAX = 2;

const placeOfRow = (row) => placeOf(row.member_id, row.instance);

/** The sentences of a notice about what only callers know: how their calls end, and keys without an owner. */
export function callersFindings(service) {
  const findings = [...new Set(service.instances.map((instance) => instance.finding).filter(Boolean))];
  const rest = findings.length - FINDINGS_MAX;
  return [
    ...findings.slice(0, FINDINGS_MAX).map(findingSentence),
    rest > 0 && `Callers have ${count(rest, 'more finding', 'more findings')}.`,
    service.unownedKeys && `It has keys without an owner: ${shown(service.unownedKeys)}.`,
  ].filter(Boolean);
}

export const findingSentence = (finding) => `Found by callers: ${finding.text}.`;

/**
 * The section of the details with an answer of `/v2/callers`.
 *
 * @param {object | undefined} answer Undefined while the agent asks the members.
 * @param {object} service The service, in one namespace and group.
 */
export function callersSection(answer, service) {
  const title = `Callers${answer?.window_ms ? ` in the last ${span(answer.window_ms)}` : ''}`;
  const parts = answer?.instances ? callersParts(answer, service) : [];
  const waiting = link.word === 'live' ? 'Asking the members…' : 'They cannot be asked without the agent.';
  const status = answer ? answer.missing && `The callers cannot be read: ${answer.missing}.` : waiting;
  return el('div', 'callers', el('h3', '', title), status && remark(status), ...parts);
}

/** The lookups at an agent that would find this service. One of 0.2.0 tells no scopes. */
function lookupsOf(agent, { scope }) {
  if (!agent.scopes?.length) return agent.lookups;
  const finds = (asked) => ['namespace', 'group'].every((word) => ['*', scope[word] ?? ''].includes(asked[word]));
  return agent.scopes.filter(finds).reduce((sum, asked) => sum + asked.lookups, 0);
}

const remark = (text) => el('p', 'sum quiet', text);

function callersParts(answer, service) {
  // An instance that has ended is not known.
  const isWanted = (instance) => !instance || instance.service === service.name;
  const called = answer.instances.filter((row) => isWanted(known.instances.get(placeOfRow(row))));
  const calls = Map.groupBy(answer.calls, placeOfRow);
  const rowsOf = (sum) => calls.get(placeOfRow(sum)) ?? [];
  const groups = called.slice(0, INSTANCES_MAX).map((sum) => callsOfInstance(sum, rowsOf(sum)));
  const readers = answer.agents.filter((agent) => lookupsOf(agent, service) + agent.watchers > 0);
  const agents = readers.slice(0, CALLERS_MAX).map((agent) => {
    return tableRow(shown(agent.member), number(lookupsOf(agent, service)), number(agent.watchers));
  });
  const isCut =
    called.length > INSTANCES_MAX ||
    readers.length > CALLERS_MAX ||
    called.some((sum) => sum.callers > CALLERS_MAX);
  return [
    groups.length > 0
      ? table(['Instance and its callers', 'Calls', 'Failed', 'Median'], ...groups)
      : remark('No program that embeds tidings reports a call.'),
    agents.length > 0 ? table(['Agent', 'Lookups', 'Watchers of the name'], el('tbody', '', ...agents)) : null,
    isCut || answer.is_summary ? remark('This is a summary, with the worst first.') : null,
    answer.lacks ? remark(`Incomplete: ${shown(answer.lacks)}.`) : null,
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
    const inWords = ([kind, n]) => `${number(n)} ${shown(kind).replace('_', ' ')}`;
    const kinds = Object.entries(row.failures ?? {}).map(inWords);
    const failures = kinds.length > 0 ? el('span', 'quiet', ` (${kinds.join(', ')})`) : null;
    const median = row.median_us === undefined ? '' : span(row.median_us / 1000);
    return tableRow(el('span', '', who, mark, failures), number(row.calls), failedShare(row), median);
  };
  const callers = rows.slice(0, CALLERS_MAX).map((row) => line(shown(row.caller), row.ejected && 'ejected', row));
  return el('tbody', 'called', line(title, sum.is_avoided && 'avoided', sum), ...callers);
}

function failedShare(row) {
  const percent = (100 * row.failed) / Math.max(1, row.calls);
  return percent > 0 && percent < 0.1 ? '<0.1 %' : `${percent.toFixed(1)} %`;
}

function table(titles, ...bodies) {
  const head = el('tr', '', ...titles.map((title) => Object.assign(el('th', '', title), { scope: 'col' })));
  return el('table', 'counts', el('thead', '', head), ...bodies);
}

function tableRow(name, ...values) {
  const cells = values.map((value) => el('td', '', value));
  return el('tr', '', Object.assign(el('th', '', name), { scope: 'row' }), ...cells);
}
