// Tests the actions on an instance, from the page of an agent that does not own it.

import { execSync } from 'node:child_process';
import fs from 'node:fs';
import http from 'node:http';
import path from 'node:path';
import { FIRST, HOSTILE, PHONE, accessible, agent, check, joining, live, member, open } from './harness.mjs';
import { shot, shows, until } from './harness.mjs';

const { WORK } = process.env;
const READER = 'reader-0123456789';
const WRITER = 'writer-0123456789';
/** An id with characters that have a meaning in an address. */
const ODD_ID = 'a/b?c#d e%';

const service = (id, port) => ['--service', `name=web,id=${id},addr=127.0.0.1:${port}`];

/** The records that an agent knows, by `member/id`. */
async function records(node) {
  const answer = await fetch(`${node.url}/v2/view`, { headers: { authorization: `Bearer ${READER}` } }).catch(
    () => null,
  );
  const { instances = [] } = (await answer?.json()) ?? {};
  return new Map(instances.map((instance) => [`${instance.member}/${instance.record.id}`, instance.record]));
}

const knows = (node, size) =>
  until(async () => (await records(node)).size === size, 20000, `${size} instances are known`);
const button = (page, name) => page.locator('#detail').getByRole('button', { name, exact: true });
const focused = (page) => page.evaluate(() => document.activeElement.id || document.activeElement.textContent);
const closed = (page) => page.locator('#act').waitFor({ state: 'hidden' });
const refused = (page, text) => page.locator('#act-wrong', { hasText: text }).waitFor();
/** Longer than a double press, whose second half the dialog ignores. */
const pause = (page) => page.waitForTimeout(600);

async function select(page, port) {
  await page.fill('#filter', `127.0.0.1:${port}`);
  await page.locator('#table .pick').click();
  await page.locator('#detail dd', { hasText: `127.0.0.1:${port}` }).waitFor();
}

/** Opens the dialog of an action by keyboard, and types a text. */
async function begin(page, name, text = '') {
  await button(page, name).press('Enter');
  await (text ? page.keyboard.type(text) : pause(page));
}

async function submit(page, name, text) {
  await begin(page, name, text);
  await page.keyboard.press('Enter');
}

/** Does every action by keyboard, to two instances of one member, and checks the results at another agent. */
async function everyAction(page, witness, { owner, drained, deregistered }) {
  const record = async ({ id }) => (await records(witness)).get(`${owner}/${id}`);
  const holds = async (condition, sentence) => {
    await until(condition, 10000, sentence);
    check(true, `${sentence}: ${owner}`);
    await closed(page);
  };
  await select(page, drained.port);
  await submit(page, 'Change weight', '7');
  await holds(async () => (await record(drained)).weight === 7, 'the page changes a weight');
  await submit(page, 'Start maintenance', HOSTILE);
  await holds(async () => (await record(drained)).status.reason === HOSTILE, 'the page starts a maintenance');
  await page.locator('#detail dd', { hasText: `maintenance: ${HOSTILE}` }).waitFor();
  await submit(page, 'End maintenance');
  await holds(async () => (await record(drained)).status.state === 'passing', 'the page ends a maintenance');
  for (const [name, instance] of [
    ['Drain', drained],
    ['Deregister', deregistered],
  ]) {
    await select(page, instance.port);
    await submit(page, name);
    await page.keyboard.press('Enter');
    await page.keyboard.press('Escape');
    await closed(page);
    check((await record(instance)).status.state === 'passing', `${name} is not confirmed by Enter alone or by Escape`);
    await begin(page, name);
    await page.keyboard.press('Space');
    await page.keyboard.press('Enter');
    await holds(async () => !(await record(instance)), `${name} removes the instance`);
    await page.locator('#detail-title', { hasText: 'Gone' }).waitFor();
    check((await focused(page)) === 'detail-title', 'the focus stays in the details');
    const outcome = await page.locator('#outcome').textContent();
    check(outcome.includes(`Done: instance "${instance.id}" of ${owner} is withdrawn`), 'the page says what is done');
  }
}

