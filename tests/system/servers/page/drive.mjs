// Tests the page in a browser.

import { chromium } from 'playwright-core';
import fs from 'node:fs';
import path from 'node:path';
import { actions, outcomes, rights, secondPresses } from './actions.mjs';
import { callers } from './callers.mjs';
import { DESKTOP, FIRST, HOSTILE, PHONE, accessible, agent, check, close, headline, json, kill } from './harness.mjs';
import { live, open, running, shot, shows, silence, until } from './harness.mjs';
import { longNames, navigation } from './lists.mjs';
import { oddNames, oldData, severalCauses } from './readability.mjs';
import { StandIn, madeUp } from './stand-in.mjs';
import { tabs } from './tabs.mjs';
import { rareVerdicts, savedView, verdicts } from './verdicts.mjs';

const { WORK, SHOTS, CHROMIUM, PAGE } = process.env;

async function aCluster(browser) {
  const join = ['--join', `127.0.0.1:${FIRST + 100}`];
  const nodes = [
    agent(0, ['--service', 'name=web,addr=127.0.0.1:8080,tag=v1']),
    agent(1, [...join, '--service', `name=${HOSTILE},addr=127.0.0.1:8081,tag=${HOSTILE},meta.x=${HOSTILE}`], HOSTILE),
    agent(2, [...join, '--service', 'name=web,addr=127.0.0.1:8082,tag=v1']),
  ];
  await until(async () => (await json(`${nodes[0].url}/v2/view`))?.instances?.length === 3, 20000, 'three agents find each other');
  const answer = await fetch(`${nodes[0].url}/`, { headers: { accept: 'text/html' }, redirect: 'manual' });
  check(answer.status === 307 && answer.headers.get('location') === 'ui/', 'a browser that asks for / is sent to the page');
  check((await fetch(`${nodes[0].url}/`)).status === 404, 'other clients find nothing at /');
  const files = await fetch(`${nodes[0].url}/ui/`);
  check(files.headers.get('content-security-policy').startsWith("default-src 'none'"), 'the page comes with its policy');
  const again = await fetch(`${nodes[0].url}/ui/page.js`, { headers: { 'if-none-match': (await fetch(`${nodes[0].url}/ui/page.js`)).headers.get('etag') } });
  check(again.status === 304, 'a file that is known is not sent again');

  const page = await open(browser, nodes[0].url);
  await live(page);
  await page.waitForFunction(() => document.querySelectorAll('#table tbody:not(.space) tr').length === 3);
  check((await headline(page)) === 'All 2 services are up. All 3 members are reachable.', 'the headline tells how three members stand');
  const marker = await page.evaluate(() => globalThis.notReloaded);
  check((await page.locator('#table').textContent()).includes(HOSTILE), 'a hostile name stands there as text');
  check(await page.evaluate(() => document.querySelectorAll('img').length) === 1, 'a hostile name makes no element');

  await kill(nodes[2]);
  await page.waitForFunction(() => [...document.querySelectorAll('#table tbody:not(.space) tr')].some((row) => /node-2/.test(row.textContent) && /suspect|unreachable|down/.test(row.textContent)), null, { timeout: 10000, polling: 20 });
  check(true, 'a kill is on the page');
  check(await page.evaluate(() => globalThis.notReloaded) === marker, 'the page was not loaded again for that');

  await page.locator('.pick', { hasText: 'node-2' }).click();
  await page.waitForFunction(() => document.querySelectorAll('#detail .history li').length > 0);
  check((await page.locator('#detail').textContent()).includes('Why: '), 'a selected member shows its history');
  await page.locator('#tab-instances').click();
  await page.locator('.pick', { hasText: HOSTILE }).first().click();
  check((await page.locator('#detail .chips').textContent()) === HOSTILE, 'a hostile tag stands there as text');
  const { member_id: owner } = (await json(`${nodes[1].url}/v2/agent`)).member;
  check((await page.locator('#detail code').first().textContent()).startsWith(`tidings maint on --member ${owner} --api ${nodes[0].url} '${HOSTILE}@`), 'a hostile name is quoted in commands');
  await page.locator('#tab-events').click();
  await page.locator('.pick', { hasText: 'node-2 is unreachable' }).waitFor();
  check(page.wrong.length === 0, `no error and no breach of the policy: ${page.wrong.join('; ')}`);

  // The agent of the page is killed, and starts again.
  await kill(nodes[0]);
  await page.waitForFunction(() => document.body.classList.contains('is-stale') && /The agent is lost/.test(document.getElementById('notices').textContent), null, { timeout: 5000 });
  check(true, 'a page without its agent says so, and marks everything as old');
  check((await headline(page)).startsWith('When last known: '), 'the headline says that it is old');
  agent(0, ['--join', `127.0.0.1:${FIRST + 101}`]);
  await page.waitForFunction(() => document.body.classList.contains('is-live') && !document.body.classList.contains('is-stale') && document.getElementById('notices').children.length === 0, null, { timeout: 20000 });
  check(await page.evaluate(() => globalThis.notReloaded) === marker, 'it goes on by itself once the agent is back');
  const other = page.wrong.filter((line) => !/ERR_(CONNECTION|INCOMPLETE|EMPTY)|net::/.test(line));
  check(other.length === 0, `nothing but the lost connection was an error: ${other.join('; ')}`);
  await page.context().close();
}

