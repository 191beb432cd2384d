// Searches and links select exactly.
import { scenes, see, silosAre, textsAre } from './browser.js';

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
});
