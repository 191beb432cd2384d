// What the console tells an operator: the keys of a policy, the first steps, refusals, and commands that run as shown.
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { createServer, request } from 'node:http';
import { join } from 'node:path';
import { act, card, follow, inspectOnPhone, press, scenes, see } from './browser.js';
import { ROOT, shell } from './tracker.js';

const SCHEMAS = JSON.parse(readFileSync(join(ROOT, 'generated/openapi.json'), 'utf8')).components.schemas;

/** The fields of a message and of the messages in it, such as `rollout.tolerate.latency`. */
const fieldsOf = (schema, prefix = '') => Object.entries(schema.properties).flatMap(([name, field]) => {
  const inner = SCHEMAS[/schemas\/(quark[\w.]+)/.exec(JSON.stringify(field))?.[1]];
  return inner?.properties ? fieldsOf(inner, `${prefix}${name}.`) : prefix + name;
});

const FULL_POLICY = {
  mode: 'COMPATIBILITY_MODE_RANGE', selector: 'SELECTOR_LATEST', range: '>=1.0.0', ramp: { targetVersion: 'v2.1.0', basisPoints: 700 }, minReady: 0,
  otherContents: 'OTHER_CONTENTS_REFUSE', noOlder: false, balance: 'BALANCE_COUNT', inherits: false,
  rollout: {
    steps: [{ basisPoints: 1000, time: '600s', approval: true }, { basisPoints: 10000 }], onBadVersion: 'BAD_VERSION_ACTION_FREEZE',
    requireComparison: true, keepCurrent: true, maxLoad: 3.5, tolerate: { failures: '0.5%', latency: '0.256s', endpoints: ['GET /<b>/*', '/old'] },
  },
};

/** How the audit view shows each field of FULL_POLICY, apart from the words "not set →". */
const SHOWN = {
  mode: 'mode: range', selector: 'selector: latest', range: 'range: >=1.0.0', minReady: 'min ready: 0', otherContents: 'other contents: refuse',
  noOlder: 'no older: false', balance: 'balance: count', inherits: 'inherits: true → false',
  'ramp.basisPoints': 'ramp: 7%', 'ramp.targetVersion': '2.1.0', 'ramp.typedTargetVersion': 'to v2.1.0',
  'rollout.steps.basisPoints': 'steps: 10%', 'rollout.steps.time': 'for 10 min', 'rollout.steps.approval': 'until approved',
  'rollout.onBadVersion': 'on bad version: freeze', 'rollout.requireComparison': 'require comparison: true',
  'rollout.keepCurrent': 'keep current: true', 'rollout.maxLoad': 'max load: 3.5', 'rollout.tolerate.failures': 'tolerate failures: 0.5%',
  'rollout.tolerate.latency': 'tolerate latency: 0.256 s', 'rollout.tolerate.endpoints': 'tolerate endpoints: "GET /<b>/*" and "/old"',
};

/** No stored policy has `inherited`. The column "Of" has the name. A second policy proves `zeroKeys`. */
const NOT_IN_SHOWN = /^(inherited\.|(actorType|service|modRevision|etag|rollout\.zeroKeys)$)/;

/** The command with these words that stands between backticks in the element. */
const commandIn = async (element, words) => new RegExp(`\`(qvtctl ${words} .*?)\``).exec(await element.filter({ hasText: words }).textContent())[1];

/** Passes requests on to the tracker from another port. */
async function startProxy(tracker) {
  const server = createServer((incoming, answer) => {
    const passed = request(new URL(incoming.url, tracker.url), { method: incoming.method, headers: incoming.headers },
      response => response.pipe(answer.writeHead(response.statusCode, response.headers)));
    passed.on('error', () => answer.destroy());
    answer.on('close', () => passed.destroy());
    incoming.pipe(passed);
  }).listen(0, '127.0.0.1').unref();
  await once(server, 'listening');
  return { url: `http://127.0.0.1:${server.address().port}/` };
}

