// The notices about the agent and the cluster as a whole, such as a partition.

import { byId, el, reference, renew } from './elements.js';
import { serviceNames } from './facts.js';
import { known } from './known.js';
import { link } from './requests.js';
import { NAMED_MAX, count, number, order, span } from './text.js';
import { openTokenDialog } from './token.js';

export function drawNotices(now) {
  const draining = 'It accepts no new work, and leaves when its current work is finished.';
  renew(
    byId('notices'),
    aboutLink(),
    aboutMember(),
    known.agent?.partition && aboutPartition(sidesOf(now)),
    aboutKept(now),
    aboutMisses(),
    known.agent?.draining && notice('note', 'This member is draining', draining),
  );
}

/** A notice of the grade `bad`, `warn` or `note`. Each part is a paragraph. */
function notice(grade, title, ...parts) {
  const paragraphs = parts.filter(Boolean).map((part) => el('p', '', part));
  return el('section', `notice is-${grade}`, el('div', '', el('h2', '', title), ...paragraphs));
}

function aboutLink() {
  // The user can close the dialog.
  if (link.word === 'token') return notice('warn', 'The page is locked', reference('Enter a token', openTokenDialog));
  if (link.word !== 'lost') return null;
  const error = `Last error: ${link.trouble}.`;
  if (known.readAt === null) return notice('bad', 'The agent does not answer', error);
  const age = `The displayed data is ${span(performance.now() - known.readAt)} old.`;
  return notice('bad', 'The agent is lost: this data is old', `${error} ${age}`);
}

function aboutMember() {
  const last = 'The displayed data is the last that it had.';
  if (known.stopped !== null) return notice('bad', 'The agent’s member has stopped', `${known.stopped}. ${last}`);
  if (known.agent?.isolated) {
    const words = `No other member answers it. ${last} Its last known good instances stay in use.`;
    return notice('bad', 'This member is cut off from all others', words);
  }
  return known.isStale && notice('warn', 'This member has not joined yet', 'The displayed data may be incomplete.');
}

function aboutKept(now) {
  const services = now.services.filter((service) => service.kept > 0);
  if (services.length === 0) return null;
  const total = services.reduce((sum, service) => sum + service.kept, 0);
  const names = serviceNames(services.map((service) => service.name));
  return notice(
    'warn',
    `${count(total, 'instance is', 'instances are')} kept as the last known good`,
    `Most instances of ${names} were lost at once. They get calls if no healthy instance is left.`,
  );
}

function aboutMisses() {
  const misses = known.findings.filter((finding) => finding.subject === 'selector').slice(0, NAMED_MAX);
  return misses.length > 0 && notice('warn', 'Calls find no instance', ...misses.map(({ text }) => `${text}.`));
}

/** The members on each side of a partition now. The agent reports only those of the moment when it suspected it. */
function sidesOf(now) {
  const lost = [...known.members.values()]
    .filter((member) => member.state !== 'reachable')
    .map((member) => member.name)
    .sort(order);
  const zones = [...now.zones.values()].map((zone) => [
    zone.name,
    { lost: zone.lost, kept: zone.members.length - zone.lost },
  ]);
  zones.sort(([a], [b]) => order(a, b));
  return { lost: lost.length, kept: known.members.size - lost.length, names: lost.slice(0, NAMED_MAX), zones };
}

function aboutPartition(split) {
  const names = split.lost > 0 ? ` (${split.names.join(', ')}${split.names.length < split.lost ? ', …' : ''})` : '';
  const box = notice(
    'bad',
    'A network partition is suspected',
    `${count(split.lost, 'member', 'members')} cannot be reached${names}; ${number(split.kept)} on this side can. ` +
      'No member is declared down meanwhile, and both sides will find each other again.',
  );
  box.append(halves(split));
  return box;
}

function halves(split) {
  const table = el('table', 'halves');
  const head = el('tr', '');
  for (const title of ['Zone', 'This side', 'Other side', '']) {
    const cell = el(title ? 'th' : 'td', '', title);
    if (title) cell.scope = 'col';
    head.append(cell);
  }
  const body = el('tbody', '');
  const line = (name, sides) => {
    const bar = el('span', 'sides');
    bar.setAttribute('aria-hidden', 'true');
    for (const side of ['kept', 'lost']) {
      if (!sides[side]) continue;
      const part = el('i', side);
      part.style.flexGrow = `${sides[side]}`;
      bar.append(part);
    }
    const row = el('th', '', name);
    row.scope = 'row';
    body.append(
      el(
        'tr',
        '',
        row,
        el('td', '', number(sides.kept ?? 0)),
        el('td', '', number(sides.lost ?? 0)),
        el('td', '', bar),
      ),
    );
  };
  for (const [zone, sides] of split.zones) line(zone || '(no zone)', sides);
  if (split.zones.length !== 1) line('All', split);
  table.append(el('caption', 'unseen', 'Members on each side of the partition, by zone'), el('thead', '', head), body);
  return table;
}
