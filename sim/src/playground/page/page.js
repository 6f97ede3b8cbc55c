// Draws the snapshots of the playground, and turns clicks into commands.
import { exchange } from './transport.js';

const POLL_MS = 100;
const RACKS = ['A', 'B', 'C', 'D'];
const BELIEFS = {
  r: { sign: '●', word: 'reachable' },
  s: { sign: '?', word: 'suspect' },
  u: { sign: '✕', word: 'unreachable' },
  d: { sign: '▼', word: 'down' },
  '-': { sign: '–', word: 'unknown' },
};
const STORIES = {
  pull_cable: (member) => `You pulled the cable of n${member}.`,
  plug_cable: (member) => `You plugged n${member} in.`,
  kill: (member) => `You killed the process of n${member}.`,
  restart: (member) => `You restarted n${member}.`,
  kill_rack: (rack) => `You killed rack ${RACKS[rack]}.`,
  restart_rack: (rack) => `You restarted rack ${RACKS[rack]}.`,
  cut_rack: (rack) => `You cut off rack ${RACKS[rack]}.`,
  connect_rack: (rack) => `You connected rack ${RACKS[rack]}.`,
  loss: (percent) => `Every link now loses ${percent} % of its packets.`,
  repair: () => 'You repaired everything.',
};

const $ = (id) => document.getElementById(id);
const copyOf = (template) => $(template).content.firstElementChild.cloneNode(true);
const isOnline = (member) => member.is_running && !member.is_unplugged;
const isPowered = (rack) => snapshot.members.some((member) => member.rack === rack && member.is_running);
const isCut = (rack) => snapshot.cut_racks.includes(rack);
const seconds = (ms) => `${Math.floor(ms / 1000)} s`;
const exactSeconds = (ms) => `${(ms / 1000).toFixed(2)} s`;
const create = (tag, textContent) => Object.assign(document.createElement(tag), { textContent });

let snapshot;
/** The member whose view the racks show. */
let viewer = 0;
let tiles = [];
let queue = Promise.resolve();
/** Whether an exchange has failed since the last snapshot. A menu may then show a choice that never arrived. */
let hasFailed = false;

/** Exchanges run one after another, so that an old snapshot never replaces a newer one. */
function send(command) {
  queue = queue.then(() => exchange(command)).then(receive).catch((error) => {
    hasFailed = true;
    write($('error'), error.message);
  });
  return queue;
}

/** A refusal stays beside the form until the next attempt, while snapshots keep coming. */
function sendSettings(event) {
  event.preventDefault();
  const settings = Object.fromEntries(new FormData($('settings')));
  write($('refusal'), '');
  queue = queue.then(() => exchange(settings, 'settings')).then(receive)
    .catch((error) => {
      hasFailed = Boolean(error.cause);
      write($('refusal'), `Not started: ${error.message}`);
    });
}

function receive(next) {
  const withoutTime = (one) => JSON.stringify({ ...one, now_ms: 0 });
  const hasChanged = withoutTime(next) !== withoutTime(snapshot);
  const isRestarted = snapshot && next.process !== snapshot.process;
  if (hasFailed || isRestarted) for (const menu of document.querySelectorAll('select')) delete menu.dataset.shown;
  if (hasFailed) write($('refusal'), '');
  if (isRestarted) write($('notice'), 'The simulator was restarted, so this is a new cluster.');
  else if (next.history.length) write($('notice'), '');
  const isOutdated = hasChanged || hasFailed;
  [snapshot, hasFailed] = [next, false];
  write($('error'), '');
  write($('clock'), `now: ${seconds(next.now_ms)}`);
  if (isOutdated) draw();
}

function draw() {
  const { members, history } = snapshot;
  if (tiles.length !== members.length) buildRacks();
  write($('headline'), headline());
  write($('viewer'), members[viewer].is_running ? `What n${viewer} believes` : `n${viewer} is dead, and has no view`);
  write($('caller'), `Where n${viewer} sends calls`);
  list($('services'), [...new Set(members.map((member) => member.service))].map(callsTo));
  list($('history'), history.length ? history.map((one) => `${seconds(one.at_ms)}: ${story(one)}`) : ['Nothing yet.']);
  members.forEach(drawTile);
  RACKS.forEach(drawRackButtons);
  drawControls();
  drawSettings();
  drawGrid();
}

