// Waits until the page of the agent at the port TIDINGS_TEST_PORT names all of WORDS in one notice.

import { chromium } from 'playwright-core';

import { FIRST, check, headline, open, until } from './harness.mjs';

const browser = await chromium.launch({ executablePath: process.env.CHROMIUM, args: ['--no-sandbox'] });
const page = await open(browser, `http://127.0.0.1:${FIRST}`);
const hasAll = (text) => process.env.WORDS.split(' ').every((word) => text.includes(word));
try {
  await until(async () => (await page.locator('.notice').allTextContents()).some(hasAll), 20000, 'a notice names all');
  check(!(await headline(page)).startsWith('All '), 'the headline does not say that all is well');
  await page.screenshot({ path: `${process.env.SHOTS}/avoided.png` });
} finally {
  await browser.close();
}
