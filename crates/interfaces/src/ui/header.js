// The top of the page: the cluster, and the state of the connection.

import { MEMBERS_EVERY } from './connection.js';
import { byId, setClass, setText } from './elements.js';
import { isOld } from './facts.js';
import { known } from './known.js';
import { link } from './requests.js';
import { chosen } from './selection.js';
import { number, shown, span } from './text.js';

/** After this time without a word from the agent, the page no longer calls itself live. */
const SILENT_AFTER = MEMBERS_EVERY + 1000;

export function drawTitle(now) {
  const off = known.members.size - now.states.reachable;
  const name = known.agent ? shown(known.agent.cluster) : 'tidings';
  const mark =
    link.word === 'lost' ? 'lost · ' : off > 0 ? `${number(off)} of ${number(known.members.size)} away · ` : '';
  const title = `${mark}${name}${known.agent ? ' · tidings' : ''}`;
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
  const isSilent = link.word === 'live' && since >= SILENT_AFTER;
  setText(byId('link-word'), isSilent ? `No answer for ${Math.floor(since / 1000)} s` : word);
  let words = '';
  if (link.word !== 'live' && since !== null) {
    words = `last heard ${span(since)} ago`;
  }
  if (link.retryAt !== null && link.word === 'lost') {
    words += `${words ? ', ' : ''}next try in ${Math.max(1, Math.ceil((link.retryAt - performance.now()) / 1000))} s`;
  }
  setText(byId('link-age'), words);
  setClass(
    document.body,
    [`is-${isSilent ? 'silent' : link.word}`, isOld() ? 'is-stale' : '', chosen.kind ? 'has-detail' : '']
      .filter(Boolean)
      .join(' '),
  );
  const stamp = document.querySelector('[data-old]');
  if (stamp && known.readAt !== null) setText(stamp, span(performance.now() - known.readAt));
}