scenes({
  async 'the audit view shows every key of a policy'({ start, open }) {
    const fields = fieldsOf(SCHEMAS['quark.version.v1.Policy']).filter(field => !NOT_IN_SHOWN.test(field));
    assert.deepEqual(Object.keys(SHOWN).sort(), fields.sort(), 'add the new field to FULL_POLICY and SHOWN');

    const tracker = await start();
    await tracker.call('PUT', 'actor-types/Full/policy', { policy: FULL_POLICY });
    await tracker.call('PUT', 'actor-types/Zeros/policy', { policy: { inherits: true, rollout: { keepCurrent: false, maxLoad: 0 } } });
    const page = await open(tracker, '#audit');
    async function changeOf(name) {
      const lines = page.getByRole('row', { name }).getByRole('cell').nth(4).locator('div');
      await lines.first().waitFor();
      return (await lines.allTextContents()).join(', ').replaceAll('not set → ', '');
    }
    const change = await changeOf('Full');
    assert.deepEqual(Object.values(SHOWN).filter(text => !change.includes(text)), [], change);
    assert.equal(await changeOf('Zeros'), 'keep current: false, max load: 0');

    await page.route('**/audit*', async route => {
      const json = await (await route.fetch()).json();
      for (const { after } of json.entries) Object.assign(after.policy?.rollout ?? {}, { laterKey: { innerPart: 7 } });
      for (const { after } of json.entries) Object.assign(after.policy ?? {}, { inherits: false });
      await route.fulfill({ json });
    });
    await page.reload();
    assert.equal(await changeOf('Zeros'), 'keep current: false, max load: 0, later key inner part: 7, inherits: true → false');
    await page.unrouteAll({ behavior: 'wait' });
  },

  async 'an empty cluster shows the address and a curl command, and says "no match" only after a search'({ start, open }) {
    const tracker = await start();
    const page = await open(tracker, '?cluster=shop');
    const empty = card(page, 'No silo has registered yet');
    await see(empty, tracker.grpc);
    await inspectOnPhone(page, 'empty');
    for (const [view, noun] of [['Services', 'service'], ['Types', 'type'], ['Callers', 'version'], ['Silos', 'silo']]) {
      await follow(page, view);
      await see(page.locator('[aria-current=page]'), view);
      await see(empty, tracker.grpc);
      assert.doesNotMatch(await page.locator('main').textContent(), /match/);
      await page.getByRole('searchbox').fill('x');
      await see(page, `No ${noun} matches`);
    }

    await follow(page, 'Silos');
    shell(await empty.locator('code').textContent());
    await see(page.locator('.matrix'), 'orders-1');
    tracker.run('qvtctl silo unregister orders-1 --cluster shop');
    await see(page, 'This cluster has no silo to show now.');
  },

  async 'a conflict with another operator gets plain words'({ start, open, allow }) {
    allow(/status of 409/);
    const tracker = await start();
    await tracker.register('one', { Order: '1.0.0' });
    const page = await open(tracker, '#silo?id=one');
    await press(page, 'Unregister one');
    const dialog = page.getByRole('dialog');
    await dialog.waitFor();
    tracker.run('qvtctl silo cordon one');

    await press(dialog, 'Unregister');
    assert.match(await dialog.getByRole('alert').textContent(), /^Another operator.* has changed this in the meantime\. Close this dialog/);
    assert.equal((await tracker.call('GET', 'silos/one')).silo.status, 'SILO_STATUS_ACTIVE');
  },

  async 'going back closes an open dialog'({ start, open }) {
    const tracker = await start();
    await tracker.register('one', { Order: '1.0.0' });
    const page = await open(tracker, '#silos');
    await follow(page.locator('tbody'), 'one');
    await press(page, 'Cordon one');
    await page.getByRole('dialog').waitFor();

    await page.goBack();
    await page.getByRole('dialog').waitFor({ state: 'hidden' });
    await page.goForward();
    await press(page, 'Stage one');
    await see(page.getByRole('dialog'), 'qvtctl silo stage one');
  },

  async 'the commands in problems, warnings and waits run as shown'({ start, open }) {
    const tracker = await start({ 'grpc-listen': '127.0.0.2:0' }); // the page has another host
    const id = "-it's -- `x`";
    for (const name of [id, 'other']) await tracker.register(name, { Order: '1.0.5' }, { cluster: 'shop' });
    await tracker.call('PATCH', `clusters/shop/silos/${encodeURIComponent(id)}`, { silo: { scheduling: 'SCHEDULING_CORDONED' } });
    const page = await open(tracker, '?cluster=shop');
    shell(await card(page, 'Good to know').locator('code').textContent());
    assert.equal((await tracker.call('GET', `clusters/shop/silos/${encodeURIComponent(id)}`)).silo.scheduling, 'SCHEDULING_SCHEDULABLE');

    await tracker.call('GET', 'clusters/shop/actor-types/Order/compatible-silos?version=1.0.5&caller=till');
    await tracker.register('new', { Order: '1.1.0' }, { cluster: 'shop' });
    await tracker.call('PUT', 'clusters/shop/policy', { policy: { rollout: { onBadVersion: 'BAD_VERSION_ACTION_FREEZE' } } });
    await follow(page, 'Rollouts');
    await act(page, 'Start rollout', dialog => dialog.getByLabel('New version').fill('1.1.0'));
    shell(await commandIn(page.locator('.outcome p'), 'policy update'));
    assert.equal((await tracker.call('GET', 'clusters/shop/actor-types/Order/policy')).policy.mode, 'COMPATIBILITY_MODE_BACKWARD');

    tracker.run("qvtctl rollout freeze Order --why 'see `qvtctl status`' --cluster shop");
    await see(page.locator('dd'), 'the rollout is frozen: see `qvtctl status`;');
    shell(await commandIn(page.locator('dd'), 'rollout rollback'));
    assert.equal((await tracker.call('GET', 'clusters/shop/rollouts/1')).rollout.state, 'ROLLOUT_STATE_ROLLED_BACK');
  },

  async 'behind a proxy, a command takes its endpoint from the shell, or it does not run'({ start, open }) {
    const tracker = await start();
    await tracker.register('one', { Order: '1.0.0' });
    const page = await open(await startProxy(tracker), '#types');
    const command = await page.locator('code').textContent();
    assert.match(command, /^qvtctl versions --endpoint /);
    assert.match(tracker.run(command), /Order/);
    assert.throws(() => shell(command), /QVT_ENDPOINTS: set it to the gRPC address/);
  },
});
