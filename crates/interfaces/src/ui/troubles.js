// The notices about services that are down or degraded.

import { byId, el, reference, renew } from './elements.js';
import { explanationOfInstance } from './explanations.js';
import { callWords, calledShare, label, serviceWord, troubles } from './facts.js';
import { known } from './known.js';
import { choose, showOnly } from './selection.js';
import { originText } from './sources.js';
import { list, shown, when } from './text.js';

/** Maximum number of services in trouble that are described above the list. */
const TROUBLES_MAX = 3;

export function drawTroubles(now) {
  const all = troubles(now);
  const rest = all.slice(TROUBLES_MAX).map((service) => service.name);
  const also = rest.length > 0 ? el('p', 'also', `Also down or degraded: ${list(rest)}.`) : null;
  renew(byId('troubles'), el('div', '', ...all.slice(0, TROUBLES_MAX).map(trouble), also));
}

/** Says since when a service is down or degraded, and why. */
function trouble(service) {
  const places = new Set(service.lost ? [service.lost.place] : service.out.map((instance) => instance.key));
  // The trouble began with the oldest event after which one of these instances never got calls again.
  let cause;
  for (const event of known.events.filter((event) => event.kind.startsWith('instance_') && places.has(event.place))) {
    if (event.kind === 'instance_healthy' || event.kind === 'instance_registered') places.delete(event.place);
    if (places.has(event.place)) cause = event;
  }
  const instance = service.out.find((out) => out.key === cause?.place) ?? service.out[0];
  const told = instance && explanationOfInstance(instance);
  const outage = known.outages.get(service.name);
  const since = service.lost ?? cause;
  const checks = instance?.member.state === 'reachable' ? (told?.history ?? []) : [];
  return el(
    'section',
    `notice is-${service.healthy === 0 ? 'bad' : 'warn'}`,
    el(
      'div',
      '',
      el(
        'h2',
        '',
        `${service.name} ${since ? `has been ${serviceWord(service)} since ${when(since.at)}` : `is ${serviceWord(service)}; this agent has no event that says since when`}`,
      ),
      el(
        'p',
        '',
        instance
          ? `${label(instance)} ${callWords(instance)}.${told?.reason ? ` Why: ${shown(told.reason)}.` : ''}`
          : `${shown(outage?.reason) || 'It has no instance'}.`,
      ),
      instance?.origin ? el('p', '', `It is imported from ${originText(instance.origin)}.`) : null,
      outage?.failover ? el('p', '', `Lookups with failover go to the region ${shown(outage.failover)}.`) : null,
      ...checks.slice(0, 2).map((step) => el('p', 'output', shown(step.what))),
      instance
        ? reference(calledShare(service), () => choose('service', service.name))
        : reference('Its events', () => showOnly('events', `service:${service.name}`)),
    ),
  );
}