/** The connection fails after the user has closed the dialog. */
async function aLateFailure(page) {
  const held = [];
  await page.route('**/weight?*', (route) => held.push(route), { times: 1 });
  await submit(page, 'Change weight', '2');
  await until(() => held.length > 0, 10000, 'the request is sent');
  await page.keyboard.press('Escape');
  await held[0].abort('connectionreset');
  await page.locator('#outcome.is-bad', { hasText: 'may or may not be made' }).waitFor();
  check(true, 'a failure is shown although its dialog was closed');
  await page.getByRole('button', { name: 'Dismiss' }).click();
}

async function aCopiedCommand(page, witness) {
  await select(page, 8302);
  const command = await page.locator('#detail code', { hasText: 'tidings weight' }).textContent();
  execSync(command.replace(/^tidings/, '"$TIDINGS"').replace(/\d+$/, '9'), { timeout: 20000 });
  await until(async () => (await records(witness)).get(`node-31/${ODD_ID}`).weight === 9, 10000, 'the weight changes');
  check(true, 'a copied command changes the instance of another member');
}

async function aSilentOwner(page, here) {
  const frozen = agent(34, [...joining(30), ...service('frozen', 8305)]);
  await until(async () => (await records(here)).has('node-34/frozen'), 20000, 'another agent joins');
  await select(page, 8305);
  frozen.child.kill('SIGSTOP');
  await submit(page, 'Change weight', '2');
  await refused(page, /The agent says: .*node-34/);
  check(true, 'a silent owner is an error');
  await shot(page, 'action-silent');
}

/** A page of another origin sends what a browser allows without asking the agent first, and what it does not. */
async function aForeignPage(browser, node, id) {
  const server = http.createServer((_, response) => response.setHeader('content-type', 'text/html').end('<p>other'));
  await new Promise((done) => server.listen(0, '127.0.0.1', done));
  const page = await open(browser, `http://127.0.0.1:${server.address().port}`);
  const url = `${node.url}/v2/registrations/${id}`;
  await page.evaluate(async (url) => {
    await fetch(`${url}/drain`, { method: 'POST', mode: 'no-cors' }).catch(() => null);
    await fetch(url, { method: 'DELETE' }).catch(() => null);
  }, url);
  const answer = page.waitForResponse(`${url}/drain`);
  await page.evaluate((url) => {
    const form = Object.assign(document.createElement('form'), { method: 'post', action: `${url}/drain` });
    document.body.appendChild(form).submit();
  }, url);
  check((await answer).status() === 403, 'the form of a foreign page is refused');
  await page.context().close();
  server.close();
}

