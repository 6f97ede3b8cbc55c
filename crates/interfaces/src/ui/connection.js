// Keeps the data current: reads the view, follows the events, and connects again after a failure. Times are in ms.

import { draw, first } from './draw.js';
import { known, takeEvent, takeHistory, takeMember, takeView } from './known.js';
import { ANSWER_MAX, Refused, ask, heard, link, read, why } from './requests.js';
import { wantToken } from './token.js';

/** Interval at which all members are read again. Events do not say when a member was last heard from. */
export const MEMBERS_EVERY = 5000;
/** Interval at which the whole view is read again, in case an event was missed. */
const VIEW_EVERY = 60000;
/** Shortest pause between two attempts to connect; the next constant is the longest. */
const RETRY_MIN = 500;
const RETRY_MAX = 10000;
/** Maximum length of one event in characters. A record in it has up to 64 KiB. */
const EVENT_CHARS_MAX = 1 << 20;

/** Reads the data about the agent itself. If its member has stopped, the response is only the reason. */
async function readAgent() {
  try {
    known.agent = await read('/agent');
    known.stopped = null;
  } catch (error) {
    if (!(error instanceof Refused) || error.status !== 503) throw error;
    known.stopped = error.message;
  }
}

/** Events that arrive while the whole view is being read. They are applied afterwards, because they may be newer. */
let waiting = null;

async function readAll() {
  if (waiting) {
    waiting.again = true;
    return;
  }
  const mine = { events: [], again: false };
  waiting = mine;
  try {
    const response = ask('/view', { signal: AbortSignal.timeout(ANSWER_MAX * 3) });
    const [text] = await Promise.all([response.then((answer) => answer.text()), readAgent(), readHistory(), readSources()]);
    if (!first.isDone) performance.mark('tidings-answered');
    takeView(JSON.parse(text));
  } finally {
    waiting = null;
    for (const event of mine.events) takeEvent(event);
  }
  draw.soon();
  if (mine.again) soonAll();
}

async function readSources() {
  known.sources = (await read('/sources')).sources;
}

async function readHistory() {
  takeHistory(await read(`/history?after=${known.events[0]?.number ?? 0}`));
}

let timerHistory = 0;

/** Reads the new kept events after a short delay, in which the agent has written them. */
function soonHistory() {
  timerHistory ||= setTimeout(() => {
    timerHistory = 0;
    readHistory().then(draw.soon, lose);
  }, 200);
}

let timerAll = 0;

/** Reads the whole view after a short delay, which combines several requests for that. */
function soonAll() {
  if (timerAll) return;
  timerAll = setTimeout(() => {
    timerAll = 0;
    if (link.word === 'live') readAll().catch(lose);
  }, 300);
}

/** Reads when each member was last heard from. Also shows that the agent still answers. */
async function readMembers() {
  const before = known.eventsSeen;
  const [answer] = await Promise.all([read('/members'), readSources()]);
  if (known.eventsSeen === before && !waiting) {
    known.members.clear();
    for (const member of answer.members ?? []) takeMember(member);
    known.isStale = answer.stale === true;
  } else {
    // An event that arrived meanwhile is newer than this response, so only the times are taken from it.
    for (const member of answer.members ?? []) {
      const mine = known.members.get(member.member_id);
      if (mine && typeof member.evidence_ms === 'number') mine.heard = member.evidence_ms;
    }
  }
  known.readAt = performance.now();
  draw.soon();
  soonHistory();
}

/** Cancels the open event stream. */
let open = null;

/** Reads events until the stream fails. Always ends with an error. */
async function follow() {
  const given = new AbortController();
  open = given;
  const began = setTimeout(() => given.abort(), ANSWER_MAX);
  const response = await ask('/events', { signal: given.signal, accept: 'text/event-stream' });
  clearTimeout(began);
  // The stream reports every change from now on, so the whole view can be read without missing one.
  // The agent may have restarted, and then numbers its events anew.
  known.events = [];
  let failed = null;
  readAll().then(
    () => {
      if (open !== given) return;
      link.word = 'live';
      link.failed = 0;
      draw.soon();
    },
    (error) => {
      failed = error;
      given.abort();
    },
  );
  try {
    await listen(response);
  } catch (error) {
    // The error of reading the view explains more than that of the cancelled stream.
    throw failed ?? error;
  }
}

/** Handles the events of a stream until it ends. */
async function listen(response) {
  const stream = response.body.pipeThrough(new TextDecoderStream()).getReader();
  let rest = '';
  for (;;) {
    const { value, done } = await stream.read();
    if (done) break;
    heard();
    rest += value;
    const lines = rest.split('\n');
    rest = lines.pop();
    if (rest.length > EVENT_CHARS_MAX) throw new Error('an event is too long');
    for (const line of lines) {
      if (line.startsWith('data:')) happened(JSON.parse(line.slice(5)));
    }
  }
  throw new Error('the agent ended the stream of events');
}

function happened(event) {
  if (event.event === 'position') return;
  soonHistory();
  if (waiting) waiting.events.push(event);
  const again = takeEvent(event);
  if (again) soonAll();
  draw.soon();
}

function lose(error) {
  link.trouble = why(error);
  open?.abort();
}

export async function stayConnected() {
  for (;;) {
    let trouble = null;
    try {
      await follow();
    } catch (error) {
      trouble = error;
    }
    open?.abort();
    open = null;
    if (trouble instanceof Refused && trouble.status === 401) {
      await wantToken(trouble.message);
      continue;
    }
    if (!link.trouble || trouble instanceof Refused) link.trouble = why(trouble);
    link.word = 'lost';
    const pause = Math.min(RETRY_MAX, RETRY_MIN * 2 ** link.failed) * (0.75 + Math.random() / 2);
    link.failed += 1;
    link.retryAt = performance.now() + pause;
    draw.soon();
    await new Promise((done) => {
      link.hurry = done;
      setTimeout(done, pause);
    });
    link.retryAt = null;
    link.trouble = '';
    if (link.word === 'lost' && known.readAt === null) link.word = 'connecting';
  }
}

/** Reads new data as soon as the page is visible again. A hidden page sends no requests. */
function lookAgain() {
  if (document.hidden) return;
  draw.soon();
  if (link.word === 'lost') link.hurry?.();
  else if (link.word === 'live') readMembers().catch(lose);
}

export function keepReading() {
  setInterval(() => {
    if (link.word === 'live' && !document.hidden) readMembers().catch(lose);
  }, MEMBERS_EVERY);
  setInterval(() => {
    if (link.word === 'live' && !document.hidden) readAll().catch(lose);
  }, VIEW_EVERY);
  document.addEventListener('visibilitychange', lookAgain);
  window.addEventListener('online', lookAgain);
}
