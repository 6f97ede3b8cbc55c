// Tests the page in more tabs than a browser has connections to one server, and in a hidden tab.

import { check, close, live, open, setHidden, shows, until } from './harness.mjs';
import { StandIn, madeUp } from './stand-in.mjs';

const TABS = 8;

export async function tabs(browser) {
  const standIn = new StandIn(process.env.PAGE, madeUp(10));
  const first = await open(browser, await standIn.listen());
  const pages = [first];
  while (pages.length < TABS) {
    pages.push(await first.context().newPage());
    await pages.at(-1).goto(first.url());
    await live(pages.at(-1));
  }
  await until(() => standIn.streams.size === 1, 5000, 'the tabs share one stream');
  // Only the view has instances, and a tab reads it once a minute unless it learns of a change.
  const allShow = async (size, sentence) => {
    standIn.instances.length = size;
    standIn.say('service_down', {});
    for (const page of pages) await page.locator('#tab-instances', { hasText: `${size}` }).waitFor();
    check(true, sentence);
  };
  await allShow(29, `${TABS} tabs show a change`);
  await pages.pop().close();
  await allShow(28, 'and so do the others after the one with the stream is closed');

  await setHidden(first, true);
  standIn.turn([standIn.members[1]], 'unreachable');
  await until(async () => (await first.title()).startsWith('3 services not up'), 10000, 'a hidden tab has a new title');
  await setHidden(first, false);
  await shows(first, '#headline', '9 of 10 members', 'a hidden tab changes its title, and the rest when it is shown');
  await close(first);
  standIn.close();
}
