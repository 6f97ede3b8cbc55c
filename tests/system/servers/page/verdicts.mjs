// Tests that the page says what the agent says: who gets calls, in which zone, and why not.

import { HOSTILE, agent, check, close, headline, joining, json, kill, listedRows, live, open } from './harness.mjs';
import { shows, until } from './harness.mjs';
import { StandIn, madeUp } from './stand-in.mjs';

/** Waits until the agent accepts this request. */
function put(node, route, body = {}, method = 'PUT') {
  const send = () => fetch(`${node.url}${route}`, { method, body: JSON.stringify(body) });
  return until(async () => (await send().catch(() => null))?.ok, 20000, `${method} ${route} succeeds`);
}

const register = (node, service) => put(node, '/v1/agent/service/register', { Port: 8000, ...service });
const report = (node, id, Status) => put(node, `/v1/agent/check/update/${id}`, { Status, Output: `output of ${id}` });

export async function verdicts(browser) {
  const [here, other] = [agent(50), agent(51, joining(50))];
  await register(here, { Name: 'web', ID: 'web-1' });
  await register(other, { Name: 'web', ID: 'web-2' });
  await until(async () => (await json(`${here.url}/v2/view`))?.instances.length === 2, 20000, 'both are known');
  const page = await open(browser, here.url, { hash: '#instances' });
  await live(page);
  await weights(page, here);
  await aWeightAfterACheck(page, here);
  await aFailedCheck(page, here);
  await metadata(page, here);
  await memberTags(page, other);
  await aGoneService(page);
  await close(page);
}

async function weights(page, node) {
  const setWeight = (id, weight) => put(node, `/v2/registrations/${id}/weight?member=*`, { weight });
  await shows(page, '#table tr', /web-2.*yes.*z1/, 'a row has the calls, and the zone of the member');
  await setWeight('web-1', 0);
  await shows(page, '#table tr', /web-1.*no, weight 0.*z0/, 'an instance with the weight 0 gets no calls');
  check((await headline(page)).startsWith('web is up'), 'its service is up while another one gets calls');
  await setWeight('web-2', 0);
  await shows(page, '#headline', /^web is down/, 'a service in which no instance gets calls is down');
  await shows(page, '.notice', /its weight is 0.*0 of 2 instances get calls/, 'a notice says why');
  await setWeight('web-1', 1);
}

async function aWeightAfterACheck(page, node) {
  await register(node, { Name: 'cart', ID: 'cart-1', Check: { CheckID: 'cart', TTL: '1h', Status: 'passing' } });
  await register(node, { Name: 'cart', ID: 'cart-2' });
  await report(node, 'cart', 'critical');
  await shows(page, '#headline', /^cart is degraded/, 'one of two instances fails its check');
  await put(node, '/v2/registrations/cart-2/weight?member=*', { weight: 0 });
  await shows(page, '.notice', /^cart has been down since.* agocart-2 .*weight is 0/, 'the weight is the cause');
  await put(node, '/v2/registrations/cart-2/maintenance?member=*');
  await put(node, '/v2/registrations/cart-2/maintenance?member=*', undefined, 'DELETE');
  const texts = async () => (await json(`${node.url}/v2/history`)).events.map((event) => event.text);
  await until(async () => (await texts()).some((text) => text.endsWith('healthy, with weight 0')), 5000, 'no calls');
  await put(node, '/v2/registrations/cart-2/weight?member=*', { weight: 1 });
  await report(node, 'cart', 'passing');
}

async function aFailedCheck(page, node) {
  const Checks = ['one', 'two', 'three'].map((Name) => ({ CheckID: Name, Name, TTL: '1h', Status: 'passing' }));
  await register(node, { Name: 'db', ID: 'db-1', Checks });
  await put(node, '/v2/registrations/db-1/weight?member=*', { weight: 5 });
  await put(node, '/v2/registrations/db-1/maintenance?member=*');
  await put(node, '/v2/registrations/db-1/maintenance?member=*', undefined, 'DELETE');
  await report(node, 'one', 'warning');
  await report(node, 'two', 'warning');
  await report(node, 'three', 'critical');
  await shows(page, '.notice', /output of three.*0 of 1 instance gets calls/, 'a notice names the check that failed');
  check((await page.locator('.notice .output').count()) === 1, 'and no warning or earlier change');
  await aNoticeThatAges(page);
}

