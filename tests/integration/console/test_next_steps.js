// Each page shows the state, and the next step.
import assert from 'node:assert/strict';
import { act, card, follow, inspect, inspectOnPhone, press, scenes, see, seeNo, silosAre, textsAre } from './browser.js';
import { until } from './tracker.js';

const row = (scope, name) => scope.getByRole('row', { name });
const why = dialog => dialog.getByLabel('Why').fill('wrong prices');

/** Registers silos of the service `shop`, in which most types have the version `version`. */
async function deploy(tracker, buildId, version, count = 1) {
  for (let n = 1; n <= count; n++) {
    await tracker.register(`${buildId}-${n}`, { Cart: version, Order: version }, { service: 'shop', buildId });
  }
}

async function startShop(start) {
  const tracker = await start();
  tracker.run('qvtctl policy set --steps 25%:1h,100%:1h');
  return tracker;
}

const complete = (tracker, service) => tracker.run(`qvtctl rollout advance ${service} && qvtctl rollout advance ${service}`);

/** The rows of a table of shares, as `name share`. `column` has the share. */
const sharesIn = (scope, column) => scope.locator('.shares tbody tr').evaluateAll(
  (rows, index) => rows.map(one => `${one.querySelector('.version').textContent} ${one.cells[index].textContent}`), column);

