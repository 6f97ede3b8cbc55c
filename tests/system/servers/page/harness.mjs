// What the tests of the page share: agents, browser pages, and checks.

import { execFileSync, spawn } from 'node:child_process';
import fs from 'node:fs';
import { createRequire } from 'node:module';
import path from 'node:path';

const { SHOTS, TIDINGS, WORK } = process.env;
export const FIRST = Number(process.env.TIDINGS_TEST_PORT ?? 18700);
export const HOSTILE = '<img src=x onerror=alert(1)>';
const AXE = fs.readFileSync(createRequire(import.meta.url).resolve('axe-core/axe.min.js'), 'utf8');
export const DESKTOP = { width: 1280, height: 900 };
export const LAPTOP = { width: 1280, height: 800 };
export const PHONE = { width: 390, height: 720 };

export const running = [];

export function check(isTrue, sentence) {
  if (!isTrue) throw new Error(`NOT TRUE: ${sentence}`);
  console.log(`ok: ${sentence}`);
}

export async function until(what, within, sentence) {
  const began = performance.now();
  for (;;) {
    const found = await what();
    if (found) return performance.now() - began;
    if (performance.now() - began > within) throw new Error(`NOT TRUE within ${within} ms: ${sentence}`);
    await new Promise((done) => setTimeout(done, 15));
  }
}

const gossipPort = (n) => FIRST + 100 + n;
export const joining = (n) => ['--join', `127.0.0.1:${gossipPort(n)}`];

/** Starts a member with `tidings COMMAND`. Its number decides its zone and its port. */
export function member(command, n, more) {
  const place = ['--cluster', 'page', '--zone', `z${n % 2}`, '--bind', `127.0.0.1:${gossipPort(n)}`];
  const log = fs.openSync(path.join(WORK, `node-${n}.log`), 'a');
  // The default data directory must not keep the instances of an earlier run. No instance has a server.
  const env = { ...process.env, HOME: WORK, XDG_STATE_HOME: WORK, TIDINGS_DEFAULT_CHECK: 'false' };
  const child = spawn(TIDINGS, [command, ...place, ...more], { env, stdio: ['ignore', log, log] });
  running.push(child);
  return child;
}

export function agent(n, more = [], name = `node-${n}`) {
  const child = member('node', n, ['--name', name, '--http', `127.0.0.1:${FIRST + n}`, '--output', 'jsonl', ...more]);
  return { child, port: gossipPort(n), url: `http://127.0.0.1:${FIRST + n}` };
}

/** Stops these agents and drops their packets, as if their hosts were silent. Returns the function that ends this. */
export function silence(nodes) {
  const ports = nodes.map((node) => node.port).join();
  const rules = ['sport', 'dport'].map((end) => `meta l4proto { tcp, udp } th ${end} { ${ports} } drop;`).join(' ');
  execFileSync('nft', [`table ip silent { chain in { type filter hook input priority 0; ${rules} }; }`]);
  nodes.forEach((node) => node.child.kill('SIGSTOP'));
  return () => {
    execFileSync('nft', ['delete table ip silent']);
    nodes.forEach((node) => node.child.kill('SIGCONT'));
  };
}

export const kill = (node) =>
  new Promise((done) => {
    node.child.once('exit', done);
    node.child.kill('SIGKILL');
  });

export async function json(url) {
  try {
    return await (await fetch(url)).json();
  } catch {
    return null;
  }
}

/** Waits until the browser has used next to no processor time for half a second. */
async function atRest(browser) {
  const session = await browser.newBrowserCDPSession();
  const seconds = async () => {
    const { processInfo } = await session.send('SystemInfo.getProcessInfo');
    return processInfo.reduce((sum, one) => sum + one.cpuTime, 0);
  };
  const isAtRest = async () => {
    const before = await seconds();
    await new Promise((done) => setTimeout(done, 500));
    return Math.abs((await seconds()) - before) < 0.03;
  };
  await until(isAtRest, 30000, 'the browser comes to rest');
  await session.detach();
}

/** Opens the page in its own browser context. `page.wrong` collects errors, policy violations and dialogs. */
export async function open(
  browser,
  url,
  { dark = false, size = DESKTOP, bypass = false, hash = '#members', timed = false } = {},
) {
  const context = await browser.newContext({
    viewport: size,
    colorScheme: dark ? 'dark' : 'light',
    bypassCSP: bypass,
    hasTouch: size === PHONE,
    isMobile: size === PHONE,
    deviceScaleFactor: size === PHONE ? 2 : 1,
  });
  const page = await context.newPage();
  page.wrong = [];
  await page.addInitScript(() => {
    globalThis.notReloaded = Math.random();
    document.addEventListener('securitypolicyviolation', (told) =>
      console.error(`policy: ${told.violatedDirective} ${told.blockedURI}`),
    );
  });
  page.on('console', (line) => line.type() === 'error' && page.wrong.push(line.text()));
  page.on('pageerror', (error) => page.wrong.push(String(error)));
  page.on('dialog', (dialog) => {
    page.wrong.push(`a dialog: ${dialog.message()}`);
    dialog.dismiss();
  });
  // For each new window, Chromium draws its own controls in another process. That takes longer than the page does.
  if (timed) await atRest(browser);
  await page.goto(`${url}/ui/${hash}`);
  return page;
}

export const live = (page) =>
  page.waitForFunction(() => document.body.classList.contains('is-live'), null, { timeout: 10000 });
export const headline = (page) => page.locator('#headline').textContent();

export const shot = (page, name) => page.screenshot({ path: path.join(SHOTS, `${name}.png`) });
export const listedRows = (page) => page.locator('#table tbody:not(.space) tr');

/** Waits until an element has this text. */
export async function shows(page, selector, hasText, sentence) {
  await page.locator(selector, { hasText }).first().waitFor();
  check(true, sentence);
}

/** A headless browser has no hidden tabs, so this makes the page believe that it is in one. */
export const setHidden = (page, value) =>
  page.evaluate((value) => {
    Object.defineProperty(document, 'hidden', { value, configurable: true });
    document.dispatchEvent(new Event('visibilitychange'));
  }, value);

/** Checks that the page has had no error, and closes it. */
export async function close(page) {
  check(page.wrong.length === 0, `no error and no breach of the policy: ${page.wrong.join('; ')}`);
  await page.context().close();
}

export async function accessible(page, what) {
  await page.evaluate(AXE);
  const { violations } = await page.evaluate(() =>
    globalThis.axe.run(document, {
      runOnly: ['wcag2a', 'wcag2aa', 'wcag21a', 'wcag21aa', 'wcag22aa', 'best-practice'],
    }),
  );
  const told = violations.map(
    (one) =>
      `${one.id}: ${one.nodes
        .slice(0, 3)
        .map((node) => `${node.html} (${node.failureSummary})`)
        .join(' | ')}`,
  );
  check(told.length === 0, `axe finds nothing wrong with ${what}${told.length ? `: ${told.join('; ')}` : ''}`);
}
