// The details of one item: a member with its history, a service, an instance, or an event.

import { actionButtons } from './action-dialog.js';
import { callersFindings, callersSection, findingSentence } from './callers.js';
import { name } from './cells.js';
import { commands, quoted } from './commands.js';
import { byId, el, reference, renew, setText, stateWord } from './elements.js';
import { callersOf, explanationOfInstance, explanationOfMember, valuesOfMember } from './explanations.js';
import { SERVICE_GRADES, age, calledShare, callsOf, hasDefaultId, instanceWord, label } from './facts.js';
import { filterFor } from './filter.js';
import { addressOf, idOf, known, metaOf } from './known.js';
import { choose, chosen, showOnly, unchoose } from './selection.js';
import { originText } from './sources.js';
import { worst } from './states.js';
import { number, order, shown, shownLines, span, when } from './text.js';

/** Maximum number of instances in the details of a service or a member. The list has all of them. */
const INSTANCES_MAX = 50;

function pairs(all) {
  const place = el('dl', 'facts');
  for (const [term, value, className] of all) {
    if (value === '' || value === null || value === undefined) continue;
    place.append(el('dt', '', term), el('dd', className ?? '', value));
  }
  return place;
}

function instanceList(all) {
  const place = el('ul', 'instances');
  for (const instance of all.slice(0, INSTANCES_MAX)) {
    place.append(
      el(
        'li',
        '',
        reference(name(idOf(instance)), () => choose('instance', instance.key)),
        el('span', '', stateWord(instance.state, instanceWord(instance)), el('span', 'quiet', callsAndPlace(instance))),
      ),
    );
  }
  return place;
}

function callsAndPlace(instance) {
  const calls = `gets ${instance.getsCalls ? '' : 'no '}calls`;
  const parts = [calls, instance.zone, !hasDefaultId(instance) && label(instance)];
  return ` · ${parts.filter(Boolean).join(' · ')}`;
}

function more(all, filter) {
  if (all.length <= INSTANCES_MAX) return null;
  return reference(`All ${number(all.length)} in the list`, () => showOnly('instances', filter));
}

const steps = (all) =>
  el(
    'ol',
    'history',
    ...all.map(([ago, what]) =>
      el('li', '', el('span', '', `${span(Math.max(0, ago))} ago`), el('span', '', shown(what))),
    ),
  );

/** The reason and the story of an explanation. */
function story(told) {
  const all = (told?.history ?? []).map((step) => [Number(step.ago_ms) || 0, step.what]);
  return el(
    'div',
    '',
    told?.reason ? el('p', 'sum', `Why: ${shown(told.reason)}.`) : null,
    told?.missing ? el('p', 'sum quiet', `${shown(told.missing)}.`) : null,
    ...(all.length > 0 ? [el('h3', '', `As ${shown(told.told_by)} saw it`), steps(all)] : []),
  );
}

function detailOfEvent() {
  const event = known.events.find((event) => event.key === chosen.key);
  if (!event) return { title: 'Gone', parts: [el('p', 'sum', 'The agent no longer keeps this event.')] };
  const member = known.members.get(event.memberId);
  return {
    title: when(event.at),
    parts: [
      el('p', 'sum', `${event.text}.`),
      pairs([
        ['Service', event.service && reference(event.service, () => choose('service', event.service))],
        ['Member', member && reference(member.name, () => choose('member', member.id))],
      ]),
    ],
  };
}

const byWorst = (a, b) => worst(a.state) - worst(b.state) || order(a.record.id, b.record.id);

/** The most characters of a value in the details. `tidings values` shows all. */
const VALUE_CHARS_MAX = 200;

function valuePair({ key, data, data_base64: encoded }) {
  const text = String(data ?? `base64:${encoded}`) || '(empty)';
  const start = text.length > VALUE_CHARS_MAX ? `${text.slice(0, VALUE_CHARS_MAX)}…` : text;
  return [shown(key), shownLines(start), 'is-code'];
}

function detailOfMember(now) {
  const member = known.members.get(chosen.key);
  if (!member) return { title: 'Gone', parts: [el('p', 'sum', 'This member has left, or was forgotten.')] };
  const told = explanationOfMember(member);
  const mine = now.instances.filter((instance) => instance.memberId === member.id).sort(byWorst);
  const heard = member.isSelf
    ? 'this page comes from this member'
    : member.heard === null || member.state === 'reachable'
      ? ''
      : `last heard from ${age(member)} ago`;
  const parts = [
    el('p', 'sum', stateWord(member.word), el('span', 'quiet', ` ${heard}`)),
    story(told),
    el('h3', '', 'Details'),
  ];
  parts.push(
    pairs([
      ['Address', member.addr, 'is-code'],
      ['Zone', member.zone],
      [
        'Round trip',
        typeof told?.rtt_us === 'number' ? `${(told.rtt_us / 1000).toFixed(told.rtt_us < 10000 ? 2 : 0)} ms` : '',
      ],
      ['Software', member.software],
    ]),
  );
  if (member.tags.length > 0) parts.push(el('h3', '', 'Tags'), chips(member.tags));
  const values = valuesOfMember(member) ?? [];
  if (values.length > 0) parts.push(el('h3', '', `Its values, ${number(values.length)}`), pairs(values.map(valuePair)));
  parts.push(el('h3', '', mine.length > 0 ? `Its instances, ${number(mine.length)}` : 'It has no instances'));
  if (mine.length > 0)
    parts.push(instanceList(mine), more(mine, filterFor('member', member.name)));
  parts.push(
    ...(member.state === 'reachable'
      ? commands(member, [
          ['Take all its instances out of service', 'maint on'],
          ['Drain it and leave', 'drain'],
        ])
      : commands(null, [
          ['Explain', 'explain', member.name],
          member.state === 'unreachable' && ['Remove it, if it is gone for good', 'forget', member.name],
        ])),
  );
  return { title: member.name, parts };
}

