// Displays the cluster. Reads `/v2` like any other client, and never writes. Stores nothing but a token, which
// stays in this tab. Names can come from any member, so they are always inserted as text, never as markup.

// ---------------------------------------------------------------------------------------------------------------------
// Limits and times, in milliseconds.

const API = '../v2';
/** Interval at which all members are read again. Events do not say when a member was last heard from. */
const MEMBERS_EVERY = 5000;
/** Interval at which the whole view is read again, in case an event was missed. */
const VIEW_EVERY = 60000;
/** A request without a response within this time has failed. */
const ANSWER_MAX = 10000;
/** Shortest pause between two attempts to connect; the next constant is the longest. */
const RETRY_MIN = 500;
const RETRY_MAX = 10000;
/** Minimum time between two updates of the page. */
const DRAW_EVERY = 100;
/** Minimum time between two announcements by a screen reader. */
const SAY_EVERY = 10000;
/** Maximum length of one event in characters. A record in it has up to 64 KiB. */
const EVENT_CHARS_MAX = 1 << 20;
/** Maximum number of events in the list. Older ones are dropped. */
const EVENTS_MAX = 2000;
/** After this time without a word from the agent, the page no longer calls itself live. */
const SILENT_AFTER = MEMBERS_EVERY + 1000;
/** Maximum number of services in trouble that are described above the list. */
const TROUBLES_MAX = 3;
const MINUTE = 60000;
/** Maximum number of rows in a list. Browsers cannot draw higher pages. */
const ROWS_MAX = 200000;
/** Number of rows drawn above and below the screen, so that scrolling shows no gap. */
const ROWS_AHEAD = 12;
/** Maximum number of instances in the details of a service or a member. The list has all of them. */
const INSTANCES_MAX = 50;
/** Maximum number of names in a notice. */
const NAMED_MAX = 6;

const STATES = ['reachable', 'suspect', 'unreachable', 'down', 'left'];
const SERVING = ['passing', 'warning'];
/** All states of members and instances, the worst first. */
const WORST = [
  'unreachable',
  'down',
  'suspect',
  'critical',
  'kept',
  'starting',
  'warning',
  'maintenance',
  'draining',
  'left',
  'reachable',
  'passing',
];
const STATE_WORDS = new Set(WORST);

// ---------------------------------------------------------------------------------------------------------------------
// Text and elements.

const byId = (id) => document.getElementById(id);

/** Control characters: they are invisible, and some change the direction of the text around them. */
const UNSEEN = /[\p{Control}\p{Bidi_Control}\u2028\u2029]/u;
const ALL_UNSEEN = new RegExp(UNSEEN, 'gu');

/** Makes a text from the cluster safe to display: replaces control characters. */
function shown(text) {
  if (text === undefined || text === null) return '';
  const plain = typeof text === 'string' ? text : String(text);
  return UNSEEN.test(plain) ? plain.replace(ALL_UNSEEN, '\ufffd') : plain;
}

function el(tag, className, ...children) {
  const element = document.createElement(tag);
  if (className) element.className = className;
  element.append(...children.filter((child) => child !== null && child !== undefined && child !== ''));
  return element;
}

function setText(element, text) {
  if (element.textContent !== text) element.textContent = text;
}

function setClass(element, className) {
  if (element.className !== className) element.className = className;
}

function setAttribute(element, name, value) {
  if (value === null) element.removeAttribute(name);
  else if (element.getAttribute(name) !== value) element.setAttribute(name, value);
}

const order = new Intl.Collator(undefined, { numeric: true }).compare;
const number = new Intl.NumberFormat().format;
const count = (n, one, many) => `${number(n)} ${n === 1 ? one : many}`;

function span(ms) {
  if (ms < 950) return `${Math.round(ms)} ms`;
  const s = ms / 1000;
  if (s < 9.95) return `${s.toFixed(1)} s`;
  if (s < 120) return `${Math.round(s)} s`;
  if (s < 7200) return `${Math.round(s / 60)} min`;
  if (s < 172800) return `${Math.round(s / 3600)} h`;
  return `${Math.round(s / 86400)} d`;
}

const clock = new Intl.DateTimeFormat(undefined, {
  hour: '2-digit',
  minute: '2-digit',
  second: '2-digit',
  hourCycle: 'h23',
});
const timeOf = (date) => (Number.isNaN(date.getTime()) ? '' : clock.format(date));

function dot(state) {
  const mark = el('i', `dot is-${STATE_WORDS.has(state) ? state : 'left'}`);
  mark.setAttribute('aria-hidden', 'true');
  return mark;
}

function stateWord(state, text) {
  return el('span', `state word-${STATE_WORDS.has(state) ? state : 'left'}`, dot(state), shown(text ?? state));
}

// ---------------------------------------------------------------------------------------------------------------------
// The data from the agent.

const known = {
  agent: null,
  /** Members by id. */
  members: new Map(),
  /** Instances by the id of their member and their own id. */
  instances: new Map(),
  /** Whether the agent reports that its view may be outdated. */
  isStale: false,
  stopped: null,
  /** When the members were read, for the time since each was last heard from; null before the first response. */
  readAt: null,
  /** The events that the agent has kept, the newest first. Their times are by the clock of the browser. */
  events: [],
  completeSince: Infinity,
  eventsSeen: 0,
};

const placeOf = (memberId, id) => `${memberId}\u0000${id}`;

function takeMember(member) {
  if (typeof member?.member_id !== 'string') return;
  const state = STATES.includes(member.state) ? member.state : 'left';
  known.members.set(member.member_id, {
    id: member.member_id,
    name: shown(member.member) || '(no name yet)',
    zone: shown(member.zone),
    addr: shown(member.addr),
    software: shown(member.software),
    isSelf: member.is_self === true,
    heard: typeof member.evidence_ms === 'number' ? member.evidence_ms : null,
    state,
  });
}

/** Instances with a namespace or a group are displayed as a service of their own. */
function serviceOf(record) {
  const named = ['namespace', 'group'].filter((word) => record[word]).map((word) => `${word}=${record[word]}`);
  return shown([record.service, ...named].join(' '));
}

function takeInstance(memberId, record, isPresent, isKept) {
  if (typeof record?.id !== 'string') return;
  const text = (value) => shown(typeof value === 'string' ? value : '');
  const host = text(record.address?.host);
  known.instances.set(placeOf(memberId, record.id), {
    key: placeOf(memberId, record.id),
    memberId,
    id: shown(record.id),
    path: `/members/${encodeURIComponent(memberId)}/instances/${encodeURIComponent(record.id)}/explain`,
    serviceName: shown(record.service),
    service: serviceOf(record),
    address: `${host.includes(':') ? `[${host}]` : host}:${Number(record.address?.port) || 0}`,
    status: text(record.status?.state) || 'passing',
    reason: text(record.status?.reason),
    weight: Number(record.weight) || 0,
    version: text(record.version),
    zone: text(record.zone),
    group: text(record.group),
    namespace: text(record.namespace),
    protocol: text(record.protocol),
    tags: Array.isArray(record.tags) ? record.tags.map(shown) : [],
    meta: record.meta,
    isPresent,
    isKept,
  });
}

/** The metadata of an instance, as text. */
const metaOf = (instance) => Object.entries(instance.meta ?? {}).map(([key, value]) => [shown(key), shown(value)]);

/** Why an instance gets no calls: `unhealthy_reason` of `/v2`, but without `member_`. Null if it gets calls. */
function whyOut(instance, member) {
  if (member.state !== 'reachable') return member.state;
  if (!instance.isPresent) return 'down';
  return SERVING.includes(instance.status) ? null : instance.status;
}

function takeView(view) {
  known.members.clear();
  known.instances.clear();
  for (const member of view.members ?? []) takeMember(member);
  for (const listed of view.instances ?? []) {
    takeInstance(listed.member_id, listed.record, listed.unhealthy_reason !== 'member_down', listed.kept === true);
  }
  known.isStale = view.stale === true;
  known.readAt = performance.now();
}

