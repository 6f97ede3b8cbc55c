// Tests the callers' view with made-up answers. faults/test_callers.py has real callers.

import { HOSTILE, LAPTOP, PHONE, accessible, check, close, headline, live, open, setHidden } from './harness.mjs';
import { shot, shows } from './harness.mjs';
import { NO_CALLERS, StandIn, madeUp } from './stand-in.mjs';

/** An answer in which `broken` fails for two of three callers, and one has ejected `doubted`. */
function answerAbout(broken, doubted) {
  const count = ({ record, member, member_id }, calls, failed) => {
    const failures = failed > 0 ? { status_5xx: failed } : {};
    const { service, id: instance } = record;
    return { service, instance, member, member_id, calls, failed, failures, median_us: 2000 };
  };
  const lookups = Object.entries({ '': 1000, '*': 200, test: 7 });
  const scopes = lookups.map(([namespace, lookups]) => ({ namespace, group: '', lookups }));
  return {
    ...NO_CALLERS,
    findings: [
      { ...count(broken), subject: 'instance', is_grave: true, text: `it fails for shop-1, ${HOSTILE}` },
      { service: 'gone', subject: 'selector', is_grave: false, text: '9 calls have found no instance of gone' },
    ],
    instances: [
      { ...count(broken, 300, 90), callers: 3, is_avoided: true },
      { ...count(doubted, 9000, 2), callers: 3, is_avoided: false },
    ],
    calls: [
      { ...count(broken, 100, 50), caller: 'shop-1', ejected: true },
      { ...count(broken, 100, 40), caller: HOSTILE, ejected: true },
      { ...count(broken, 100, 0), caller: 'shop-3', ejected: false },
      { ...count(doubted, 3000, 2), caller: 'shop-3', ejected: true },
    ],
    agents: [{ member: 'edge-1', lookups: 1207, scopes, watchers: 4 }],
    keys_without_owner: [{ service: 'billing', reason: 'a worker is silent' }],
    lacks: '1 of 9 members did not reply: old-1',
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
  await shows(page, '.notice', `it fails for shop-1, ${HOSTILE}`, 'a notice has the finding of the agent');
  await shows(page, '#troubles', 'is incomplete: 1 of 9', 'the page says what the findings lack');
  await shows(page, '.notice', '9 calls have found no instance of gone', 'a service need not exist to be missed');
  await shows(page, '.notice', /^billing.*keys without an owner/, 'another one names keys without an owner');
  check(!(await page.textContent('#troubles')).includes(doubted.record.id), 'the verdict is that of the agent');
  check((await headline(page)).startsWith('auth and billing are degraded'), 'neither service is up');
  check(surveys() <= 1 + (performance.now() - began) / 10000, 'the members are asked at most every 10 s');

  await page.locator('.pick', { hasText: 'auth' }).click();
  const row = /^shop-1 ejected \(50 status 5xx\)10050\.0 %2 ms$/;
  await shows(page, '.callers tr', row, 'the details have the calls of each caller');
  await shows(page, '.callers tr', /^edge-11,2004$/, 'the lookups of this namespace at each agent');
  await shows(page, '.callers', '1 of 9 members did not reply: old-1', 'and the members that did not reply');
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