function detailOfService(now) {
  const service = now.services.find((service) => service.key === chosen.key);
  if (!service) return { title: 'Gone', parts: [el('p', 'sum', 'This service has no instances any more.')] };
  const mine = service.instances.toSorted(byWorst);
  const outage = known.outages.get(service.name);
  const parts = [
    el('p', 'sum', stateWord(SERVICE_GRADES[service.word], `${service.word}: ${calledShare(service)}`)),
    outage?.reason ? el('p', 'sum', `Why: ${shown(outage.reason)}.`) : null,
    el('div', '', ...callersFindings(service).map((sentence) => el('p', 'sum', sentence))),
  ];
  parts.push(
    pairs([
      ['Kept', service.kept ? `${number(service.kept)} as the last known good` : ''],
      ['Versions', [...service.versions].sort(order).join(', ')],
    ]),
  );
  if (service.tags.size > 0) parts.push(el('h3', '', 'Tags'), chips([...service.tags].sort(order)));
  parts.push(
    callersSection(callersOf(service.bareName), service),
    mine.length > 0 ? el('h3', '', 'Its instances') : null,
    instanceList(mine),
    more(mine, filterFor('service', service.name)),
  );
  const events = known.events.filter((event) => event.service === service.name).slice(0, INSTANCES_MAX);
  if (events.length > 0)
    parts.push(el('h3', '', 'Its latest events'), steps(events.map((event) => [Date.now() - event.at, event.text])));
  parts.push(
    ...commands(null, [
      ['Explain its instances', 'explain', shown(service.bareName)],
      ['Show its callers', 'callers', shown(service.bareName)],
      ['Show its events', 'history', shown(service.bareName)],
    ]),
  );
  return { title: service.name, parts };
}

const chips = (all) => el('ul', 'chips', ...all.map((text) => el('li', '', text)));

function detailOfInstance(now) {
  const instance = now.instances.find((instance) => instance.key === chosen.key);
  if (!instance) return { title: 'Gone', parts: [el('p', 'sum', 'This instance is no longer registered.')] };
  const parts = [
    el(
      'p',
      'sum',
      stateWord(instance.state, instanceWord(instance)),
      el('span', 'quiet', ` ${callsOf(instance).words}`),
    ),
    instance.origin ? null : actionButtons(instance),
  ];
  if (instance.finding) parts.push(el('p', 'sum', findingSentence(instance.finding)));
  if (instance.state !== 'passing') parts.push(story(explanationOfInstance(instance)), el('h3', '', 'Details'));
  parts.push(
    pairs([
      ['Id', idOf(instance), 'is-code'],
      ['Service', reference(instance.service, () => choose('service', instance.service))],
      ['Member', instance.origin ? '' : reference(instance.memberName, () => choose('member', instance.memberId))],
      ['Imported from', originText(instance.origin)],
      ['Address', addressOf(instance), 'is-code'],
      ['Status', [instance.status, shown(instance.record.status?.reason)].filter(Boolean).join(': ')],
      ['Weight', number(instance.weight)],
      ['Version', instance.version],
      ['Zone', instance.zone],
      ['Group', shown(instance.record.group)],
      ['Namespace', shown(instance.record.namespace)],
      ['Protocol', shown(instance.record.protocol)],
    ]),
  );
  if (instance.tags.length > 0) parts.push(el('h3', '', 'Tags'), chips(instance.tags));
  const meta = metaOf(instance);
  if (meta.length > 0)
    parts.push(el('h3', '', 'Metadata'), pairs(meta.map(([key, value]) => [key, value || '(empty)', 'is-code'])));
  // An import is changed at its source.
  if (instance.origin) return { title: label(instance), parts: parts.filter(Boolean) };
  const owner = `--member ${quoted(instance.memberId)}`;
  parts.push(
    ...commands(null, [
      instance.status === 'maintenance'
        ? ['Put it back into service', `maint off ${owner}`, idOf(instance)]
        : ['Take it out of service', `maint on ${owner}`, idOf(instance)],
      ['Change its weight', `weight ${owner}`, idOf(instance), `${instance.weight}`],
      ['Withdraw it without losing a call', `drain ${owner}`, idOf(instance)],
    ]),
  );
  return { title: label(instance), parts };
}

export function drawDetail(now) {
  const place = byId('detail');
  place.hidden = chosen.kind === null;
  if (chosen.kind === null) {
    place.replaceChildren();
    chosen.drawn = null;
    return;
  }
  const { title, parts } = {
    member: detailOfMember,
    service: detailOfService,
    instance: detailOfInstance,
    event: detailOfEvent,
  }[chosen.kind](now);
  const same = `${chosen.kind} ${chosen.key}`;
  if (chosen.drawn === same) {
    setText(byId('detail-title'), title);
    const hadFocus = place.contains(document.activeElement);
    renew(place.lastChild, ...parts);
    // The button with the focus may be gone.
    if (hadFocus && !place.contains(document.activeElement)) byId('detail-title').focus({ preventScroll: true });
    return;
  }
  chosen.drawn = same;
  const heading = el('h2', '', title);
  heading.id = 'detail-title';
  heading.tabIndex = -1;
  const close = el('button', 'close', 'Close');
  close.type = 'button';
  close.addEventListener('click', unchoose);
  place.replaceChildren(el('div', 'detail-head', heading, close), el('div', '', ...parts));
  place.scrollTop = 0;
}
