// Services: their pages, their releases, and what the console says of a rollback.
import assert from 'node:assert/strict';
import { buildKeyOf } from '../../../server/console/build_key.js';
import { act, card, follow, inspect, inspectOnPhone, PHONE, press, scenes, see, seeNo } from './browser.js';
import { calls, until } from './tracker.js';

const [OLD, NEW] = ['a1b2c3d', 'e4f5a6b'];
const row = (scope, name) => scope.getByRole('row', { name });
const largeButtons = page => page.locator('main button.large').allTextContents();
const podName = (buildId, n) => `orders-${buildId}79c-x${n}z4q`;

const deploy = (tracker, buildId, n) => tracker.register(podName(buildId, n), { CartActor: '2.4.0', OrderActor: '0' }, { service: 'orders', buildId });

const setSteps = (tracker, steps, more = {}) => tracker.call('POST', 'policies', { policies: [{ service: 'orders', rollout: { steps, ...more } }] });

/** Replaces ten silos one by one, until so many old ones are left. The rollout is in its last step then. */
async function releaseUntil(tracker, oldSilos) {
  await setSteps(tracker, [{ basisPoints: 10000, time: '3600s' }]);
  for (let n = 0; n < 10; n++) await deploy(tracker, OLD, n);
  for (let n = oldSilos; n < 10; n++) {
    await deploy(tracker, NEW, n);
    await tracker.call('DELETE', `silos/${podName(OLD, n)}`);
  }
}

