// Keeps the data current: reads the view after each change, and tries again after a failure. Times are in ms.
//
// The page applies no event to its data. An event does not say which instances get calls after it; only the view does.

import { keepStream, listenToChanges, releaseStream } from './changes.js';
import { draw, first } from './draw.js';
import { known, takeCallers, takeHistory, takeMembers, takeView } from './known.js';
import { ANSWER_MAX, CALLERS_EVERY, READ_EVERY, Refused, link, read, token, why } from './requests.js';
import { wantToken } from './token.js';

/** Interval at which the whole view is read although no change was reported. */
const VIEW_EVERY = 60000;
/** The most members that are asked for their findings, as by `tidings top`. */
const CALLERS_SAMPLE = 500;
/** Delay after a change. It combines the events of one change, and lets the agent write its history. */
const CHANGE_DELAY = 200;
/** While changes go on, a pause is this many times as long as the read before it. That limits the agent's load. */
const PAUSE_PER_READ = 4;
/** Shortest pause between two attempts to connect; the next constant is the longest. */
const RETRY_MIN = 500;
const RETRY_MAX = 10000;

/** When the view and the callers must be read next, by `performance.now()`. */
let viewDueAt = 0;
let callersDueAt = 0;
/** Ends the present `rest`. */
let wake = () => {};

/** Reads from the agent as long as the page is open. */
export async function stayConnected() {
  listenToChanges(() => {
    viewDueAt = 0;
    if (link.word === 'live') wake();
  });
  document.addEventListener('visibilitychange', lookAgain);
  window.addEventListener('online', lookAgain);
  for (;;) await refresh().then(waitForNextRead, recover);
}

function lookAgain() {
  if (document.hidden) return;
  draw.soon();
  wake();
}

/** Reads what may have changed. Returns how long that took. */
async function refresh() {
  const began = performance.now();
  const mayHaveMissed = await keepStream();
  const isViewDue = mayHaveMissed || link.word !== 'live' || performance.now() >= viewDueAt;
  if (isViewDue) viewDueAt = began + VIEW_EVERY;
  const [view, history, { sources }] = await Promise.all([
    isViewDue ? read('/view', ANSWER_MAX * 3) : read('/members'),
    readAgent().then((isSameRun) => readHistory(isSameRun ? known.events : [])),
    read('/sources'),
  ]);
  if (!first.isDone) performance.mark('tidings-answered');
  (isViewDue ? takeView : takeMembers)(view);
  takeHistory(history);
  known.sources = sources;
  Object.assign(link, { word: 'live', failed: 0, trouble: '' });
  draw.soon();
  // Not awaited, because silent members delay the answer by seconds.
  if (!document.hidden && performance.now() >= callersDueAt) readCallers();
  return performance.now() - began;
}

async function readCallers() {
  callersDueAt = performance.now() + CALLERS_EVERY;
  // The policy may refuse this route alone.
  const unknown = (error) => ({ lacks: why(error) });
  takeCallers(await read(`/callers?sample=${CALLERS_SAMPLE}`).catch(unknown));
  draw.soon();
}

/** Reads the data about the agent itself. Returns false if it may have restarted, and so numbers its events anew. */
async function readAgent() {
  const uptimeBefore = link.word === 'live' ? known.agent?.uptime_ms : Infinity;
  try {
    known.agent = await read('/agent');
    known.stopped = null;
  } catch (error) {
    // If its member has stopped, the response is only the reason.
    if (!(error instanceof Refused) || error.status !== 503) throw error;
    known.stopped = error.message;
  }
  return known.agent?.uptime_ms >= uptimeBefore;
}

const readHistory = async (earlier) => ({ earlier, answer: await read(`/history?after=${earlier[0]?.number ?? 0}`) });

async function waitForNextRead(readTook) {
  const notBefore = performance.now() + (document.hidden ? READ_EVERY : readTook * PAUSE_PER_READ);
  if (viewDueAt > 0) await rest(document.hidden ? VIEW_EVERY : READ_EVERY);
  if (viewDueAt > 0) return;
  const pause = Math.min(READ_EVERY, Math.max(CHANGE_DELAY, notBefore - performance.now()));
  await new Promise((done) => setTimeout(done, pause));
}

async function recover(error) {
  releaseStream();
  if (error instanceof Refused && (error.status === 401 || (error.status === 403 && token()))) {
    await wantToken(error.message);
    return;
  }
  const pause = Math.min(RETRY_MAX, RETRY_MIN * 2 ** link.failed) * (0.75 + Math.random() / 2);
  Object.assign(link, { word: 'lost', trouble: why(error), retryAt: performance.now() + pause });
  link.failed += 1;
  draw.soon();
  await rest(pause);
  link.retryAt = null;
}

function rest(longest) {
  return new Promise((done) => {
    wake = done;
    setTimeout(done, longest);
  });
}
