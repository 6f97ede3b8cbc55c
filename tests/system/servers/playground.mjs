// Drives the simulator's playground and report in Chromium. test_pages.py starts this script.
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import http from 'node:http';
import axe from 'axe-core';
import { chromium } from 'playwright-core';

const { SIM, PORT, REPORTS, SHOTS, CHROMIUM } = process.env;
const HOME = `http://127.0.0.1:${PORT}/`;

function check(holds, what) {
  console.log(`${holds ? 'ok' : 'FAILED'}: ${what}`);
  if (!holds) process.exitCode = 1;
}

async function inspect(page, name) {
  await page.evaluate(axe.source);
  for (const [width, colorScheme] of [[390, 'dark'], [390, 'light'], [1280, 'dark'], [1280, 'light']]) {
    const what = `${name}-${width}-${colorScheme}`;
    await page.setViewportSize({ width, height: 800 });
    await page.emulateMedia({ colorScheme });
    const found = await page.evaluate(async () => (await globalThis.axe.run()).violations);
    check(!found.length, `axe finds nothing in ${what} ${found.map((one) => `${one.id}: ${one.nodes[0].html}`)}`);
    check(await page.evaluate(() => document.documentElement.scrollWidth <= innerWidth), `${what} fits the screen`);
    await page.screenshot({ path: `${SHOTS}/${what}.png`, fullPage: true });
  }
}

async function press(page, name, story) {
  await page.getByRole('button', { name }).press('Enter');
  const headline = page.getByRole('status').filter({ hasText: new RegExp(`${story}.*knew within`) });
  check(true, await headline.textContent());
}

async function breakAndRepair(page) {
  await press(page, 'Pull a cable', 'cable of n1');
  await press(page, 'Kill a rack', 'killed rack D');
  await press(page, 'Cut off a rack', 'cut off rack C');
  await page.getByText('checkout: 4 of 8 instances').waitFor();
  await inspect(page, 'playground');
  await page.getByRole('radio', { checked: true }).press('ArrowRight');
  await page.getByText('What n1 believes').waitFor();
  await press(page, 'Repair everything', 'repaired');
}

async function otherSettings(page) {
  const cell = (row, column) => page.locator(`#trials tr:nth-child(${row}) td:nth-child(${column})`);
  const enter = async (label, text) => {
    await page.getByLabel(label).fill(text);
    await page.keyboard.press('Enter');
  };
  const measure = async () => {
    await page.getByRole('button', { name: 'Pull a cable' }).press('Enter');
    await cell(1, 4).filter({ hasText: /^\d/ }).waitFor();
  };
  // As the page suggests. Only the first few pauses can eject a member, and with shorter gaps none may do so.
  await enter('Length of a pause', '700ms');
  await cell(1, 3).filter({ hasText: /^[1-9]/ }).waitFor();
  await measure();
  // Only a timeout above the pause is certain to outlast a member's first pause, which it has not measured yet.
  await enter('Timeout', '900ms');
  await cell(1, 1).filter({ hasText: '450ms, 900ms' }).waitFor();
  await cell(1, 2).filter({ hasText: /^[1-9]\d+700ms/ }).waitFor();
  await measure();
  check(await cell(1, 3).textContent() === '0', 'with a longer timeout, pauses eject no member');
  await enter('Heartbeat interval', '1ms');
  await page.getByRole('alert').filter({ hasText: 'probe_interval must be 10ms to 60s, not 1ms' }).waitFor();
  await inspect(page, 'settings');
  check(await page.getByText('Not started').isVisible(), 'the refusal stays while the cluster runs');
  await page.getByLabel('Heartbeat interval').fill('450ms');
  await page.getByLabel('Timeout').fill('80ms');
  await enter('Length of a pause', '0s');
  await page.getByText('All 24 members').waitFor();
}

async function aHundredMembers(page) {
  const simulatedMs = async () => (await (await fetch(`${HOME}snapshot`)).json()).now_ms;
  await page.getByLabel('Members').first().selectOption('100');
  await page.getByText('All 100 members').waitFor();
  check(await page.locator('#trials').getByText('earlier, 24 members').count() > 1, 'another size keeps the rows');
  const [from, realFrom] = [await simulatedMs(), performance.now()];
  await press(page, 'Kill a rack', 'killed rack D');
  await press(page, 'Cut off a rack', 'cut off rack C');
  await page.getByLabel('Packet loss').selectOption('20');
  await page.getByText(/now: \d\d s/).waitFor();
  const speed = (await simulatedMs() - from) / (performance.now() - realFrom);
  check(speed > 0.9, `100 members run at ${speed.toFixed(3)} times real time`);
  await page.screenshot({ path: `${SHOTS}/playground-100.png`, fullPage: true });
}

async function doubleClick(page) {
  await page.getByRole('button', { name: 'Kill a rack' }).dblclick({ delay: 150 });
  await page.getByRole('status').filter({ hasText: /killed rack D.*knew within/ }).waitFor();
  const { history } = await (await fetch(`${HOME}snapshot`)).json();
  check(history.length === 1, `a double click kills one rack: ${JSON.stringify(history)}`);
  await press(page, 'Repair everything', 'repaired');
}

async function startSimulator() {
  sim = spawn(SIM, ['play', '--port', PORT], { stdio: ['ignore', 'pipe', 'inherit'] });
  await once(sim.stdout, 'data', { signal: AbortSignal.timeout(30000) });
}

