// Chromium with the console in it. $CHROMIUM names the program if it is not `chromium` on the PATH.
import assert from 'node:assert/strict';
import { join } from 'node:path';
import { test } from 'node:test';
import axe from 'axe-core';
import { chromium } from 'playwright-core';
import { PATIENCE_MS, ROOT, shell, Tracker, until } from './tracker.js';

export const launch = () => chromium.launch({
  executablePath: process.env.CHROMIUM ?? shell('command -v chromium').trim(),
  args: ['--disable-gpu', '--host-resolver-rules=MAP * ~NOTFOUND, EXCLUDE 127.0.0.1'],
});
export const WINDOW = { viewport: { width: 1360, height: 860 }, locale: 'en-GB', timezoneId: 'UTC' };
export const PHONE = { width: 360, height: 740 };

export const card = (page, title) => page.locator('.card').filter({ has: page.getByRole('heading', { name: title, exact: true }) });
export const see = (scope, text) => scope.getByText(text).first().waitFor();
export const seeNo = (scope, text) => scope.getByText(text).first().waitFor({ state: 'detached' });
export const press = (scope, name) => scope.getByRole('button', { name, exact: true }).first().click();
export const follow = (scope, name) => scope.getByRole('link', { name }).first().click();

/** Waits until the elements have exactly these texts, in any order. */
export async function textsAre(locator, wanted) {
  const texts = async () => (await locator.allTextContents()).sort();
  const sorted = wanted.toSorted();
  await until(async () => (await texts()).join('\n') === sorted.join('\n')).catch(async error => {
    assert.deepEqual(await texts(), sorted);
    throw error;
  });
}

export const silosAre = (page, ids) => textsAre(page.locator('.matrix tbody th'), ids);

/** Presses the button of an action and confirms it. Returns the command that the dialog showed. */
export async function act(page, name, fill) {
  await press(page, name);
  const dialog = page.getByRole('dialog');
  await dialog.waitFor();
  await fill?.(dialog);
  await page.evaluate(() => new Promise(requestAnimationFrame));
  const command = await dialog.locator('code').last().textContent();
  await dialog.locator('.primary').click();
  await dialog.waitFor({ state: 'hidden' });
  return command;
}

async function assertFits(page, name) {
  const widest = await page.evaluate(() => document.documentElement.scrollWidth > innerWidth && [...document.querySelectorAll('body *')]
    .findLast(element => element.getBoundingClientRect().right > innerWidth && !element.closest('.scroll *, .matrix *'))?.outerHTML);
  assert.equal(widest, false, `${name} is wider than the window: ${widest}`);
}

/** In both themes: writes a screenshot to build/console, and lets axe judge the page. */
export async function inspect(page, name) {
  await page.locator('[aria-busy]').first().waitFor({ state: 'detached' });
  if (!await page.evaluate(() => 'axe' in window)) await page.evaluate(axe.source);
  for (const [colorScheme, runOnly] of [['dark', ['color-contrast']], ['light', undefined]]) {
    await page.emulateMedia({ colorScheme });
    await page.screenshot({ path: join(ROOT, `build/console/${name}-${colorScheme}.png`), fullPage: true, caret: 'initial' });
    const violations = await page.evaluate(async options => (await window.axe.run(options)).violations,
      { runOnly, preload: false, resultTypes: ['violations'] });
    assert.deepEqual(violations.map(({ id, nodes }) => `${id}: ${nodes[0].html} ${nodes[0].failureSummary}`), [], `${name}, ${colorScheme}`);
  }
  await assertFits(page, name);
}

/** Runs in the page. Returns the texts and controls that a reader could see only after scrolling sideways, or not at all. */
function findOutOfSight() {
  const isControlOrText = element => element.matches('button, input, select')
    || [...element.childNodes].some(node => node instanceof Text && node.data.trim());
  return [...document.querySelectorAll('header *, main *')]
    .filter(element => isControlOrText(element) && element.checkVisibility() && !element.closest('.unseen, .skip, option'))
    .filter(element => {
      const { left, right } = element.getBoundingClientRect();
      const frame = element.closest('.scroll, fieldset, .card, dialog, body').getBoundingClientRect();
      const isCutOff = getComputedStyle(element).overflowX === 'hidden' && element.scrollWidth > element.clientWidth;
      return left < frame.left - 1 || right > frame.right + 1 || isCutOff;
    })
    .map(element => element.outerHTML.slice(0, 200));
}

async function resize(page, size) {
  await page.setViewportSize(size);
  await page.evaluate(() => new Promise(resolve => requestAnimationFrame(() => requestAnimationFrame(resolve))));
}

/** The page must fit a window of this width. */
export async function inspectAtWidth(page, name, width) {
  await resize(page, { ...WINDOW.viewport, width });
  await assertFits(page, `${name} at ${width} px`);
  await page.setViewportSize(WINDOW.viewport);
}

/** Writes a screenshot at the width of a phone. All that the page shows must be in sight. */
export async function inspectOnPhone(page, name) {
  await resize(page, PHONE);
  await page.screenshot({ path: join(ROOT, `build/console/${name}-phone.png`), fullPage: true, caret: 'initial' });
  await assertFits(page, name);
  assert.deepEqual(await page.evaluate(findOutOfSight), [], `${name} has parts out of sight`);
  await page.setViewportSize(WINDOW.viewport);
}

/** An open dialog renews its preview, and the tracker refuses one that arrives just after the action. `act` notices a refused action. */
const isLatePreview = message => /\/actor-types\/[^/]+\/rollout$/.test(message.location().url) && /status of 4(00|09|12)/.test(message.text());

/** Runs one scene. It fails if the page logs an error that the scene has not allowed, or calls another host. */
async function play(browser, scene) {
  const [contexts, trackers, faults, allowed] = [[], [], [], []];
  async function start(flags) {
    trackers.push(await Tracker.start(flags));
    return trackers.at(-1);
  }
  async function open(tracker, view = '', options = {}) {
    contexts.push(await browser.newContext({ ...WINDOW, ...options }));
    const page = await contexts.at(-1).newPage();
    page.setDefaultTimeout(PATIENCE_MS);
    page.on('pageerror', error => faults.push(error.stack));
    page.on('console', message => ['error', 'warning'].includes(message.type()) && !isLatePreview(message) && faults.push(message.text()));
    page.on('request', request => request.url().startsWith(tracker.url) || faults.push(`request for ${request.url()}`));
    await page.goto(tracker.url + view);
    return page;
  }
  try {
    await scene({ start, open, allow: pattern => allowed.push(pattern) });
  } catch (error) {
    console.error(faults, (await contexts.at(-1)?.pages()[0].locator('body').innerText())?.replace(/\s+/g, ' '));
    throw error;
  } finally {
    await Promise.all(contexts.map(context => context.close()));
    await Promise.all(trackers.map(tracker => tracker.stop()));
  }
  assert.deepEqual(faults.filter(fault => !allowed.some(pattern => pattern.test(fault))), []);
}

/** Runs each scene as a test. With an argument on the command line, it runs only those whose name contains it. */
export function scenes(all) {
  test('the console', async parent => {
    const browser = await launch();
    for (const [name, scene] of Object.entries(all)) {
      if (name.includes(process.argv[2] ?? '')) await parent.test(name, () => play(browser, scene));
    }
    await browser.close();
  });
}
