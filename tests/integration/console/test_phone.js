// On a phone, all that a page shows is in sight, also with long names.
import assert from 'node:assert/strict';
import { card, inspect, inspectAtWidth, inspectOnPhone, PHONE, press, scenes, see } from './browser.js';
import { startRedis, until } from './tracker.js';

const SERVICE = 'customer-order-fulfilment-and-invoicing-backend';
const TYPE = 'Company.Commerce.Fulfilment.Grains.CustomerOrderFulfilmentGrain';
const [OLD, NEW] = ['0123456789abcdef', 'fedcba9876543210'].map(digits => `${digits.repeat(4)}.shop.payments.${'x'.repeat(30)}`);
const ZONE = 'australiasoutheast-availability-zone-3';
const CALLER = 'storefront_checkout_and_payment_gateway_production_7d9f8b6c5d_x2x4q';
const TICKET = `https://tickets.example/browse/${'ORDERS'.repeat(12)}?focusedCommentId=1234567890`;
const JUDGED_BY_AXE = /^(service\?|silos|audit)/; // axe is slow, and the other views have the same parts
const siloOf = build => `${SERVICE.replaceAll('-', '_')}_${build.slice(0, 10)}_x2x4q`;

async function fill(tracker) {
  tracker.run(`qvtctl policy set ${SERVICE} --steps 25%:1h:approval,100%:1h --tolerate-endpoint 'GET /${'reports/'.repeat(10)}' --why '${TICKET}'`);
  for (const [buildId, version] of [[OLD, '2024.11.30-release.candidate.1'], [NEW, '2024.12.1']]) {
    await tracker.register(siloOf(buildId), { [TYPE]: version, Cart: '1.4.2' },
      { service: SERVICE, buildId, zoneId: ZONE, address: `${siloOf(buildId).replaceAll('_', '')}.invalid`, labels: { ticket: TICKET } });
    await tracker.heartbeat(siloOf(buildId), { health: { cpuPercent: 35 }, activity: { actors: 12000 } });
    await until(async () => (await tracker.call('GET', 'services')).services.length > 0); // on Redis, a new tracker waits some seconds
  }
  for (const version of ['2024.12.1', '1.0.0']) await tracker.call('GET', `actor-types/${TYPE}/compatible-silos?version=${version}&caller=${CALLER}`);
  await tracker.register('leaving', { Mail: '1.0.0' });
  tracker.run(`qvtctl rollout pause ${SERVICE} --who ${CALLER} --why '${TICKET}' && qvtctl silo drain leaving --why '${TICKET}'`);
}

scenes({
  async 'no view has a button, a name or a state out of sight'({ start, open }) {
    const redis = await startRedis();
    try {
      const tracker = await start({ store: redis.url });
      await fill(tracker);
      const page = await open(tracker);
      const needed = {
        overview: [tracker.grpc, 's ago'],
        services: [NEW],
        [`service?name=${SERVICE}`]: ['Reject', 'Skip steps'],
        silos: [siloOf(NEW), ZONE, '2024.11.30-release.candidate.1', '1.4.2'],
        [`silo?id=${siloOf(OLD)}`]: [TICKET, ZONE],
        types: [TYPE],
        [`type?name=${TYPE}`]: [CALLER],
        rollouts: ['Resume'],
        'rollout?number=1': [TICKET],
        drains: ['Cancel drain'],
        callers: [CALLER],
        [`actor?type=${TYPE}&id=${CALLER}`]: [siloOf(NEW)],
        audit: [TICKET, 'paused', CALLER],
      };
      for (const [view, texts] of Object.entries(needed)) {
        const name = `long-${view.split('?')[0]}`;
        await page.goto(`${tracker.url}#${view}`);
        await page.setViewportSize(PHONE);
        for (const text of texts) await page.locator('main').getByText(text).filter({ visible: true }).first().waitFor();
        if (JUDGED_BY_AXE.test(view)) await inspect(page, name);
        await inspectOnPhone(page, name);
        for (const width of [600, 800, 1024]) await inspectAtWidth(page, name, width);
      }

      await page.goto(`${tracker.url}#service?name=${SERVICE}`);
      await press(card(page, 'Builds'), `Reject: ${SERVICE} ${NEW}`);
      await see(page.getByRole('dialog'), 'would belong');
      await inspectOnPhone(page, 'long-reject');
    } finally {
      redis.child.kill('SIGKILL');
    }
  },

  async 'the list of silos has a part of many silos, and the versions that the search names'({ start, open }) {
    const tracker = await start();
    const versions = Object.fromEntries(Array.from({ length: 6 }, (_, n) => [`Type${n}`, `1.${n}.0`]));
    await Promise.all(Array.from({ length: 101 }, (_, n) => tracker.register(`silo-${n}`, versions)));
    const page = await open(tracker, '#silos', { viewport: PHONE });
    await see(page, '100 of 101');
    const first = page.locator('tbody tr').first();
    await see(first, 'And 2 more types');

    await page.getByRole('searchbox').fill('Type5');
    await see(first, '1.5.0');
    await press(page, 'Show more');
    await see(page, 'silo-100');
    assert.equal(await first.locator('.version').count(), 1);
  },
});