/** Applies an event to the data. Returns whether the whole view must be read again. */
function takeEvent(event) {
  known.eventsSeen += 1;
  const id = event.member?.member_id ?? event.member_id;
  switch (event.event) {
    case 'member_up':
    case 'member_changed':
    case 'member_down':
      takeMember(event.member);
      return false;
    case 'member_left':
    case 'member_forgotten':
      known.members.delete(id);
      return false;
    case 'service_up':
    case 'service_changed': {
      const before = known.instances.get(placeOf(id, event.instance));
      takeInstance(
        id,
        event.record,
        event.event === 'service_up' || before?.isPresent !== false,
        before?.isKept === true,
      );
      return false;
    }
    case 'service_down':
      if (event.reason === 'member_down')
        takeInstance(id, event.record, false, known.instances.get(placeOf(id, event.instance))?.isKept === true);
      else known.instances.delete(placeOf(id, event.instance));
      // The event does not say whether self-preservation keeps the instances of a member that is down.
      return event.reason === 'member_down';
    case 'partition_suspected':
      if (known.agent) known.agent.partition = event;
      return true;
    case 'partition_over':
      if (known.agent) delete known.agent.partition;
      return true;
    case 'isolated':
    case 'rejoined':
      if (known.agent) known.agent.isolated = event.event === 'isolated';
      known.isStale = event.event === 'isolated';
      return true;
    case 'ready':
    case 'mass_drop':
    case 'mass_drop_over':
    case 'drained':
    case 'fatal':
    case 'lagged':
      return true;
    default:
      return false;
  }
}

/** How grave each kind of kept event is, as the state whose colour and shape it gets. All others are good news. */
const GRADES = {
  service_lost: 'critical',
  partition_suspected: 'critical',
  isolated: 'critical',
  member_unreachable: 'warning',
  member_warning: 'warning',
  instance_out: 'warning',
  instance_not_drained: 'warning',
  instance_drain_timed_out: 'warning',
  member_down: 'down',
  member_left: 'left',
  instance_waiting: 'left',
  instance_draining: 'left',
  instance_removed: 'left',
};

function takeHistory(answer) {
  const offset = Date.now() - answer.now_ms;
  const added = answer.events
    .filter((event) => event.number > (known.events[0]?.number ?? 0))
    .map((event) => ({
      key: `${event.number}`,
      number: event.number,
      at: event.at_ms + offset,
      kind: shown(event.event),
      grade: GRADES[event.event] ?? 'passing',
      text: shown(event.text),
      service: serviceOf(event),
      memberId: event.member_id,
      place: event.instance && placeOf(event.member_id, event.instance),
    }));
  known.events = [...added.reverse(), ...known.events].slice(0, EVENTS_MAX);
  known.completeSince = answer.complete_since_ms + offset;
}

const when = (at) => `${timeOf(new Date(at))}, ${span(Math.max(0, Date.now() - at))} ago`;

// ---------------------------------------------------------------------------------------------------------------------
// Requests to the agent.

const TOKEN = 'tidings-token';

const link = { word: 'connecting', heardAt: null, retryAt: null, failed: 0, trouble: '' };

class Refused extends Error {
  constructor(status, message) {
    super(message);
    this.status = status;
  }
}

function token() {
  try {
    return sessionStorage.getItem(TOKEN) ?? '';
  } catch {
    return token.inMemory ?? '';
  }
}

function keepToken(text) {
  token.inMemory = text;
  try {
    sessionStorage.setItem(TOKEN, text);
  } catch {
    // A browser without session storage has the token only as long as the page is open.
  }
}

async function ask(path, { signal, accept = 'application/json' } = {}) {
  const headers = { accept };
  if (token()) headers.authorization = `Bearer ${token()}`;
  const response = await fetch(`${API}${path}`, { headers, signal, cache: 'no-store', credentials: 'same-origin' });
  heard();
  if (response.ok) return response;
  const told = await response.json().catch(() => null);
  throw new Refused(response.status, shown(told?.error?.message ?? `the agent answers ${response.status}`));
}

async function read(path) {
  const response = await ask(path, { signal: AbortSignal.timeout(ANSWER_MAX) });
  return JSON.parse(await response.text());
}

function heard() {
  link.heardAt = performance.now();
}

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
    const [text] = await Promise.all([response.then((answer) => answer.text()), readAgent(), readHistory()]);
    if (!first.isDone) performance.mark('tidings-answered');
    takeView(JSON.parse(text));
  } finally {
    waiting = null;
    for (const event of mine.events) takeEvent(event);
  }
  draw.soon();
  if (mine.again) soonAll();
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
  const answer = await read('/members');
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
  soonHistory();
  if (waiting) waiting.events.push(event);
  const again = takeEvent(event);
  if (again) soonAll();
  draw.soon();
}

/** Describes an error. The texts of browsers differ, and explain little. */
function why(error) {
  if (error instanceof Refused) return error.message;
  if (error?.name === 'TimeoutError' || error?.name === 'AbortError') return 'it took too long to answer';
  if (error instanceof TypeError) return 'no connection to the agent';
  return shown(error?.message);
}

function lose(error) {
  link.trouble = why(error);
  open?.abort();
}