async function aNoticeThatAges(page) {
  const title = page.locator('.notice h2', { hasText: /^db has been down/ });
  await page.locator('.notice .output').selectText();
  const link = await page.locator('.notice button').elementHandle();
  const before = await title.textContent();
  await until(async () => (await title.textContent()) !== before, 10000, 'the age in the notice changes');
  const selected = await page.evaluate(() => `${getSelection()}`);
  check(selected.includes('output of three'), 'a selection outlasts a change of its notice');
  check(await link.evaluate((button) => button.isConnected), 'and so does a link, which may be half clicked');
}

async function metadata(page, node) {
  const Meta = { owner: 'payments-team', ['k'.repeat(61)]: 'x', note: `first\n${HOSTILE}` };
  await register(node, { Name: 'pay', ID: 'pay-1', Meta });
  await page.locator('.pick', { hasText: 'pay-1' }).click();
  await shows(page, '#detail dd', /^pay-1$/, 'the details have the id');
  const box = await page.locator('#detail dd', { hasText: 'payments-team' }).boundingBox();
  check(box.width > 150 && box.x + box.width <= page.viewportSize().width, 'a long key leaves room for the values');
  const note = await page.locator('#detail dd', { hasText: 'first' }).innerText();
  check(note === Meta.note, 'a line break in metadata is a line break');
}

async function memberTags(page, node) {
  await put(node, '/v2/tags', { tags: { rack: 'b7' } });
  await page.locator('#tab-members').click();
  await page.fill('#filter', 'tag:rack=b7');
  await shows(page, '#table tr', /node-51.*rack=b7/, 'the list has the tags of a member');
  check((await listedRows(page).count()) === 1, 'the filter finds them');
  await page.locator('.pick').click();
  await shows(page, '#detail .chips', 'rack=b7', 'and so have the details');
  await page.fill('#filter', '');
}

async function aGoneService(page) {
  const node = agent(52, [...joining(50), '--service', 'name=mail,addr=127.0.0.1:8025']);
  await page.locator('#tab-services').click();
  await shows(page, '#table tr', /^upmail/, 'a new service is listed');
  await kill(node);
  await shows(page, '#table tr', /^downmail/, 'it is down when its member is killed');
  agent(52, joining(50));
  await shows(page, '#table tr', /^gonemail/, 'a service that is gone stays in the list');
  await page.locator('.pick', { hasText: 'mail' }).click();
  await shows(page, '#detail', /no instance is left.*Its latest events/, 'and has details');
}

/** Verdicts that do not follow from the record and the state of the member. */
export async function rareVerdicts(browser) {
  const standIn = new StandIn(process.env.PAGE, madeUp(1));
  const [kept, reserve, remote] = standIn.instances;
  Object.assign(kept, { healthy: false, unhealthy_reason: 'member_down', kept: true, gets_calls: true });
  Object.assign(reserve, { healthy: false, unhealthy_reason: 'member_down', kept: true, gets_calls: false });
  Object.assign(remote, { healthy: false, unhealthy_reason: 'loopback', gets_calls: false });
  const page = await open(browser, await standIn.listen(), { hash: '#instances' });
  await shows(page, '#table tr', /auth.*no, in reserve/, 'a kept instance is in reserve');
  await shows(page, '#table tr', /^loopbackbilling.*:8002no/, 'one on the loopback of another machine gets no calls');
  await page.locator('#table tr', { hasText: 'yes, kept' }).locator('.pick').click();
  await shows(page, '#detail .sum', /^member down gets calls: it is kept/, 'the details say once that one gets calls');
  await close(page);
  standIn.close();
}

/** An agent that reaches no member gives out the instances that it has saved, and those of its fixed list. */
export async function savedView(browser) {
  const alone = [...joining(54), '--join-policy', 'warn', '--join-timeout', '1s'];
  const here = agent(53, [...alone, '--fallback', 'name=saved,addr=127.0.0.1:8025']);
  await until(async () => (await json(`${here.url}/v2/services`))?.services?.length === 1, 30000, 'it is given out');
  const page = await open(browser, here.url, { hash: '#services' });
  await shows(page, '#table tr', /saved/, 'the page lists a saved service');
  await close(page);
}