export async function actions(browser) {
  const here = agent(30, [...service('same', 8300), ...service('..', 8309)]);
  const owner = agent(31, [...joining(30), ...service('same', 8301), ...service(ODD_ID, 8302)]);
  const witness = agent(32, joining(30));
  // `tidings run` embeds a member without an HTTP server. Its program must open the ports of its services.
  const ofEmbedded = { drained: { id: 'e1', port: FIRST + 90 }, deregistered: { id: 'e2', port: FIRST + 91 } };
  const services = Object.values(ofEmbedded).flatMap(({ id, port }) => service(id, port));
  const listen = Object.values(ofEmbedded).map(({ port }) => `http.createServer().listen(${port}, '127.0.0.1');`);
  const untilThisTestEnds = ['node', '-e', `${listen.join('')} setInterval(() => process.kill(${process.pid}, 0), 500)`];
  member('run', 33, ['--name', 'embedded', ...joining(30), ...services, '--', ...untilThisTestEnds]);
  await Promise.all([knows(here, 6), knows(witness, 6)]);
  const page = await open(browser, here.url, { hash: '#instances' });
  await live(page);

  await select(page, 8309);
  check((await button(page, 'Drain').count()) === 0, 'an id that would lead to the routes of the agent has no actions');
  await select(page, 8301);
  await submit(page, 'Change weight', '70000000000');
  const complaint = await page.locator('#act-value').evaluate((input) => input.validationMessage);
  check(/65,?535/.test(complaint), 'a weight that is too large gets an error with the limit');
  await page.keyboard.press('Escape');
  await closed(page);
  check((await focused(page)) === 'Change weight', 'Escape closes only the dialog, and goes back to its button');

  await aLateFailure(page);
  await aCopiedCommand(page, witness);

  const ofAgent = { drained: { id: 'same', port: 8301 }, deregistered: { id: ODD_ID, port: 8302 } };
  await everyAction(page, witness, { owner: 'node-31', ...ofAgent });
  await shot(page, 'action-done');
  await everyAction(page, owner, { owner: 'embedded', ...ofEmbedded });

  await aForeignPage(browser, here, 'same');
  const own = (await records(here)).get('node-30/same');
  const isUntouched = own?.weight !== 7 && own?.status.state === 'passing';
  check(isUntouched, "neither these actions nor a foreign page changed the agent's own instance with the same id");
  await select(page, 8300);
  await submit(page, 'Change weight', '3');
  await until(async () => (await records(here)).get('node-30/same').weight === 3, 10000, 'its own weight changes');
  await aSilentOwner(page, here);
  const other = page.wrong.filter((line) => !/status of 50\d|ERR_CONNECTION_RESET/.test(line));
  check(other.length === 0, `nothing but the refusals was an error: ${other.join('; ')}`);
  await page.context().close();
}

async function openAsReader(browser, node, options) {
  const page = await open(browser, node.url, { hash: '#instances', ...options });
  await page.fill('#ask-token', READER);
  await page.keyboard.press('Enter');
  await live(page);
  await select(page, 8401);
  return page;
}

export async function rights(browser) {
  const file = path.join(WORK, 'tokens-of-actions');
  fs.writeFileSync(file, `${READER} read\n${WRITER} write\n`, { mode: 0o600 });
  const here = agent(40, ['--http-tokens', file]);
  const owner = agent(41, [...joining(40), '--http-tokens', file, ...service('web-1', 8401)]);
  const withoutTokens = agent(42, joining(40));
  await Promise.all([knows(here, 1), knows(withoutTokens, 1)]);
  const record = async () => (await records(owner)).get('node-41/web-1');
  const before = JSON.stringify(await record());

  for (const [name, options] of Object.entries({ light: {}, phone: { dark: true, size: PHONE } })) {
    const page = await openAsReader(browser, here, { bypass: true, ...options });
    await accessible(page, `the actions, ${name}`);
    await shot(page, `actions-${name}`);
    for (const action of ['Change weight', 'Start maintenance', 'Drain', 'Deregister']) {
      await button(page, action).click();
      await pause(page);
      if (['Drain', 'Deregister'].includes(action)) await page.locator('#act-consent').check();
      await page.locator('#act-send').click();
      await refused(page, 'this needs a token with the scope write; yours has read');
      check((await focused(page)) === 'act-token', `with a read token, ${action} is refused and asks for a token`);
      await accessible(page, `the dialog of ${action}, ${name}`);
      await shot(page, `action-${action.split(' ').at(-1).toLowerCase()}-${name}`);
      await page.locator('#act-cancel').click();
    }
    await page.context().close();
  }

  const stranger = await open(browser, withoutTokens.url, { hash: '#instances' });
  await live(stranger);
  await select(stranger, 8401);
  await submit(stranger, 'Change weight', '5');
  await refused(stranger, /node-41.*token/);
  check(true, 'an owner that requires tokens refuses the page of an agent without them');
  await stranger.context().close();

  const page = await openAsReader(browser, here, {});
  const stored = () =>
    page.evaluate(() => JSON.stringify([Object.values(sessionStorage), localStorage.length, document.cookie]));
  await submit(page, 'Change weight', '5');
  await refused(page, 'yours has read');
  await page.keyboard.type('not-the-token');
  await page.keyboard.press('Enter');
  await refused(page, 'not known');
  check((await stored()) === JSON.stringify([[READER], 0, '']), 'a wrong token does not replace the one that reads');
  check(JSON.stringify(await record()) === before, 'no refused action has changed the instance');
  await page.keyboard.type(WRITER);
  await page.keyboard.press('Enter');
  await closed(page);
  check((await record()).weight === 5, 'with a write token the action is done');
  check((await stored()) === JSON.stringify([[WRITER], 0, '']), 'the write token is kept in this tab alone');
  await submit(page, 'Start maintenance', 'a new disk');
  await closed(page);
  check((await record()).status.reason === 'a new disk', 'the next action needs no token to be entered');
  const other = page.wrong.filter((line) => !/status of 40[13]/.test(line));
  check(other.length === 0, `nothing but the refusals was an error: ${other.join('; ')}`);
  await page.context().close();
}