async function aRestart(browser) {
  const start = () => agent(7, ['--join', `127.0.0.1:${FIRST + 106}`, '--data-dir', path.join(WORK, 'data-7')]);
  const [stays, restarts] = [agent(6), start()];
  await until(async () => (await json(`${stays.url}/v2/members`))?.members?.length === 2, 20000, 'two agents find each other');
  const page = await open(browser, stays.url);
  const row = (state) => page.locator('#table tr', { hasText: new RegExp(`^${state}node-7`) });
  await row('reachable').waitFor();
  const ended = new Promise((done) => restarts.child.once('exit', done));
  restarts.child.kill('SIGUSR2');
  await row('restarting').locator('.pick').click();
  check((await page.locator('#detail .state').first().textContent()) === 'restarting', 'a member in a planned restart is shown as restarting');
  check((await headline(page)).endsWith('; node-7 is restarting.'), 'the headline names it');
  await page.screenshot({ path: path.join(SHOTS, 'restarting.png') });
  await ended;
  start();
  await row('reachable').waitFor();
  check(await row('restarting').count() === 0, 'and as reachable when it is back');
  await page.context().close();
}

async function aSplit(browser) {
  const nodes = [10, 11, 12, 13, 14, 15].map((n) => agent(n, ['--join', `127.0.0.1:${FIRST + 110}`, '--service', `name=web,addr=127.0.0.1:${9000 + n}`]));
  await until(async () => (await json(`${nodes[0].url}/v2/view`))?.instances?.length === 6, 20000, 'six agents find each other');
  const page = await open(browser, nodes[0].url);
  await live(page);
  // All members of the other zone stop at the same moment, as if a cable were cut.
  const other = nodes.filter((_, n) => n % 2 === 1);
  const mend = silence(other);
  await page.waitForFunction(() => [...document.querySelectorAll('.halves tbody tr')].map((row) => row.textContent).join() === 'z030,z103,All33', null, { timeout: 20000 });
  check(true, 'a partition between two zones is shown with its sides');
  await page.waitForFunction(() => /last known good/.test(document.getElementById('notices').textContent));
  check(true, 'instances that are kept as the last known good are shown as such');
  await page.screenshot({ path: path.join(SHOTS, 'real-split.png') });
  mend();
  await page.waitForFunction(() => document.getElementById('notices').children.length === 0 && /All 6 members/.test(document.getElementById('headline').textContent), null, { timeout: 60000 });
  check(true, 'and that it is over');
  check(page.wrong.length === 0, `no error and no breach of the policy: ${page.wrong.join('; ')}`);
  await page.context().close();
  await Promise.all(nodes.map(kill));
}

