// The notices about the agent and the cluster as a whole, such as a partition.

import { byId, el } from './elements.js';
import { known } from './known.js';
import { link } from './requests.js';
import { NAMED_MAX, count, list, number, order, span } from './text.js';

/** The notices for the current state. Each has a key, by which a notice that is on the page already is found. */
function notices(now) {
  const all = [];
  if (known.readAt !== null && link.word === 'lost') {
    all.push({
      key: `lost ${link.trouble}`,
      grade: 'bad',
      title: 'The agent is lost: this data is old',
      build: (box) => {
        const age = el('b', '', span(performance.now() - known.readAt));
        age.dataset.old = '';
        box.append(
          el('p', '', 'The displayed data is ', age, ` old. ${link.trouble ? `Last error: ${link.trouble}.` : ''}`),
        );
      },
    });
  } else if (known.readAt === null && link.word === 'lost') {
    all.push({
      key: `never ${link.trouble}`,
      grade: 'bad',
      title: 'The agent does not answer',
      words: link.trouble ? `Last error: ${link.trouble}.` : '',
    });
  }
  if (known.stopped !== null) {
    all.push({
      key: `stopped ${known.stopped}`,
      grade: 'bad',
      title: 'The agent’s member has stopped',
      words: `${known.stopped}. The displayed data is the last that it had.`,
    });
  } else if (known.agent?.isolated) {
    all.push({
      key: 'isolated',
      grade: 'bad',
      title: 'This member is cut off from all others',
      words:
        'No other member answers it. The displayed data is the last that it had. Its last known good instances stay in use.',
    });
  } else if (known.isStale) {
    all.push({
      key: 'joining',
      grade: 'warn',
      title: 'This member has not joined yet',
      words: 'The displayed data may be incomplete.',
    });
  }
  if (known.agent?.partition) {
    const split = sidesOf(now);
    all.push({
      key: `split ${JSON.stringify(split)}`,
      grade: 'bad',
      title: 'A network partition is suspected',
      build: (box) => buildSplit(box, split),
      beside: () => halves(split),
    });
  }
  const kept = now.services
    .filter((service) => service.kept > 0)
    .map((service) => service.name)
    .sort(order);
  if (kept.length > 0) {
    const total = now.services.reduce((sum, service) => sum + service.kept, 0);
    all.push({
      key: `kept ${total} ${kept.join()}`,
      grade: 'warn',
      title: `${count(total, 'instance is', 'instances are')} kept as the last known good`,
      words: `So many instances were lost at once that a network problem is likelier than a crash: ${list(kept)}. They get calls if no healthy instance is left.`,
    });
  }
  if (known.agent?.draining) {
    all.push({
      key: 'draining',
      grade: 'note',
      title: 'This member is draining',
      words: 'It accepts no new work, and leaves when its current work is finished.',
    });
  }
  return all;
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

function buildSplit(box, split) {
  const names = split.lost > 0 ? ` (${split.names.join(', ')}${split.names.length < split.lost ? ', …' : ''})` : '';
  box.append(
    el(
      'p',
      '',
      `${count(split.lost, 'member', 'members')} cannot be reached${names}; ${number(split.kept)} on this side can. ` +
        'No member is declared down meanwhile, and both sides will find each other again.',
    ),
  );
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

export function drawNotices(now) {
  const place = byId('notices');
  const wanted = notices(now);
  const there = new Map([...place.children].map((box) => [box.dataset.key, box]));
  const boxes = wanted.map((one) => {
    const box = there.get(one.key);
    if (box) return box;
    const words = el('div', '', el('h2', '', one.title));
    const fresh = el('section', `notice is-${one.grade}`, words);
    if (one.build) one.build(words);
    else if (one.words) words.append(el('p', '', one.words));
    if (one.beside) fresh.append(one.beside());
    fresh.dataset.key = one.key;
    return fresh;
  });
  if (boxes.length !== place.children.length || boxes.some((box, index) => place.children[index] !== box)) {
    place.replaceChildren(...boxes);
  }
}
