// The sources of imported instances: other regions, Kubernetes and other registries.

import { byId, dot, el, renew } from './elements.js';
import { known } from './known.js';
import { count, list, shown, span } from './text.js';

/** The state whose colour and shape a source gets. */
const GRADES = { live: 'passing', stale: 'critical', connecting: 'warning' };

/**
 * Where an instance was imported from, and for how long that source has not been reached.
 *
 * @param {{source: string, stale_since?: number} | undefined} origin
 * @returns {string}
 */
export function originText(origin) {
  if (!origin) return '';
  const stale = origin.stale_since ? `, stale for ${span(Math.max(0, Date.now() - origin.stale_since))}` : '';
  return `${shown(origin.source)}${stale}`;
}

function sourceRow(source) {
  const name = el('th', '', dot(GRADES[source.state] ?? 'warning'), ` ${shown(source.name)}`);
  name.scope = 'row';
  const state = source.state === 'stale' ? `stale for ${span(source.stale_ms)}` : shown(source.state);
  const live = source.importers.filter((importer) => importer.live).map((importer) => shown(importer.member));
  const problems = source.importers
    .filter((importer) => importer.problem)
    .map((importer) => el('p', 'quiet', `${shown(importer.member)}: ${shown(importer.problem)}`));
  const through = live.length > 0 ? ` through ${list(live)}` : '';
  const words = `${shown(source.kind)}, ${state}: ${count(source.instances, 'instance', 'instances')}${through}`;
  return el('tr', '', name, el('td', '', words, ...problems));
}

export function drawSources() {
  byId('sources').hidden = known.sources.length === 0;
  renew(byId('source-list'), el('table', 'sources', el('tbody', '', ...known.sources.map(sourceRow))));
}