scenes({
  async 'the page of a service shows which silo fails half of its calls'({ start, open }) {
    const tracker = await start();
    await setSteps(tracker, [{ basisPoints: 2500, time: '3600s' }, { basisPoints: 10000, time: '3600s' }]);
    for (let n = 0; n < 4; n++) await deploy(tracker, OLD, n);
    await deploy(tracker, NEW, 0);
    tracker.run('qvtctl rollout rollback orders --why "wrong prices"');
    await tracker.call('DELETE', `silos/${podName(NEW, 0)}`);
    const page = await open(tracker, '#service?name=orders');
    await see(card(page, 'Silos'), '4 silos alive');

    for (const [n, failed] of [0, 3, 600, 0].entries()) {
      await tracker.heartbeat(podName(OLD, n), { calls: [calls('CartActor', '2.4.0', 1200 - failed, failed)] });
    }
    await row(card(page, 'Builds'), '4,800 calls 603 failed (12.6%)').waitFor();
    const worst = page.locator('.silo-tile').first();
    await see(worst, podName(OLD, 2));
    assert.deepEqual(await page.locator('.silo-tile .badge.bad').allTextContents(), ['600 failed (50%)']);

    await follow(worst, podName(OLD, 2));
    await see(card(page, 'Details'), '600 failed (50%)');
    assert.match(tracker.run(`qvtctl silo get ${podName(OLD, 2)}`), /^calls +1200 in the last minute, 600 failed \(50\.0%\)$/m);

    await page.goBack();
    await see(worst, '600 failed');
    await inspect(page, 'failing-silo');
    await inspectOnPhone(page, 'failing-silo');
  },

  async 'the overview names a silo that loses many calls, and its page counts the unanswered ones'({ start, open }) {
    const tracker = await start();
    for (let n = 0; n < 2; n++) await deploy(tracker, OLD, n);
    const { silo: { incarnation } } = await tracker.call('GET', `silos/${podName(OLD, 1)}`);
    for (const [index, unanswered] of [0, 100].entries()) {
      await tracker.call('POST', 'actor-types/CartActor/proxies', { proxyId: 1, report: index + 1, silos: [{ incarnation, unanswered }] });
    }
    for (let n = 0; n < 2; n++) await tracker.heartbeat(podName(OLD, n), { calls: [calls('CartActor', '2.4.0', 100, 0)] });

    const page = await open(tracker);
    await see(page.locator('.problem').first(), new RegExp(`lost 100 of 300 .*${podName(OLD, 1)}`));
    await see(card(await open(tracker, '#service?name=orders'), 'Silos'), '100 unanswered');
  },

  async 'after a rollback in the last step, the console says how many actors are left and what to do'({ start, open }) {
    const tracker = await start();
    await releaseUntil(tracker, 1);
    tracker.run('qvtctl rollout freeze orders --why "wrong prices"');
    const page = await open(tracker);
    const first = page.locator('.problem').first();
    await see(first, /^80% of the actors of "orders".*e4f5a6b.*start 4 more/);
    await see(page, `${NEW} (2.4.0) on 9 silos, rejected · 80% of the actors`);
    assert.deepEqual(await card(page, 'Silos by zone').locator('.key').allTextContents(), ['1 active', '9 rejected']);
    const [proven, rejected] = await page.locator('.services .bar span').evaluateAll(parts => parts.map(part => part.offsetWidth));
    assert.equal(Math.round(rejected / proven), 4);
    await inspect(page, 'rejected-overview');

    await follow(first, /^orders$/);
    await see(row(card(page, 'Builds'), `${NEW} (2.4.0) rejected`), '80%');
    await see(row(card(page, 'Builds'), `${OLD} (2.4.0) current`), '20%');
    await see(row(page, `orders, ${OLD} (2.4.0) to ${NEW} (2.4.0)`), '80% of the actors are still on');
    assert.equal(await page.locator('.silo-tile.rejected').count(), 9);
    await see(row(page, /^Mode strict/), 'built in');
    await tracker.call('POST', 'policies', { policies: [{ service: 'orders', mode: 'COMPATIBILITY_MODE_BACKWARD' }] });
    await see(row(page, /^Mode ignored/), 'no effect on a service');
    await inspect(page, 'service');
    await inspectOnPhone(page, 'service');

    await follow(card(page, 'Past releases'), 'orders');
    await see(page, `80% of the actors are still on ${NEW}`);
    await deploy(tracker, OLD, 1);
    await see(page, `60% of the actors are still on ${NEW}`);
    await act(page, `Move the rest back from orders ${NEW}`, async dialog => {
      await row(dialog, `${OLD} current 40% 100% 2 5.0 ×`).waitFor();
      await inspect(page, 'rollback-dialog');
      await inspectOnPhone(page, 'rollback-dialog');
    });
    await seeNo(page, 'are still on');
    await press(page, 'Dismiss');

    await page.setViewportSize(PHONE);
    await follow(page, /^Silos$/);
    await see(page, '8 stopped in order');
    const { x, width } = await row(page, podName(NEW, 9)).locator('.version.rejected').boundingBox();
    assert.ok(x + width <= PHONE.width - 16, 'the build is in sight');
    assert.equal(await page.locator('tbody th').count(), 11);
    await inspect(page, 'silos-phone');
    await follow(page, '8 stopped in order');
    await see(row(page, podName(OLD, 9)), 'left');
  },

  async 'the version of a build stands beside its name, unless it has none or is named by it'({ start, open }) {
    const tracker = await start();
    const odd = '<img src=x>';
    await setSteps(tracker, [{ basisPoints: 2500, time: '3600s' }, { basisPoints: 10000 }]);
    await tracker.register('old', { Order: '2.4.0' }, { service: 'orders', buildId: OLD });
    await tracker.register('new', { Order: '2.5.0-rc.1' }, { service: 'orders', buildId: odd });
    await tracker.register('bill', { Bill: '1.0.0' }, { service: 'billing' });
    await tracker.register('mail', { Mail: '3.0.0' }, { service: 'mail', buildId: '3.0.0' });
    await tracker.register('web', { web: '0' }, { service: 'web', buildId: NEW });
    const page = await open(tracker);
    await see(card(page, 'Open rollouts'), `${OLD} (2.4.0) to ${odd} (2.5.0-rc.1)`);
    const builds = await page.locator('.services a.key').allTextContents();
    assert.deepEqual(builds.map(text => text.split(' on ')[0]), ['1.0.0', '3.0.0', `${OLD} (2.4.0)`, `${odd} (2.5.0-rc.1)`, NEW]);
    await inspect(page, 'versions-overview');
    await inspectOnPhone(page, 'versions-overview');

    await follow(page.locator('.services'), 'orders');
    await row(card(page, 'Builds'), `${OLD} (2.4.0) current`).waitFor();
    await row(card(page, 'Builds'), `${odd} (2.5.0-rc.1)`).waitFor();
    assert.equal(await page.locator('main img').count(), 0);
    await inspect(page, 'versions-service');
    await inspectOnPhone(page, 'versions-service');
  },

  async 'a rollback promises nothing if the old build has no silo'({ start, open }) {
    const tracker = await start();
    await releaseUntil(tracker, 0);
    const page = await open(tracker, '#service?name=orders');
    await act(page, `Roll back orders ${NEW}`,
      dialog => see(dialog.locator('.notice.bad'), /^100% of the actors .* would belong to the rejected build e4f5a6b/));
    await see(page.locator('.outcome'), /100% of the actors of "orders" belong to the rejected build e4f5a6b/);
    await see(row(card(page, 'Builds'), `${NEW} (2.4.0) rejected`), '100%');
    await follow(page, 'Overview');
    await see(page.locator('.problem').first(), /^100% of the actors of "orders"/);
  },

  async 'the action that a release waits for is the one large button'({ start, open }) {
    const tracker = await start();
    await setSteps(tracker, [{ basisPoints: 2500, approval: true }, { basisPoints: 9000, time: '3600s' }, { basisPoints: 10000 }]);
    for (let n = 0; n < 8; n++) await deploy(tracker, OLD, n);
    for (let n = 0; n < 2; n++) await deploy(tracker, NEW, n);
    const page = await open(tracker, '#service?name=orders');
    await until(async () => (await largeButtons(page)).join() === 'Approve');
    assert.deepEqual(await page.locator('main .actions button').allTextContents(),
      ['Approve', 'Pause', 'Advance', 'Roll back', 'Skip steps', 'Reject', 'Skip for a fix']);
    await inspect(page, 'service-approval');
    await act(page, `Advance orders ${NEW}`, dialog => row(dialog, `${NEW} target 25% 50% 2 2.0 ×`).waitFor());
    await see(page, '50% of actors now (90% is set)');
    assert.deepEqual(await largeButtons(page), []);
    await act(page, `Pause orders ${NEW}`);
    await until(async () => (await largeButtons(page)).join() === 'Resume');
    const command = await act(page, `Roll back orders ${NEW}`, dialog => dialog.getByLabel('Gradually').check());
    assert.match(command, / --gradually /);
    tracker.run(command);

    await setSteps(tracker, [{ basisPoints: 2500, time: '3600s' }, { basisPoints: 10000 }], { onBadVersion: 'BAD_VERSION_ACTION_FREEZE' });
    await act(page, `Roll out again: orders ${NEW}`);
    await act(page, `Freeze orders ${NEW}`, dialog => dialog.getByLabel('Why').fill('wrong prices'));
    await until(async () => (await largeButtons(page)).join() === 'Roll back');
    await follow(page, 'Audit log');
    await see(row(page, 'rollout frozen'), `orders, ${OLD} to ${NEW}`);
  },

  async 'an action may begin before the browser has reported the end of the last dialog'({ start, open }) {
    const tracker = await start();
    for (const build of [OLD, NEW]) await deploy(tracker, build, 0);
    const page = await open(tracker, '#service?name=orders');
    await page.getByLabel(`Pause orders ${NEW}`).click();
    await page.getByLabel('Why').fill('lunch');

    await page.getByLabel(`Roll back orders ${NEW}`).evaluate(button => {
      document.querySelector('dialog').close();
      button.click();
    });
    await see(page.getByRole('dialog'), `Roll back orders ${NEW}`);
    assert.equal(await page.getByLabel('Why').inputValue(), '');
  },

  async 'the page of a rollout has the link and the header for testers until it ends'({ start, open }) {
    const tracker = await start();
    await setSteps(tracker, [{ approval: true }, { basisPoints: 10000, time: '0s' }]);
    for (const build of [OLD, NEW]) await deploy(tracker, build, 0);
    const { rollout } = await tracker.call('GET', 'rollouts/1');
    const page = await open(tracker, '#rollout?number=1');
    await see(card(page, 'Testers'), `/?qvt-tester=${rollout.testerToken}`);
    await see(card(page, 'Testers'), `qvt-tester: ${rollout.testerToken}`);
    await inspect(page, 'rollout-testers');
    await act(page, `Approve orders ${NEW}`);
    await seeNo(page, 'qvt-tester');
  },

  async 'an operator lets a fix skip its steps, and rejects it'({ start, open }) {
    const tracker = await start();
    const why = dialog => dialog.getByLabel('Why').fill('an incident');
    const current = () => /(\S+) +PROVEN +current/.exec(tracker.run('qvtctl services'))[1];
    await tracker.register('old', { Order: '1.0.0' }, { service: 'orders', buildId: OLD });
    const page = await open(tracker, '#service?name=orders');
    await act(page, 'Skip for a fix: orders', why);
    await see(page, 'will skip the times and approvals');
    await act(page, 'Withdraw skip: orders');
    await tracker.register('new', { Order: '1.0.0' }, { service: 'orders', buildId: NEW });
    await act(page, `Skip steps: orders ${NEW}`, why);
    await until(() => current() === NEW);
    await act(page, `Reject: orders ${NEW}`, why);
    assert.equal(current(), OLD);
    await follow(page, 'Audit log');
    await see(row(page, 'build rejected'), `current build: ${NEW} → ${OLD}`);
  },

  async 'builds are told apart as the tracker does it, and silos without a service count for the one that replaces them'({ start, open }) {
    const tracker = await start();
    const types = { 10: '1.0.0', 9: '1.0.0', '\uff21': '1.0.0', '\u{1f600}': '1.0.0', ['Long'.repeat(19)]: '1.0.0' };
    const silos = [await tracker.register('before', types), await tracker.register('first', types, { service: 'café' })];
    tracker.run('qvtctl rollout advance café');
    silos.push(await tracker.register('second', { ...types, 9: '1.1.0' }, { service: 'café' }));
    const { services: [{ builds }] } = await tracker.call('GET', 'services');
    assert.deepEqual(silos.map(buildKeyOf).sort(), builds.map(build => build.key).sort());
    tracker.run('qvtctl rollout rollback café');
    const page = await open(tracker, '#services');
    await see(page, '(without a service) on 1 silo');
    assert.deepEqual(await page.locator('.services h3').allTextContents(), ['café']);
    await follow(page, 'café');
    await see(page.locator('.silo-tile.rejected'), 'second');
    assert.equal(await page.locator('.silo-tile.rejected').count(), 1);
  },

  async 'many problems of one kind are counted, and shown when asked for'({ start, open }) {
    const tracker = await start();
    await tracker.register('well', { Order: '1.0.0' });
    await Promise.all(Array.from({ length: 105 }, (_, n) => tracker.register(`silo-${n}`, { Order: '1.0.0' })
      .then(() => tracker.call('DELETE', `silos/silo-${n}?crashed=true`))));
    const page = await open(tracker);
    await see(page, 'And 102 more of this kind');
    assert.match(await page.title(), /^\(105\)/);
    await press(page, 'Show more');
    await see(page, 'And 5 more of this kind');
  },
});
