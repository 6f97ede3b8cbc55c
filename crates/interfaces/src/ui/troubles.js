// The notices about services that are down, gone or degraded.

import { callersFindings } from './callers.js';
import { byId, el, reference, renew } from './elements.js';
import { explanationOfInstance } from './explanations.js';
import { calledShare, callsOf, fullName, serviceRank } from './facts.js';
import { filterFor } from './filter.js';
import { known } from './known.js';
import { choose, showOnly } from './selection.js';
import { originText } from './sources.js';
import { count, order, shown, when } from './text.js';

/** Maximum number of services in trouble that are described above the list. */
const TROUBLES_MAX = 3;
/** Maximum number of failed checks in a notice. The details have all. */
const CHECKS_MAX = 2;
/** A step about a check that fails now. The other steps are about warnings, past failures and operators' changes. */
const FAILING_CHECK = /^its check (".*?" )?turned critical/;

export function drawTroubles(now) {
  const all = troubles(now);
  // What callers have found has places of its own, because the registry lists those instances as healthy.
  const found = all.filter((service) => service.findings.length > 0).slice(0, TROUBLES_MAX);
  const described = all.filter((service, index) => index < TROUBLES_MAX || found.includes(service));
  const rest = count(all.length - described.length, 'more service is', 'more services are');
  const also = reference(`${rest} not up`, () => showOnly('services', ''));
  renew(
    byId('troubles'),
    ...described.map(trouble),
    all.length > described.length && el('p', 'also', also),
    known.callersLack !== '' && el('p', 'also quiet', `What callers have found is incomplete: ${known.callersLack}.`),
  );
}

/** The services that are not up, the worst and latest first. `lost` is the event with which an outage began. */
function troubles(now) {
  const ofServices = known.events.filter((event) => event.kind.startsWith('service_'));
  const lastOfService = new Map(ofServices.reverse().map((event) => [event.service, event]));
  const withCauses = (service) => {
    const last = lastOfService.get(service.name);
    return { ...service, lost: last?.kind === 'service_lost' ? last : null, findings: callersFindings(service) };
  };
  const all = now.services.filter((service) => service.word !== 'up').map(withCauses);
  return all.sort(
    (a, b) => serviceRank(a) - serviceRank(b) || (b.lost?.at ?? 0) - (a.lost?.at ?? 0) || order(a.name, b.name),
  );
}

/** Says since when a service is not up, and why. */
function trouble(service) {
  const blamed = service.instances.filter((instance) => instance.out || service.word === 'down');
  const since = [service.lost ?? firstSetback(blamed), lastLossOfWeight(blamed)].filter(Boolean).sort(latestFirst)[0];
  const first = blamed.find(({ key }) => key === since?.place) ?? blamed[0];
  const causes = [first, blamed.find(({ out }) => out !== first.out)].filter(Boolean);
  const outage = known.outages.get(service.name);
  const title = since ? `has been ${service.word} since ${when(since.at)}` : `is ${service.word}`;
  const words = el(
    'div',
    '',
    el('h2', '', `${service.name} ${title}`),
    ...causes.flatMap(causeOf),
    service.all === 0 ? el('p', '', `${shown(outage?.reason) || 'It has no instance'}.`) : null,
    ...service.findings.map((sentence) => el('p', '', sentence)),
    outage?.failover ? el('p', '', `Lookups with failover go to the region ${shown(outage.failover)}.`) : null,
    service.all > 0
      ? reference(calledShare(service), () => choose('service', service.name))
      : reference('Its events', () => showOnly('events', filterFor('service', service.name))),
  );
  return el('section', `notice is-${service.word === 'degraded' ? 'warn' : 'bad'}`, words);
}

/** The oldest bad event after which one of these instances was never healthy again. */
function firstSetback(instances) {
  const places = new Set(instances.filter((instance) => instance.out).map((instance) => instance.key));
  let setback;
  for (const event of known.events) {
    if (event.kind === 'instance_healthy' || event.kind === 'instance_registered') places.delete(event.place);
    if (event.kind.startsWith('instance_') && event.grade !== 'passing' && places.has(event.place)) setback = event;
  }
  return setback;
}

const latestFirst = (a, b) => b.number - a.number;

/** The event with which the last of the healthy instances among these got the weight 0. */
function lastLossOfWeight(instances) {
  const places = new Set(instances.filter((instance) => !instance.out).map((instance) => instance.key));
  return known.events.find((event) => event.kind === 'instance_weight_changed' && places.has(event.place));
}

function causeOf(instance) {
  const told = explanationOfInstance(instance);
  const why = told?.reason ? ` Why: ${shown(told.reason)}.` : '';
  const checks = (told?.history ?? []).filter((step) => FAILING_CHECK.test(step.what));
  return [
    el('p', '', `${fullName(instance)} ${callsOf(instance).words}.${why}`),
    instance.origin ? el('p', '', `It is imported from ${originText(instance.origin)}.`) : null,
    ...checks.slice(0, CHECKS_MAX).map((step) => el('p', 'output', shown(step.what))),
  ];
}
