// Measures the web page in a browser. run.py runs a copy of this file beside those of tests/system/servers/page.

import { chromium } from 'playwright-core';
import { FIRST, agent, json, kill, live, open, running, until } from './harness.mjs';
import { StandIn, madeUp } from './stand-in.mjs';

const { CHROMIUM, PAGE } = process.env;
const RUNS = 5;

/** The milliseconds of each run, by figure. */
const figures = new Map();

function note(figure, ms) {
  figures.set(figure, [...(figures.get(figure) ?? []), ms]);
}

const sorted = (numbers) => numbers.toSorted((a, b) => a - b);

async function measureKill(browser) {
  const join = ['--join', `127.0.0.1:${FIRST + 100}`];
  const nodes = [agent(0), agent(1, join), agent(2, join)];
  const haveJoined = async () => (await json(`${nodes[0].url}/v2/members`))?.members?.length === 3;
  await until(haveJoined, 20000, 'three agents find each other');
  const page = await open(browser, nodes[0].url, { timed: true });
  await page.locator('#table tr', { hasText: /^reachablenode-2/ }).waitFor();
  const began = performance.now();
  await kill(nodes[2]);
  const isShown = () =>
    [...document.querySelectorAll('#table tr')].some((row) =>
      /^(suspect|unreachable|down)node-2/.test(row.textContent),
    );
  await page.waitForFunction(isShown, null, { polling: 20 });
  note('a kill is shown', performance.now() - began);
  await page.context().close();
  await Promise.all(nodes.slice(0, 2).map(kill));
}

async function measureThousand(browser) {
  const standIn = new StandIn(PAGE, madeUp(1000));
  const page = await open(browser, await standIn.listen(), { timed: true });
  await measureDrawing(page);
  await measureScrolling(page);
  await measureBurst(page, standIn);
  await page.context().close();
  standIn.close();
}

async function measureDrawing(page) {
  // `waitForFunction` would first load Playwright's own script, on the thread that is being timed.
  await page.evaluate(
    () =>
      new Promise((done, fail) => {
        setTimeout(() => fail(new Error('the page was not drawn within 10 s')), 10000);
        const onMarks = (marks) => marks.getEntriesByName('tidings-seen').length > 0 && done();
        new PerformanceObserver(onMarks).observe({ type: 'mark', buffered: true });
      }),
  );
  await live(page);
  const [answered, drawn, seen] = await page.evaluate(() =>
    ['answered', 'drawn', 'seen'].map((mark) => performance.getEntriesByName(`tidings-${mark}`)[0].startTime),
  );
  note('1,000 members are in the document', drawn - answered);
  note('1,000 members are on the screen', seen - answered);
}

async function measureScrolling(page) {
  const frames = await page.evaluate(async () => {
    const gaps = [];
    let last = performance.now();
    for (let at = document.body.scrollHeight; at > 0; at -= 900) {
      window.scrollTo(0, at);
      await new Promise((done) => requestAnimationFrame(done));
      gaps.push(performance.now() - last);
      last = performance.now();
    }
    return gaps;
  });
  note('a frame while they scroll, p95', sorted(frames)[Math.floor(frames.length * 0.95)]);
}

async function measureBurst(page, standIn) {
  const began = performance.now();
  standIn.turn(standIn.members.slice(1), 'suspect');
  standIn.turn(standIn.members.slice(1), 'reachable');
  standIn.turn(standIn.members.slice(500, 520), 'unreachable');
  await page.waitForFunction(() => /980 of 1,000/.test(document.getElementById('headline').textContent));
  note('a burst of 2,018 events is shown', performance.now() - began);
}

function printTable() {
  console.log('| | median | slowest |\n|---|---|---|');
  for (const [figure, runs] of figures) {
    const times = sorted(runs).map(Math.round);
    console.log(`| ${figure} | ${times[Math.floor(RUNS / 2)]} ms | ${times.at(-1)} ms |`);
  }
}

const browser = await chromium.launch({ executablePath: CHROMIUM, args: ['--no-sandbox'] });
try {
  for (let run = 0; run < RUNS; run += 1) {
    await measureKill(browser);
    await measureThousand(browser);
  }
  printTable();
} catch (error) {
  console.error(error);
  process.exitCode = 1;
} finally {
  await browser.close();
  running.forEach((child) => child.kill('SIGKILL'));
}
// After a failure, a test server may still listen and keep the process alive.
process.exit();
