// Searches and links select exactly.
import assert from 'node:assert/strict';
import { card, follow, inspect, press, scenes, see, silosAre, textsAre } from './browser.js';

/** Its names and versions are parts of each other, and of addresses. */
async function fillLookalikes(tracker) {
  await tracker.register('a', { OrderActor: '1.4.1' }, { service: 'shop', buildId: 'abc' });
  await tracker.register('b', { BackOrderActor: '1.4.12' }, { service: 'workshop', buildId: 'def', address: '10.2.1.5' });
  await tracker.register('c', { Mail: 'v2.1.0', Spam: '3.0.0' }, { service: 'post', buildId: 'ghi' });
  await tracker.register('d', { Tax: '2.10.0' }, { service: 'billing', buildId: 'jkl', address: '2.1.0.5' });
  await tracker.register('e', { Beta: '5.0.0-rc.12' }, { service: 'lab', buildId: '7.3.0', address: '10.2.1.55' });
}

/** Searches for each key of the table. An empty result comes between them, so that no result counts for the next search. */
async function searchAll(page, cells, table) {
  for (const [search, found] of Object.entries(table)) {
    await page.getByRole('searchbox').fill('nothing-has-this');
    await textsAre(cells, []);
    await page.getByRole('searchbox').fill(search);
    await page.evaluate(() => new Promise(requestAnimationFrame));
    await textsAre(cells, found);
  }
}

/** Follows the link, compares the list of silos, and goes back. */
async function opens(page, link, ids) {
  await link.click();
  await see(page.getByRole('status'), new RegExp(`^${ids.length} of`));
  await silosAre(page, ids);
  await page.goBack();
}

const link = (scope, name) => scope.getByRole('link', { name });
const row = (scope, name) => scope.getByRole('row', { name });
const numbered = (prefix, length) => Array.from({ length }, (_, n) => `${prefix}-${n}`);

/** Registers silos that look like the others, and ends them: one in order, and one by a crash. */
async function addDead(tracker, prefix, versions, more) {
  for (const crashed of [false, true]) {
    await tracker.register(`${prefix}-dead-${crashed}`, versions, more);
    await tracker.call('DELETE', `silos/${prefix}-dead-${crashed}?crashed=${crashed}`);
  }
}

