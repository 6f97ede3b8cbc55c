// What the agent has told: its members, instances and past events.

import { STATES } from './states.js';
import { shown } from './text.js';

/** Maximum number of events in the list. Older ones are dropped. */
const EVENTS_MAX = 2000;

export const known = {
  agent: null,
  /** Members by id. */
  members: new Map(),
  /** Instances by the id of their member and their own id. */
  instances: new Map(),
  /** The services that have kept instances. Only the agent knows whether those get calls. */
  keptServices: new Set(),
  /** Whether the agent reports that its view may be outdated. */
  isStale: false,
  stopped: null,
  /** When the members were read, for the time since each was last heard from; null before the first response. */
  readAt: null,
  /** The events that the agent has kept, the newest first. Their times are by the clock of the browser. */
  events: [],
  completeSince: Infinity,
  eventsSeen: 0,
  /** The services without a healthy instance, by name. Those that are gone have no instances. */
  outages: new Map(),
  /** The sources of imports, as `/v2/sources` has them. */
  sources: [],
};

const placeOf = (memberId, id) => `${memberId}\u0000${id}`;

export function takeMember(member) {
  if (typeof member?.member_id !== 'string') return;
  const state = STATES.includes(member.state) ? member.state : 'left';
  known.members.set(member.member_id, {
    id: member.member_id,
    name: shown(member.member) || '(no name yet)',
    zone: shown(member.zone),
    addr: shown(member.addr),
    software: shown(member.software),
    isSelf: member.is_self === true,
    heard: typeof member.evidence_ms === 'number' ? member.evidence_ms : null,
    state,
    // A member in a planned restart counts as reachable, and its instances keep their calls.
    word: member.restarting === true && state === 'reachable' ? 'restarting' : state,
  });
}

/** Instances with a namespace or a group are displayed as a service of their own. */
function serviceOf(record) {
  if (!record.namespace && !record.group) return shown(record.service);
  const named = ['namespace', 'group'].filter((word) => record[word]).map((word) => `${word}=${record[word]}`);
  return shown([record.service, ...named].join(' '));
}

/** Runs for thousands of instances before the page appears. So what only the details need stays in `record`. */
function takeInstance(memberId, record, isPresent, verdict, origin, holder) {
  if (typeof record?.id !== 'string') return;
  const key = placeOf(memberId, record.id);
  known.instances.set(key, {
    key,
    memberId,
    record,
    service: serviceOf(record),
    status: shown(record.status?.state) || 'passing',
    weight: Number(record.weight) || 0,
    version: shown(record.version),
    tags: Array.isArray(record.tags) ? record.tags.map(shown) : [],
    isPresent,
    isKept: verdict?.isKept === true,
    isLastResort: verdict?.isLastResort === true,
    origin,
    holder,
  });
}

/** The member that an entry without a lease is shown with. During a hand-over, the real one is lost or has left. */
const holderOf = (name, zone, state = 'reachable') => ({ name: shown(name), zone: shown(zone), state });

export const idOf = (instance) => shown(instance.record.id);
export const zoneOf = (instance) => shown(instance.record.zone);

export function addressOf({ record }) {
  const host = shown(record.address?.host);
  return `${host.includes(':') ? `[${host}]` : host}:${Number(record.address?.port) || 0}`;
}

/** The metadata of an instance, as text. */
export const metaOf = (instance) =>
  Object.entries(instance.record.meta ?? {}).map(([key, value]) => [shown(key), shown(value)]);

export function takeView(view) {
  known.members.clear();
  known.instances.clear();
  for (const member of view.members ?? []) takeMember(member);
  known.keptServices.clear();
  for (const listed of view.instances ?? []) {
    const verdict = listed.kept === true ? { isKept: true, isLastResort: listed.gets_calls === true } : null;
    if (verdict) known.keptServices.add(serviceOf(listed.record));
    const isPresent = listed.unhealthy_reason !== 'member_down';
    const holder = 'entry_zone' in listed ? holderOf(listed.member, listed.entry_zone, listed.member_state) : null;
    takeInstance(listed.member_id, listed.record, isPresent, verdict, listed.origin, holder);
  }
  known.isStale = view.stale === true;
  known.readAt = performance.now();
}

const hasKept = (record) => Boolean(record) && known.keptServices.has(serviceOf(record));

const ownsOneOfAKeptService = (id) =>
  known.keptServices.size > 0 &&
  [...known.instances.values()].some((one) => one.memberId === id && known.keptServices.has(one.service));

/** Applies an event to the data. Returns whether the whole view must be read again. */
export function takeEvent(event) {
  known.eventsSeen += 1;
  const id = event.member?.member_id ?? event.member_id;
  switch (event.event) {
    case 'member_up':
    case 'member_changed':
    case 'member_down': {
      const before = known.members.get(id);
      takeMember(event.member);
      return before?.state !== event.member?.state && ownsOneOfAKeptService(id);
    }
    case 'member_left':
    case 'member_forgotten':
      known.members.delete(id);
      return ownsOneOfAKeptService(id);
    case 'service_up':
    case 'service_changed': {
      const before = known.instances.get(placeOf(id, event.instance));
      const isPresent = event.event === 'service_up' || before?.isPresent !== false;
      const holder = event.entry ? holderOf(event.member_name, known.members.get(id)?.zone) : null;
      takeInstance(id, event.record, isPresent, before, event.origin, holder);
      return hasKept(event.record) && before?.status !== event.record.status?.state;
    }
    case 'service_down':
      if (event.reason === 'member_down')
        takeInstance(id, event.record, false, known.instances.get(placeOf(id, event.instance)));
      else known.instances.delete(placeOf(id, event.instance));
      // The event does not say whether self-preservation keeps the instances of a member that is down.
      return event.reason === 'member_down' || hasKept(event.record);
    case 'partition_suspected':
      if (known.agent) known.agent.partition = event;
      return true;
    case 'partition_over':
      if (known.agent) delete known.agent.partition;
      return true;
    case 'isolated':
    case 'rejoined':
      if (known.agent) known.agent.isolated = event.event === 'isolated';
      known.isStale = event.event === 'isolated';
      return true;
    case 'ready':
    case 'mass_drop':
    case 'mass_drop_over':
    case 'drained':
    case 'fatal':
    case 'lagged':
      return true;
    default:
      return false;
  }
}

/** How grave each kind of kept event is, as the state whose colour and shape it gets. All others are good news. */
const GRADES = {
  service_lost: 'critical',
  partition_suspected: 'critical',
  isolated: 'critical',
  mass_drop: 'warning',
  member_unreachable: 'warning',
  member_warning: 'warning',
  instance_out: 'warning',
  instance_not_drained: 'warning',
  instance_drain_timed_out: 'warning',
  member_down: 'down',
  member_left: 'left',
  instance_waiting: 'left',
  instance_draining: 'left',
  instance_removed: 'left',
};

export function takeHistory(answer) {
  const offset = Date.now() - answer.now_ms;
  const added = answer.events
    .filter((event) => event.number > (known.events[0]?.number ?? 0))
    .map((event) => ({
      key: `${event.number}`,
      number: event.number,
      at: event.at_ms + offset,
      kind: shown(event.event),
      grade: GRADES[event.event] ?? 'passing',
      text: shown(event.text),
      service: serviceOf(event),
      memberId: event.member_id,
      place: event.instance && placeOf(event.member_id, event.instance),
    }));
  known.events = [...added.reverse(), ...known.events].slice(0, EVENTS_MAX);
  known.outages = new Map((answer.outages ?? []).map((outage) => [serviceOf(outage), outage]));
  known.completeSince = answer.complete_since_ms + offset;
}