/** Opens the page two minutes after the alarm. The pictures in the docs come from here. */
async function afterTheAlarm(browser) {
  const names = ['edge-1', 'edge-2', 'checkout-1', 'checkout-2', 'checkout-3', 'payments-1', 'payments-2', 'mail-1'];
  const nodes = names.map((name, n) => agent(20 + n, ['--join', `127.0.0.1:${FIRST + 120}`], name));
  const put = (n, to, body) => fetch(`${nodes[n].url}/v1/agent/${to}`, { method: 'PUT', body: JSON.stringify(body) }).then((answer) => answer.ok, () => false);
  for (const [n, name] of names.entries()) {
    const service = { Name: name.slice(0, -2), Port: 9100 + n, Check: { TTL: '1h', Status: 'passing', Name: 'database' } };
    await until(() => put(n, 'service/register', service), 20000, `${name} registers`);
  }
  await new Promise((done) => setTimeout(done, 5000));
  const killedAt = Date.now();
  await kill(nodes[7]);
  await new Promise((done) => setTimeout(done, 60000));
  await put(3, 'check/update/service:checkout', { Status: 'critical', Output: 'connection to db:5432 refused' });
  await new Promise((done) => setTimeout(done, 60000));
  for (const [size, dark] of [[DESKTOP, false], [DESKTOP, true], [PHONE, false], [PHONE, true]]) {
    const [page, name] = [await open(browser, nodes[0].url, { size, dark, bypass: true, hash: '' }), `alarm-${size.width}-${dark ? 'dark' : 'light'}`];
    const mail = page.locator('#troubles .notice', { hasText: /^mail has been down since \d\d:\d\d:\d\d, \d+ min ago.*mail-1.*found its port closed/ });
    const box = await mail.boundingBox();
    // On a slow machine, the later pages open more than two minutes after the kill.
    const minutes = Number((await mail.textContent()).match(/(\d+) min ago/)[1]);
    check(minutes >= 2 && minutes <= Math.round((Date.now() - killedAt) / 60000), `the page says how long ago that was: ${minutes} min`);
    check(box.y + box.height < size.height, `which service is lost, since when and why needs no click: ${name}`);
    await page.locator('#troubles .notice', { hasText: /^checkout has been degraded since.*db:5432 refused/ }).waitFor();
    await accessible(page, name);
    await page.screenshot({ path: path.join(SHOTS, `${name}.png`) });
    await page.locator('.tile', { hasText: 'instances out' }).click();
    await page.locator('.pick', { hasText: dark ? 'mail-1' : 'checkout-2' }).click();
    await page.waitForSelector('#detail .history li');
    await accessible(page, `${name}, an instance`);
    await page.screenshot({ path: path.join(SHOTS, `${name}-instance.png`) });
    check(page.wrong.length === 0, `no error: ${page.wrong.join('; ')}`);
    await page.context().close();
  }
  await pictureOfTheGuide(browser, nodes[0]);
  await Promise.all(nodes.slice(0, 7).map(kill));
}

/** Makes `page.png`, and checks the callers' view of a real agent. */
async function pictureOfTheGuide(browser, node) {
  for (let lookup = 0; lookup < 12; lookup += 1) await json(`${node.url}/v2/services/checkout`);
  const page = await open(browser, node.url, { hash: '#instances?service=checkout' });
  await shows(page, '.callers tr', /^edge-112/, 'the details of a service have the lookups at an agent');
  await page.locator('.notice .output').waitFor();
  await shot(page, 'page');
  await close(page);
}

async function aToken(browser) {
  const file = path.join(WORK, 'tokens');
  fs.writeFileSync(file, '0123456789abcdef read\nfedcba9876543210 export\n', { mode: 0o600 });
  const node = agent(5, ['--http-tokens', file]);
  await until(async () => (await json(`${node.url}/livez`)) === null && (await fetch(`${node.url}/livez`).catch(() => null))?.ok, 20000, 'an agent with tokens starts');
  check((await fetch(`${node.url}/v2/view`)).status === 401, 'the interface wants a token');
  check((await fetch(`${node.url}/ui/`)).status === 200, 'the page itself wants none');
  check((await fetch(`${node.url}/ui/`, { headers: { origin: 'https://evil.example' } })).status === 403, 'a page of another origin cannot have it');
  const page = await open(browser, node.url);
  await page.waitForSelector('#ask[open]');
  await page.screenshot({ path: path.join(SHOTS, 'token.png') });
  await page.keyboard.press('Escape');
  await page.keyboard.press('Escape');
  await page.getByRole('button', { name: 'Enter a token' }).click();
  check(await page.locator('#ask').isVisible(), 'the dialog for the token can be opened again');
  await page.fill('#ask-token', 'a token that is wrong'.replaceAll(' ', '-'));
  await page.keyboard.press('Enter');
  await page.waitForFunction(() => /not known/.test(document.getElementById('ask-wrong').textContent));
  await page.fill('#ask-token', 'fedcba9876543210');
  await page.keyboard.press('Enter');
  await shows(page, '#ask[open] #ask-wrong', /only the export/, 'a token that may not read opens the dialog again');
  await page.fill('#ask-token', '0123456789abcdef');
  await page.keyboard.press('Enter');
  await live(page);
  check(await page.evaluate(() => localStorage.length === 0 && document.cookie === '' && sessionStorage.length === 1), 'the token is kept in this tab alone');
  const other = page.wrong.filter((line) => !/40[13]/.test(line));
  check(other.length === 0, `nothing but the refusals was an error: ${other.join('; ')}`);
  await page.context().close();
}

