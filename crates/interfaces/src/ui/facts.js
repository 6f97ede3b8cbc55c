// What follows from members and instances: counts, services, zones, and the headline.

import { idOf, known } from './known.js';
import { isSilent, link } from './requests.js';
import { STATES } from './states.js';
import { count, list, number, order, shown, span } from './text.js';

const NAMES_CHARS_MAX = 60;

/** The names of some services, or their number if the names are long. */
export function serviceNames(names) {
  const named = list(names.toSorted(order));
  return named.length > NAMES_CHARS_MAX ? count(names.length, 'service', 'services') : named;
}

export function facts() {
  const instances = withFindings([...known.instances.values()]);
  const ofMember = Map.groupBy(instances, (instance) => instance.memberId);
  const called = instances.filter((instance) => instance.getsCalls).length;
  return { ...memberFacts(), services: servicesOf(instances), instances, called, ofMember };
}

/** The verdict of the callers is older than the view, so it counts only while the instance is healthy. */
function withFindings(instances) {
  const gravestLast = known.findings.toReversed();
  const byPlace = new Map(gravestLast.flatMap((finding) => finding.places.map((place) => [place, finding])));
  return instances.map((instance) => {
    const finding = !instance.out && byPlace.get(instance.key);
    if (!finding) return instance;
    const isAvoided = finding.is_grave && finding.subject === 'instance';
    return { ...instance, finding, isAvoided, state: isAvoided ? 'avoided' : instance.state };
  });
}

function memberFacts() {
  const states = Object.fromEntries(STATES.map((state) => [state, 0]));
  const zones = new Map();
  // Sorted once: the zones keep this order, and the list of members is quick to sort from it.
  const members = [...known.members.values()].sort((a, b) => order(a.name, b.name));
  const taken = new Set(members.filter((member) => member.state === 'reachable').map((member) => member.name));
  for (const member of members) {
    member.isReplaced = member.state !== 'reachable' && taken.has(member.name);
    states[member.state] += 1;
    const zone = zones.get(member.zone) ?? { name: member.zone, members: [], lost: 0 };
    zone.members.push(member);
    zone.lost += member.state === 'reachable' ? 0 : 1;
    zones.set(member.zone, zone);
  }
  return { states, members, zones };
}

/** The services of these instances, and those that the agent reports as gone. */
function servicesOf(instances) {
  const byName = Map.groupBy(instances, (instance) => instance.service);
  for (const [name, outage] of known.outages) {
    if (outage.instances === 0 && !byName.has(name)) byName.set(name, []);
  }
  return [...byName].map(([name, mine]) => serviceFacts(name, mine));
}

function serviceFacts(name, instances) {
  const scope = instances[0]?.record ?? known.outages.get(name);
  const bareName = scope.service;
  const unownedKeys = known.unownedKeys.get(bareName);
  return {
    key: name,
    name,
    /** The name without namespace and group, as commands and routes take it. */
    bareName,
    /** It has the namespace and the group. */
    scope,
    instances,
    unownedKeys,
    word: serviceWord(instances, unownedKeys),
    all: instances.length,
    called: instances.filter((instance) => instance.getsCalls).length,
    kept: instances.filter((instance) => instance.isKept).length,
    tags: new Set(instances.flatMap((instance) => instance.tags)),
    versions: new Set(instances.map((instance) => instance.version).filter(Boolean)),
  };
}

function serviceWord(instances, unownedKeys) {
  if (instances.length === 0) return 'gone';
  if (!instances.some((instance) => instance.getsCalls && !instance.out)) return 'down';
  return unownedKeys || instances.some((instance) => instance.out || instance.finding) ? 'degraded' : 'up';
}

/** The states of a service, the worst first, each with the state whose colour and shape it gets. */
export const SERVICE_GRADES = { down: 'critical', gone: 'down', degraded: 'warning', up: 'passing' };

export const serviceRank = (service) => Object.keys(SERVICE_GRADES).indexOf(service.word);

