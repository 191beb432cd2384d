// The page of an actor type, and silos by service and build.
import assert from 'node:assert/strict';
import { randomBytes } from 'node:crypto';
import { card, follow, inspect, inspectOnPhone, scenes, see, seeNo } from './browser.js';
import { calls, until } from './tracker.js';

const TEXT = '<img src=x onerror=alert(1)>\'"/?#&%41';
const newInstance = () => ({ instanceId: randomBytes(16).toString('base64') });
const row = (scope, name) => scope.getByRole('row', { name });

const SERVICES = [
  { name: 'orders', silos: 9, version: '2.0.0', types: ['OrderActor', 'CartActor', 'CouponActor'] },
  { name: 'billing', silos: 6, version: '3.2.0', types: ['InvoiceActor', 'TaxActor', 'RefundActor'] },
  { name: 'search', silos: 6, version: '0.9.4', types: ['IndexActor', 'QueryActor'] },
  { name: 'users', silos: 5, version: '5.1.0', types: ['ProfileActor', 'SessionActor'] },
  { name: 'shipping', silos: 4, version: '1.7.2', types: ['ParcelActor', 'RouteActor'] },
];

/** 30 silos of five services. orders-7 to orders-9 are the target of a rollout, and orders-8 has crashed once. */
async function fillCompany(tracker) {
  async function register({ name, version: usual, types }, n) {
    const version = name === 'orders' && n > 6 ? '2.1.0' : usual;
    await tracker.register(`${name}-${n}`, Object.fromEntries(types.map(type => [type, version])), { zoneId: `eu-west-${'abc'[n % 3]}`, ...newInstance() });
    await tracker.heartbeat(`${name}-${n}`, { health: { cpuPercent: 20 + 5 * n }, activity: { actors: 1000 * n } });
  }
  for (const service of SERVICES) for (let n = 1; n <= service.silos; n++) await register(service, n);
  tracker.run(`qvtctl rollout start ${SERVICES[0].types.join(' ')} 2.1.0 --steps 25%,50%,100% --step-time 1h && qvtctl silo cordon billing-2`);
  await register(SERVICES[0], 8);
  await tracker.heartbeat('search-3', { health: { cpuPercent: 99, memoryPercent: 95, latencyMs: 800 } });
  for (const query of ['version=2.0.0&caller=checkout', 'version=1.9.0&caller=mobile-api']) {
    await tracker.call('GET', `actor-types/OrderActor/compatible-silos?${query}`);
  }
}