async function stayConnected() {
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

function keepReading() {
  setInterval(() => {
    if (link.word === 'live' && !document.hidden) readMembers().catch(lose);
  }, MEMBERS_EVERY);
  setInterval(() => {
    if (link.word === 'live' && !document.hidden) readAll().catch(lose);
  }, VIEW_EVERY);
  document.addEventListener('visibilitychange', lookAgain);
  window.addEventListener('online', lookAgain);
}

/** Asks the user for a token. Resolves when one was entered. */
function wantToken(reason) {
  const dialog = byId('ask');
  const input = byId('ask-token');
  setText(byId('ask-wrong'), token() ? reason : '');
  keepToken('');
  input.value = '';
  link.word = 'token';
  draw.soon();
  if (!dialog.open) dialog.showModal();
  input.focus();
  return new Promise((done) => {
    byId('ask-form').onsubmit = (submitted) => {
      submitted.preventDefault();
      const text = input.value.trim();
      // An HTTP header cannot carry other characters, and no token file has them.
      if (!/^[\x21-\x7e]+$/.test(text)) {
        setText(byId('ask-wrong'), 'A token has only letters, digits and other visible ASCII characters.');
        return;
      }
      keepToken(text);
      dialog.close();
      link.word = 'connecting';
      done();
    };
  });
}

// ---------------------------------------------------------------------------------------------------------------------
// Data derived from members and instances: counts, services, zones.

function facts() {
  const states = Object.fromEntries(STATES.map((state) => [state, 0]));
  const zones = new Map();
  for (const member of known.members.values()) {
    states[member.state] += 1;
    const zone = zones.get(member.zone) ?? { name: member.zone, members: [], lost: 0 };
    zone.members.push(member);
    zone.lost += member.state === 'reachable' ? 0 : 1;
    zones.set(member.zone, zone);
  }
  const services = new Map();
  const instances = [];
  let healthy = 0;
  for (const instance of known.instances.values()) {
    const member = known.members.get(instance.memberId);
    // Instances can arrive before their member. They are displayed once it is known.
    if (!member) continue;
    const out = whyOut(instance, member);
    const isKept = instance.isKept && out !== null;
    const state = out === null ? instance.status : isKept ? 'kept' : STATE_WORDS.has(out) ? out : 'critical';
    const row = { ...instance, member, out, isKept, state };
    instances.push(row);
    healthy += out === null ? 1 : 0;
    const service = services.get(row.service) ?? {
      key: row.service,
      name: row.service,
      all: 0,
      healthy: 0,
      kept: 0,
      out: [],
      tags: new Set(),
      versions: new Set(),
    };
    service.all += 1;
    if (out !== null) service.out.push(row);
    service.healthy += out === null ? 1 : 0;
    service.kept += isKept ? 1 : 0;
    row.tags.forEach((tag) => service.tags.add(tag));
    if (row.version) service.versions.add(row.version);
    services.set(row.service, service);
  }
  const ofMember = new Map();
  for (const row of instances) {
    const of = ofMember.get(row.memberId) ?? { all: 0, healthy: 0 };
    of.all += 1;
    of.healthy += row.out === null ? 1 : 0;
    ofMember.set(row.memberId, of);
  }
  return { states, zones, services: [...services.values()], instances, healthy, ofMember };
}

function list(names) {
  const some = names.slice(0, NAMED_MAX);
  const more = names.length - some.length;
  if (more > 0) return `${some.join(', ')} and ${number(more)} more`;
  return some.length > 1 ? `${some.slice(0, -1).join(', ')} and ${some.at(-1)}` : some.join('');
}

/** Whether the displayed data may be outdated. */
const isOld = () => known.readAt !== null && (link.word !== 'live' || known.isStale || known.stopped !== null);

/** The state of the cluster in one sentence. */
function headline(now) {
  const all = known.members.size;
  if (known.readAt === null) {
    return (
      { connecting: 'Asking the agent', token: 'Waiting for a token', lost: 'The agent cannot be reached' }[
        link.word
      ] ?? ''
    );
  }
  const are = (n) => (isOld() ? ['was', 'were'] : ['is', 'are'])[n === 1 ? 0 : 1];
  const named = (word) => {
    const names = now.services
      .filter((service) => serviceWord(service) === word)
      .map((service) => service.name)
      .sort(order);
    return names.length > 0 && `${list(names)} ${are(names.length)} ${word}`;
  };
  const total = now.services.length;
  const gone = troubles(now)
    .filter((service) => service.all === 0)
    .map((service) => service.name);
  const services =
    [named('down'), named('degraded'), gone.length > 0 && `${list(gone)} ${are(gone.length)} no longer registered`]
      .filter(Boolean)
      .join('; ') ||
    (total === 0
      ? `No service ${are(1)} registered`
      : total === 1
        ? named('up')
        : `All ${number(total)} services ${are(total)} up`);
  const reachable = now.states.reachable;
  const members = `${reachable === all && all > 1 ? 'All' : `${number(reachable)} of`} ${count(all, 'member', 'members')} ${are(reachable)} reachable`;
  const split = reachable < all && !isOld() && !known.agent?.partition ? ', and no partition is suspected' : '';
  return `${isOld() ? 'When last known: ' : ''}${services}. ${members}${split}.`;
}

const serviceWord = (service) => (service.healthy === 0 ? 'down' : service.healthy < service.all ? 'degraded' : 'up');
const SERVICE_GRADES = { down: 'critical', degraded: 'warning', up: 'passing' };

/** The services that are down or degraded, and those that were lost in the last hour and are no longer listed. */
function troubles(now) {
  const lastOfService = new Map(
    known.events
      .filter((event) => event.kind.startsWith('service_'))
      .reverse()
      .map((event) => [event.service, event]),
  );
  const listed = new Set(now.services.map((service) => service.name));
  const isGone = (event) =>
    event.kind === 'service_lost' && !listed.has(event.service) && Date.now() - event.at < 60 * MINUTE;
  const gone = [...lastOfService.values()]
    .filter(isGone)
    .map((event) => ({ name: event.service, all: 0, healthy: 0, out: [] }));
  const all = [...now.services.filter((service) => service.out.length > 0), ...gone].map((service) => {
    const last = lastOfService.get(service.name);
    return { ...service, lost: last?.kind === 'service_lost' ? last : null };
  });
  return all.sort(
    (a, b) =>
      (a.healthy > 0) - (b.healthy > 0) ||
      (a.all === 0) - (b.all === 0) ||
      (b.lost?.at ?? 0) - (a.lost?.at ?? 0) ||
      order(a.name, b.name),
  );
}

// ---------------------------------------------------------------------------------------------------------------------
// The filter: every word must occur in some field, and `zone:eu` in the field `zone`.

const FIELDS = ['state', 'zone', 'tag', 'service', 'member', 'version', 'status', 'id', 'name', 'time'];

function wanted(text) {
  const terms = text.toLowerCase().match(/\S+/g) ?? [];
  const split = terms.map((term) => {
    const at = term.indexOf(':');
    const field = term.slice(0, at);
    return at > 0 && FIELDS.includes(field) ? [field, term.slice(at + 1)] : [null, term];
  });
  return (fields) =>
    split.every(([field, text]) => {
      const values = field === null ? Object.values(fields).flat() : [fields[field] ?? []].flat();
      const exact = field === 'state' || field === 'status';
      return values.some((value) => {
        const low = String(value).toLowerCase();
        return exact ? low === text : low.includes(text);
      });
    });
}

// ---------------------------------------------------------------------------------------------------------------------
// The lists and their columns. `sort` compares two rows: the worst comes first, or the first by name.

const RANKS = new Map(WORST.map((state, rank) => [state, rank]));
const worst = (state) => RANKS.get(state) ?? WORST.length;

const text = (value, more = {}) => ({ ...more, draw: 'text', value });

const LISTS = {
  services: {
    word: 'Services',
    nothing: 'No service is registered yet.',
    columns: [
      {
        title: 'State',
        width: 'c-state',
        cell: (s) => ({ draw: 'state', value: SERVICE_GRADES[serviceWord(s)], word: serviceWord(s) }),
        sort: (a, b) => a.healthy / a.all - b.healthy / b.all,
      },
      { title: 'Service', cell: (s) => ({ draw: 'pick', value: s.name }), sort: (a, b) => order(a.name, b.name) },
      {
        title: 'Healthy',
        width: 'c-meter',
        near: true,
        cell: (s) => ({ draw: 'meter', value: s.healthy, of: s.all }),
        sort: (a, b) => a.healthy / a.all - b.healthy / b.all,
      },
      {
        title: 'Kept',
        width: 'c-small',
        near: true,
        isNumber: true,
        cell: (s) => text(s.kept ? number(s.kept) : ''),
        sort: (a, b) => b.kept - a.kept,
      },
      {
        title: 'Versions',
        width: 'c-mid',
        near: true,
        cell: (s) => text([...s.versions].sort(order).join(', ')),
        sort: (a, b) => b.versions.size - a.versions.size,
      },
      {
        title: 'Tags',
        width: 'c-wide',
        far: true,
        cell: (s) => text([...s.tags].sort(order).join(', ')),
        sort: (a, b) => b.tags.size - a.tags.size,
      },
    ],
    rows: (now) => now.services,
    key: (s) => s.key,
    fields: (s) => ({
      name: s.name,
      service: s.name,
      tag: [...s.tags],
      version: [...s.versions],
      state: serviceWord(s),
    }),
    kind: 'service',
  },
  instances: {
    word: 'Instances',
    nothing: 'No instance is registered yet.',
    columns: [
      {
        title: 'Status',
        width: 'c-status',
        cell: (i) => ({ draw: 'state', value: i.state, word: instanceWord(i) }),
        sort: (a, b) => worst(a.state) - worst(b.state),
      },
      {
        title: 'Instance',
        cell: (i) => ({ draw: 'pick', value: label(i) }),
        sort: (a, b) => order(label(a), label(b)),
      },
      {
        title: 'Address',
        width: 'c-address',
        near: true,
        isCode: true,
        cell: (i) => text(i.address),
        sort: (a, b) => order(a.address, b.address),
      },
      {
        title: 'Weight',
        width: 'c-small',
        far: true,
        isNumber: true,
        cell: (i) => text(number(i.weight)),
        sort: (a, b) => b.weight - a.weight,
      },
      {
        title: 'Version',
        width: 'c-small',
        far: true,
        cell: (i) => text(i.version),
        sort: (a, b) => order(a.version, b.version),
      },
    ],
    rows: (now) => now.instances,
    key: (i) => i.key,
    fields: (i) => ({
      state: [i.state, i.out ? 'out' : 'healthy', i.member.state],
      status: i.status,
      id: i.id,
      name: i.id,
      service: i.service,
      member: i.member.name,
      zone: [i.zone, i.member.zone],
      tag: i.tags,
      version: i.version,
      address: i.address,
      meta: metaOf(i).map((pair) => pair.join('=')),
    }),
    kind: 'instance',
  },
  members: {
    word: 'Members',
    nothing: 'No member is known yet.',
    columns: [
      {
        title: 'State',
        width: 'c-state',
        cell: (m) => ({ draw: 'state', value: m.state }),
        sort: (a, b) => worst(a.state) - worst(b.state),
      },
      {
        title: 'Member',
        cell: (m) => ({ draw: 'pick', value: m.isSelf ? `${m.name} (this agent)` : m.name }),
        sort: (a, b) => order(a.name, b.name),
      },
      { title: 'Zone', width: 'c-mid', near: true, cell: (m) => text(m.zone), sort: (a, b) => order(a.zone, b.zone) },
      {
        title: 'Last heard',
        width: 'c-age',
        isNumber: true,
        cell: (m) => text(m.state === 'reachable' ? '' : age(m)),
        sort: (a, b) => (a.heard ?? -1) - (b.heard ?? -1),
      },
      {
        title: 'Instances',
        width: 'c-small',
        near: true,
        isNumber: true,
        cell: (m, now) => text(share(now.ofMember.get(m.id))),
        sort: (a, b, now) => (now.ofMember.get(b.id)?.all ?? 0) - (now.ofMember.get(a.id)?.all ?? 0),
      },
      {
        title: 'Address',
        width: 'c-address',
        far: true,
        isCode: true,
        cell: (m) => text(m.addr),
        sort: (a, b) => order(a.addr, b.addr),
      },
      {
        title: 'Software',
        width: 'c-small',
        far: true,
        cell: (m) => text(m.software),
        sort: (a, b) => order(a.software, b.software),
      },
    ],
    rows: () => [...known.members.values()],
    key: (m) => m.id,
    fields: (m) => ({
      state: m.state,
      name: m.name,
      member: m.name,
      zone: m.zone,
      id: m.id,
      version: m.software,
      addr: m.addr,
    }),
    kind: 'member',
  },
  events: {
    word: 'Events',
    nothing: 'Nothing has happened since the agent started.',
    columns: [
      {
        title: 'Time',
        width: 'c-time',
        cell: (e) => ({ draw: 'state', value: e.grade, word: timeOf(new Date(e.at)) }),
      },
      { title: 'What happened', cell: (e) => ({ draw: 'pick', value: e.text }) },
    ],
    rows: () => known.events,
    key: (e) => e.key,
    fields: (e) => ({
      name: e.kind,
      service: e.service,
      member: known.members.get(e.memberId)?.name ?? '',
      text: e.text,
      time: timeOf(new Date(e.at)),
    }),
    kind: 'event',
  },
};

/** Time since a member was last heard from, as last read. Without a connection, the time since then is added. */
function age(member) {
  if (member.isSelf) return 'self';
  if (member.heard === null) return 'never';
  const since = link.word === 'live' ? 0 : performance.now() - known.readAt;
  return span(member.heard + since);
}

const label = (instance) => `${instance.service} on ${instance.member.name}`;

const share = (of) =>
  of ? (of.healthy === of.all ? number(of.all) : `${number(of.healthy)} of ${number(of.all)}`) : '';

function instanceWord(instance) {
  if (instance.isKept) return 'last known good';
  return instance.out && instance.out !== instance.status ? `member ${instance.out}` : instance.status;
}

// ---------------------------------------------------------------------------------------------------------------------
// The table of a list. It can be of any length, because only the rows near the screen exist.

const rows = {
  table: byId('table'),
  /** The filtered and sorted items of the list. */
  items: [],
  list: null,
  shape: '',
  pool: [],
  height: 34,
  /** Key of the row that the keyboard is at. */
  active: null,

  build(name) {
    const list = LISTS[name];
    this.list = list;
    this.pool = [];
    this.active = null;
    const classOf = (column) =>
      [column.width, column.near ? 'c-near' : '', column.far ? 'c-far' : '', column.isNumber ? 'is-number' : '']
        .filter(Boolean)
        .join(' ');
    const head = el('tr', '');
    list.columns.forEach((column, index) => {
      const cell = el('th', classOf(column));
      cell.scope = 'col';
      if (column.sort) {
        const button = el('button', '', column.title);
        button.type = 'button';
        button.addEventListener('click', () => sortBy(index));
        cell.append(button);
      } else {
        cell.append(column.title);
      }
      head.append(cell);
    });
    const space = () => {
      // Only one cell: more would reserve space for columns that are hidden on a small screen.
      const cell = el('td', '');
      const body = el('tbody', 'space', el('tr', '', cell));
      body.setAttribute('aria-hidden', 'true');
      return body;
    };
    this.head = el('thead', '', head);
    this.above = space();
    this.body = el('tbody', '');
    this.below = space();
    this.caption = el('caption', 'unseen', list.word);
    this.classes = list.columns.map((column) =>
      [classOf(column), column.isCode ? 'is-code' : ''].filter(Boolean).join(' '),
    );
    this.table.replaceChildren(this.caption, this.head, this.above, this.body, this.below);
  },

  /** Creates an empty row with a cell for each column. */
  row() {
    const row = el('tr', '');
    const cells = this.list.columns.map((column, index) => {
      const isName = column.title === this.list.columns[1].title && this.list !== LISTS.events;
      const cell = el(isName ? 'th' : 'td', this.classes[index]);
      if (isName) cell.scope = 'row';
      row.append(cell);
      return { cell, draw: null };
    });
    return { row, cells, key: null, pick: null };
  },

  fill(line, item, index, now) {
    line.key = this.list.key(item);
    setAttribute(line.row, 'aria-rowindex', `${index + 2}`);
    setClass(line.row, chosen.kind === this.list.kind && chosen.key === line.key ? 'is-chosen' : '');
    this.list.columns.forEach((column, at) => {
      const place = line.cells[at];
      const shape = column.cell(item, now);
      if (place.draw !== shape.draw) this.shapeCell(line, place, shape.draw);
      this.fillCell(place, shape);
    });
    if (line.pick) line.pick.tabIndex = -1;
  },

  shapeCell(line, place, draw) {
    place.draw = draw;
    place.cell.replaceChildren();
    if (draw === 'pick') {
      const button = el('button', 'pick');
      button.type = 'button';
      button.addEventListener('click', (clicked) => {
        this.active = line.key;
        choose(this.list.kind, line.key);
        // After a click by keyboard the focus moves to the details. `clicked.detail` is 0 then.
        if (clicked.detail === 0) byId('detail').querySelector('h2')?.focus();
      });
      place.cell.append(button);
      place.text = button;
      line.pick = button;
    } else if (draw === 'state') {
      place.mark = el('i', 'dot');
      place.mark.setAttribute('aria-hidden', 'true');
      place.text = el('span', '');
      place.whole = el('span', 'state', place.mark, place.text);
      place.cell.append(place.whole);
    } else if (draw === 'meter') {
      place.mark = el('i', '');
      place.mark.setAttribute('aria-hidden', 'true');
      place.text = el('b', '');
      place.whole = el('span', 'meter', place.mark, place.text);
      place.cell.append(place.whole);
    } else {
      place.text = place.cell;
    }
  },

  fillCell(place, shape) {
    if (shape.draw === 'state') {
      const state = STATE_WORDS.has(shape.value) ? shape.value : 'left';
      setClass(place.mark, `dot is-${state}`);
      setClass(place.whole, `state word-${state}`);
      setText(place.text, shape.word ?? shape.value);
      place.cell.title = shape.word ?? '';
    } else if (shape.draw === 'meter') {
      place.mark.style.setProperty('--part', `${shape.of ? shape.value / shape.of : 0}`);
      setClass(place.whole, `meter${shape.value === 0 ? ' is-none' : shape.value < shape.of ? ' is-some' : ''}`);
      setText(place.text, `${number(shape.value)} of ${number(shape.of)}`);
    } else {
      setText(place.text, shape.value);
      if (place.cell.title !== shape.value) place.cell.title = shape.value;
    }
  },

  /** Draws the rows near the screen. */
  draw(now) {
    const hadFocus = this.body.contains(document.activeElement);
    const top = this.above.getBoundingClientRect().top;
    const n = this.items.length;
    const visible = Math.ceil(window.innerHeight / this.height);
    let begin = Math.floor(-top / this.height) - ROWS_AHEAD;
    begin = Math.max(0, Math.min(begin, n - visible));
    const end = Math.min(n, Math.max(begin, Math.floor(-top / this.height)) + visible + ROWS_AHEAD);
    while (this.pool.length < end - begin) {
      const line = this.row();
      this.pool.push(line);
      this.body.append(line.row);
    }
    while (this.pool.length > end - begin) this.pool.pop().row.remove();
    for (let at = begin; at < end; at += 1) this.fill(this.pool[at - begin], this.items[at], at, now);
    this.begin = begin;
    this.above.firstChild.firstChild.style.height = `${begin * this.height}px`;
    this.below.firstChild.firstChild.style.height = `${(n - end) * this.height}px`;
    setAttribute(this.table, 'aria-rowcount', `${n + 1}`);
    const at = this.pool.find((line) => line.key === this.active && line.pick) ?? this.pool.find((line) => line.pick);
    if (at) {
      at.pick.tabIndex = 0;
      // The element may display another item now. The focus stays with the item, not with the element.
      if (hadFocus && document.activeElement !== at.pick && at.key === this.active)
        at.pick.focus({ preventScroll: true });
    }
    const measured = this.pool[0]?.row.getBoundingClientRect().height;
    if (measured && Math.abs(measured - this.height) > 0.5) {
      this.height = measured;
      draw.soon();
    }
  },

  move(to, now) {
    if (this.items.length === 0) return;
    const index = Math.max(0, Math.min(this.items.length - 1, to));
    this.active = this.list.key(this.items[index]);
    const head = this.head.getBoundingClientRect();
    const covered = head.height + byId('lists').querySelector('.bar').getBoundingClientRect().height;
    const at = this.above.getBoundingClientRect().top + index * this.height;
    if (at < covered) window.scrollBy({ top: at - covered, behavior: 'instant' });
    else if (at + this.height > window.innerHeight) {
      window.scrollBy({ top: at + this.height - window.innerHeight, behavior: 'instant' });
    }
    this.draw(now);
    this.pool.find((line) => line.key === this.active)?.pick?.focus({ preventScroll: true });
  },

  keys(pressed) {
    if (pressed.ctrlKey || pressed.metaKey || pressed.altKey) return;
    const here = this.items.findIndex((item) => this.list.key(item) === this.active);
    const page = Math.max(1, Math.floor(window.innerHeight / this.height) - 4);
    const to = {
      ArrowDown: here + 1,
      ArrowUp: here - 1,
      PageDown: here + page,
      PageUp: here - page,
      Home: 0,
      End: this.items.length - 1,
    }[pressed.key];
    if (to === undefined || !this.body.contains(pressed.target)) return;
    pressed.preventDefault();
    this.move(to, draw.now);
  },
};

// ---------------------------------------------------------------------------------------------------------------------
// What the user has selected: a list, a filter, an order, and one item for the details.

const look = { list: 'services', filter: '', sort: null, isBack: false };
const chosen = { kind: null, key: null };

function readHash() {
  const [name, query] = location.hash.slice(1).split('?');
  if (Object.hasOwn(LISTS, name)) look.list = name;
  const given = new URLSearchParams(query ?? '');
  look.filter = given.get('q') ?? '';
  const kind = ['member', 'service', 'instance', 'event'].find((kind) => given.has(kind));
  chosen.kind = kind ?? null;
  chosen.key = kind ? given.get(kind) : null;
}

function writeHash() {
  const given = new URLSearchParams();
  if (look.filter) given.set('q', look.filter);
  if (chosen.kind) given.set(chosen.kind, chosen.key);
  const query = `${given}`;
  const hash = `#${look.list}${query ? `?${query}` : ''}`;
  if (location.hash !== hash) history.replaceState(null, '', hash);
}

function show(name) {
  look.list = name;
  look.sort = null;
  look.isBack = false;
  writeHash();
  draw.at('look');
}

function filterBy(text) {
  look.filter = text;
  byId('filter').value = text;
  writeHash();
  draw.at('look');
}

function sortBy(index) {
  if (look.sort === index) look.isBack = !look.isBack;
  else [look.sort, look.isBack] = [index, false];
  draw.at('look');
}

function choose(kind, key) {
  [chosen.kind, chosen.key] = [kind, key];
  writeHash();
  draw.at('look');
}

function unchoose() {
  const hadFocus = byId('detail').contains(document.activeElement);
  [chosen.kind, chosen.key] = [null, null];
  writeHash();
  draw.at('look');
  if (hadFocus) (byId('table').querySelector('.pick[tabindex="0"]') ?? byId('filter')).focus();
}

/** The explanations on the page, by their path. */
const explanations = new Map();

/** The last explanation at a path; undefined before the first. It is read again when it is old, or `state` differs. */
function explanation(path, state) {
  const kept = explanations.get(path) ?? {};
  if (link.word === 'live' && (kept.state !== state || performance.now() - kept.askedAt > MEMBERS_EVERY)) {
    explanations.set(path, Object.assign(kept, { state, askedAt: performance.now() }));
    explanations.forEach((old, key) => kept.askedAt - old.askedAt > MINUTE && explanations.delete(key));
    read(path)
      .catch((error) => ({ ...kept.answer, missing: why(error) }))
      .then((answer) => {
        if (kept.state === state) kept.answer = answer;
        draw.soon();
      });
  }
  return kept.answer;
}

// ---------------------------------------------------------------------------------------------------------------------
// Drawing.

const first = { isDone: false };

const draw = {
  timer: 0,
  last: 0,
  now: facts(),
  /** Draws every part of the page. `begin` sets it, so that this module imports none of them. */
  page: null,

  /** Draws the page soon, but not more often than every `DRAW_EVERY` milliseconds. */
  soon() {
    if (draw.timer) return;
    const wait = first.isDone ? Math.max(0, draw.last + DRAW_EVERY - performance.now()) : 0;
    draw.timer = setTimeout(() => {
      draw.timer = 0;
      // A hidden page is drawn when it becomes visible.
      if (!document.hidden) draw.at('change');
    }, wait);
  },

  /** Draws the page now. The cause 'change' means new data, so that counts and services are computed again. */
  at(cause) {
    draw.last = performance.now();
    if (cause === 'change') draw.now = facts();
    draw.page(draw.now);
    if (!first.isDone && known.readAt !== null) {
      first.isDone = true;
      performance.mark('tidings-drawn');
      requestAnimationFrame(() => setTimeout(() => performance.mark('tidings-seen')));
    }
  },
};

function drawTitle(now) {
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

function drawLink() {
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

function drawNotices(now) {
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

const TILES = [
  {
    name: 'reachable',
    word: 'reachable',
    state: 'reachable',
    list: 'members',
    filter: 'state:reachable',
    value: (now) => now.states.reachable,
  },
  {
    name: 'suspect',
    word: 'suspect',
    state: 'suspect',
    list: 'members',
    filter: 'state:suspect',
    value: (now) => now.states.suspect,
  },
  {
    name: 'unreachable',
    word: 'unreachable',
    state: 'unreachable',
    list: 'members',
    filter: 'state:unreachable',
    value: (now) => now.states.unreachable,
  },
  {
    name: 'down',
    word: 'members down',
    state: 'down',
    list: 'members',
    filter: 'state:down',
    value: (now) => now.states.down,
  },
  { name: 'services', word: 'services', list: 'services', filter: '', value: (now) => now.services.length },
  {
    name: 'out',
    word: 'instances out',
    list: 'instances',
    filter: 'state:out',
    value: (now) => now.instances.length - now.healthy,
  },
];

/** Shows a list with a filter. */
function showOnly(name, filter) {
  show(name);
  filterBy(filter);
  // On a phone, the list begins below the screen.
  if (byId('lists').getBoundingClientRect().top > window.innerHeight * 0.75) byId('lists').scrollIntoView();
}

/** Replaces the last child of an element, unless nothing has changed. So the reader's selection and focus stay. */
function renew(place, body) {
  const old = place.lastChild;
  if (old.isEqualNode(body)) return;
  const focused = [...old.querySelectorAll('button')].indexOf(document.activeElement);
  place.replaceChild(body, old);
  if (focused >= 0) body.querySelectorAll('button')[focused]?.focus({ preventScroll: true });
}

function drawTroubles(now) {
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
  const told = instance && explanation(instance.path, instance.state);
  const since = service.lost ?? cause;
  const checks = instance?.member.state === 'reachable' ? (told?.history ?? []) : [];
  const some = `${number(service.out.length)} of ${count(service.all, 'instance', 'instances')} ${service.out.length === 1 ? 'gets' : 'get'} no calls`;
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
          ? `${label(instance)} gets no calls${told?.reason ? `, because ${shown(told.reason)}` : ''}.`
          : `${(known.events.find((event) => event.place === service.lost.place && event.kind === 'instance_drained') ?? cause ?? service.lost).text}.`,
      ),
      ...checks.slice(0, 2).map((step) => el('p', 'output', shown(step.what))),
      instance
        ? reference(some, () => choose('service', service.name))
        : reference('Its events', () => showOnly('events', `service:${service.name}`)),
    ),
  );
}

/** Draws a cell for each minute of the last hour, by its gravest event. */
function drawHour() {
  const place = byId('minutes');
  const first = Math.floor(Date.now() / MINUTE) - 59;
  const minutes = Array.from({ length: 60 }, () => []);
  known.events.forEach((event) => minutes[Math.floor(event.at / MINUTE) - first]?.push(event));
  minutes.forEach((events, index) => {
    const cell = place.children[index] ?? place.appendChild(el('i', ''));
    const gravest =
      ['critical', 'warning'].map((grade) => events.find((event) => event.grade === grade)).find(Boolean) ?? events[0];
    const isKnown = (first + index + 1) * MINUTE > known.completeSince;
    setClass(cell, gravest ? `has-events is-${gravest.grade}` : isKnown ? 'is-quiet' : '');
    cell.dataset.time = timeOf(new Date((first + index) * MINUTE)).slice(0, 5);
    cell.title = `${cell.dataset.time}: ${gravest?.text ?? (isKnown ? 'nothing happened' : 'not recorded')}`;
  });
  const recorded =
    known.completeSince > first * MINUTE && known.readAt !== null
      ? `, recorded since ${timeOf(new Date(known.completeSince))}`
      : '';
  setText(byId('hour-events'), `${count(minutes.flat().length, 'event', 'events')}${recorded}`);
}

function drawTiles(now) {
  const place = byId('tiles');
  if (place.children.length === 0) {
    for (const tile of TILES) {
      const button = el('button', 'tile', el('b', ''), el('span', '', tile.state ? dot(tile.state) : null, tile.word));
      button.type = 'button';
      button.addEventListener('click', () => {
        const isOn = look.list === tile.list && look.filter === tile.filter && tile.filter !== '';
        showOnly(tile.list, isOn ? '' : tile.filter);
      });
      place.append(el('li', '', button));
    }
  }
  TILES.forEach((tile, index) => {
    const button = place.children[index].firstChild;
    const value = tile.value(now);
    setText(button.firstChild, known.readAt === null ? '–' : number(value));
    setClass(button, `tile${value === 0 ? ' is-none' : ''}`);
    if (tile.filter) setAttribute(button, 'aria-pressed', `${look.list === tile.list && look.filter === tile.filter}`);
  });
}

function drawMap(now) {
  const place = byId('zones');
  const size = known.members.size;
  byId('map').hidden = size === 0;
  setClass(byId('map'), `map${size > 400 ? ' is-crowd' : size > 80 ? ' is-many' : size < 50 ? ' is-few' : ''}`);
  const zones = [...now.zones.values()].sort((a, b) => (a.name === '') - (b.name === '') || order(a.name, b.name));
  while (place.children.length > zones.length) place.lastChild.remove();
  while (place.children.length < zones.length) {
    const name = el('th', '', el('b', ''), el('span', ''));
    name.scope = 'row';
    const dots = el('div', 'dots');
    // Hidden from screen readers, because the list below has the same members in words.
    dots.setAttribute('aria-hidden', 'true');
    place.append(el('tr', '', name, el('td', '', el('span', 'unseen'), dots)));
  }
  zones.forEach((zone, index) => {
    const row = place.children[index];
    setText(row.firstChild.firstChild, zone.name || '(no zone)');
    const away = zone.lost > 0 ? `, ${number(zone.lost)} away` : '';
    setText(row.firstChild.lastChild, `${count(zone.members.length, 'member', 'members')}${away}`);
    setClass(row.firstChild.lastChild, zone.lost > 0 ? 'bad' : '');
    const [words, dots] = row.lastChild.children;
    const states = STATES.map((state) => [state, zone.members.filter((member) => member.state === state).length]);
    setText(
      words,
      states
        .filter(([, many]) => many > 0)
        .map(([state, many]) => `${many} ${state}`)
        .join(', '),
    );
    zone.members.sort((a, b) => order(a.name, b.name));
    while (dots.children.length > zone.members.length) dots.lastChild.remove();
    while (dots.children.length < zone.members.length) dots.append(el('i', 'dot'));
    let at = dots.firstChild;
    for (const member of zone.members) {
      const isChosen = chosen.kind === 'member' && chosen.key === member.id;
      setClass(at, `dot is-${member.state}${member.isSelf ? ' is-self' : ''}${isChosen ? ' is-chosen' : ''}`);
      if (at.dataset.id !== member.id) at.dataset.id = member.id;
      const title = `${member.name}, ${member.state}`;
      if (at.title !== title) at.title = title;
      at = at.nextSibling;
    }
  });
}

function drawTabs(now) {
  const place = byId('tabs');
  if (place.children.length === 0) {
    for (const [name, list] of Object.entries(LISTS)) {
      const tab = el('button', '', list.word, el('span', ''));
      tab.type = 'button';
      tab.id = `tab-${name}`;
      tab.setAttribute('role', 'tab');
      tab.setAttribute('aria-controls', 'panel');
      tab.addEventListener('click', () => show(name));
      place.append(tab);
    }
    place.addEventListener('keydown', (pressed) => {
      const tabs = [...place.children];
      const here = tabs.indexOf(document.activeElement);
      const to = { ArrowRight: here + 1, ArrowLeft: here - 1 + tabs.length, Home: 0, End: tabs.length - 1 }[
        pressed.key
      ];
      if (here < 0 || to === undefined) return;
      pressed.preventDefault();
      const tab = tabs[to % tabs.length];
      tab.focus();
      tab.click();
    });
  }
  const sizes = {
    members: known.members.size,
    services: now.services.length,
    instances: now.instances.length,
    events: known.events.length,
  };
  for (const tab of place.children) {
    const name = tab.id.slice(4);
    setAttribute(tab, 'aria-selected', `${name === look.list}`);
    tab.tabIndex = name === look.list ? 0 : -1;
    setText(tab.lastChild, known.readAt === null ? '' : ` ${number(sizes[name])}`);
  }
  setAttribute(byId('panel'), 'aria-labelledby', `tab-${look.list}`);
}

function drawRows(now) {
  const list = LISTS[look.list];
  if (rows.list !== list) rows.build(look.list);
  const isWanted = wanted(look.filter);
  const all = list.rows(now);
  const items = look.filter ? all.filter((item) => isWanted(list.fields(item))) : [...all];
  if (look.list !== 'events') {
    const column = look.sort === null ? list.columns[0] : list.columns[look.sort];
    const back = look.isBack ? -1 : 1;
    const byName = list.columns[1].sort;
    items.sort((a, b) => back * column.sort(a, b, now) || byName(a, b) || (list.key(a) < list.key(b) ? -1 : 1));
  }
  const cut = items.length > ROWS_MAX;
  rows.items = cut ? items.slice(0, ROWS_MAX) : items;
  [...rows.head.firstChild.children].forEach((cell, index) => {
    const isSorted = look.list !== 'events' && index === (look.sort ?? 0);
    setAttribute(cell, 'aria-sort', isSorted ? (look.isBack ? 'descending' : 'ascending') : null);
  });
  const found = look.filter ? `${number(items.length)} of ${number(all.length)}` : '';
  setText(byId('found'), cut ? `${found || number(items.length)}, the first ${number(ROWS_MAX)} shown` : found);
  const empty = byId('empty');
  empty.hidden = items.length > 0;
  rows.table.hidden = items.length === 0;
  if (items.length === 0) {
    setText(
      empty,
      known.readAt === null ? 'Waiting for the agent.' : all.length > 0 ? 'Nothing matches the filter.' : list.nothing,
    );
  } else {
    rows.draw(now);
  }
}

// ---------------------------------------------------------------------------------------------------------------------
// The details of one item: a member with its history, a service, or an instance.

function pairs(all) {
  const place = el('dl', 'facts');
  for (const [name, value, className] of all) {
    if (value === '' || value === null || value === undefined) continue;
    place.append(el('dt', '', name), el('dd', className ?? '', value));
  }
  return place;
}

function reference(text, act) {
  const button = el('button', 'plain', text);
  button.type = 'button';
  button.addEventListener('click', act);
  return button;
}

function instanceList(all, label) {
  const place = el('ul', 'instances');
  for (const instance of all.slice(0, INSTANCES_MAX)) {
    place.append(
      el(
        'li',
        '',
        reference(label(instance), () => choose('instance', instance.key)),
        stateWord(instance.state, instanceWord(instance)),
      ),
    );
  }
  return place;
}

function more(all, filter) {
  if (all.length <= INSTANCES_MAX) return null;
  return reference(`All ${number(all.length)} in the list`, () => {
    look.list = 'instances';
    filterBy(filter);
  });
}

/** A word for a shell. Names can come from any member, and must not become a command or an option. */
const quoted = (word) => (/^[\w@:./-]+$/.test(word) ? word : `'${word.replaceAll("'", "'\\''")}'`);

/** Commands to copy, each as its purpose, the command, and its operands. The page itself changes nothing. */
function commands(member, all) {
  // Without an address, a command would act on the agent of the reader's machine. Only that of this agent is known.
  const isHere = !member || member.isSelf;
  const api = isHere ? quoted(location.origin) : '"${AGENT:?}"';
  const title = isHere ? 'Commands' : `Commands; set AGENT to the HTTP address of ${member.name}`;
  const lines = all.filter(Boolean).map(([purpose, command, ...operands]) => {
    const code = el(
      'code',
      'is-code',
      ['tidings', command, '--api', api, ...(operands[0]?.startsWith('-') ? ['--'] : []), ...operands.map(quoted)].join(
        ' ',
      ),
    );
    const copy = reference('Copy', () => {
      // Browsers offer the clipboard only to pages on loopback or HTTPS. Elsewhere the command stays selected.
      getSelection().selectAllChildren(code);
      navigator.clipboard?.writeText(code.textContent).then(
        () => setText(copy, 'Copied'),
        () => {},
      );
    });
    return el('li', '', el('span', 'quiet', purpose), copy, code);
  });
  return [el('h3', '', title), el('ul', 'commands', ...lines)];
}

const steps = (all) =>
  el(
    'ol',
    'history',
    ...all.map(([ago, what]) =>
      el('li', '', el('span', '', `${span(Math.max(0, ago))} ago`), el('span', '', shown(what))),
    ),
  );

/** The reason and the story of an explanation. */
function story(told) {
  const all = (told?.history ?? []).map((step) => [Number(step.ago_ms) || 0, step.what]);
  return [
    told?.reason ? el('p', 'sum', `Why: ${shown(told.reason)}.`) : null,
    told?.missing ? el('p', 'sum quiet', `${shown(told.missing)}.`) : null,
    ...(all.length > 0 ? [el('h3', '', `As ${shown(told.told_by)} saw it`), steps(all)] : []),
  ];
}

function detailOfEvent() {
  const event = known.events.find((event) => event.key === chosen.key);
  if (!event) return { title: 'Gone', parts: [el('p', 'sum', 'The agent no longer keeps this event.')] };
  const member = known.members.get(event.memberId);
  return {
    title: when(event.at),
    parts: [
      el('p', 'sum', `${event.text}.`),
      pairs([
        ['Service', event.service && reference(event.service, () => choose('service', event.service))],
        ['Member', member && reference(member.name, () => choose('member', member.id))],
      ]),
    ],
  };
}

const byWorst = (a, b) => worst(a.state) - worst(b.state) || order(a.id, b.id);

function detailOfMember(now) {
  const member = known.members.get(chosen.key);
  if (!member) return { title: 'Gone', parts: [el('p', 'sum', 'This member has left, or was forgotten.')] };
  const told = explanation(`/members/${encodeURIComponent(member.id)}/explain`, member.state);
  const mine = now.instances.filter((instance) => instance.memberId === member.id).sort(byWorst);
  const heard = member.isSelf
    ? 'this page comes from this member'
    : member.heard === null || member.state === 'reachable'
      ? ''
      : `last heard from ${age(member)} ago`;
  const parts = [
    el('p', 'sum', stateWord(member.state), el('span', 'quiet', ` ${heard}`)),
    ...story(told),
    el('h3', '', 'Details'),
  ];
  parts.push(
    pairs([
      ['Address', member.addr, 'is-code'],
      ['Zone', member.zone],
      [
        'Round trip',
        typeof told?.rtt_us === 'number' ? `${(told.rtt_us / 1000).toFixed(told.rtt_us < 10000 ? 2 : 0)} ms` : '',
      ],
      ['Software', member.software],
    ]),
  );
  parts.push(el('h3', '', mine.length > 0 ? `Its instances, ${number(mine.length)}` : 'It has no instances'));
  if (mine.length > 0)
    parts.push(
      instanceList(mine, (instance) => `${instance.service} at ${instance.address}`),
      more(mine, `member:${member.name}`),
    );
  parts.push(
    ...(member.state === 'reachable'
      ? commands(member, [
          ['Take all its instances out of service', 'maint on'],
          ['Drain it and leave', 'drain'],
        ])
      : commands(null, [
          ['Explain', 'explain', member.name],
          member.state === 'unreachable' && ['Remove it, if it is gone for good', 'forget', member.name],
        ])),
  );
  return { title: member.name, parts };
}

function detailOfService(now) {
  const service = now.services.find((service) => service.key === chosen.key);
  if (!service) return { title: 'Gone', parts: [el('p', 'sum', 'This service has no instances any more.')] };
  const mine = now.instances.filter((instance) => instance.service === service.name).sort(byWorst);
  const grade = SERVICE_GRADES[serviceWord(service)];
  const parts = [el('p', 'sum', stateWord(grade, `${number(service.healthy)} of ${number(service.all)} get calls`))];
  parts.push(
    pairs([
      ['Kept', service.kept ? `${number(service.kept)} as the last known good` : ''],
      ['Versions', [...service.versions].sort(order).join(', ')],
    ]),
  );
  if (service.tags.size > 0) parts.push(el('h3', '', 'Tags'), chips([...service.tags].sort(order)));
  parts.push(
    el('h3', '', 'Its instances'),
    instanceList(mine, (instance) => `${instance.address} on ${instance.member.name}`),
    more(mine, `service:${service.name}`),
  );
  const events = known.events.filter((event) => event.service === service.name).slice(0, INSTANCES_MAX);
  if (events.length > 0)
    parts.push(el('h3', '', 'Its latest events'), steps(events.map((event) => [Date.now() - event.at, event.text])));
  parts.push(
    ...commands(null, [
      ['Explain its instances', 'explain', mine[0].serviceName],
      ['Show its events', 'history', mine[0].serviceName],
    ]),
  );
  return { title: service.name, parts };
}

const chips = (all) => el('ul', 'chips', ...all.map((text) => el('li', '', text)));

function detailOfInstance(now) {
  const instance = now.instances.find((instance) => instance.key === chosen.key);
  if (!instance) return { title: 'Gone', parts: [el('p', 'sum', 'This instance is no longer registered.')] };
  const parts = [
    el(
      'p',
      'sum',
      stateWord(instance.state, instanceWord(instance)),
      el(
        'span',
        'quiet',
        instance.out === null
          ? ' gets calls'
          : instance.isKept
            ? ' gets calls if no healthy one is left'
            : ' gets no calls',
      ),
    ),
  ];
  if (instance.state !== 'passing')
    parts.push(...story(explanation(instance.path, instance.state)), el('h3', '', 'Details'));
  parts.push(
    pairs([
      ['Service', reference(instance.service, () => choose('service', instance.service))],
      ['Member', reference(instance.member.name, () => choose('member', instance.memberId))],
      ['Address', instance.address, 'is-code'],
      ['Status', instance.status + (instance.reason ? `: ${instance.reason}` : '')],
      ['Weight', number(instance.weight)],
      ['Version', instance.version],
      ['Zone', instance.zone || instance.member.zone],
      ['Group', instance.group],
      ['Namespace', instance.namespace],
      ['Protocol', instance.protocol],
    ]),
  );
  if (instance.tags.length > 0) parts.push(el('h3', '', 'Tags'), chips(instance.tags));
  const meta = metaOf(instance);
  if (meta.length > 0)
    parts.push(el('h3', '', 'Metadata'), pairs(meta.map(([key, value]) => [key, value || '(empty)', 'is-code'])));
  parts.push(
    ...commands(instance.member, [
      instance.status === 'maintenance'
        ? ['Put it back into service', 'maint off', instance.id]
        : ['Take it out of service', 'maint on', instance.id],
      ['Change its weight', 'weight', instance.id, `${instance.weight}`],
      ['Withdraw it without losing a call', 'drain', instance.id],
    ]),
  );
  return { title: label(instance), parts };
}

function drawDetail(now) {
  const place = byId('detail');
  place.hidden = chosen.kind === null;
  if (chosen.kind === null) {
    place.replaceChildren();
    chosen.drawn = null;
    return;
  }
  const { title, parts } = {
    member: detailOfMember,
    service: detailOfService,
    instance: detailOfInstance,
    event: detailOfEvent,
  }[chosen.kind](now);
  const body = el('div', '', ...parts);
  const same = `${chosen.kind} ${chosen.key}`;
  if (chosen.drawn === same) {
    setText(byId('detail-title'), title);
    renew(place, body);
    return;
  }
  chosen.drawn = same;
  const heading = el('h2', '', title);
  heading.id = 'detail-title';
  heading.tabIndex = -1;
  const close = el('button', 'close', 'Close');
  close.type = 'button';
  close.addEventListener('click', unchoose);
  place.replaceChildren(el('div', 'detail-head', heading, close), body);
  place.scrollTop = 0;
}

// ---------------------------------------------------------------------------------------------------------------------
// Announcements by screen readers: the headline, when it has changed, but not too often.

const said = { last: '', at: -Infinity, timer: 0 };

function say(sentence) {
  const now = `${link.word === 'lost' ? 'The agent is lost. ' : ''}${sentence}`;
  if (known.readAt === null || now === said.last || said.timer) return;
  const wait = Math.max(1000, said.at + SAY_EVERY - performance.now());
  said.timer = setTimeout(() => {
    said.timer = 0;
    const latest = `${link.word === 'lost' ? 'The agent is lost. ' : ''}${headline(draw.now)}`;
    if (latest === said.last) return;
    said.last = latest;
    said.at = performance.now();
    setText(byId('said'), latest);
  }, wait);
}

// ---------------------------------------------------------------------------------------------------------------------

function drawPage(now) {
  drawLink();
  setText(byId('headline'), headline(now));
  drawTitle(now);
  drawNotices(now);
  drawTiles(now);
  drawTroubles(now);
  drawHour();
  drawMap(now);
  drawTabs(now);
  drawRows(now);
  drawDetail(now);
  say(headline(now));
}

function begin() {
  readHash();
  byId('filter').value = look.filter;
  byId('filter').addEventListener('input', (typed) => filterBy(typed.target.value));
  byId('zones').addEventListener('click', (clicked) => {
    const id = clicked.target.dataset?.id;
    if (id) choose('member', id);
  });
  byId('hour-events').addEventListener('click', () => showOnly('events', ''));
  byId('minutes').addEventListener(
    'click',
    ({ target }) => target.dataset.time && showOnly('events', `time:${target.dataset.time}`),
  );
  rows.table.addEventListener('keydown', (pressed) => rows.keys(pressed));
  rows.table.addEventListener('focusin', (entered) => {
    const line = rows.pool.find((line) => line.pick === entered.target);
    if (line) rows.active = line.key;
  });
  document.addEventListener('keydown', (pressed) => {
    const inText = pressed.target.matches?.('input');
    if (pressed.key === '/' && !inText && !pressed.ctrlKey && !pressed.metaKey && !byId('ask').open) {
      pressed.preventDefault();
      byId('filter').focus();
    } else if (pressed.key === 'Escape' && !byId('ask').open) {
      if (inText && look.filter) filterBy('');
      else if (chosen.kind) unchoose();
    }
  });
  // The dialog cannot be closed without a token, because there is nothing to display.
  byId('ask').addEventListener('cancel', (cancelled) => cancelled.preventDefault());
  let scrolled = false;
  const scroll = () => {
    if (scrolled) return;
    scrolled = true;
    requestAnimationFrame(() => {
      scrolled = false;
      if (rows.list && rows.items.length > 0) rows.draw(draw.now);
    });
  };
  // The head of the list sticks below the bar. Only the browser knows the height of the bar.
  const bar = document.querySelector('.bar');
  new ResizeObserver(() => byId('lists').style.setProperty('--bar', `${bar.offsetHeight}px`)).observe(bar);
  window.addEventListener('scroll', scroll, { passive: true });
  window.addEventListener('resize', scroll);
  window.addEventListener('hashchange', () => {
    readHash();
    byId('filter').value = look.filter;
    draw.at('look');
  });
  draw.page = drawPage;
  draw.at('change');
  setInterval(drawLink, 1000);
  keepReading();
  stayConnected();
}

begin();