scenes({
  async 'the page of a rolled-back rollout has each warning of qvtctl, and its command works'({ start, open }) {
    const tracker = await startShop(start);
    await deploy(tracker, 'old', '1.0.0', 2);
    await deploy(tracker, 'new', '1.1.0');
    tracker.run('qvtctl rollout rollback shop --why "wrong prices"');
    const { warnings } = await tracker.call('GET', 'rollouts/1');
    assert.match(tracker.run('qvtctl rollout status shop'), /^warning .*`qvtctl rollout start shop new/m);

    const page = await open(tracker, '#rollout?number=1');
    const notices = page.locator('.notice.warn');
    await until(async () => await notices.count() === warnings.length);
    await inspect(page, 'rollout-advice');
    const [, command] = /`(qvtctl rollout start .*?)`/.exec(await notices.filter({ hasText: 'rollout start' }).textContent());
    assert.ok(command.includes(`--endpoint ${tracker.grpc}`), command);
    tracker.run(command);
    assert.equal((await tracker.call('GET', 'actor-types/shop/rollout')).rollout.state, 'ROLLOUT_STATE_RUNNING');
  },

  async 'the Reject dialog shows the build, and the shares that the rejection then gives'({ start, open }) {
    const tracker = await startShop(start);
    await deploy(tracker, 'old', '1.0.0', 4);
    await deploy(tracker, 'new', '1.1.0', 4);
    complete(tracker, 'shop');
    for (const n of [2, 3, 4]) await tracker.call('DELETE', `silos/old-${n}`);
    const page = await open(tracker, '#service?name=shop');

    await act(page, 'Reject: shop new', async dialog => {
      await see(dialog, /^new \(1\.1\.0\)current/);
      await see(dialog, /^100% of the actors of "shop" would belong to build old; each silo of build old would get 4\.0 times/);
      assert.deepEqual(await sharesIn(dialog, 1), ['old 0%', 'new 100%']);
      assert.equal(await dialog.getByText('No other build').count(), 0);

      await dialog.getByLabel('Gradually').check();
      await see(dialog.locator('.notice.bad'), /^50% of the actors of "shop" would belong to the rejected build new/);
      assert.deepEqual(await sharesIn(dialog, 2), ['old 50%', 'new 50%']);
      await inspect(page, 'reject-dialog');
      await inspectOnPhone(page, 'reject-dialog');
      assert.equal((await tracker.call('GET', 'services')).services[0].builds[0].buildId, 'new', 'a preview has changed the service');
      await why(dialog);
    });
    await row(card(page, 'Builds'), 'new (1.1.0) rejected').waitFor();
    assert.deepEqual(await sharesIn(card(page, 'Builds'), 1), ['old 50%', 'new 50%']);
  },

  async 'the Reject dialog warns if no other build has a silo'({ start, open }) {
    const tracker = await startShop(start);
    await deploy(tracker, 'old', '1.0.0');
    await deploy(tracker, 'new', '1.1.0');
    complete(tracker, 'shop');
    await tracker.call('DELETE', 'silos/old-1');
    const page = await open(tracker, '#service?name=shop');
    const dialog = page.getByRole('dialog');

    await press(page, 'Reject: shop new');
    await see(dialog, 'No other build has a silo');
    await see(dialog, /^100% of the actors of "shop" would belong to the rejected build new, because build old has no eligible silo/);
    await press(dialog, 'Close');

    await press(page, 'Reject: shop old');
    await see(dialog, /^old \(1\.0\.0\)provenon 0 silos/);
    await see(dialog, /^100% of the actors of "shop" would belong to build new\./);
    assert.equal(await dialog.getByText('No other build').count(), 0);
  },

  async 'the Reject dialog says at once why the tracker would refuse'({ start, open, allow }) {
    const tracker = await startShop(start);
    for (const [buildId, schema] of [['old', 1], ['new', 2]]) {
      const stateSchema = { readsMin: 1, readsMax: schema, writes: schema };
      await tracker.register(buildId, { Order: { version: '1.0.0', stateSchema } }, { service: 'shop', buildId });
    }
    tracker.run('qvtctl rollout start shop new --one-way');
    complete(tracker, 'shop');
    allow(/status of 400/);
    const page = await open(tracker, '#service?name=shop');
    await press(page, 'Reject: shop new');
    await see(page.getByRole('dialog'), /^There is no preview: no earlier proven build of "shop" can read the saved states/);
  },

  async 'Start canary offers the builds of a service, and the tracker takes the chosen one'({ start, open }) {
    const tracker = await startShop(start);
    await tracker.register('plain', { Mail: '1.0.0' });
    await deploy(tracker, 'old', '1.0.0', 2);
    const page = await open(tracker, '#rollouts');
    const dialog = page.getByRole('dialog');

    await press(page, 'Start canary');
    await textsAre(dialog.locator('fieldset label'), ['shop', 'Mail']);
    await dialog.getByLabel('shop').check();
    await see(dialog, 'No silo of shop has a new build');

    await deploy(tracker, 'new', '1.1.0');
    await see(dialog, 'Rollout 1 of this build is open already');
    await see(dialog, 'qvtctl rollout start shop new ');
    await dialog.getByLabel('Mail').check();
    await see(dialog, 'Choose only the service');
    await press(dialog, 'Close');

    tracker.run('qvtctl rollout rollback shop');
    const command = await act(page, 'Start canary', async () => {
      await dialog.getByLabel('shop').check();
      await textsAre(dialog.locator('select option'), ['Choose a build', 'new (1.1.0), rejected']);
      await see(dialog, 'Choose the new build.');
      await dialog.getByLabel('New build').selectOption('new');
      await see(dialog, 'This build was rejected');
      await inspect(page, 'start-service');
      await inspectOnPhone(page, 'start-service');
    });
    assert.match(command, /^qvtctl rollout start shop new --steps 5%:24h/);
    const { rollout } = await tracker.call('GET', 'actor-types/shop/rollout');
    assert.deepEqual([rollout.state, rollout.targetBuild.buildId, rollout.steps[0].basisPoints], ['ROLLOUT_STATE_RUNNING', 'new', 500]);
  },

  async 'the page of a type shows each open rollout, with the versions of that type'({ start, open }) {
    const tracker = await startShop(start);
    for (const [service, major] of [['east', 3], ['west', 5], ['north', 7]]) {
      for (const [buildId, minor] of [['a', 0], ['b', 1]]) {
        const usual = `${major}.${minor}.0`;
        await tracker.register(`${service}-${buildId}`, { [`${service}1`]: usual, [`${service}2`]: usual, Tax: `1.${major}.${minor}` }, { service, buildId });
      }
    }
    complete(tracker, 'north');
    for (const [id, minor] of [['old', 0], ['new', 1]]) await tracker.register(id, { Alpha: `1.${minor}.0`, Beta: `8.${minor}.0` });

    const page = await open(tracker, '#type?name=Tax');
    await textsAre(card(page, 'Open rollouts').locator('.release'), ['east, a (1.3.0) to b (1.3.1)', 'west, a (1.5.0) to b (1.5.1)']);
    await inspect(page, 'type-rollouts');
    await follow(page, 'Types');
    await see(row(page, /^Tax/), 'rollout running');
    await follow(page, 'Beta');
    await textsAre(card(page, 'Open rollout').locator('.release'), ['Beta, 8.0.0 to 8.1.0 and 1 more type']);
  },

  async 'the page of a type shows the rollout of a build that changes, adds or drops it'({ start, open }) {
    const tracker = await startShop(start);
    await tracker.register('old', { Kept: '1.0.0', Gone: '3.0.0' }, { service: 'shop', buildId: 'a' });
    await tracker.register('new', { Kept: '1.1.0', New: '1.1.0' }, { service: 'shop', buildId: 'b' });
    const page = await open(tracker);
    const releases = { Kept: 'a (1.0.0) to b (1.1.0)', Gone: 'a (3.0.0) to b (without this type)', New: 'a (without this type) to b (1.1.0)' };
    for (const [type, release] of Object.entries(releases)) {
      await page.goto(`${tracker.url}#type?name=${type}`);
      await textsAre(card(page, 'Open rollout').locator('.release'), [`shop, ${release}`]);
    }
  },

  async 'the list of callers names who gets a version that nobody asks for'({ start, open }) {
    const tracker = await start();
    tracker.run('qvtctl policy set --mode backward');
    for (const version of ['1.1.0', '2.0.0']) await tracker.register(`silo-${version}`, { Price: version });
    await tracker.call('GET', 'actor-types/Price/compatible-silos?version=1.0.0&caller=checkout');
    const page = await open(tracker, '#callers?q=checkout');
    await row(page, /^Price 1\.1\.0 .* checkout \(1\) nobody$/).waitFor();
    await row(page, /^Price 1\.0\.0 .* nobody checkout \(1\)$/).waitFor();
    assert.equal(await page.locator('tbody tr').count(), 2);
  },

  async 'a dead silo shows its cordon, and can be uncordoned'({ start, open }) {
    const tracker = await start();
    for (const id of ['well', 'crashed', 'stopped']) await tracker.register(id, { Order: '1.0.0' }, { service: 'shop' });
    tracker.run('qvtctl silo cordon well crashed && qvtctl silo stage stopped');
    await tracker.call('DELETE', 'silos/crashed?crashed=true');
    await tracker.call('DELETE', 'silos/stopped');
    const page = await open(tracker, '#services');
    await follow(page, '1 cordoned');
    await silosAre(page, ['well']);
    await press(page, 'Remove this filter');
    await see(row(page, 'crashed'), 'cordoned');

    for (const [id, states] of [['crashed', ['dead', 'cordoned']], ['stopped', ['left', 'staged']]]) {
      await page.goto(`${tracker.url}#silo?id=${id}`);
      await textsAre(page.locator('h1 .badge'), states);
      await inspect(page, 'silo-dead');
      await act(page, `Uncordon ${id}`, dialog => see(dialog, 'If a silo registers with this id again'));
      await seeNo(page.locator('h1'), states[1]);
      assert.equal((await tracker.call('GET', `silos/${id}`)).silo.scheduling, 'SCHEDULING_SCHEDULABLE');
    }
  },

  async 'Show more lengthens only its own table'({ start, open }) {
    const tracker = await start();
    for (let n = 0; n < 25; n++) {
      await tracker.register(`silo-${n}`, { Order: `1.${n}.0` });
      await tracker.call('GET', `actor-types/Order/compatible-silos?version=1.0.0&caller=caller-${n}`);
    }
    const page = await open(tracker, '#type?name=Order');
    const [versions, callers] = [card(page, 'Versions'), card(page, 'Callers in the last 10 minutes')];
    await see(callers, '10 of 25');

    await press(versions, 'Show more');
    await see(versions, '20 of 25');
    assert.equal(await callers.locator('tbody tr').count(), 10);
    await press(callers, 'Show more');
    await press(callers, 'Show more');
    await seeNo(callers, 'Show more');
    assert.equal(await versions.locator('tbody tr').count(), 20);
  },
});
