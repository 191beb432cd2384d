// What an operator does with the console.
import assert from 'node:assert/strict';
import { randomBytes } from 'node:crypto';
import { act, card, follow, inspect, press, scenes, see, seeNo, WINDOW } from './browser.js';
import { until } from './tracker.js';

const rolloutOf = async tracker => (await tracker.call('GET', 'actor-types/OrderActor/rollout')).rollout;

scenes({
  async 'three problems are found and ended on the overview'({ start, open }) {
    const tracker = await start();
    await tracker.fillShop();
    await tracker.freezeRollout();
    await tracker.register('billing-5', { InvoiceActor: { version: '3.2.0+hotfix', contractFingerprint: '12764091273645128374' } }, { zoneId: 'eu-west-c' });
    await tracker.heartbeat('orders-3', { health: { cpuPercent: 99, memoryPercent: 95, latencyMs: 800 } });
    const page = await open(tracker);
    await see(page, '12% of its calls of "OrderActor" failed, against 0.5%');
    await see(page, 'Two builds of "InvoiceActor" have the version 3.2.0');
    await see(page, 'Silo "orders-3" is unhealthy');
    await inspect(page, 'overview');
    await page.setViewportSize({ width: 390, height: 800 });
    await inspect(page, 'phone');
    await page.setViewportSize(WINDOW.viewport);
    await follow(page, /^Silos/);
    await see(page.getByRole('row', { name: 'billing-5' }), 'other build');
    await follow(page, 'Rollouts');
    await see(page, 'fails more');
    await inspect(page, 'rollout-frozen');
    await follow(page, 'Overview');
    assert.equal(await act(page, 'Roll back OrderActor 2.1.0'), `qvtctl rollout rollback OrderActor --version 2.1.0 --endpoint ${tracker.grpc}`);
    assert.equal(await act(page, 'Cordon billing-5', dialog => dialog.getByLabel('Why').fill('wrong build')),
      `qvtctl silo cordon billing-5 --why 'wrong build' --endpoint ${tracker.grpc}`);
    await see(page, 'a cordon keeps only new actors away');
    await act(page, 'Drain billing-5', async dialog => {
      await see(dialog, 'After a complete drain.');
      await dialog.getByLabel('Your name').fill('night shift');
    });
    // The overview advises no cordon while a rejected version runs, because that version could get the silo's actors.
    await see(page, 'Silo "orders-3" is unhealthy');
    assert.equal(await page.getByRole('button', { name: 'Cordon orders-3' }).count(), 0);
    await page.goto(`${tracker.url}#silo?id=orders-3`);
    await act(page, 'Cordon orders-3');
    await follow(page, 'Overview');
    await see(page, '2.1.0 on 2 silos, rejected');
    await until(async () => (await page.title()).startsWith('(1)'));
    await see(card(page, 'Needs attention'), 'was rolled back');
    await see(card(page, 'Good to know'), 'qvtctl silo uncordon orders-3');
    await inspect(page, 'overview-well');
    await follow(page, 'Audit log');
    await see(page.getByRole('row', { name: 'wrong build' }), 'schedulable → cordoned');
    await see(page.getByRole('row', { name: 'orders-3' }), 'night shift');
    await inspect(page, 'audit');
  },

  async 'a canary is run and rolled back, and its commands do the same'({ start, open, allow }) {
    const [tracker, twin] = [await start(), await start()];
    await Promise.all([tracker.fillShop(), twin.fillShop()]);
    const page = await open(tracker, '#rollouts');
    async function onBoth(name, state, fill) {
      const command = await act(page, name, fill);
      twin.run(command.replace(tracker.grpc, twin.grpc).replace(/(?<=--if-match )\S+/, "'*'")); // the twin has other etags
      const [one, other] = [await rolloutOf(tracker), await rolloutOf(twin)];
      for (const field of ['targetVersion', 'actorTypes', 'steps', 'step', 'state', 'onBadVersion', 'requireComparison', 'oneWay', 'wholeBuild']) {
        assert.deepEqual(one[field], other[field], `${field} after ${command}`);
      }
      await see(page.locator('.badge, [aria-current=step]'), state);
    }
    allow(/status of 400/);
    await onBoth('Start canary', 'running', async dialog => {
      await dialog.getByLabel('OrderActor').check();
      await see(dialog, 'qvtctl rollout start OrderActor 2.1.0');
      await see(dialog, 'waits until there are 6');
      await see(dialog, 'The policy of OrderActor is strict');
      await dialog.getByLabel('New version').fill('two');
      await see(dialog, 'No silo offers OrderActor two');
      await press(dialog, 'Start canary');
      await see(dialog.getByRole('alert'), 'two');
      await dialog.getByLabel('New version').fill('2.1.0');
      await dialog.getByLabel('Steps').fill('half');
      await see(dialog, '"half" is not a valid step');
      await dialog.getByLabel('Steps').fill('2.5%:1h, 50 %:30m:approval,100%');
      for (const option of ['Roll back a bad', 'Let each step wait', 'Start even if']) await dialog.getByLabel(option).check();
      await inspect(page, 'start-canary');
    });
    await onBoth('Pause OrderActor 2.1.0', 'paused');
    await onBoth('Resume OrderActor 2.1.0', 'running');
    await onBoth('Advance OrderActor 2.1.0', '50%');
    await inspect(page, 'rollout');
    await page.goto(`${tracker.url}#actor?type=OrderActor&id=order-17`);
    const { silos } = await tracker.call('GET', 'actor-types/OrderActor/compatible-silos?actorId=order-17');
    await see(page, `50% of the actors. This one belongs to ${silos[0].version}.`);
    await inspect(page, 'actor');
    await page.goBack();
    await onBoth('Roll back OrderActor 2.1.0', 'rolled back');
    await onBoth('Start canary', 'running', async dialog => { // with the default steps
      await dialog.getByLabel('OrderActor').check();
      await dialog.getByLabel('New version').fill('2.1.1');
    });
    await onBoth('Start rollout', 'replaced', async dialog => {
      for (const option of ['OrderActor', 'Whole build', 'Replace the open']) await dialog.getByLabel(option).check();
      await dialog.getByLabel('New version').fill('2.1.2');
    });
    assert.ok((await rolloutOf(tracker)).wholeBuild);
  },

  async 'a release of 200 types starts by itself, is approved and frozen, and leaves a timeline'({ start, open }) {
    const tracker = await start();
    const build = minor => Object.fromEntries(Array.from({ length: 200 }, (_, n) => [n > 0 ? `Type${n}` : 'OrderActor', `${n === 7 ? 7 : 1}.${minor}.0`]));
    const steps = [{ basisPoints: 1000, approval: true }, { basisPoints: 10000, time: '3600s' }];
    await tracker.call('PUT', 'policy', { policy: { rollout: { steps, onBadVersion: 'BAD_VERSION_ACTION_FREEZE' } } });
    await tracker.register('old', build(0));
    await tracker.register('new', build(1));
    const page = await open(tracker);
    const name = 'OrderActor 1.1.0 and 199 more types';
    await see(page, 'Rollout 1 of "OrderActor" to version 1.1.0 waits for approval');
    assert.match(await act(page, `Approve ${name}`), /^qvtctl rollout approve OrderActor --version 1.1.0 --if-match/);
    await follow(page, 'Rollouts');
    await see(page, '100% of actors now');
    await see(page, '10% until approved, 100% for 60 min');
    await see(page.locator('.badge'), 'automatic');
    assert.ok(await page.getByRole('row').count() < 5);
    await act(page, `Freeze ${name}`, async dialog => {
      await see(dialog, 'Give a reason');
      await see(dialog, 'would belong to');
      await dialog.getByLabel('Why').fill('<b>prices</b>');
    });
    await see(page, 'The reason is "<b>prices</b>"');
    await tracker.register('fix', build(2));
    await see(page, 'took its place');
    await inspect(page, 'release');
    await follow(page.getByRole('row', { name: 'replaced' }), 'OrderActor');
    await see(page.getByRole('row', { name: 'rollout approved' }), 'console');
    await see(page.getByRole('row', { name: 'rollout frozen' }), '<b>prices</b>');
    await see(page.getByRole('row', { name: 'Type7 ' }), '7.0.0 to 7.1.0');
    await follow(page, 'Audit log');
    await see(page, 'steps: not set → 10% until approved');
    for (const [label, value, gone] of [['Actor type', 'Type7', 'policy set'], ['Until', '2020-01-01T00:00', 'rollout approved']]) {
      await see(page, 'rollout approved');
      await page.getByLabel(label).fill(value);
      await press(page, 'Filter');
      await seeNo(page, gone);
    }
    await see(page, 'No entries');
    tracker.run(await page.locator('code').textContent());
  },

  async 'an actor is found at its home and moved, and the stuck move is cancelled'({ start, open }) {
    const tracker = await start({ 'home-lease': '8s', 'move-overdue': '500ms' });
    const ids = ['carts-1', 'carts-2'];
    for (const id of ids) {
      await tracker.register(id, { Cart: { version: '1.0.0', homed: 'HOMED_STOP' } },
        { instanceId: randomBytes(16).toString('base64'), peerPort: 2, peerCertificate: 'pem' });
    }
    const beats = setInterval(() => Promise.allSettled(ids.map(id => tracker.heartbeat(id))), 500).unref();
    const page = await open(tracker, '#actor?type=Cart&id=cart-7');
    await see(page, 'cart-7 lives on');
    const { silos: [{ siloId }], home: { slot } } = await tracker.call('GET', 'actor-types/Cart/compatible-silos?actorId=cart-7');
    await see(page, `cart-7 lives on ${siloId}`);
    await see(page, `slot ${slot} of 1,024`);
    const move = await act(page, 'Move cart-7', dialog => dialog.getByRole('combobox').selectOption({ index: 1 }));
    await inspect(page, 'home');
    await follow(page, /^Cart$/);
    await see(page, 'overdue');
    await follow(page, 'Overview');
    await see(page, /moves? of "Cart" (is|are) stuck/); // the tracker may move another slot back, for balance
    await inspect(page, 'stuck-move');
    await follow(page.locator('.problem'), /^Cart$/);
    const cancel = await act(page, `Cancel move: slot ${slot} of Cart`);
    const homes = () => tracker.call('GET', 'actor-types/Cart/homes');
    const isCancelled = async () => (await homes()).moves.find(one => one.slot === slot).cancelled;
    assert.ok(await isCancelled());
    await until(async () => { // the silos end their moves
      const { moves, silos } = await homes();
      for (const { slot, targetTerm, cancelled, fromSiloId } of moves) {
        const { incarnation } = silos.find(silo => silo.siloId === fromSiloId);
        await tracker.call('POST', `silos/${fromSiloId}/ended-moves`, { actorType: 'Cart', incarnation, moves: [{ slot, targetTerm, givenUp: cancelled }] });
      }
      return moves.length === 0 && (await page.title()).startsWith('Actor type');
    });
    tracker.run(`${move} && ${cancel}`);
    assert.ok(await isCancelled());

    const { moves, silos } = await homes();
    const { fromSiloId, toSiloId, targetTerm } = moves.find(one => one.slot === slot);
    await tracker.call('POST', `silos/${fromSiloId}/ended-moves`, { actorType: 'Cart', incarnation: silos.find(silo => silo.siloId === fromSiloId).incarnation,
      moves: [{ slot, targetTerm, givenUp: true, failure: 'MOVE_FAILURE_UNREACHABLE' }] });
    await see(page, 'Blocked from');
    await follow(page, 'Overview');
    await see(page, `Silo "${fromSiloId}" cannot send actors of "Cart" to port 2 of silo "${toSiloId}"`);
    clearInterval(beats);
  },

  async 'an action is refused if the rollout moves on while the dialog is open'({ start, open }) {
    const tracker = await start();
    await tracker.fillShop();
    tracker.run('qvtctl rollout start OrderActor 2.1.0 --step-time 1h');
    const page = await open(tracker, '#rollouts');
    await press(page, 'Advance OrderActor 2.1.0');
    tracker.run('qvtctl rollout advance OrderActor');
    await page.getByRole('alert').waitFor(); // the preview is refused
    await press(page.getByRole('dialog'), 'Advance');
    await page.getByRole('alert').nth(1).waitFor();
    assert.equal((await rolloutOf(tracker)).step, 1);
    await press(page, 'Close');
    await press(page, 'Roll back OrderActor 2.1.0');
    tracker.run('qvtctl rollout rollback OrderActor && qvtctl rollout start OrderActor 3.0.0');
    await see(page, 'Another rollout of this type has begun');
    await press(page.getByRole('dialog'), 'Roll back');
    await see(page.getByRole('alert'), 'Another rollout');
    assert.equal((await rolloutOf(tracker)).state, 'ROLLOUT_STATE_RUNNING');
    await tracker.register('orders-9', { OrderActor: '2.1.0+abc' });
    await page.goto(tracker.url);
    await see(page, /The rejected version 2.1.0.* still runs \(3 silos/);
  },

  async 'an action goes through although the tracker notes the step meanwhile'({ start, open }) {
    const tracker = await start();
    await tracker.fillShop();
    tracker.run('qvtctl rollout start OrderActor 2.1.0 --steps 5%:0s,90%:1h,100%');
    const page = await open(tracker, '#rollouts');
    async function letShareGrow(siloId, share) {
      await tracker.register(siloId, { OrderActor: '2.1.0' });
      await see(page, `${share} of actors now`);
    }
    await page.route(url => url.pathname.endsWith('/rollout'), async route => {
      const isAction = route.request().method() === 'POST' && !route.request().postData().includes('PREVIEW');
      if (isAction) await letShareGrow('while-sent', '66.66%');
      await route.continue();
    });
    await see(page, '33.33% of actors now');
    await act(page, 'Advance OrderActor 2.1.0', async dialog => {
      await letShareGrow('while-open', '50%');
      await see(dialog, (await rolloutOf(tracker)).etag);
    });
    assert.equal((await rolloutOf(tracker)).step, 1);
  },

  async 'the last silo of a caller is drained only by force'({ start, open, allow }) {
    allow(/status of 400/);
    const tracker = await start({ 'cache-ttl': '1s' });
    await tracker.fillShop();
    const page = await open(tracker, '#silo?id=billing-1');
    const command = await act(page, 'Drain billing-1', async dialog => {
      await see(dialog, 'reports (1)');
      await press(dialog, 'Drain');
      await dialog.getByRole('alert').waitFor();
      await inspect(page, 'drain-refused');
      await dialog.getByLabel('Drain it even if').check();
    });
    assert.equal(command, `qvtctl silo drain billing-1 --wait --force --endpoint ${tracker.grpc}`);
    await tracker.call('POST', 'silos/orders-1/drain', { careful: true });
    await follow(page, 'Drains');
    await see(page, 'Place 1 in the queue');
    await inspect(page, 'drains');
    tracker.run(await act(page, 'Cancel drain of orders-1'));
    await seeNo(page.locator('td'), 'orders-1');
    await until(async () => await tracker.heartbeat('billing-1', { empty: true }) && page.getByText('Callers may still need it').isVisible());
    const { actorTypeVersions } = (await tracker.call('GET', 'silos/billing-1')).silo;
    await tracker.register('billing-9', {}, { actorTypeVersions });
    await see(page, 'You may stop its process');
    await follow(page, 'billing-1');
    await act(page, 'Unregister billing-1');
    await see(page, 'an operator unregistered it');
  },

  async 'paused expiry is resumed with the keyboard alone'({ start, open }) {
    const tracker = await start({ 'lease-ttl': '2s', 'preserve-silos': 1 });
    const ids = ['a', 'b', 'c'];
    const page = await open(tracker);
    for (const id of ids) await tracker.register(id, { Order: '1.0.0' }, { leaseTtl: '6s', zoneId: 'west' });
    await see(page, 'too many silos fell silent at once, and 3 still are');
    await seeNo(page, 'misses heartbeats');
    await inspect(page, 'expiry');
    for (const key of ['Tab', 'Enter', ...ids.map(() => 'Tab'), 'Tab', 'Enter']) await page.keyboard.press(key);
    await see(page.getByRole('dialog'), 'a, b, c');
    await page.keyboard.press('Escape');
    await seeNo(page, 'qvtctl expiry resume');
    await page.keyboard.press('Enter');
    await page.getByRole('dialog').waitFor();
    await page.keyboard.type('no power\n');
    await see(page, '3 dead');
    await see(page, 'No living silo has "Order"');
    await see(page, 'The zone "west" has no living silo');
  },
});
