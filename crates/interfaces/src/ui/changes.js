// Learns from the agent's event stream that the view has changed.
//
// Over HTTP/1.1, a browser has six connections to an agent for all its tabs. So one tab holds the stream, and tells
// the others. Their messages carry no data: each tab reads the view with its own token.

import { ANSWER_MAX, ask, heard } from './requests.js';

/** A tab takes the stream if its holder was silent for this many ms. Browsers slow down or freeze hidden tabs. */
const HOLDER_SILENT_MAX = 10000;
/** The data of every event ends with this byte, and the comments that keep a stream open do not have it. */
const END_OF_JSON = '}'.codePointAt(0);

const tabs = new BroadcastChannel(`tidings ${location.pathname}`);
/** Cancels the stream of this tab; null if it holds none. */
let held = null;
let holderHeardAt = -Infinity;
let onChange = null;

/** Calls `changed` whenever the view may have changed. */
export function listenToChanges(changed) {
  onChange = changed;
  tabs.addEventListener('message', ({ data }) => {
    holderHeardAt = data === 'released' ? -Infinity : performance.now();
    if (data === 'held') dropStream();
    else onChange();
  });
  window.addEventListener('pagehide', releaseStream);
}

/** Makes sure that some tab holds the stream. Returns whether it was opened now, so that changes may be missed. */
export async function keepStream() {
  if (!held && performance.now() - holderHeardAt < HOLDER_SILENT_MAX) return false;
  const isNew = !held;
  if (isNew) await openStream();
  tabs.postMessage('held');
  if (isNew) tabs.postMessage('changed');
  return isNew;
}

/** Closes the stream of this tab, and lets another tab open one. */
export function releaseStream() {
  if (held) tabs.postMessage('released');
  dropStream();
}

function dropStream() {
  held?.abort();
  held = null;
}

async function openStream() {
  const stream = new AbortController();
  const timer = setTimeout(() => stream.abort(), ANSWER_MAX);
  const response = await ask('/events', { signal: stream.signal }).finally(() => clearTimeout(timer));
  held = stream;
  const ended = () => {
    if (held !== stream) return;
    releaseStream();
    onChange();
  };
  response.body.pipeTo(new WritableStream({ write: takeBytes })).then(ended, ended);
}

function takeBytes(bytes) {
  heard();
  if (!bytes.includes(END_OF_JSON)) return;
  tabs.postMessage('changed');
  onChange();
}
