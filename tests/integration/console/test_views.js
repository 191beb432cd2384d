// What the console shows.
import assert from 'node:assert/strict';
import { randomBytes } from 'node:crypto';
import { act, card, follow, inspect, press, scenes, see, seeNo } from './browser.js';
import { startRedis, Tracker, until } from './tracker.js';

const rowsAre = (page, ids) => until(async () => (await page.locator('.matrix tbody th').allTextContents()).join() === ids.join());

scenes({
  async 'a change shows without a poll, and leaves what was typed'({ start, open }) {
    const tracker = await start();
    const page = await open(tracker);
    await page.addInitScript(() => { window.setInterval = () => 0; });
    await page.reload();
    await see(page, 'No silo has registered yet');
    await inspect(page, 'empty');
    await tracker.register('one', { Order: '1.0.0' });
    await see(page, '1.0.0 on 1 silo');
    await follow(page, 'Find an actor');
    await page.getByLabel('Actor id').fill('ord');
    tracker.run('qvtctl silo cordon one');
    await until(async () => (await page.title()).startsWith('(1)'));
    await page.keyboard.type('er-1');
    await page.keyboard.press('Enter');
    await see(page, 'No silo can serve order-1');
    await see(page, 'It is cordoned.');
  },

  async 'a suspect silo, a stuck drain and a rollout without silos need attention'({ start, open }) {
    const tracker = await start({ 'suspect-after': 1, 'cache-ttl': '100ms' });
    await tracker.fillShop();
    const page = await open(tracker);
    await see(page, 'Nothing needs attention');
    await tracker.call('POST', 'silos/orders-1/drain', { timeout: '1s' });
    tracker.run('qvtctl rollout start CartActor 2.0.0');
    await until(async () => { // a silo is suspect only for a while, so new ones keep falling silent
      await tracker.register(`silent-${tracker.ports}`, { Order: '1.0.0' }, { leaseTtl: '2s' });
      return page.getByText(/misses heartbeats/).first().isVisible();
    });
    await see(page, 'The drain of silo "orders-1" is stuck');
    await see(page, /"CartActor" to version 2.0.0 waits for silos.*start 2 more/);
    await follow(page, 'Drains');
    await see(page.getByRole('row', { name: 'orders-1' }), 'unknown');
  },

  async 'a rollout shows its grown share, a stall, a suspicion and crashes'({ start, open }) {
    const tracker = await start({ 'stalled-after': '1s' });
    await tracker.fillShop();
    tracker.run('qvtctl rollout start OrderActor 2.1.0 --steps 5%:1s,50%:1h,100% --on-bad-version freeze');
    const page = await open(tracker);
    await see(page, 'Rollout 1 of "OrderActor" to version 2.1.0 is stalled');
    await follow(page, 'Rollouts');
    await see(page, '33.33% of actors now, the step has passed');
    await see(page, '2 eligible, and the next step needs 3');
    await act(page, 'Advance OrderActor 2.1.0');
    await see(page.getByRole('status'), 'has 2 of the 3 silos that 50% of the actors need');
    await press(page, 'Dismiss');
    for (const n of [9, 10]) await tracker.register(`orders-${n}`, { OrderActor: '2.1.0' });
    for (const n of [1, 2, 3, 4]) tracker.run(`qvtctl silo cordon orders-${n}`);
    await see(page, 'Version 2.0.0 of "OrderActor" has 2 of the 3 silos');
    const restart = () => tracker.register('loop', { OrderActor: '2.1.0' }, { instanceId: randomBytes(16).toString('base64') });
    for (let n = 0; n < 2; n++) await restart();
    await see(page, 'Silos of 2.1.0 crashed 1 time, against 0 with the old version. The silo loop crashed last.');
    await tracker.heartbeat('orders-5', { calls: [{ actorType: 'OrderActor', version: '2.0.0', ok: 3000 }] });
    await tracker.heartbeat('orders-7', { calls: [{ actorType: 'OrderActor', version: '2.1.0', ok: 700, failed: 300 }] });
    await see(page, 'OrderActor: 30% of the calls to 2.1.0 failed');
    await see(page, 'the new version got 25% of the calls');
    for (let n = 0; n < 2; n++) await restart();
    await see(page, 'an operator: the rollout is frozen');
    await see(page, 'crashed 3 times');
    await inspect(page, 'rollout-crashes');
    await follow(page, 'Overview');
    await see(page.locator('.problem'), 'Version 2.0.0 of "OrderActor" has 2 of the');
    await act(page, 'Roll back OrderActor 2.1.0');
    await see(page.getByRole('status'), 'has 2 of the 6 silos');
    await see(page.locator('.problem'), 'has 2 of the 6 silos');
  },

  async 'an overflow needs attention, and is not called a rollout'({ start, open }) {
    const tracker = await start();
    for (let n = 1; n <= 4; n++) await tracker.register(`old-${n}`, { Order: '1.0.0' });
    tracker.run('qvtctl rollout start Order 1.0.0 --from 0.9.0 --steps 100% && qvtctl rollout advance Order');
    for (let n = 1; n <= 3; n++) {
      await tracker.register(`new-${n}`, { Order: '2.0.0' });
      tracker.run(`qvtctl silo unregister old-${n}`);
    }
    const page = await open(tracker);
    await see(page.locator('.problem'), 'so version 2.0.0 takes 75% of them without a rollout');
    await follow(page, 'Rollouts');
    await see(page, 'No rollout is open');
    await see(page, 'Nothing was compared');
    await page.goto(`${tracker.url}#actor?type=Order&id=a`);
    await see(page, 'too few silos, so an overflow gives 2.0.0 to 75% of the actors');
  },

  async 'the matrix is searched by silo, type, version and zone'({ start, open }) {
    const tracker = await start();
    await tracker.fillShop();
    tracker.run('qvtctl silo cordon orders-2 && qvtctl silo unregister orders-5');
    const page = await open(tracker, '#silos');
    await see(page, '11 of 12 silos · 1 stopped in order');
    await inspect(page, 'silos');
    const colour = version => page.getByText(version).first().evaluate(cell => getComputedStyle(cell).backgroundColor);
    assert.equal(new Set([await colour('2.0.0'), await colour('2.1.0'), await colour('1.0.3')]).size, 3);
    await page.keyboard.press('/');
    await page.keyboard.type('orderactor 2.1');
    await rowsAre(page, ['orders-7', 'orders-8']);
    assert.deepEqual(await page.locator('thead th').allTextContents(), ['orders · 2', 'State', 'Zone', 'Age', 'OrderActor']);
    await page.getByRole('searchbox').fill('billing');
    await page.getByLabel('zone').selectOption('eu-west-b');
    await page.reload();
    await rowsAre(page, ['billing-1', 'billing-4']);
    await press(page, 'May I stop these?');
    await see(page, 'No. Some callers would have no silo left.');
    await see(page, 'qvtctl silo can-stop billing-1 billing-4');
    await follow(page, 'billing-1');
    await see(page, 'May I stop this silo?');
    await see(page, 'reports (1)');
    await inspect(page, 'silo');
    await follow(page, 'Callers');
    await see(page.getByRole('row', { name: 'OrderActor 2.0.0' }), 'checkout (1)');
    await inspect(page, 'callers');
  },

  async 'callers that get no silo need attention, and those without a version are listed'({ start, open }) {
    const tracker = await start();
    await tracker.register('one', { Order: '2.0.0' });
    await tracker.call('GET', 'actor-types/Order/compatible-silos?version=1.0.0&caller=old');
    await tracker.call('GET', 'actor-types/Order/compatible-silos?caller=any');
    const page = await open(tracker);
    await see(page, '1 caller gets no silo');
    await follow(page, 'All callers');
    await see(page.getByRole('row', { name: 'Order 1.0.0' }), 'old (1, no compatible version)');
    await see(page.getByRole('row', { name: 'Order any version' }), 'any (1)');
  },

  async 'of 1,000 silos only those in sight are drawn, and the keyboard reaches the others'({ start, open }) {
    const tracker = await start({ 'max-page-size': 30 });
    await tracker.fillLarge();
    const page = await open(tracker);
    await see(page, '1,000 living silos · 50 actor types');
    await see(page, /^Actor3 1\.3\.1 and \d+ more types on 143 silos/);
    await follow(page, 'Silos');
    const silo = place => page.locator(`[aria-rowindex="${place + 1}"] a`);
    await silo(20).focus();
    for (let place = 21; place <= 45; place++) {
      await silo(place).waitFor();
      await page.keyboard.press('Tab');
    }
    assert.equal(await page.locator(':focus').textContent(), await silo(45).textContent());
    await page.locator('.matrix').evaluate(matrix => matrix.scrollTo(matrix.scrollWidth, matrix.scrollHeight));
    await see(page.locator('[aria-rowindex="1001"]'), '1.49.');
    assert.ok(await page.locator('td').count() < 1500);
    await page.locator('[type=search]').fill('lo-12');
    await see(page, '11 of 1,000 silos');
    await page.locator('.matrix').evaluate(matrix => matrix.scrollTo(0, 0)); // axe takes a link that is scrolled away for a skip link
    await see(page.locator('thead'), 'Actor0');
    await inspect(page, 'silos-large');
  },

  async 'text from silos stays text, on the page and in commands'({ start, open }) {
    const tracker = await start();
    const text = '-<img src=x onerror=alert(1)>\'"$(echo x)/?#&%41\\';
    await tracker.register(text, { [text]: '1.0.0', constructor: '1.0.0' }, { cluster: 'shop', zoneId: text, buildId: text, labels: { note: text } });
    await tracker.register('__proto__', { Order: '1.0.0' }, { cluster: 'shop' });
    const page = await open(tracker, '#silos');
    await follow(page.locator('tbody'), text);
    await see(page, `note=${text}`);
    const command = await act(page, `Cordon ${text}`, dialog => dialog.getByLabel('Why').fill(text));
    await act(page, `Uncordon ${text}`);
    tracker.run(command);
    const { entries } = await tracker.call('GET', 'clusters/shop/audit');
    assert.deepEqual(entries.map(({ key, why }) => [key, why]), [[text, text], [text, undefined], [text, text]]);
    for (const view of ['Overview', 'Services', 'Silos', 'Types', 'Callers', 'Audit log']) {
      await follow(page, view);
      await see(page.locator('[aria-current=page]'), view);
      await see(page.locator('main a, main td'), text);
      assert.equal(await page.locator('main img').count(), 0);
    }
  },

  async 'a command has no control character, and a find with a version is made once'({ start, open }) {
    const tracker = await start();
    const type = "A\x03\x1b[201~'\n\u202eb";
    await tracker.register('one', { [type]: '1.0.0' });
    const page = await open(tracker, `#actor?${new URLSearchParams({ type, id: 'a', version: '1.0.0' })}`);
    await see(page, 'may run on these silos');
    const command = await page.locator('code').textContent();
    assert.match(command, /^[ -~]+$/);
    assert.match(tracker.run(command), /^one +1\.0\.0/m);
    tracker.run('qvtctl silo cordon one');
    await until(async () => (await page.title()).startsWith('(1)')); // the closed type; a look raises no problem
    await follow(page, 'Callers');
    await see(page, 'console (1, none eligible)');
  },

  async 'a lost tracker is shown, and its successor replaces the picture'({ start, open, allow }) {
    allow(/Failed to load resource/);
    const tracker = await start();
    await tracker.fillShop();
    const page = await open(tracker);
    await see(page, '12 living silos');
    await see(page, 'TaxActor 1.0.3 on 1 silo');
    await tracker.stop();
    await see(page, 'The connection to the tracker is lost');
    await seeNo(page, 'Nothing needs attention');
    await inspect(page, 'lost');
    (await start({ 'http-listen': tracker.http })).run('qvtctl silo register new --address 127.0.0.1:1 --type Order=1.0.0 --ttl 10m');
    await see(page, '1 living silo · 1 actor type');
    await seeNo(page, 'The connection to the tracker is lost');
  },

  async 'a store out of reach needs attention until it is back'({ start, open }) {
    const redis = await startRedis();
    try {
      const tracker = await start({ store: redis.url });
      await tracker.fillShop();
      const page = await open(tracker);
      await see(page, 'Nothing needs attention');
      redis.child.kill('SIGSTOP');
      await see(page, 'The store is out of reach');
      await inspect(page, 'store');
      redis.child.kill('SIGCONT');
      await see(page, 'Nothing needs attention');
    } finally {
      redis.child.kill('SIGKILL');
    }
  },

  async 'the overview lists the trackers, and marks one that has crashed'({ start, open }) {
    const redis = await startRedis();
    const crashing = await Tracker.start({ store: redis.url });
    try {
      const tracker = await start({ store: redis.url });
      await tracker.fillShop();
      const page = await open(tracker);
      const rowOf = ({ grpc }) => card(page, 'Trackers').getByRole('row', { name: grpc });
      await see(rowOf(crashing), /\d+ s ago/);
      await see(page, 'Nothing needs attention');

      crashing.child.kill('SIGKILL');
      await see(rowOf(crashing), 'silent');
      await see(card(page, 'Needs attention'), crashing.grpc);
      await seeNo(page, 'Nothing needs attention');
      assert.doesNotMatch(await rowOf(tracker).textContent(), /silent/);
      await inspect(page, 'trackers');
    } finally {
      crashing.child.kill('SIGKILL');
      redis.child.kill('SIGKILL');
    }
  },
});
