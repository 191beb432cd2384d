// The page of a rollout.
import assert from 'node:assert/strict';
import { randomBytes } from 'node:crypto';
import { act, card, follow, inspect, inspectOnPhone, PHONE, press, scenes, see } from './browser.js';
import { calls, temporaryFolder, until } from './tracker.js';

const TEXT = '<img src=x onerror=alert(1)>\'"/?#&%41';

const crashLoop = (tracker, id, versions) => () => tracker.register(id, versions, { instanceId: randomBytes(16).toString('base64') });

const ODD = 'GET /a"\'\\%s<script>{{.}}/calls';

const votes = (endpoint, target, length, kind = 'GOOD', status = 0) => ({ endpoint, target, calls: length,
  votes: Array.from({ length }, (_, slot) => ({ slot: 512 * target + slot, kind: `VOTE_KIND_${kind}`, status, timeMs: 20 })) });

scenes({
  async 'the page compares endpoints, asks about a change, and says what was not seen'({ start, open }) {
    const tracker = await start();
    tracker.run('qvtctl policy set shop --steps 50%:1h:approval,100%:1h --tolerate-endpoint "GET /old/*"');
    const silos = [];
    for (const id of ['a1', 'b2']) silos.push({ incarnation: (await tracker.register(id, { shop: '0' }, { service: 'shop', buildId: id })).incarnation });
    const long = `POST /${'orders/*/'.repeat(12)}pay`;
    const endpoints = [...['GET /', 'GET /rare', 'GET /old/*', long, ODD].map(name => votes(name, false, 60)),
      votes('GET /', true, 120), votes('GET /rare', true, 1), votes(ODD, true, 16, 'REFUSED', 404)];
    const page = await open(tracker, '#rollout?number=1');
    let report = 0;
    await until(() => tracker.call('POST', 'actor-types/shop/proxies', { proxyId: 1, report: ++report, silos, votedRollout: 1, endpoints })
      .then(() => page.getByText(`Frozen at 0%, because ${ODD} gives other answers`).isVisible()));
    const finding = `${ODD} answered 404 for 16 of 16 users, against 0 of 60.`;
    await see(page, `${finding} This change may be meant.`);
    await see(card(page, 'Endpoints').getByRole('row').nth(1), '16 users, 16 refused');
    await see(card(page, 'Endpoints'), 'Each row counts one answer of each user, usually the first.');
    await see(page.getByRole('row', { name: 'GET /old/*' }), 'tolerated');
    await inspect(page, 'rollout-endpoints');
    await inspectOnPhone(page, 'rollout-endpoints');
    assert.equal(await page.locator('main script').count(), 0);
    assert.doesNotMatch((await page.locator('main').innerText()).replaceAll(ODD, ''), /\b(actor|call)/i);

    await act(page, 'Resume shop b2', dialog => see(dialog, finding));
    await see(page, `Accepted for this release: ${finding}`);
    await act(page, 'Approve shop b2', dialog => see(dialog.getByRole('row', { name: 'GET /rare' }), 'few votes'));
    tracker.run('qvtctl rollout advance shop && qvtctl rollout advance shop');
    await see(page, `${long} was busy on the old build, but had no requests on the new one.`);
    await see(page, 'GET /rare was busy on the old build, but had too few users on the new one before 100%.');
    await inspectOnPhone(page, 'rollout-unseen');
    await see(card(page, 'Endpoints'), '16 refused');
    await follow(page, 'shop');
    await see(page.getByRole('row', { name: 'Tolerate endpoints' }), 'GET /old/*');
  },

  async 'requests that hung are not only called failed'({ start, open }) {
    const tracker = await start();
    tracker.run('qvtctl policy set shop --steps 50%:1h,100%:1h');
    const silos = [];
    for (const id of ['a1', 'b2']) silos.push({ incarnation: (await tracker.register(id, { shop: '0' }, { service: 'shop', buildId: id })).incarnation });
    const endpoints = [votes('GET /pay', false, 60), votes('GET /pay', true, 30, 'FAILED', 499)];
    const page = await open(tracker, '#rollout?number=1');
    let report = 0;
    await until(() => tracker.call('POST', 'actor-types/shop/proxies', { proxyId: 1, report: ++report, silos, votedRollout: 1, endpoints })
      .then(() => card(page, 'Endpoints').getByText('30 hung or failed').isVisible()));

    const advice = /^If that endpoint is meant to be so slow, run `(qvtctl policy update shop .*)` before the next rollout/;
    tracker.run(advice.exec(await page.getByText(advice).textContent())[1]);
    assert.deepEqual((await tracker.call('GET', 'actor-types/shop/policy')).policy.rollout.tolerate.endpoints, ['GET /pay']);
  },

  async 'the page follows a release live, says why it was stopped, and outlasts the tracker'({ start, open, allow }) {
    const store = `sqlite:${temporaryFolder()}/qvt.db`;
    const tracker = await start({ store });
    const build = version => ({ Cart: version, [TEXT]: version });
    for (const id of ['old-1', 'old-2']) await tracker.register(id, build('1.0.0'));
    for (const id of ['new-1', 'new-2']) await tracker.register(id, build('2.0.0'));
    await tracker.call('POST', 'rollouts', { rollout: { targetVersion: '2.0.0', actorTypes: [{ actorType: 'Cart' }, { actorType: TEXT }],
      steps: [{ basisPoints: 2000, time: '3600s' }, { basisPoints: 10000 }], onBadVersion: 'BAD_VERSION_ACTION_FREEZE' } });
    const report = async () => {
      await tracker.heartbeat('old-1', { calls: [calls('Cart', '1.0.0', 300), calls(TEXT, '1.0.0', 300)] });
      await tracker.heartbeat('new-1', { calls: [calls('Cart', '2.0.0', 100), calls(TEXT, '2.0.0', 70, 30)] });
    };
    const page = await open(tracker, '#rollout?number=1');
    await see(page, /It waits for time: the step has \d+ min left/);
    await see(page.getByRole('row', { name: 'rollout started' }), 'running at 20%');
    await see(page, 'No calls were reported');
    const restart = crashLoop(tracker, TEXT, build('2.0.0'));
    for (let n = 0; n < 2; n++) await restart();
    await see(card(page, 'Silos').getByRole('listitem').filter({ hasText: TEXT }), 'crashed 1 time');
    await see(page.getByRole('row', { name: 'silo crashed' }), `${TEXT}, of the new version`);

    await until(() => report().then(() => page.getByRole('img', { name: 'Failed calls, at most: 1.0.0 0%, 2.0.0 30%' }).isVisible()));
    await until(() => report().then(() => page.getByText(`Frozen at 20%, because ${TEXT} fails more often at 2.0.0`).isVisible()));
    await see(page.getByRole('heading', { level: 1 }), TEXT);
    await see(page.locator('.mark'), 'frozen');
    await page.getByRole('img', { name: 'Latency, 99th percentile, at most: 1.0.0 31.8 ms, 2.0.0 31.8 ms' }).waitFor();
    await page.getByRole('img', { name: /^Share of the new version, at most: set 20%, real [1-9]/ }).press('ArrowLeft');
    await page.locator('.mark.chosen').nth(3).waitFor();
    await inspect(page, 'rollout-page');
    await page.setViewportSize(PHONE);
    await inspect(page, 'rollout-phone');
    assert.equal(await page.locator('main img').count(), 0);
    await follow(card(page, 'Actor types'), 'Cart');
    await press(page, 'Last 10 minutes');
    await page.getByRole('img', { name: 'Failed calls, at most: 1.0.0 0%, 2.0.0 0%' }).waitFor();
    await follow(page, 'Overview');
    await see(page, /Rollout 1 of .* is frozen/);
    await follow(page, 'Rollout 1');
    await act(page, `Roll back ${TEXT} 2.0.0 and 1 more type`);
    await see(page, `Rolled back, because ${TEXT} fails more often`);

    allow(/Failed to load resource/);
    await tracker.stop();
    await start({ store, 'http-listen': tracker.http });
    await see(page, 'This tracker has no curves of that time');
    await see(card(page, 'Calls by step'), '15% failed');
    await see(page, 'These are only the last calls before the stop.');
    await see(card(page, 'Calls by step'), 'all actor types in one step');
    await see(card(page, 'Actor types'), 'one actor type in all steps');
    await see(page, 'crashed 1 time');
  },

  async 'two services with one type have their own rollouts, named by their builds'({ start, open }) {
    const tracker = await start();
    for (const [id, service, buildId] of [['a', 'orders', 'f00d'], ['b', 'billing', 'beef'], ['c', 'billing', 'cafe'], ['d', 'orders', '0a1b']]) {
      await tracker.register(id, { Mail: '0' }, { service, buildId });
    }
    const page = await open(tracker);
    await see(card(page, 'Services and their builds').getByRole('listitem').filter({ hasText: 'billing' }), 'cafe on 1 silo');
    await follow(card(page, 'Open rollouts'), 'orders');
    await see(page, 'orders, f00d to 0a1b');
    await see(card(page, 'Silos').locator('.side').last(), '1 silo alive');
    await act(page, 'Roll back orders 0a1b');
    await see(page, 'Rolled back');
    assert.match(tracker.run('qvtctl rollout status billing'), /RUNNING/);
  },

  async 'among 1,000 silos, the one that crashed comes first'({ start, open }) {
    const tracker = await start();
    for (let first = 0; first < 1000; first += 50) {
      await Promise.all(Array.from({ length: 50 }, (_, n) => tracker.register(`silo-${first + n}`, { Order: n < 40 ? '1.0.0' : '2.0.0' })));
    }
    tracker.run('qvtctl rollout start Order 2.0.0 --on-bad-version roll_back');
    const restart = crashLoop(tracker, 'zulu', { Order: '2.0.0' });
    for (let n = 0; n < 4; n++) await restart();
    const page = await open(tracker);
    await see(page, 'Rollout 1 of "Order" to version 2.0.0 was rolled back');
    await follow(page, 'Rollout 1');
    await see(page, 'Rolled back, because silos of 2.0.0 crash');
    assert.match(await page.locator('.side.newer0 li').first().textContent(), /^zulucrashed 3 times/);
    await see(page, 'And 776 more');
    assert.equal(await page.locator('.silo-tile').count(), 48);
  },
});