async function aThousand(browser) {
  const standIn = new StandIn(PAGE, madeUp(1000));
  const url = await standIn.listen();
  const page = await open(browser, url);
  await live(page);
  const drawn = () => page.evaluate(() => document.querySelectorAll('#table tbody:not(.space) tr').length);
  check(await drawn() < 100, 'only the rows near the screen are there');
  await page.evaluate(() => window.scrollTo(0, document.body.scrollHeight));
  await page.waitForFunction(() => /node-1000/.test(document.getElementById('table').textContent));
  check(await drawn() < 100, 'and at the end of the list too');
  await page.evaluate(async () => {
    for (let at = document.body.scrollHeight; at > 0; at -= 900) {
      window.scrollTo(0, at);
      await new Promise((done) => requestAnimationFrame(done));
    }
  });
  await page.evaluate(() => window.scrollTo(0, 0));

  const dot = page.locator('.dots .dot').nth(1);
  await dot.click();
  check((await dot.getAttribute('title')) === 'eu-node-0006, reachable' && (await page.locator('#detail-title').textContent()) === 'eu-node-0006', 'a dot names and selects its member');
  await page.locator('.close').click();

  // By keyboard alone.
  await page.locator('#table .pick[tabindex="0"]').focus();
  await page.keyboard.press('End');
  check((await page.evaluate(() => document.activeElement.closest('tr').getAttribute('aria-rowindex'))) === '1001', 'End goes to the last of a thousand');
  await page.keyboard.press('Home');
  await page.keyboard.press('ArrowDown');
  check((await page.evaluate(() => document.activeElement.closest('tr').getAttribute('aria-rowindex'))) === '3', 'Home and Down go to the second');
  await page.keyboard.press('Enter');
  await page.waitForFunction(() => document.activeElement.id === 'detail-title');
  await page.keyboard.press('Escape');
  check((await page.evaluate(() => document.activeElement.className)) === 'pick', 'Escape goes back to where one was in the list');
  await page.keyboard.press('/');
  await page.keyboard.type('zone:us-east-1a state:reachable');
  check((await page.locator('#found').textContent()) === '200 of 1,000', 'the filter finds a zone');
  await page.keyboard.press('Escape');

  // A burst: every member changes twice.
  standIn.turn(standIn.members.slice(1), 'suspect');
  standIn.turn(standIn.members.slice(1), 'reachable');
  standIn.turn(standIn.members.slice(500, 520), 'unreachable');
  await page.waitForFunction(() => /980 of 1,000/.test(document.getElementById('headline').textContent));
  check(page.wrong.length === 0, `no error and no breach of the policy: ${page.wrong.join('; ')}`);

  const importers = [{ member: 'gate-1', live: false, problem: HOSTILE }];
  standIn.sources = [{ name: 'us', kind: 'region', state: 'stale', stale_ms: 9000, instances: 2, importers }];
  await page.waitForFunction(() => document.getElementById('headline').textContent.endsWith(' Imports from us are stale.'));
  const source = await page.textContent('#source-list');
  check(source.includes('stale for 9.0 s: 2 instances') && source.includes(HOSTILE), `a stale source is shown with its problem, as text: ${source}`);
  standIn.sources = [];

  standIn.outages = [{ service: 'till', instances: 0, reason: HOSTILE, failover: 'us' }];
  await page.locator('#headline', { hasText: 'till is gone. Failover: till to us.' }).waitFor();
  const outage = await page.textContent('#troubles');
  check(outage.includes(HOSTILE) && outage.includes('to the region us'), 'a service that is gone has cause and region');
  standIn.outages = [];

  // The member is cut off from all others, and returns. Then the agent freezes, with every connection open.
  standIn.isolated = true;
  standIn.say('isolated', {});
  await page.waitForFunction(() => /cut off from all others/.test(document.getElementById('notices').textContent) && document.body.classList.contains('is-stale'));
  check(true, 'a member that is cut off is shown as such, and what it knows as old');
  standIn.isolated = false;
  standIn.say('rejoined', {});
  await page.waitForFunction(() => document.getElementById('notices').children.length === 0 && !document.body.classList.contains('is-stale'));
  standIn.isFrozen = true;
  await page.waitForFunction(() => /^No answer for [67] s$/.test(document.getElementById('link-word').textContent));
  check((await headline(page)).startsWith('When last known: '), 'after six silent seconds the data is marked as old');
  await page.waitForFunction(() => document.body.classList.contains('is-lost'), null, { timeout: 20000 });
  await page.waitForFunction(() => /last heard \d+ s ago/.test(document.getElementById('link-age').textContent));
  check(true, 'a frozen agent is shown as lost, with the time since then');
  standIn.isFrozen = false;
  await live(page);
  check(true, 'and found again when it goes on');
  await page.context().close();
  standIn.turn(standIn.members, 'reachable');
  await pictures(browser, standIn, url);
  standIn.close();
}

