// Tests that the page stays true and readable with old data, odd names and several causes.

import { LAPTOP, PHONE, accessible, check, close, listedRows, live, open, shot, shows } from './harness.mjs';
import { StandIn, madeUp } from './stand-in.mjs';

const HEBREW = 'שירות-התשלומים-הראשי-של-החנות-המקוונת';
const FAMILY = '👨‍👩‍👧‍👦';

/** The text of each element that is not cut off. */
const visibleTexts = (page, selector) =>
  page.locator(selector).evaluateAll((all) => {
    const visible = (it) => Math.floor((it.textContent.length * it.clientWidth) / (it.scrollWidth || 1));
    return all.map((it) => it.textContent.slice(0, visible(it)));
  });

export async function oldData(browser) {
  const standIn = new StandIn(process.env.PAGE, madeUp(100));
  const page = await open(browser, await standIn.listen(), { size: PHONE, hash: '#services', bypass: true });
  await live(page);
  check(await page.locator('#old').isHidden(), 'current data has no warning');
  standIn.close();
  await page.locator('#old').waitFor();
  await page.waitForFunction(() => document.body.classList.contains('is-lost'));
  await listedRows(page).nth(9).locator('.pick').click();
  await shows(page, '.callers', 'cannot be asked', 'the details do not wait for a lost agent');
  const isOnTop = await page.locator('#old').evaluate((old) => {
    const { x, y, width, height } = old.getBoundingClientRect();
    old.style.pointerEvents = 'auto';
    return scrollY > 0 && document.elementFromPoint(x + width / 2, y + height / 2) === old;
  });
  check(isOnTop, 'old data says so, scrolled down and above the details');
  await accessible(page, 'old data');
  await shot(page, 'old-phone');
  await page.context().close();
}

export async function oddNames(browser) {
  const standIn = new StandIn(process.env.PAGE, madeUp(3));
  const records = standIn.instances.map(({ record }) => record);
  records.slice(0, 3).forEach((record, n) => {
    record.service = 'checkout';
    record.id = `checkout-service-deployment-7f9c4d8b6-with-a-long-name-x2k9${n}`;
  });
  Object.assign(records[3], { service: HEBREW, tags: ['v1'] });
  Object.assign(records[4], { service: `${'a'.repeat(20)}${FAMILY}${'b'.repeat(9)}`, tags: ['v10'] });
  standIn.members[1].member = `${'ip-10-20-30-40.'.repeat(3)}internal`;
  standIn.turn([standIn.members[2]], 'unreachable');
  const url = await standIn.listen();
  const page = await open(browser, url, { size: LAPTOP, hash: '#services?service=checkout' });
  await shows(page, '.instances li', 'x2k92', 'the details list the instances');
  const parts = await visibleTexts(page, '.instances .name > span');
  check([0, 1, 2].every((n) => parts.some((part) => part.endsWith(`x2k9${n}`))), 'with the end of each id');
  const names = await page.locator('#table .name > span').allTextContents();
  check(names.includes(HEBREW), 'a name that is read from the right stays in one piece');
  check(names.some((part) => part.includes(FAMILY)), 'and so does a joined emoji');
  await page.locator('#detail .close').click();
  await page.locator('#tab-instances').click();
  check((await visibleTexts(page, '#table .state > span')).includes('member unreachable'), 'a status is not cut off');
  await page.fill('#filter', 'tag:v1');
  check((await listedRows(page).count()) === 1, 'the tag v1 is not v10');
  await close(page);

  const phone = await open(browser, url, { size: PHONE, hash: '#events' });
  await shows(phone, '#table tr', 'internal has joined', 'an event has a long name');
  const texts = await visibleTexts(phone, '#table .sentence > :last-child');
  check(texts.length === 3 && texts.every((text) => text === ' has joined'), 'a phone shows what has happened');
  await shot(phone, 'events-phone');
  await close(phone);
  standIn.close();
}

export async function severalCauses(browser) {
  const standIn = new StandIn(process.env.PAGE, madeUp(2));
  const [failing, , , silent] = standIn.instances;
  silent.record.service = failing.record.service;
  Object.assign(failing, { healthy: false, unhealthy_reason: 'critical' });
  standIn.turn([standIn.members[1]], 'unreachable');
  silent.kept = true;
  const page = await open(browser, await standIn.listen(), { hash: '' });
  await shows(page, '#troubles .notice', /0001:8000 gets no.*0002 gets no calls/, 'a notice has both causes');
  check(!/network|crash/.test(await page.textContent('#notices')), 'the notice of kept instances guesses no cause');
  await close(page);
  standIn.close();
}
