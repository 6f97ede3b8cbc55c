// What follows from members and instances: counts, services, zones, and the headline.

import { known } from './known.js';
import { link } from './requests.js';
import { SERVING, STATES, STATE_WORDS } from './states.js';
import { count, list, number, order, shown, span } from './text.js';

/** Why an instance is not healthy: `unhealthy_reason` of `/v2`, but without `member_`. Null if it is healthy. */
function whyOut(instance, member) {
  if (member.state !== 'reachable') return member.state;
  if (!instance.isPresent) return 'down';
  return SERVING.includes(instance.status) ? null : instance.status;
}

/** The member that an import is shown with. It is not among the members, and only its source judges it. */
const standIn = (origin) => ({ name: `${shown(origin.node)} (${shown(origin.source)})`, zone: '', state: 'reachable' });

function memberOf({ origin, holder, memberId }) {
  if (origin) return standIn(origin);
  const member = known.members.get(memberId);
  return holder?.state === 'reachable' ? { ...member, ...holder } : member;
}

export function facts() {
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
  const services = new Map();
  const instances = [];
  let called = 0;
  for (const instance of known.instances.values()) {
    const member = memberOf(instance);
    // Instances can arrive before their member. They are displayed once it is known.
    if (!member) continue;
    const out = whyOut(instance, member);
    const isKept = instance.isKept && out !== null;
    const state = out === null ? instance.status : isKept ? 'kept' : STATE_WORDS.has(out) ? out : 'critical';
    const getsCalls = (out === null || instance.isLastResort) && instance.weight > 0;
    const row = { ...instance, member, out, isKept, getsCalls, state };
    instances.push(row);
    called += getsCalls ? 1 : 0;
    const service = services.get(row.service) ?? {
      key: row.service,
      name: row.service,
      all: 0,
      healthy: 0,
      called: 0,
      kept: 0,
      out: [],
      tags: new Set(),
      versions: new Set(),
    };
    service.all += 1;
    if (out !== null) service.out.push(row);
    service.healthy += out === null ? 1 : 0;
    service.called += getsCalls ? 1 : 0;
    service.kept += isKept ? 1 : 0;
    row.tags.forEach((tag) => service.tags.add(tag));
    if (row.version) service.versions.add(row.version);
    services.set(row.service, service);
  }
  const ofMember = new Map();
  for (const row of instances) {
    const of = ofMember.get(row.memberId) ?? { all: 0, healthy: 0 };
    of.all += 1;
    of.healthy += row.out === null ? 1 : 0;
    ofMember.set(row.memberId, of);
  }
  return { states, members, zones, services: [...services.values()], instances, called, ofMember };
}

/** Whether the displayed data may be outdated. */
export const isOld = () => known.readAt !== null && (link.word !== 'live' || known.isStale || known.stopped !== null);

/** The state of the cluster in one sentence. */
export function headline(now) {
  const all = known.members.size;
  if (known.readAt === null) {
    return (
      { connecting: 'Asking the agent', token: 'Waiting for a token', lost: 'The agent cannot be reached' }[
        link.word
      ] ?? ''
    );
  }
  const are = (n) => (isOld() ? ['was', 'were'] : ['is', 'are'])[n === 1 ? 0 : 1];
  const named = (word) => {
    const names = now.services
      .filter((service) => serviceWord(service) === word)
      .map((service) => service.name)
      .sort(order);
    return names.length > 0 && `${list(names)} ${are(names.length)} ${word}`;
  };
  const total = now.services.length;
  const gone = troubles(now)
    .filter((service) => service.all === 0)
    .map((service) => service.name);
  const services =
    [named('down'), named('degraded'), gone.length > 0 && `${list(gone)} ${are(gone.length)} gone`]
      .filter(Boolean)
      .join('; ') ||
    (total === 0
      ? `No service ${are(1)} registered`
      : total === 1
        ? named('up')
        : `All ${number(total)} services ${are(total)} up`);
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
  return `${isOld() ? 'When last known: ' : ''}${services}.${failover} ${members}${split}${restarting}.${imports}`;
}

export const serviceWord = (service) =>
  service.healthy === 0 ? 'down' : service.healthy < service.all ? 'degraded' : 'up';

export const SERVICE_GRADES = { down: 'critical', degraded: 'warning', up: 'passing' };

/** The services that are down or degraded, and those that the agent reports as gone. */
export function troubles(now) {
  const lastOfService = new Map(
    known.events
      .filter((event) => event.kind.startsWith('service_'))
      .reverse()
      .map((event) => [event.service, event]),
  );
  const listed = new Set(now.services.map((service) => service.name));
  const gone = [...known.outages.keys()]
    .filter((name) => !listed.has(name))
    .map((name) => ({ name, all: 0, healthy: 0, out: [] }));
  const all = [...now.services.filter((service) => service.out.length > 0), ...gone].map((service) => {
    const last = lastOfService.get(service.name);
    return { ...service, lost: last?.kind === 'service_lost' ? last : null };
  });
  return all.sort(
    (a, b) =>
      (a.healthy > 0) - (b.healthy > 0) ||
      (a.all === 0) - (b.all === 0) ||
      (b.lost?.at ?? 0) - (a.lost?.at ?? 0) ||
      order(a.name, b.name),
  );
}

/** Time since a member was last heard from, as last read. Without a connection, the time since then is added. */
export function age(member) {
  if (member.isSelf) return 'self';
  if (member.heard === null) return 'never';
  const since = link.word === 'live' ? 0 : performance.now() - known.readAt;
  return span(member.heard + since);
}

export const label = (instance) => `${instance.service} on ${instance.member.name}`;

/** Whether an instance gets calls, in the words of `tidings explain`. */
export function callWords({ getsCalls, isKept, isLastResort, out, weight }) {
  if ((out === null || isLastResort) && weight === 0) return 'gets no calls, because its weight is 0';
  if (getsCalls) return isKept ? 'gets calls: it is kept, and no instance is healthy' : 'gets calls';
  return isKept ? 'gets no calls while another instance is healthy; it is kept in reserve' : 'gets no calls';
}

export const calledShare = ({ called, all }) =>
  `${number(called)} of ${count(all, 'instance', 'instances')} ${called === 1 ? 'gets' : 'get'} calls`;

export function instanceWord(instance) {
  if (instance.isKept) return instance.getsCalls ? 'kept, gets calls' : 'kept in reserve';
  return instance.out && instance.out !== instance.status ? `member ${instance.out}` : instance.status;
}
