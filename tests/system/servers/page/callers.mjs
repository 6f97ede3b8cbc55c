// Tests the callers' view with made-up answers. faults/test_callers.py has real callers.

import { HOSTILE, LAPTOP, PHONE, accessible, check, close, headline, live, open, setHidden } from './harness.mjs';
import { shot, shows } from './harness.mjs';
import { NO_CALLERS, StandIn, madeUp } from './stand-in.mjs';

/** An answer in which two of three callers have ejected `broken`, and one has ejected `doubted`. */
function answerAbout(broken, doubted) {
  const count = ({ record, member, member_id }, calls, failed) => {
    return { service: record.service, instance: record.id, member, member_id, calls, failed };
  };
  return {
    ...NO_CALLERS,
    instances: [
      { ...count(broken, 300, 90), callers: 3, ejected_by: 2, ejected_at: ['shop-1', HOSTILE], is_avoided: true },
      { ...count(doubted, 9000, 2), callers: 3, ejected_by: 1, ejected_at: ['shop-3'], is_avoided: false },
    ],
    calls: [
      { ...count(broken, 100, 50), caller: 'shop-1', ejected: true },
      { ...count(broken, 100, 40), caller: HOSTILE, ejected: true },
      { ...count(broken, 100, 0), caller: 'shop-3', ejected: false },
      { ...count(doubted, 3000, 2), caller: 'shop-3', ejected: true },
    ],
    agents: [{ member: 'edge-1', lookups: 1200, watchers: 4 }],
    keys_without_owner: [{ service: 'billing', reason: 'a worker is silent' }],
    not_replied: [{ member: 'old-1', reason: 'its release does not report calls' }],
    not_replied_count: 1,
  };
}

export async function callers(browser) {
  const standIn = new StandIn(process.env.PAGE, madeUp(30));
  const url = await standIn.listen();
  const [broken, doubted] = standIn.instances.filter(({ record }) => record.service === 'auth');
  const surveys = () => standIn.asked.filter((asked) => asked.startsWith('/v2/callers')).length;
  const began = performance.now();
  const page = await open(browser, url, { size: LAPTOP, hash: '', bypass: true });
  await shows(page, '#headline', /^All 40 services are up/, 'all is well while no caller avoids an instance');

  standIn.callers = answerAbout(broken, doubted);
  const named = `${broken.record.id} is listed as healthy, but is ejected by shop-1, ${HOSTILE} (2 of 3 callers)`;
  await shows(page, '.notice', named, 'a notice names an avoided instance and its callers');
  await shows(page, '.notice', /^billing.*keys without an owner/, 'another one names keys without an owner');
  check(!(await page.textContent('#troubles')).includes(doubted.record.id), 'the verdict is that of the agent');
  check((await headline(page)).startsWith('auth and billing are degraded'), 'neither service is up');
  check(surveys() <= 1 + (performance.now() - began) / 10000, 'the members are asked at most every 10 s');

  await page.locator('.pick', { hasText: 'auth' }).click();
  await shows(page, '.callers tr', /^shop-1 ejected10050\.0 %$/, 'the details have the calls of each caller');
  await shows(page, '.callers tr', /^edge-11,2004$/, 'the lookups and watchers of each agent');
  await shows(page, '.callers', '1 member did not reply: old-1', 'and the members that did not reply');
  await accessible(page, 'the callers');
  await shot(page, 'callers-laptop');

  await setHidden(page, true);
  const before = surveys();
  standIn.turn([standIn.members[9]], 'suspect');
  await page.waitForTimeout(11000);
  standIn.turn([standIn.members[9]], 'reachable');
  await page.waitForTimeout(1000);
  check(surveys() === before, 'a hidden page does not ask for callers');
  await close(page);

  const phone = await open(browser, url, { size: PHONE, hash: '#services?service=auth' });
  await live(phone);
  await phone.locator('.callers table').first().scrollIntoViewIfNeeded();
  check(await phone.locator('#detail').evaluate((it) => it.scrollWidth <= it.clientWidth), 'the callers fit a phone');
  await shot(phone, 'callers-phone');
  await close(phone);
  standIn.close();
}
