// Sends requests to the agent. Stores nothing but a token, which stays in this tab.

import { shown } from './text.js';

const API = '../v2';
/** A request without a response within this time has failed. */
export const ANSWER_MAX = 10000;
/** Interval at which a visible page reads the members. No event says when a member was last heard from. */
export const READ_EVERY = 4000;
/** Minimum time between two equal requests for callers. For each, the agent asks all members. */
export const CALLERS_EVERY = 10000;
/** After this time without a word from the agent, the data is marked as old. */
const SILENT_AFTER = 6000;
const TOKEN = 'tidings-token';

export const link = { word: 'connecting', heardAt: null, retryAt: null, failed: 0, trouble: '' };

/** Whether the agent has not answered for a while, although no request has failed yet. A hidden page asks rarely. */
export const isSilent = () =>
  link.word === 'live' && !document.hidden && performance.now() - link.heardAt >= SILENT_AFTER;

export class Refused extends Error {
  constructor(status, message, code) {
    super(message);
    this.status = status;
    this.code = code;
  }
}

export function token() {
  try {
    return sessionStorage.getItem(TOKEN) ?? '';
  } catch {
    return token.inMemory ?? '';
  }
}

export function keepToken(text) {
  token.inMemory = text;
  try {
    sessionStorage.setItem(TOKEN, text);
  } catch {
    // A browser without session storage has the token only as long as the page is open.
  }
}

/** Sends a request, with `body` as JSON. Throws `Refused` if the agent answers with an error. */
export async function ask(path, { signal, method = 'GET', body, bearer = token() } = {}) {
  const headers = { accept: 'application/json' };
  if (bearer) headers.authorization = `Bearer ${bearer}`;
  if (body) headers['content-type'] = 'application/json';
  const request = { method, headers, body: JSON.stringify(body), signal };
  const response = await fetch(`${API}${path}`, { ...request, cache: 'no-store', credentials: 'same-origin' });
  heard();
  if (response.ok) return response;
  const told = await response.json().catch(() => null);
  const message = shown(told?.error?.message ?? `the agent answers ${response.status}`);
  throw new Refused(response.status, message, told?.error?.code);
}

export async function read(path, answerMax = ANSWER_MAX) {
  const response = await ask(path, { signal: AbortSignal.timeout(answerMax) });
  return JSON.parse(await response.text());
}

export function heard() {
  link.heardAt = performance.now();
}

/** Describes an error. The texts of browsers differ, and explain little. */
export function why(error) {
  if (error instanceof Refused) return error.message;
  if (error?.name === 'TimeoutError' || error?.name === 'AbortError') return 'it took too long to answer';
  if (error instanceof TypeError) return 'no connection to the agent';
  return shown(error?.message);
}
