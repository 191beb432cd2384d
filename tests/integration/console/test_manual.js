// The manual as `./dev docs` serves it. Screenshots go to build/manual.
import assert from 'node:assert/strict';
import { spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { cpSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { follow, launch, PHONE, see, WINDOW } from './browser.js';
import { freePort, PATIENCE_MS, ROOT, temporaryFolder } from './tracker.js';

/** @typedef {import('playwright-core').Page} Page */

/** What a user may type, and how the title of its answer in troubleshooting.md begins. */
const SYMPTOMS = [
  ['pod gets requests while it is shutting down', 'Calls still reach a terminating pod'],
  ['duplicate grain activations', 'A grain is activated twice'],
  ['broken image came back after rolling back', 'The bad image returns'],
  ['reminders not firing after deploy', 'Timers stop, a reminder'],
  ['uneven load, one node is hot', 'One silo is much busier'],
  ['orleans frontend was broken but the canary succeeded', 'A build with a broken web front'],
  ['canary stuck at 5%', 'The rollout stays at one step'],
  ['configmap not reverted by rollback', 'After a rollback, the old pods'],
  ['instance stuck in joining', 'qvtctl silo run says the silo stays JOINING'],
  ['how do I ship an urgent fix immediately', 'A hotfix cannot wait'],
  ['old containers are not removed', 'Extra containers keep running'],
  ['deploy interrupts my celery job', 'A release kills a running background'],
  ['db load spikes when actors are moved', 'Moves overload the database'],
  ['stale browser tab hits an api that we deleted', 'An open tab calls a removed'],
  ["my token doesn't work", 'A token is refused'],
  ['what does move given up mean?', 'A silo logs move given up'],
  ['rolled back because of slow JVM warmup', 'The guard stops the new build because'],
  ['schema change broke the previous version', 'A database migration has broken'],
  ['node shown as dead but it is alive', 'A running silo is marked suspect'],
  ['System.TypeLoadException: after adding a grain method', 'A call of a new method fails'],
];

/** What an operator may type, and how the title of the task begins. */
const TASKS = [
  ['how do I reboot a host safely', 'Take a machine out'],
  ['get rid of an app we no longer need', 'Decommission a service'],
  ['run qvtctl non-interactively', 'Turn off the confirmation'],
  ['who changed the policy', 'See who changed'],
  ['revert my policy edit', 'Undo a policy change'],
  ['one instance returns errors', 'One silo fails its calls'],
  ['which build is live', 'See which versions'],
  ['put a deployment on hold', 'pause a release'],
  ['switch the automatic rollback off', 'turn off automatic rollbacks'],
  ['migrate from sqlite to redis', 'From one store to another'],
  ['turn on mTLS', 'TLS'],
  ['make my pipeline wait for the rollout and fail if it gets reverted', 'Release from CI'],
];

/**
 * @param {string} root of the repository
 * @param {string} port
 * @returns {[string, string[], object]} the arguments for spawn
 */
function devDocs(root, port) {
  return [join(root, 'dev'), ['docs', port], { env: { ...process.env, TMPDIR: temporaryFolder() } }];
}

/**
 * @param {import('node:child_process').ChildProcess} server
 * @returns {Promise<void>}
 */
function untilServing(server) {
  return new Promise((resolve, reject) => {
    let log = '';
    server.on('close', () => reject(new Error(log)));
    server.stderr.on('data', text => {
      log += text;
      if (log.includes('Serving on')) resolve();
    });
  });
}

/**
 * @param {Page} page
 * @param {string} query
 * @returns {Promise<string[]>} the titles of the first five hits
 */
async function search(page, query) {
  await page.getByRole('searchbox').fill(query);
  await page.keyboard.press('Enter');
  await see(page, `for “${query}”`);
  return (await page.locator('#hits a').allTextContents()).slice(0, 5);
}

/**
 * @param {Page} page
 * @param {string[][]} questions each with the start of its answer's title
 * @returns {Promise<string[]>} the questions whose answer is not among the first five hits
 */
async function findMissed(page, questions) {
  const missed = [];
  for (const [query, answer] of questions) {
    const titles = await search(page, query);
    if (!titles.some(title => title.startsWith(answer))) missed.push(query);
  }
  console.log(`${missed.length} of ${questions.length} missed:`, missed);
  return missed;
}

/** @type {(page: Page, name: string) => Promise<Buffer>} */
const screenshot = (page, name) => page.screenshot({ path: join(ROOT, `build/manual/${name}.png`) });

/** @type {Record<string, (page: Page) => Promise<void>>} */
const SCENES = {
  async 'the navigation follows the index'(page) {
    await page.goto('/');
    const index = readFileSync(join(ROOT, 'docs/README.md'), 'utf8');
    const parts = page.locator('.pages > ul > li > details');
    assert.deepEqual(await parts.locator('> summary').allTextContents(), index.match(/(?<=^## ).*/gm));

    const shown = (await parts.first().innerHTML()).match(/[\w-]+\/[\w-]+(?=\.html)/g);
    assert.deepEqual(shown, index.match(/(?<=^\d+\. .*\]\()[\w-]+\/[\w-]+(?=\.md)/gm));
    await screenshot(page, 'index');
  },

  async 'eight of ten symptoms have their answer among the first five hits'(page) {
    const missed = await findMissed(page, SYMPTOMS);
    assert.ok(missed.length <= SYMPTOMS.length / 5, missed.join('\n'));
  },

  async 'each everyday task is among the first five hits'(page) {
    assert.deepEqual(await findMissed(page, TASKS), []);
  },

  async 'a task ranks above a symptom that shares only one word with the question'(page) {
    assert.match((await search(page, 'zombie'))[0], /^Dead processes stay/);
    const [bestTask] = await search(page, 'jq');
    assert.ok(bestTask);
    assert.equal((await search(page, 'zombie jq'))[0], bestTask);
  },

  async 'a query may have any characters'(page) {
    assert.match((await search(page, '--server-timeout'))[0], /^Long requests fail/);
    assert.match((await search(page, 'qvtd: Address already in use'))[0], /^cannot listen on/);
    assert.deepEqual(await search(page, '<zzqqzz> * ^ ~ \\ ('), []);
  },

  async 'a hit leads to its row'(page) {
    await search(page, 'users get logged out after a deploy');
    await screenshot(page, 'search');

    await follow(page, 'A release logs users out');
    await see(page.locator('tr:target'), 'The logins probably live');
    await screenshot(page, 'hit');
  },

  async 'anchors are those of plain Markdown, and a list may contain code'(page) {
    await page.goto('/how/guard.html#at-100-');
    assert.equal(await page.locator(':target').textContent(), 'At 100 %');

    await page.goto('/tasks/upgrade-qvt.html');
    await follow(page.locator('main'), 'upgrade it to 0.10.0 first');
    await see(page.locator('ol > li > pre'), 'git worktree add');
    await screenshot(page, 'list');
  },

  async 'links lead to pages and sources outside docs/'(page) {
    await page.goto('/');
    await follow(page.locator('main'), 'The examples');
    await follow(page.locator('main'), 'python/route.py');
    await see(page.locator('pre'), 'import');
  },

  async 'a page with tables fits on a phone'(page) {
    await page.setViewportSize(PHONE);
    await page.goto('/troubleshooting.html');
    assert.equal(await page.evaluate(() => document.documentElement.scrollWidth), PHONE.width);
    await screenshot(page, 'phone');
  },
};

test('the served manual', async parent => {
  const port = await freePort();
  const baseURL = `http://127.0.0.1:${port}/`;
  const server = spawn(...devDocs(ROOT, port));
  const ended = once(server, 'close');
  parent.after(() => server.kill() && ended);
  await untilServing(server);

  const browser = await launch();
  parent.after(() => browser.close());
  const page = await browser.newPage({ ...WINDOW, baseURL });
  page.setDefaultTimeout(2 * PATIENCE_MS);

  const faults = [];
  page.on('pageerror', error => faults.push(error.stack));
  page.on('request', request => request.url().startsWith(baseURL) || faults.push(`request for ${request.url()}`));
  page.on('response', response => response.status() < 400 || faults.push(`${response.status()} for ${response.url()}`));

  for (const [name, scene] of Object.entries(SCENES)) await parent.test(name, () => scene(page));
  await parent.test('no request leaves the server or fails', () => assert.deepEqual(faults, []));
});

test('a broken link, a wrong anchor, an unlisted page and a missing symptom or task fail the build', async () => {
  const root = temporaryFolder();
  for (const name of ['dev', 'tools']) cpSync(join(ROOT, name), join(root, name), { recursive: true });
  mkdirSync(join(root, 'docs'));
  writeFileSync(join(root, 'docs/README.md'), '# Index\n\n[a](../gone.c) [b](#nowhere) [c](#index)\n');
  writeFileSync(join(root, 'docs', 'unlisted.md'), '# Unlisted\n');

  const [program, args, options] = devDocs(root, await freePort());
  const { status, stderr } = spawnSync(program, args, { ...options, encoding: 'utf8', timeout: 2 * PATIENCE_MS });
  assert.equal(status, 1, stderr);
  assert.deepEqual(stderr.match(/\w+\.md: .*/g), [
    'README.md: ../gone.c is not there',
    'README.md: #nowhere names no section',
    'unlisted.md: the index does not list this page',
  ]);
  assert.match(stderr, /symptom_words.txt:\d+: 0 symptoms begin with "A token is refused"/);
  assert.match(stderr, /task_words.txt:\d+: tasks\/drain names no section/);
});