async function pictures(browser, standIn, url) {
  // A few members and instances are unhealthy, as usual in a cluster of this size.
  const some = (from, to, state) => standIn.turn(standIn.members.slice(from, to), state);
  some(13, 14, 'suspect');
  some(407, 409, 'unreachable');
  some(630, 631, 'down');
  for (const instance of standIn.instances.filter((instance) => instance.record.service === 'thumbnails').slice(0, 9)) {
    instance.record.status = { state: 'critical' };
    instance.healthy = false;
    instance.unhealthy_reason = 'critical';
  }
  for (const [scheme, dark] of [['light', false], ['dark', true]]) {
    const page = await open(browser, url, { dark, bypass: true });
    await live(page);
    await page.locator('.pick', { hasText: 'node-0408' }).click();
    await page.waitForSelector('#detail .history li');
    await accessible(page, `a member and its history, ${scheme}`);
    await page.screenshot({ path: path.join(SHOTS, `member-${scheme}.png`) });
    for (const tab of ['services', 'instances', 'events']) {
      await page.locator(`#tab-${tab}`).click();
      if (tab === 'events') {
        some(700, 702, 'suspect');
        some(700, 701, 'unreachable');
        some(700, 702, 'reachable');
      }
      if (tab === 'services') await page.locator('.pick', { hasText: 'thumbnails' }).click();
      await page.waitForTimeout(150);
      await accessible(page, `the list of ${tab}, ${scheme}`);
      await page.screenshot({ path: path.join(SHOTS, `${tab}-${scheme}.png`) });
    }
    await page.locator('.close').click();
    await page.locator('#tab-members').click();
    await page.screenshot({ path: path.join(SHOTS, `glance-${scheme}.png`) });
    standIn.split(['us-east-1a', 'us-east-1b']);
    await page.waitForSelector('.halves');
    await page.waitForFunction(() => /last known good/.test(document.getElementById('notices').textContent));
    await accessible(page, `a split, ${scheme}`);
    await page.screenshot({ path: path.join(SHOTS, `split-${scheme}.png`) });
    await page.context().close();
    const phone = await open(browser, url, { dark, size: PHONE, bypass: true });
    await live(phone);
    await phone.waitForSelector('.halves');
    check(await phone.evaluate(() => document.documentElement.scrollWidth <= window.innerWidth), `nothing is wider than a phone, ${scheme}`);
    await accessible(phone, `a phone, ${scheme}`);
    await phone.screenshot({ path: path.join(SHOTS, `phone-${scheme}.png`) });
    await phone.evaluate(() => document.getElementById('lists').scrollIntoView());
    await phone.locator('.pick').nth(3).click();
    await phone.waitForSelector('#detail .history li');
    await phone.screenshot({ path: path.join(SHOTS, `phone-member-${scheme}.png`) });
    await phone.context().close();
    standIn.split([]);
    some(13, 14, 'suspect');
    some(407, 409, 'unreachable');
    some(630, 631, 'down');
  }
}

const TESTS = {
  cluster: aCluster,
  restart: aRestart,
  split: aSplit,
  alarm: afterTheAlarm,
  token: aToken,
  actions,
  rights,
  secondPresses,
  outcomes,
  verdicts,
  rareVerdicts,
  callers,
  tabs,
  navigation,
  longNames,
  oldData,
  oddNames,
  severalCauses,
  savedView,
  thousand: aThousand,
};
const browser = await chromium.launch({ executablePath: CHROMIUM, args: ['--no-sandbox'] });
const only = process.env.ONLY ?? Object.keys(TESTS);
try {
  for (const [name, test] of Object.entries(TESTS)) {
    if (only.includes(name)) await test(browser);
    // Agents that go on running would take processor time from later tests.
    running.splice(0).forEach((child) => child.kill('SIGKILL'));
  }
  console.log('all passed');
} catch (error) {
  console.error(error);
  process.exitCode = 1;
} finally {
  await browser.close();
  running.forEach((child) => child.kill('SIGKILL'));
}
// After a failure, a test server may still listen and keep the process alive.
process.exit();
