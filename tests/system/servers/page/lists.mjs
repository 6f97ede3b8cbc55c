// Tests how a user finds things in the lists: the filter, links, Back, and long names among 2,000 instances.

import { LAPTOP, PHONE, accessible, check, close, listedRows, live, open, shot, shows } from './harness.mjs';
import { StandIn, madeUp } from './stand-in.mjs';

const LONG = 'com.example.platform.payments.settlement';

/** 20 services with 100 instances each, on 50 members. The first instances of four services fail. */
function twoThousand(prefix) {
  const { members, instances } = madeUp(50);
  for (const member of members) member.member = `ip-10-20-30-40.eu-central-1.compute.internal-${member.member}`;
  const instanceOf = (_, n) => {
    const [like, { member }] = [instances[(n % 50) * 3], members[n % 50]];
    const [service, port] = [`${prefix}-${Math.floor(n / 100)}`, 8000 + Math.floor(n / 50)];
    const isCritical = n < 400 && n % 100 === 0;
    const record = { ...like.record, service, id: `${service}@${member}:${port}` };
    record.address = { ...record.address, port };
    record.status = { state: isCritical ? 'critical' : 'passing' };
    return { ...like, member, record, healthy: !isCritical, unhealthy_reason: isCritical ? 'critical' : undefined };
  };
  return { members, instances: Array.from({ length: 2000 }, instanceOf) };
}

const found = (page) => page.locator('#found').textContent();
const isOnScreen = (page, selector) =>
  page.locator(selector).evaluate((it) => {
    const { top, bottom } = it.getBoundingClientRect();
    return top >= 0 && bottom <= innerHeight;
  });

export async function navigation(browser) {
  const standIn = new StandIn(process.env.PAGE, twoThousand('svc'));
  standIn.instances.slice(1900).forEach(({ record }) => Object.assign(record, { service: 'svc-1', group: 'vip' }));
  const page = await open(browser, await standIn.listen(), { size: { width: 1366, height: 650 }, hash: '' });
  await live(page);
  await page.locator('.notice', { hasText: /^svc-1 / }).getByRole('button').click();
  check(await isOnScreen(page, '#detail-title'), 'the link of a notice opens the details on the screen');
  await page.getByRole('button', { name: 'All 100 in the list' }).click();
  check((await found(page)) === '100 of 2,000', 'the list has the instances of svc-1, and not those of svc-10');
  await page.goBack();
  await shows(page, '#detail-title', 'svc-1', 'Back returns to the details');
  await page.locator('.pick', { hasText: 'svc-1 group=vip' }).click();
  await page.getByRole('button', { name: 'All 100 in the list' }).click();
  check((await found(page)) === '100 of 2,000', 'a service with a group has such a link too');

  await page.locator('#tab-services').click();
  await page.fill('#filter', 'zone:eu');
  check((await found(page)) === '20 of 20', "the filter's own example finds services");
  await page.fill('#filter', standIn.instances[500].record.id);
  check((await found(page)) === '1 of 20', 'the id of an instance finds its service');
  await page.fill('#filter', 'status:critical');
  await page.getByRole('button', { name: '4 in Instances' }).click();
  check((await listedRows(page).count()) === 4, 'a list without a match links to the lists with one');
  await page.locator('#skip').press('Enter');
  const focused = await page.evaluate(() => document.activeElement.id);
  check(focused === 'lists' && (await found(page)) === '4 of 2,000', 'the link that skips keeps the filter');
  await close(page);
  standIn.close();
}

/** The characters of each row's name that are not cut off. */
const visibleNames = (page) =>
  page.locator('#table .pick').evaluateAll((picks) => {
    const visible = (part) => {
      const share = part.scrollWidth ? part.clientWidth / part.scrollWidth : 0;
      return part.textContent.slice(0, Math.floor(part.textContent.length * share));
    };
    return picks.map((pick) => [...pick.querySelectorAll('.name > span')].map(visible).join('|'));
  });

export async function longNames(browser) {
  const standIn = new StandIn(process.env.PAGE, twoThousand(LONG));
  const url = await standIn.listen();
  for (const [device, size] of Object.entries({ laptop: LAPTOP, phone: PHONE })) {
    const page = await open(browser, url, { size, hash: '', bypass: true });
    await live(page);
    await shot(page, `long-${device}`);
    for (const list of ['services', 'members', 'instances']) {
      await page.locator(`#tab-${list}`).click();
      await page.locator('#lists').evaluate((lists) => lists.scrollIntoView());
      await shot(page, `long-${device}-${list}`);
      const names = await visibleNames(page);
      check(names.length > 9 && new Set(names).size === names.length, `no two ${list} look alike on a ${device}`);
    }
    await listedRows(page).nth(1).locator('.pick').click();
    await accessible(page, `long names on a ${device}`);
    await shot(page, `long-${device}-instance`);
    await page.locator('#detail dd button').first().click();
    await shot(page, `long-${device}-service`);
    const fits = (it) => it.scrollWidth <= it.clientWidth;
    for (const part of ['html', '#detail']) check(await page.locator(part).evaluate(fits), `${part} fits a ${device}`);
    await close(page);
  }
  standIn.close();
}