scenes({
  async 'the overview names the caller without a silo and the silo that crashed, and groups silos by build'({ start, open }) {
    const tracker = await start();
    await fillCompany(tracker);
    await tracker.call('PUT', 'policy', { policy: { mode: 'COMPATIBILITY_MODE_MINOR', minReady: 3 } });
    await tracker.call('PUT', 'actor-types/OrderActor/policy', { policy: { minReady: 0 } });
    const report = async () => {
      await tracker.heartbeat('orders-1', { calls: [calls('OrderActor', '2.0.0', 30)] });
      await tracker.heartbeat('orders-7', { calls: [calls('OrderActor', '2.1.0', 10)] });
    };
    await report(); // calls take some seconds to show
    const page = await open(tracker);
    await see(page, 'mobile-api asked for "OrderActor" 1.9.0');
    await see(page, 'read the log of silo "orders-8", which crashed last');
    assert.deepEqual(await page.locator('.services h3').allTextContents(), ['billing', 'orders', 'search', 'shipping', 'users']);
    await see(page, '2.1.0 on 3 silos');
    await see(page, '45,000 actors · processor 45%, at most 65%');
    const colour = state => page.locator('.services').getByText(state).evaluate(badge => getComputedStyle(badge).backgroundColor);
    assert.notEqual(await colour('1 cordoned'), await colour('1 unhealthy'));
    await inspectOnPhone(page, 'services');

    await follow(page, /^Silos$/);
    await see(row(page, 'orders-9'), '65%');
    assert.deepEqual(await page.getByRole('table', { name: 'orders' }).locator('thead th').allTextContents(),
      ['orders · 9', 'State', 'Zone', 'Processor', 'Actors', 'Age', 'CartActor', 'CouponActor', 'OrderActor']);
    assert.equal(await page.locator('td[aria-colindex]:empty').count(), 0);
    await tracker.heartbeat('orders-9', { health: { cpuPercent: 7 } });
    await see(row(page, 'orders-9'), '7%');
    await see(row(page, 'orders-8'), 'crashed');
    await inspectOnPhone(page, 'services-silos');

    await follow(page, 'Types');
    await see(row(page, 'OrderActor'), '1 gets no silo');
    await follow(page, 'OrderActor');
    await see(page, 'mobile-api asks for 1.9.0. No silo has a version that the policy accepts for this caller.');
    await see(row(page, 'checkout'), 'gets a silo');
    assert.match(await page.locator('.side.newer0 li').first().textContent(), /^orders-8crashed 1 time/);
    await see(row(page, /^Mode minor/), "the cluster's default");
    await see(row(page, 'Least eligible silos 0'), "the type's policy");
    await see(row(page, 'On a bad version roll back'), 'built in');
    await see(row(page, 'Selector all'), 'built in');
    await until(() => report().then(() => page.getByRole('img', { name: /^Calls per second, at most: 2.0.0 [\d.]+, 2.1.0 / }).isVisible()));
    await inspect(page, 'type');
    await inspectOnPhone(page, 'type');
    tracker.run('qvtctl policy set OrderActor --range ">=1"');
    await see(row(page, /^Mode range/), "the type's policy");
    await see(row(page, 'Least eligible silos 3'), "the cluster's default");
    await seeNo(page, 'gets no silo');
    tracker.run('qvtctl policy set --mode major --keep-current --tolerate-failures 3% && qvtctl policy set OrderActor --keep-current=false');
    await see(row(page, 'Keep current silos no'), "the type's policy");
    await see(row(page, 'Tolerate failures 3%'), "the cluster's default");
    await see(row(page, 'Max load 2'), 'built in');
  },

  async 'finds of people and of ended silos show their result, and raise no alarm'({ start, open }) {
    const tracker = await start();
    for (const id of ['mail-1', 'mail-2']) await tracker.register(id, { Mail: '1.0.0' });
    for (const who of ['caller=ann&look=true', 'caller=mail-2']) await tracker.call('GET', `actor-types/Mail/compatible-silos?version=9.0.0&${who}`);
    tracker.run('qvtctl silo unregister mail-2');
    const page = await open(tracker, '#type?name=Mail');
    await see(row(page, /^ann/), 'gets no silo');
    await see(row(page, /^mail-2/), 'has ended');
    await seeNo(page, 'caller gets no silo');
  },

  async 'a common type joins no services, a new type splits none, and a silo that crashed is named'({ start, open }) {
    const tracker = await start();
    const build = (version, ...types) => Object.fromEntries(['Shared', ...types].map(type => [type, version]));
    await tracker.register('shop-7f9c-a', build('1.0.0', 'A', 'B', 'C', 'D'), { buildId: 'abc' });
    await tracker.register('shop-80d1-b', build('1.1.0', 'A', 'B', 'C', 'D', 'New'), { buildId: 'def' });
    await tracker.register('x', build('1.0.0', 'Mail'));
    await tracker.register('y', build('1.0.0', 'Mail'));
    await tracker.register('bare', {});
    const page = await open(tracker);
    await see(page, '1.1.0 (def) on 1 silo');
    assert.deepEqual(await page.locator('.services h3').allTextContents(), ['bare', 'Mail', 'shop']);
    await tracker.register('z', build('1.0.0', 'Mail'));
    tracker.run('qvtctl silo unregister x');
    await tracker.call('DELETE', 'silos/y?crashed=true');
    await follow(page.locator('.problem', { hasText: 'Silo "y" crashed in the last hour' }), /^y$/);
    await see(page, 'It crashed.');
    await page.goBack();
    await follow(page.locator('.services'), 'shop');
    await see(page, 'The console has grouped these silos');
    await page.goto(`${tracker.url}#silos?service=shop`);
    await see(page, '2 of 6 silos');
    assert.deepEqual(await page.locator('thead th').allTextContents(), ['shop · 2', 'Build', 'State', 'Age', 'A +4', 'New']);
  },

  async 'homes show the load by silo, the hottest actors, and why slots moved'({ start, open }) {
    const tracker = await start();
    tracker.run('qvtctl cluster create default');
    const join = id => tracker.register(id, { [TEXT]: { version: '1.0.0', homed: 'HOMED_STOP' } }, { ...newInstance(), peerPort: 2, peerCertificate: 'pem' });
    const path = `actor-types/${encodeURIComponent(TEXT)}`;
    await join('carts-1');
    await until(async () => (await tracker.call('GET', `${path}/homes`)).silos[0]?.slots === 1024);
    await join('carts-2');
    const { home: { slot = 0 } } = await tracker.call('GET', `${path}/compatible-silos?actorId=${encodeURIComponent(TEXT)}`);
    const types = [{ actorType: TEXT, slots: [slot], loads: [600000], actors: [{ actorId: TEXT, load: 500000 }] }];
    const beats = setInterval(() => Promise.allSettled([ // the tracker forgets old reports
      tracker.heartbeat('carts-1', { load: { load: 900000, types } }), tracker.heartbeat('carts-2', { load: { load: 300000 } })]), 300).unref();
    const page = await open(tracker, '#types');
    await follow(page, TEXT);
    await row(page, /^carts-1 .* 1.50 × 90% 60% 1$/).waitFor();
    await see(page.getByRole('group', { name: 'Hottest actors' }), '50%');
    await see(page.getByRole('group', { name: 'Hottest slots' }), '60%');
    await see(card(page, 'Homes'), 'The holder had more slots.');
    await inspect(page, 'type-homes');
    await inspectOnPhone(page, 'type-homes');
    assert.equal(await page.locator('main img').count(), 0);
    await follow(page.getByRole('group', { name: 'Hottest actors' }), TEXT);
    await see(page, `${TEXT} lives on carts-1`);
    clearInterval(beats);
  },

  async 'of 1,000 silos in 100 services, only those in sight are drawn'({ start, open }) {
    const tracker = await start();
    for (let service = 0; service < 100; service++) {
      await Promise.all(Array.from({ length: 10 }, (_, n) => tracker.register(`silo-${10 * service + n}`,
        { Shared: '1.0.0', [`Actor${service}`]: '1.0.0' })));
    }
    const page = await open(tracker);
    await follow(page, 'And 70 more services');
    await page.getByRole('searchbox').fill('Actor99');
    await see(page.locator('.services h3'), 'Actor99');
    await follow(page, /^Silos$/);
    await see(page, 'silo-0');
    await page.locator('.matrix').evaluate(matrix => matrix.scrollTo(0, matrix.scrollHeight));
    await see(page, 'silo-999');
    assert.ok(await page.locator('tr').count() < 100);
    await follow(page, 'Shared');
    await see(page, 'And 976 more');
  },
});
