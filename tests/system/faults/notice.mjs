// Waits until the page of the agent at the port TIDINGS_TEST_PORT has one finding, and that begins with FINDING.

import { chromium } from 'playwright-core';

import { FIRST, check, headline, open, until } from './harness.mjs';

const browser = await chromium.launch({ executablePath: process.env.CHROMIUM, args: ['--no-sandbox'] });
const page = await open(browser, `http://127.0.0.1:${FIRST}`);
const findings = () => page.locator('.notice p', { hasText: 'Found by callers' }).allTextContents();
const isNamed = async () => (await findings()).some((text) => text.includes(`callers: ${process.env.FINDING}`));
try {
  await until(isNamed, 20000, 'a notice has the finding');
  check((await findings()).length === 1 && (await page.locator('.notice').count()) === 1, 'and nothing else');
  check(!(await headline(page)).startsWith('All '), 'the headline does not say that all is well');
  await page.screenshot({ path: `${process.env.SHOTS}/avoided.png` });
} finally {
  await browser.close();
}