function buildRacks() {
  viewer = 0;
  const racks = RACKS.map(() => copyOf('rack'));
  tiles = snapshot.members.map(({ rack }) => racks[rack].querySelector('.members').appendChild(copyOf('member')));
  $('racks').replaceChildren(...racks);
  $('racks').classList.toggle('dense', tiles.length > 48);
}

function headline() {
  const { members, history: [last], trials: [trial] } = snapshot;
  if (!last && trial.pauses) return `False reports so far: ${trial.ejections}. Try to pull a cable.`;
  if (!last) return `All ${members.length} members know each other. Try to kill a rack.`;
  if (!members.some(isOnline)) return 'No member is left on the network.';
  const isWaiting = last.known_after_ms === null && last.command.loss === undefined;
  return story(last) + (isWaiting ? ' Some views are still wrong…' : '');
}

function story({ command, known_after_ms: after }) {
  const [name, value] = typeof command === 'string' ? [command] : Object.entries(command)[0];
  const known = after && name !== 'loss' ? ` All connected members knew within ${exactSeconds(after)}.` : '';
  return STORIES[name](value) + known;
}

function callsTo(service) {
  const { members } = snapshot;
  const { calls, beliefs } = members[viewer];
  const called = calls.filter((index) => members[index].service === service).sort((a, b) => a - b);
  const all = members.filter((member) => member.service === service).length;
  const kept = called.some((index) => beliefs[index] !== 'r') ? ', the last known good ones' : '';
  const names = called.length ? ` (${called.map((index) => `n${index}`).join(' ')})` : '';
  return `${service}: ${called.length} of ${all} instances${kept}${names}`;
}

function drawTile(member, index) {
  const tile = tiles[index];
  const [radio, name, note] = tile.children;
  const belief = snapshot.members[viewer].beliefs[index];
  const fault = member.is_running ? 'no cable' : 'dead';
  tile.dataset.belief = belief;
  tile.classList.toggle('broken', !isOnline(member));
  write(name, `${BELIEFS[belief].sign} n${index}`);
  const activity = member.is_paused ? 'paused' : member.service;
  write(note, isOnline(member) ? activity : fault);
  tile.title = radio.ariaLabel = `n${index}, ${note.textContent}: ${BELIEFS[belief].word} for n${viewer}`;
  radio.checked = index === viewer;
}

function drawRackButtons(name, rack) {
  const box = $('racks').children[rack];
  const [legend, , power, uplink] = box.children;
  box.classList.toggle('broken', isCut(rack));
  write(legend, `Rack ${name}${isPowered(rack) ? '' : ', dead'}${isCut(rack) ? ', cut off' : ''}`);
  if (isPowered(rack)) offer(power, { kill_rack: rack }, 'Kill');
  else offer(power, { restart_rack: rack }, 'Restart');
  if (isCut(rack)) offer(uplink, { connect_rack: rack }, 'Connect');
  else offer(uplink, { cut_rack: rack }, 'Cut off');
  for (const button of [power, uplink]) button.ariaLabel = `${button.textContent} rack ${name}`;
}

function drawControls() {
  const { members } = snapshot;
  // The first buttons spare the viewer, so that the user sees how it learns of the fault.
  const member = members.findIndex((one, index) => index !== viewer && isOnline(one));
  const rack = RACKS.findLastIndex((_, one) => one !== members[viewer].rack && isPowered(one) && !isCut(one));
  offer($('pull'), member >= 0 && { pull_cable: member });
  offer($('kill'), rack >= 0 && { kill_rack: rack });
  offer($('cut'), rack >= 0 && { cut_rack: rack });
  offer($('repair'), 'repair');
  if (members[viewer].is_unplugged) offer($('cable'), { plug_cable: viewer }, `Plug n${viewer} in`);
  else offer($('cable'), { pull_cable: viewer }, `Pull the cable of n${viewer}`);
  if (members[viewer].is_running) offer($('process'), { kill: viewer }, `Kill the process of n${viewer}`);
  else offer($('process'), { restart: viewer }, `Restart n${viewer}`);
  const values = { loss: snapshot.loss_percent, speed: snapshot.speed_percent, reset: members.length };
  for (const [id, value] of Object.entries(values)) show($(id), value);
}

