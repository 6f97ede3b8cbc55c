// The lists and their columns. `sort` compares two rows: the worst comes first, or the first by name. A `near` column
// is hidden on a phone, and a `far` one wherever room is short.

import { meter, name, sentence, state, text } from './cells.js';
import { el } from './elements.js';
import { SERVICE_GRADES, age, callsOf, hasDefaultId, instanceWord, serviceRank } from './facts.js';
import { addressOf, idOf, known, metaOf } from './known.js';
import { worst } from './states.js';
import { number, order, timeOf } from './text.js';

export const LISTS = {
  services: {
    word: 'Services',
    nothing: 'No service is registered yet.',
    columns: [
      {
        title: 'State',
        width: 'c-state',
        cell: (s) => state(SERVICE_GRADES[s.word], s.word),
        sort: (a, b) => serviceRank(a) - serviceRank(b) || calledPart(a) - calledPart(b),
      },
      { title: 'Service', cell: (s) => name(s.name), sort: (a, b) => order(a.name, b.name) },
      {
        title: 'Get calls',
        width: 'c-meter',
        near: true,
        cell: (s) => meter(s.called, s.all),
        sort: (a, b) => calledPart(a) - calledPart(b),
      },
      {
        title: 'Kept',
        width: 'c-small',
        near: true,
        isNumber: true,
        cell: (s) => text(s.kept ? number(s.kept) : ''),
        sort: (a, b) => b.kept - a.kept,
      },
      {
        title: 'Versions',
        width: 'c-mid',
        near: true,
        cell: (s) => text([...s.versions].sort(order).join(', ')),
        sort: (a, b) => b.versions.size - a.versions.size,
      },
      {
        title: 'Tags',
        width: 'c-wide',
        far: true,
        cell: (s) => text([...s.tags].sort(order).join(', ')),
        sort: (a, b) => b.tags.size - a.tags.size,
      },
    ],
    rows: (now) => now.services,
    key: (s) => s.key,
    fields: (s) => ({
      name: s.name,
      service: s.name,
      tag: [...s.tags],
      version: [...s.versions],
      state: s.word,
      zone: s.instances.map((i) => i.zone),
      member: s.instances.map((i) => i.memberName),
      id: s.instances.map(idOf),
    }),
    kind: 'service',
  },
  instances: {
    word: 'Instances',
    nothing: 'No instance is registered yet.',
    columns: [
      {
        title: 'Status',
        width: 'c-status',
        near: true,
        cell: (i) => state(i.state, instanceWord(i)),
        sort: (a, b) => worst(a.state) - worst(b.state) || a.getsCalls - b.getsCalls,
      },
      {
        title: 'Instance',
        cell: (i) => [name(i.service), el('span', 'line is-minor', name(idOf(i)), ...memberOf(i))],
        sort: (a, b) => order(a.service, b.service) || order(a.memberName, b.memberName) || order(idOf(a), idOf(b)),
      },
      {
        title: 'Calls',
        width: 'c-calls',
        cell: (i) => state(callsGrade(i), callsOf(i).cell),
        sort: (a, b) => a.getsCalls - b.getsCalls,
      },
      { title: 'Zone', width: 'c-zone', near: true, cell: (i) => text(i.zone), sort: (a, b) => order(a.zone, b.zone) },
      {
        title: 'Address',
        width: 'c-address',
        far: true,
        isCode: true,
        cell: (i) => text(addressOf(i)),
        sort: (a, b) => order(addressOf(a), addressOf(b)),
      },
      {
        title: 'Weight',
        width: 'c-small',
        far: true,
        isNumber: true,
        cell: (i) => text(number(i.weight)),
        sort: (a, b) => b.weight - a.weight,
      },
      {
        title: 'Version',
        width: 'c-small',
        far: true,
        cell: (i) => text(i.version),
        sort: (a, b) => order(a.version, b.version),
      },
    ],
    rows: (now) => now.instances,
    key: (i) => i.key,
    fields: (i) => ({
      state: [i.state, i.getsCalls ? '' : 'out', i.out || i.isAvoided ? '' : 'healthy', i.memberState],
      status: i.status,
      id: idOf(i),
      name: idOf(i),
      service: i.service,
      member: i.memberName,
      zone: i.zone,
      tag: i.tags,
      version: i.version,
      address: addressOf(i),
      meta: metaOf(i).map((pair) => pair.join('=')),
    }),
    kind: 'instance',
  },
  members: {
    word: 'Members',
    nothing: 'No member is known yet.',
    columns: [
      {
        title: 'State',
        width: 'c-state',
        cell: (m) => state(m.word),
        sort: (a, b) => worst(a.word) - worst(b.word),
      },
      {
        title: 'Member',
        cell: (m) => el('span', 'line', name(m.name), el('span', 'is-minor', remarkOn(m))),
        sort: (a, b) => order(a.name, b.name),
      },
      { title: 'Zone', width: 'c-mid', near: true, cell: (m) => text(m.zone), sort: (a, b) => order(a.zone, b.zone) },
      {
        title: 'Last heard',
        width: 'c-age',
        near: true,
        isNumber: true,
        cell: (m) => text(m.state === 'reachable' ? '' : age(m)),
        sort: (a, b) => (a.heard ?? -1) - (b.heard ?? -1),
      },
      {
        title: 'Instances',
        width: 'c-small',
        near: true,
        isNumber: true,
        cell: (m, now) => text(healthyShare(now.ofMember.get(m.id) ?? [])),
        sort: (a, b, now) => (now.ofMember.get(b.id)?.length ?? 0) - (now.ofMember.get(a.id)?.length ?? 0),
      },
      {
        title: 'Address',
        width: 'c-address',
        far: true,
        isCode: true,
        cell: (m) => text(m.addr),
        sort: (a, b) => order(a.addr, b.addr),
      },
      {
        title: 'Tags',
        width: 'c-mid',
        near: true,
        cell: (m) => text(m.tags.join(', ')),
        sort: (a, b) => order(a.tags.join(), b.tags.join()),
      },
      {
        title: 'Software',
        width: 'c-small',
        far: true,
        cell: (m) => text(m.software),
        sort: (a, b) => order(a.software, b.software),
      },
    ],
    rows: (now) => now.members,
    key: (m) => m.id,
    fields: (m) => ({
      state: [m.state, m.word],
      name: m.name,
      member: m.name,
      zone: m.zone,
      tag: m.tags,
      id: m.id,
      version: m.software,
      addr: m.addr,
    }),
    kind: 'member',
  },
  events: {
    word: 'Events',
    nothing: 'Nothing has happened since the agent started.',
    columns: [
      {
        title: 'Time',
        width: 'c-time',
        cell: (e) => state(e.grade, timeOf(new Date(e.at))),
      },
      { title: 'What happened', cell: (e) => sentence(e.text) },
    ],
    rows: () => known.events,
    key: (e) => e.key,
    fields: (e) => ({
      name: e.kind,
      service: e.service,
      member: known.members.get(e.memberId)?.name ?? '',
      text: e.text,
      time: timeOf(new Date(e.at)),
    }),
    kind: 'event',
  },
};

/** An id is unique only at its member, and the default one names the member already. */
const memberOf = (i) => (hasDefaultId(i) ? [] : [' on ', name(i.memberName)]);

const remarkOn = (member) => (member.isSelf ? ' (this agent)' : member.isReplaced ? ' (replaced)' : '');

const calledPart = (service) => service.called / (service.all || 1);

/** A healthy instance without calls is grey, because its weight is 0 on purpose. */
function callsGrade(instance) {
  if (instance.out || instance.isAvoided) return instance.state;
  return instance.getsCalls ? 'passing' : 'left';
}

function healthyShare(instances) {
  const healthy = instances.filter((instance) => !instance.out).length;
  if (healthy < instances.length) return `${number(healthy)} of ${number(instances.length)}`;
  return healthy > 0 ? number(healthy) : '';
}