/** No double press confirms anything, wherever its second half lands. */
export async function secondPresses(browser) {
  const node = agent(45, ['--service', `name=${'long.'.repeat(20)}web,id=web-1,addr=127.0.0.1:8451`]);
  await knows(node, 1);
  const page = await open(browser, node.url, { size: PHONE, hash: '#instances' });
  const writes = [];
  page.on('request', (request) => request.method() !== 'GET' && writes.push(request.url()));
  await live(page);
  await select(page, 8451);
  const tap = async (selector) => {
    const box = await page.locator(selector).boundingBox();
    await page.touchscreen.tap(box.x + box.width / 2, box.y + box.height / 2);
  };
  const staysOpen = async (sentence) => {
    await pause(page);
    check((await page.locator('#act').isVisible()) && writes.length === 0, sentence);
  };
  for (const name of ['Start maintenance', 'Drain', 'Deregister']) {
    await button(page, name).tap();
    await tap('#act-send');
    await staysOpen(`a double tap does not confirm ${name}`);
    await page.keyboard.press('Escape');
    await button(page, name).press('Enter');
    await page.keyboard.press('Enter');
    await staysOpen(`a double Enter does not confirm ${name}`);
    await page.keyboard.press('Escape');
  }
  await button(page, 'Deregister').tap();
  await pause(page);
  await tap('#act-send');
  await staysOpen('nor does a slow second tap confirm Deregister');
  await tap('#act-consent');
  await shot(page, 'action-consent');
  await tap('#act-send');
  await knows(node, 0);
  check(true, 'a tick and a tap do');
  await page.context().close();
}

/** What the page says after an action that is refused, has no effect, or does not outlive a restart. */
export async function outcomes(browser) {
  const here = agent(46, service('keeps', 8461));
  const forgets = agent(47, [...joining(46), '--no-data-dir', ...service('forgets', 8471)]);
  agent(48, [...joining(46), '--remote-changes=false', ...service('refuses', 8481)]);
  await knows(here, 3);
  const page = await open(browser, here.url, { hash: '#instances' });
  await live(page);
  await select(page, 8461);
  await submit(page, 'Start maintenance', 'disk');
  await shows(page, '#outcome.is-note', 'Done: ', 'an owner with a data directory gives no warning');
  await select(page, 8471);
  await submit(page, 'Start maintenance', 'disk');
  const warning = 'The maintenance ends if node-47 restarts: it has no data directory';
  await shows(page, '#outcome.is-warn', warning, 'an owner without one gives that of the command line');
  await fetch(`${forgets.url}/v2/maintenance`, { method: 'PUT', body: '{}' });
  await submit(page, 'End maintenance');
  await shows(page, '#outcome.is-warn', /Not done: .*still in maintenance/, 'a maintenance that stays is no success');
  await select(page, 8481);
  await submit(page, 'Change weight', '2');
  await refused(page, 'remote_changes is false');
  check(await page.locator('#act-token').isHidden(), 'no token is asked for if the owner takes no changes');
  await page.context().close();
}