scenes({
  async 'a search for silos matches versions in whole parts, and an exact name wins'({ start, open }) {
    const tracker = await start();
    await fillLookalikes(tracker);
    const page = await open(tracker, '#silos');
    await silosAre(page, ['a', 'b', 'c', 'd', 'e']);
    await searchAll(page, page.locator('.matrix tbody th'), {
      '1.4.1': ['a'], '1.4': ['a', 'b'], '2.1': ['c'], 'v2.1.0': ['c'], 'V2.01.0.0': ['c'], '2': ['c', 'd'], '4.1': [], '10.2': [], '7.3': ['e'],
      '5.0.0-rc': ['e'], '5.0.0-rc.1': [], '10.2.1.5': ['b'], '10.2.1.': ['b', 'e'],
      OrderActor: ['a'], orderactor: ['a'], OrderAct: ['a', 'b'], 'OrderActor 1.4': ['a'], 'Mail 3.0': [], 'Spam 3.0': ['c'],
      shop: ['a'], work: ['b'], 'post 2.1': ['c'], '(': [],
    });
  },

  async 'a version belongs to the type beside it, and not to a build id or a label'({ start, open }) {
    const tracker = await start();
    await tracker.register('wanted', { OrderActor: '2.1.0', Cart: '1.4.0' });
    await tracker.register('hotfix', { OrderActor: '2.1.0+abc' });
    await tracker.register('swapped', { OrderActor: '1.4.0', Cart: '2.1.0' }, { zoneId: 'eu' });
    await tracker.register('built', { OrderActor: '2.0.0', Queue: '3.0.0' }, { service: 'shop', buildId: '2.1.0', zoneId: 'eu-north' });
    await tracker.register('labeled', { OrderActor: '2.0.0' }, { labels: { release: '2.1.0', '2.1.0': '', OrderActor: '2.1.0' } });
    await tracker.register('early', { OrderActor: '2.1.0-rc.1' });
    await tracker.register('wrapped', { web: '0' }, { service: 'web', buildId: '2.1.0', address: '10.2.1.5' });
    const page = await open(tracker, '#silos');
    await searchAll(page, page.locator('.matrix tbody th'), {
      'OrderActor 2.1.0': ['wanted', 'hotfix'], 'OrderActor=2.1.0': ['wanted', 'hotfix'], '2.1.0 OrderActor': ['wanted', 'hotfix'],
      'orderactor=v2.1': ['wanted', 'hotfix', 'early'], 'OrderActor=2.1.0-rc.1': ['early'], 'OrderActor=2': ['wanted', 'hotfix', 'early', 'built', 'labeled'],
      'OrderActor 2.1.0 Cart 1.4': ['wanted'], '2.1.0 OrderActor 1.4 Cart': ['wanted'], '2.1 OrderActor Cart=1.4 OrderActor=2': ['wanted'],
      'OrderActor=1.4.0 Cart=2.1.0': ['swapped'], 'OrderActor ue 2.1.0': [], 'OrderActor=9.0.0': [],
      'release=2.1.0': ['labeled'], 'shop 2.1.0': ['built'], 'web 2.1.0': ['wrapped'], 'web 10.2.1.5': ['wrapped'],
    });

    await page.getByRole('searchbox').fill('OrderActor=2.1.0');
    await press(page, 'May I stop these?');
    await see(page, /qvtctl silo can-stop (wanted hotfix|hotfix wanted) --endpoint/);
  },

  async 'a whole id, zone, label, build or state finds no longer one'({ start, open }) {
    const tracker = await start();
    const order = { Order: '1.0.0' };
    await tracker.register('orders-1', order, { zoneId: 'eu-west', labels: { gpu: 'a10', spot: '' }, buildId: 'abc' });
    await tracker.register('orders-10', order, { zoneId: 'eu-west-2', labels: { gpu: 'a100', region: 'eu-west', spotty: 'yes' }, buildId: 'abcd' });
    await tracker.register('eu-west-old', order, { zoneId: '1', labels: { peer: 'orders-1', mode: 'cordoned-soon' } });
    tracker.run('qvtctl silo cordon orders-1 && qvtctl find Order --caller shop && qvtctl find Order --version 1.0.0 --caller shop-2');
    const page = await open(tracker, '#silos');
    await searchAll(page, page.locator('.matrix tbody th'), {
      'orders-1': ['orders-1'], 'ORDERS-10': ['orders-10'], 'eu-west': ['orders-1'], 'eu-west-2': ['orders-10'], 'gpu=a10': ['orders-1'],
      spot: ['orders-1'], abc: ['orders-1'], cordoned: ['orders-1'], 'Order 1': ['eu-west-old'], 'Order=1': ['orders-1', 'orders-10', 'eu-west-old'],
      'orders-': ['orders-1', 'orders-10', 'eu-west-old'], 'gpu=a1': ['orders-1', 'orders-10'], gpu: ['orders-1', 'orders-10'],
    });

    await follow(page, 'Callers');
    await searchAll(page, page.locator('td:nth-child(2)'), { 'shop-2': ['1.0.0'], 'Order=1.0.0': ['1.0.0'] });
  },

  async 'the searches for services, types, callers and audit entries follow the same rule'({ start, open }) {
    const tracker = await start();
    await fillLookalikes(tracker);
    const page = await open(tracker, '#services');
    await see(page, 'workshop');
    await searchAll(page, page.locator('.services h3'),
      { '1.4.1': ['shop'], '2.1': ['post'], 'v2.1.0': ['post'], OrderActor: ['shop'], shop: ['shop'], sho: ['shop', 'workshop'], def: ['workshop'] });

    for (const [view, title] of [['types', 'Actor types'], ['callers', 'Who calls which version']]) {
      await page.goto(`${tracker.url}#${view}`);
      await see(page.locator('h1'), title);
      await searchAll(page, page.locator('td:first-child'), {
        '1.4.1': ['OrderActor'], '2.1': ['Mail'], 'v2.1.0': ['Mail'], OrderActor: ['OrderActor'], Order: ['BackOrderActor', 'OrderActor'],
        post: ['Mail', 'Spam'],
      });
    }

    const audited = await start();
    for (const [type, version] of [['OrderActor', '1.4.1'], ['BackOrderActor', '1.4.12']]) {
      await audited.register(type.toLowerCase().slice(0, 4), { [type]: '1.0.0' });
      audited.run(`qvtctl rollout start ${type} ${version}`);
    }
    audited.run('qvtctl silo cordon orde --why "it needs 2.1.0." && qvtctl silo cordon back --why "10.2.1.5 needs 2.10.0"');
    const log = await open(audited, '#audit');
    await see(log, 'it needs');
    await searchAll(log, log.locator('td:nth-child(4)'),
      { '1.4.1': ['OrderActor 1.4.1'], 'v1.4.12': ['BackOrderActor 1.4.12'], OrderActor: ['OrderActor 1.4.1'], '2.1': ['orde'], need: ['back', 'orde'] });
  },

  async 'the link of a build opens its living silos, also if two builds have one id'({ start, open }) {
    const tracker = await start();
    const latest = { service: 'shop', buildId: 'latest' };
    await tracker.register('one', { Order: '1.4.1' }, latest);
    await addDead(tracker, 'shop', { Order: '1.4.1' }, latest);
    for (const id of ['two-a', 'two-b']) await tracker.register(id, { Order: '1.4.12' }, latest);
    const page = await open(tracker);
    await opens(page, link(page, '(1.4.1) on 1 silo'), ['one']);
    await opens(page, link(page, '(1.4.12) on 2 silos'), ['two-a', 'two-b']);

    await follow(page.locator('.services'), /^shop$/);
    await opens(page, link(card(page, 'Builds'), '2 silos'), ['two-a', 'two-b']);
    await follow(card(page, 'Builds'), '1 silo');
    await press(page, 'May I stop these?');
    await see(page, 'qvtctl silo can-stop one --endpoint');
    await see(page, 'The list has only living silos of the build latest');
    await inspect(page, 'silos-filtered');
    await press(page, 'Remove this filter');
    await silosAre(page, ['one', 'two-a', 'two-b', 'shop-dead-true']);
  },

  async 'the links of guessed builds and of versions open the silos that they count'({ start, open }) {
    const tracker = await start();
    const both = (order, back) => ({ OrderActor: order, BackOrderActor: back });
    await tracker.register('shop-1', both('1.4.1', '1.0.0'), { buildId: 'x' });
    await tracker.register('shop-2', both('1.4.1+hotfix', '1.0.0'), { buildId: 'x' });
    await tracker.register('shop-3', both('1.4.1', '1.0.0'), { buildId: 'y' });
    await tracker.register('shop-4', both('1.4.12', '1.4.1'));
    await tracker.register('shop-5', both('1.4.1-rc.1', '1.0.0'));
    await tracker.register('shop-6', both('1.4', '1.0.0'));
    await addDead(tracker, 'shop', both('1.4.1', '1.0.0'), { buildId: 'x' });
    const page = await open(tracker, '#callers');
    await opens(page, link(row(page, /^OrderActor 1\.4\.1 /), '3 of 3'), ['shop-1', 'shop-2', 'shop-3']);
    await opens(page, link(row(page, /^OrderActor 1\.4 /), '1 of 1'), ['shop-6']);

    await follow(page, 'Services');
    const builds = page.locator('.services a.key');
    await builds.first().waitFor();
    const opened = [];
    for (let index = 0; index < 6; index++) {
      await builds.nth(index).click();
      await see(page.getByRole('status'), /^1 of 8 silos/);
      opened.push(await page.locator('.matrix tbody th').textContent());
      await page.goBack();
    }
    assert.deepEqual(opened.sort(), ['shop-1', 'shop-2', 'shop-3', 'shop-4', 'shop-5', 'shop-6']);
  },

  async 'the links of states, zones and stopped silos open the silos that they count'({ start, open }) {
    const tracker = await start();
    const shop = { service: 'shop', buildId: 'a', zoneId: 'west' };
    for (const id of ['held', 'held-and-ill', 'well']) await tracker.register(id, { Order: '1.0.0' }, shop);
    await tracker.register('far', { Order: '1.0.0' }, { ...shop, zoneId: 'west-2' });
    await addDead(tracker, 'shop', { Order: '1.0.0' }, shop);
    await addDead(tracker, 'post', { Mail: '1.0.0' }, { service: 'post', buildId: 'a' });
    await tracker.register('1', { shop: '1.0.0' }); // the console names its group after the type
    tracker.run('qvtctl silo cordon held held-and-ill far 1');
    await tracker.heartbeat('held-and-ill', { health: { cpuPercent: 99, memoryPercent: 95, latencyMs: 800 } });
    const page = await open(tracker);
    const west = card(page, 'Silos by zone').getByRole('listitem').filter({ has: page.getByRole('link', { name: 'west', exact: true }) });
    await opens(page, link(west, '1 unhealthy'), ['held-and-ill']);
    await opens(page, link(west, '1 cordoned'), ['held']);
    await opens(page, link(west, '1 dead'), ['shop-dead-true']);
    await opens(page, link(west, '1 active'), ['well']);
    await opens(page, link(page.locator('.services'), '3 cordoned'), ['held', 'held-and-ill', 'far']);
    await opens(page, link(page.locator('.services'), '1 cordoned'), ['1']);

    await follow(page, /^Silos$/);
    await opens(page, link(page, '2 stopped in order'), ['shop-dead-false', 'post-dead-false']);
    await page.getByLabel('service', { exact: true }).selectOption('post');
    await opens(page, link(page, '1 stopped in order'), ['post-dead-false']);
  },

  async 'the link below many tiles opens the living silos of that side'({ start, open }) {
    const tracker = await start();
    const [older, newer] = [numbered('old', 25), numbered('new', 26)];
    for (const more of [{ cluster: 'types' }, { cluster: 'builds', service: 'shop', buildId: 'latest' }]) {
      for (const id of older) await tracker.register(id, { Order: '1.4.1' }, more);
      await tracker.register('gone', { Order: '1.4.1' }, more);
      await tracker.call('DELETE', `clusters/${more.cluster}/silos/gone`);
      for (const id of newer) await tracker.register(id, { Order: '1.4.12' }, more);
      await tracker.register('other', { BackOrder: '1.4.1' }, { cluster: more.cluster });
    }
    tracker.run('qvtctl rollout start Order 1.4.12 --from 1.4.1 --step-time 1h --cluster types');

    for (const view of ['types#type?name=Order', 'types#rollout?number=1', 'builds#rollout?number=1', 'builds#service?name=shop']) {
      const page = await open(tracker, `?cluster=${view}`, { viewport: { width: 1360, height: 1400 } });
      await opens(page, link(page, 'List the 25 living silos'), older);
      await opens(page, link(page, 'List the 26 living silos'), newer);
    }
  },
});