async function outage(page) {
  sim.kill();
  await page.getByText('The simulator does not answer').waitFor();
  await page.getByLabel('Packet loss').selectOption('50');
  await startSimulator();
  await page.getByText('this is a new cluster').waitFor();
  check(await page.getByLabel('Packet loss').inputValue() === '0', 'after an outage, the menu shows what holds');
}

async function restartWhileHidden(page) {
  const setHidden = (value) => page.evaluate((hidden) => {
    Object.defineProperty(document, 'hidden', { value: hidden, configurable: true });
  }, value);
  await press(page, 'Kill rack D', 'killed rack D');
  await setHidden(true);
  sim.kill();
  await once(sim, 'exit');
  await page.getByRole('button', { name: 'Start again' }).click();
  await page.getByText('Not started: The simulator does not answer').waitFor();
  await startSimulator();
  await setHidden(false);
  await page.getByText('this is a new cluster').waitFor();
  check(!await page.getByText('does not answer').count(), 'a restart is named, and ends the notice of the outage');
}

async function pausesAndRows(page) {
  await page.getByLabel('Length of a pause').fill('2s');
  await page.getByLabel('Time between pauses').fill('10s');
  await page.keyboard.press('Enter');
  await page.getByText('False reports so far').waitFor();
  await page.getByLabel('Packet loss').selectOption('5');
  await press(page, 'Kill the process', 'killed the process');
  await page.getByLabel('Length of a pause').fill('0s');
  for (let clicks = 0; clicks < 3; clicks++) await page.getByRole('button', { name: 'Start again' }).dblclick();
  await page.getByText('All 24 members').waitFor();
  check(await page.locator('#trials').getByText('with 5 % loss').count() === 1, 'a measured row stays, with its loss');
}

/** No label of a chart may cover a point, and on a wide screen no table is out of view. */
async function report(page, name) {
  await page.goto(`file://${REPORTS}/${name}.html`);
  for (const folded of await page.getByText('All figures').all()) await folded.press('Enter');
  await inspect(page, name);
  const covering = await page.evaluate(() => [...document.querySelectorAll('svg')].flatMap((svg) => {
    const points = [...svg.querySelectorAll('circle, .failed')].map((point) => point.getBoundingClientRect());
    const overlap = (a, b) => a.left < b.right && b.left < a.right && a.top + 2 < b.bottom && b.top < a.bottom - 2;
    const covers = (text) => points.some((point) => overlap(text.getBoundingClientRect(), point));
    return [...svg.querySelectorAll('text')].filter(covers).map((text) => text.textContent);
  }));
  check(!covering.length, `no label of ${name} covers a point: ${covering}`);
  for (const width of [390, 1280]) {
    await page.setViewportSize({ width, height: 800 });
    const rights = await page.locator('td').evaluateAll((all) => all.map((one) => one.getBoundingClientRect().right));
    check(rights.every((right) => right <= width), `each cell of ${name} is in view at ${width} px`);
  }
  const text = await page.locator('main').innerText();
  check(!/wish|not shown|needless|\b1 ejections/i.test(text), `${name} has the words of the manual`);
}

let sim;
const browser = await chromium.launch({ executablePath: CHROMIUM, args: ['--no-sandbox'] });
try {
  await startSimulator();
  const [foreign] = await once(http.get(HOME, { headers: { host: 'example.com' }, agent: false }), 'response');
  check(foreign.resume().statusCode === 403, 'a foreign Host is refused');
  const page = await browser.newPage();
  const problems = [];
  page.on('request', (request) => request.url().startsWith(HOME) || problems.push(request.url()));
  page.on('console', (message) => message.type() === 'error' && problems.push(message.text()));
  page.on('pageerror', (error) => problems.push(error));
  await page.goto(HOME);
  await page.getByText('All 24 members').waitFor();
  const bytes = await page.evaluate(() => performance.getEntries()
    .filter((one) => one.initiatorType !== 'fetch').reduce((sum, one) => sum + (one.decodedBodySize ?? 0), 0));
  check(bytes > 0 && bytes <= 300000, `the page has ${bytes} bytes`);
  await doubleClick(page);
  await breakAndRepair(page);
  await otherSettings(page);
  await aHundredMembers(page);
  // The browser logs the one refusal that `otherSettings` asks for.
  const isRefusal = problems.length === 1 && String(problems[0]).includes('status of 400');
  check(isRefusal, `there is no external request and no other error: ${problems}`);
  await outage(page);
  await restartWhileHidden(page);
  await pausesAndRows(page);
  await report(page, 'runs');
  check(await page.locator('svg text', { hasText: 'lost calls' }).count() === 2, 'the charts show the lost calls');
  const differences = await page.locator('details', { hasText: 'Settings that differ' }).innerText();
  check(!differences.includes('expect.'), 'only what was changed differs');
  await report(page, 'sweep');
  check(await page.locator('svg text', { hasText: /^\d+ bytes\/s$/ }).count() > 1, 'the axes have units');
  await report(page, 'conflict');
  check(!await page.locator('.chosen').count(), 'no point is green unless every goal is met');
  await report(page, 'tune');
  const axes = page.locator('svg text', { hasText: 'false reports, per month' });
  check(await axes.count() === 1, "an axis has its goal's unit");
  await page.getByRole('heading', { name: 'By machine_pause' }).waitFor();
  check(await page.locator('svg text', { hasText: 'in use' }).count() === 3, 'each plot has the settings in use');
} finally {
  sim.kill();
  await browser.close();
}