/** Whether the displayed data may be outdated. */
export const isOld = () =>
  known.readAt !== null && (link.word !== 'live' || isSilent() || known.isStale || known.stopped !== null);

const are = (n) => (isOld() ? ['was', 'were'] : ['is', 'are'])[n === 1 ? 0 : 1];

/** The state of the cluster in a few short sentences. */
export function headline(now) {
  const all = known.members.size;
  if (known.readAt === null) {
    return (
      { connecting: 'Asking the agent', token: 'Waiting for a token', lost: 'The agent cannot be reached' }[
        link.word
      ] ?? ''
    );
  }
  const reachable = now.states.reachable;
  const share = reachable === all && all > 1 ? 'All' : `${number(reachable)} of`;
  const members = `${share} ${count(all, 'member', 'members')} ${are(reachable)} reachable`;
  const away = now.members.filter((member) => member.word === 'restarting').map((member) => member.name);
  const restarting = away.length > 0 ? `; ${list(away)} ${are(away.length)} restarting` : '';
  const split = reachable < all && !isOld() && !known.agent?.partition ? ', and no partition is suspected' : '';
  const stale = known.sources.filter((source) => source.state === 'stale').map((source) => source.name);
  const imports = stale.length > 0 ? ` Imports from ${list(stale)} ${are(2)} stale.` : '';
  const moved = [...known.outages]
    .filter(([, outage]) => outage.failover)
    .map(([name, outage]) => `${name} to ${shown(outage.failover)}`);
  const failover = moved.length > 0 ? ` Failover: ${list(moved)}.` : '';
  const services = `${isOld() ? 'When last known: ' : ''}${aboutServices(now.services)}`;
  return `${services}.${failover} ${members}${split}${restarting}.${imports}`;
}

function aboutServices(services) {
  const about = (word) => {
    const names = services.filter((service) => service.word === word).map((service) => service.name);
    return names.length > 0 && `${serviceNames(names)} ${are(names.length)} ${word}`;
  };
  const troubles = ['down', 'degraded', 'gone'].map(about).filter(Boolean);
  if (troubles.length > 0) return troubles.join('; ');
  if (services.length === 0) return `No service ${are(1)} registered`;
  return services.length === 1 ? about('up') : `All ${number(services.length)} services ${are(2)} up`;
}

/** Time since a member was last heard from, as last read. Without a connection, the time since then is added. */
export function age(member) {
  if (member.isSelf) return 'self';
  if (member.heard === null) return 'never';
  const since = link.word === 'live' ? 0 : performance.now() - known.readAt;
  return span(member.heard + since);
}

export const label = (instance) => `${instance.service} on ${instance.memberName}`;

export const hasDefaultId = ({ record, memberName }) => record.id.startsWith(`${record.service}@${memberName}:`);

/** Tells an instance from all others, without saying a name twice. */
export function fullName(instance) {
  if (hasDefaultId(instance)) return idOf(instance);
  return idOf(instance) === instance.service ? label(instance) : `${idOf(instance)} of ${label(instance)}`;
}

/** Whether an instance gets calls: `cell` as `tidings get` says it, and `words` as `tidings explain` does. */
export function callsOf({ isOffered, getsCalls, isKept }) {
  if (getsCalls && isKept) return { cell: 'yes, kept', words: 'gets calls: it is kept, and no instance is healthy' };
  if (getsCalls) return { cell: 'yes', words: 'gets calls' };
  if (isOffered) return { cell: 'no, weight 0', words: 'gets no calls, because its weight is 0' };
  if (!isKept) return { cell: 'no', words: 'gets no calls' };
  return { cell: 'no, in reserve', words: 'gets no calls while another instance is healthy; it is kept in reserve' };
}

export function calledShare({ called, all }) {
  if (all === 0) return 'no instance is left';
  const verb = called === 1 || all === 1 ? 'gets' : 'get';
  return `${number(called)} of ${count(all, 'instance', 'instances')} ${verb} calls`;
}

export const instanceWord = (instance) => instance.out ?? (instance.isAvoided ? 'avoided' : instance.status);
