// The top of the page: the cluster, and the state of the connection.

import { byId, setClass, setText } from './elements.js';
import { isOld } from './facts.js';
import { known } from './known.js';
import { isSilent, link } from './requests.js';
import { chosen } from './selection.js';
import { count, number, shown, span } from './text.js';

/** What the title of the tab says about trouble; empty if there is none. */
function alarm(now) {
  if (link.word === 'lost') return 'lost';
  const failing = now.services.filter((service) => service.word !== 'up').length;
  if (failing > 0) return `${count(failing, 'service', 'services')} not up`;
  const off = known.members.size - now.states.reachable;
  return off > 0 ? `${number(off)} of ${number(known.members.size)} away` : '';
}

export function drawTitle(now) {
  const name = known.agent ? shown(known.agent.cluster) : 'tidings';
  const title = [alarm(now), name, known.agent && 'tidings'].filter(Boolean).join(' · ');
  if (document.title !== title) document.title = title;
  setText(byId('cluster'), name);
  if (known.agent) {
    const own = known.agent.member;
    const zone = own.zone ? ` in ${shown(own.zone)}` : '';
    setText(byId('via'), `as ${shown(own.member)} sees it, at ${shown(own.addr)}${zone}`);
  }
}

export function drawLink() {
  const word = { live: 'Live', lost: 'Lost', connecting: 'Connecting', token: 'Locked' }[link.word];
  const since = link.heardAt === null ? null : performance.now() - link.heardAt;
  setText(byId('link-word'), isSilent() ? `No answer for ${Math.floor(since / 1000)} s` : word);
  let words = '';
  if (link.word !== 'live' && since !== null) {
    words = `last heard ${span(since)} ago`;
  }
  if (link.retryAt !== null && link.word === 'lost') {
    words += `${words ? ', ' : ''}next try in ${Math.max(1, Math.ceil((link.retryAt - performance.now()) / 1000))} s`;
  }
  setText(byId('link-age'), words);
  byId('old').hidden = !isOld();
  setClass(
    document.body,
    [`is-${isSilent() ? 'silent' : link.word}`, isOld() ? 'is-stale' : '', chosen.kind ? 'has-detail' : '']
      .filter(Boolean)
      .join(' '),
  );
}
