// What the agent has told: its members, instances and past events.

import { STATES, STATE_WORDS } from './states.js';
import { shown, shownLines } from './text.js';

/** Maximum number of events in the list. Older ones are dropped. */
const EVENTS_MAX = 2000;

export const known = {
  agent: null,
  /** Members by id. */
  members: new Map(),
  /** Instances by the id of their member and their own id. */
  instances: new Map(),
  /** Whether the agent reports that its view may be outdated. */
  isStale: false,
  stopped: null,
  /** When the members were read, for the time since each was last heard from; null before the first response. */
  readAt: null,
  /** The events that the agent has kept, the newest first. Their times are by the clock of the browser. */
  events: [],
  completeSince: Infinity,
  /** The services without a healthy instance, by name. Those that are gone have no instances. */
  outages: new Map(),
  /** The sources of imports, as `/v2/sources` has them. */
  sources: [],
  /** The findings of `/v2/callers`. Each has the `places` of the instances that it is about. */
  findings: [],
  /** What that answer lacks. */
  callersLack: '',
  /** Why keys have no owner, by the bare name of their service. */
  unownedKeys: new Map(),
};

export const placeOf = (memberId, id) => `${memberId}\u0000${id}`;

function takeMember(member) {
  if (typeof member?.member_id !== 'string') return;
  const state = STATES.includes(member.state) ? member.state : 'left';
  known.members.set(member.member_id, {
    id: member.member_id,
    name: shown(member.member) || '(no name yet)',
    zone: shown(member.zone),
    addr: shown(member.addr),
    software: shown(member.software),
    tags: Object.entries(member.tags ?? {}).map((pair) => shown(pair.join('='))),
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
function takeInstance(listed) {
  const { record, origin, member_id: memberId } = listed;
  if (typeof record?.id !== 'string') return;
  const key = placeOf(memberId, record.id);
  const status = shown(record.status?.state) || 'passing';
  const weight = Number(record.weight) || 0;
  const out = listed.healthy ? null : shown(listed.unhealthy_reason).replace('member_', 'member ');
  const isKept = listed.kept === true && out !== null;
  known.instances.set(key, {
    key,
    memberId,
    // The member of an import is not among the members.
    memberName: origin ? `${shown(origin.node)} (${shown(origin.source)})` : shown(listed.member),
    memberState: listed.member_state,
    record,
    origin,
    isEntry: 'entry_zone' in listed,
    service: serviceOf(record),
    zone: shown(record.zone ?? listed.inherited_zone),
    status,
    weight,
    version: shown(record.version),
    tags: Array.isArray(record.tags) ? record.tags.map(shown) : [],
    /** Why the instance is not healthy; null if it is. */
    out,
    isKept,
    /** The agent's verdict. It leaves the weight to the caller, as `tidings get` does. */
    isOffered: listed.gets_calls === true,
    getsCalls: listed.gets_calls === true && weight > 0,
    state: isKept ? 'kept' : stateOf(out ?? status),
  });
}

/** The state whose colour and shape an instance gets for this status, or for this reason to be out. */
function stateOf(reason) {
  const word = reason.replace('member ', '');
  return STATE_WORDS.has(word) ? word : 'critical';
}

export const idOf = (instance) => shown(instance.record.id);

export function addressOf({ record }) {
  const host = shown(record.address?.host);
  return `${host.includes(':') ? `[${host}]` : host}:${Number(record.address?.port) || 0}`;
}

/** The metadata of an instance, as text. */
export const metaOf = (instance) =>
  Object.entries(instance.record.meta ?? {}).map(([key, value]) => [shown(key), shownLines(value)]);

/** Takes an answer of `/v2/members`. */
export function takeMembers(answer) {
  known.members.clear();
  for (const member of answer.members ?? []) takeMember(member);
  known.isStale = answer.stale === true;
  known.readAt = performance.now();
}

export function takeView(view) {
  takeMembers(view);
  known.instances.clear();
  for (const listed of view.instances ?? []) takeInstance(listed);
}

/** Takes an answer of `/v2/callers` for all services. */
export function takeCallers({ findings = [], instances = [], lacks, keys_without_owner: keys = [] }) {
  const placesOf = (finding) => {
    if (finding.subject === 'selector') return [];
    const rows = finding.instance ? [finding] : instances.filter((row) => row.service === finding.service);
    return rows.map((row) => placeOf(row.member_id, row.instance));
  };
  known.findings = findings.map((finding) => ({ ...finding, text: shown(finding.text), places: placesOf(finding) }));
  known.callersLack = shown(lacks);
  known.unownedKeys = new Map(keys.map((row) => [row.service, row.reason]));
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

/** Takes an answer of `/v2/history`, whose events follow the `earlier` ones. */
export function takeHistory({ earlier, answer }) {
  const offset = Date.now() - answer.now_ms;
  const added = answer.events
    .filter((event) => event.number > (earlier[0]?.number ?? 0))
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
  known.events = [...added.reverse(), ...earlier].slice(0, EVENTS_MAX);
  known.outages = new Map((answer.outages ?? []).map((outage) => [serviceOf(outage), outage]));
  known.completeSince = answer.complete_since_ms + offset;
}