function drawSettings() {
  const { trials } = snapshot;
  for (const [name, value] of Object.entries(trials[0].settings)) show($('settings').elements[name], value);
  $('trials').replaceChildren(...trials.map(trialRow));
}

function trialRow({ settings, ...figures }, index) {
  const measured = (ms) => (ms === null ? 'not measured' : exactSeconds(ms));
  const estimate = `estimate: ${exactSeconds(figures.estimated_detection_ms)}`;
  const rack = figures.rack_detected_ms === null ? '' : `; a whole rack: ${measured(figures.rack_detected_ms)}`;
  const faults = [figures.loss_percent_max && `${figures.loss_percent_max} % loss`, figures.has_had_cut && 'a cut'];
  const during = faults.some(Boolean) ? `with ${faults.filter(Boolean).join(' and ')}` : '';
  const cells = [
    [`${settings.probe_interval}, ${settings.probe_timeout}`, `${index ? 'earlier' : 'now'}, ${figures.members} members`],
    settings.pause === '0s' ? ['none', ''] : [figures.pauses, `${settings.pause} every ${settings.pause_every}`],
    [figures.ejections, during],
    [measured(figures.detected_ms), estimate + rack],
    [figures.estimated_packets_per_s.toFixed(1), 'estimate'],
  ];
  const row = create('tr');
  for (const [figure, note] of cells) row.appendChild(create('td', figure)).append(create('small', note));
  return row;
}

/** Sets only a value that has changed, so as not to disturb an open menu, or a user who types. */
function show(control, value) {
  if (control.dataset.shown !== String(value)) control.value = control.dataset.shown = value;
}

function drawGrid() {
  const { members } = snapshot;
  const pen = $('grid').getContext('2d');
  const style = getComputedStyle(document.body);
  const colours = Object.entries(BELIEFS).map(([letter, { word }]) => [letter, style.getPropertyValue(`--${word}`)]);
  const colourOf = Object.fromEntries(colours);
  const [size, margin, gap] = [pen.canvas.width, 40, 8];
  const cell = (size - margin - gap * RACKS.length) / members.length;
  const side = cell > 10 ? cell - 2 : cell + 1;
  const places = members.map(({ rack }, index) => margin + index * cell + rack * gap);
  pen.clearRect(0, 0, size, size);
  members.forEach(({ beliefs }, row) => places.forEach((x, column) => {
    pen.fillStyle = colourOf[beliefs[column]];
    pen.fillRect(x, places[row], side, side);
  }));
  Object.assign(pen, { fillStyle: style.color, strokeStyle: style.color, lineWidth: 3, font: '26px sans-serif' });
  pen.strokeRect(margin - 2, places[viewer] - 1, size - margin - gap + 2, cell);
  RACKS.forEach((name, rack) => {
    const middle = margin + (rack + 0.5) * (size - margin) / RACKS.length;
    pen.fillText(`Rack ${name}`, middle - 48, 26);
    pen.fillText(name, 4, middle + 6);
  });
}

/**
 * A button without a command is marked as disabled, but keeps the keyboard focus. It has another command after a click,
 * so the second click of a double click does nothing.
 */
function offer(button, command, text = button.textContent) {
  write(button, text);
  button.ariaDisabled = String(!command);
  button.onclick = ({ detail }) => command && detail < 2 && send(command);
}

/** Writes only changes, because a screen reader announces each write to a live region. */
function write(element, text) {
  if (element.textContent !== text) element.textContent = text;
}

function list(element, lines) {
  element.replaceChildren(...lines.map((line) => create('li', line)));
}

async function poll() {
  if (!document.hidden) await send();
  setTimeout(poll, POLL_MS);
}

for (const id of ['loss', 'speed', 'reset']) $(id).onchange = () => send({ [id]: Number($(id).value) });
$('settings').onsubmit = sendSettings;
$('racks').onchange = ({ target }) => {
  viewer = tiles.indexOf(target.parentElement);
  draw();
};
matchMedia('(prefers-color-scheme: dark)').onchange = () => snapshot && drawGrid();
poll();
