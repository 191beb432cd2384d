// The console names the harm of a change before the operator confirms it.
import assert from 'node:assert/strict';
import { act, card, inspect, press, scenes, see, seeNo } from './browser.js';

const CHECK = '**/change-check';
const CALLER = '<b>till</b>';

const schedulingOf = async (tracker, id) => (await tracker.call('GET', `silos/${id}`)).silo.scheduling;

/** Opens the page of the silo `a`, which has a caller. */
async function openSilo({ start, open }) {
  const tracker = await start();
  await tracker.register('a', { Order: '1.0.0' });
  await tracker.call('GET', `actor-types/Order/compatible-silos?caller=${encodeURIComponent(CALLER)}`);
  const page = await open(tracker, '#silo?id=a');
  return { tracker, page, dialog: page.getByRole('dialog') };
}

scenes({
  async 'a quick click does not get past the check'(stage) {
    const { tracker, page, dialog } = await openSilo(stage);
    await page.route(CHECK, async route => {
      await dialog.locator('.primary').dispatchEvent('click');
      await route.continue();
    }, { times: 1 });

    await press(page, 'Cordon a');
    await see(dialog.getByRole('alert'), CALLER);
    await inspect(page, 'cordon-harm');
    assert.equal(await schedulingOf(tracker, 'a'), 'SCHEDULING_SCHEDULABLE');

    await press(dialog, 'Cordon');
    await see(page, 'Done: Cordon a');
    assert.equal(await schedulingOf(tracker, 'a'), 'SCHEDULING_CORDONED');
  },

  async 'a harm or a drain that begins while the dialog is open is named'(stage) {
    const { tracker, page, dialog } = await openSilo(stage);
    await tracker.register('b', { Order: '1.0.0' });
    await press(page, 'Stage a');
    await dialog.waitFor();
    await seeNo(dialog, 'Checking');
    assert.equal(await dialog.getByRole('alert').count(), 0);

    tracker.run('qvtctl silo unregister b');
    await press(dialog, 'Stage');
    await see(dialog.getByRole('alert'), CALLER);
    assert.equal(await schedulingOf(tracker, 'a'), 'SCHEDULING_SCHEDULABLE');

    tracker.run('qvtctl silo drain a');
    await see(dialog, 'This cancels the drain');
  },

  async 'a check that is refused stops no change'(stage) {
    const { page } = await openSilo(stage);
    stage.allow(/status of 403/);
    await page.route(CHECK, route => route.fulfill({ status: 403 }));
    await act(page, 'Cordon a');
  },

  async 'the operator must see that a check has got no answer'(stage) {
    const { tracker, page, dialog } = await openSilo(stage);
    stage.allow(/status of 503/);
    await page.route(CHECK, route => route.fulfill({ status: 503 }));
    await page.route(CHECK, async route => {
      await dialog.locator('.primary').dispatchEvent('click');
      await route.fallback();
    }, { times: 1 });

    await press(page, 'Cordon a');
    await see(dialog.getByRole('alert'), 'has not answered the check');
    assert.equal(await schedulingOf(tracker, 'a'), 'SCHEDULING_SCHEDULABLE');

    await press(dialog, 'Cordon');
    await see(page, 'Done: Cordon a');
  },

  async 'the labels that callers ask for are shown as text'({ start, open }) {
    const tracker = await start();
    await tracker.register('a', { Order: '1.0.0' }, { labels: { gpu: '', tier: '<b>gold</b>' } });
    await tracker.register('b', { Order: '1.0.0' });
    tracker.run("qvtctl find Order --version 1.0.0 --caller trainer --label 'tier=<b>gold</b>' --label gpu");
    await tracker.call('GET', 'actor-types/Order/compatible-silos?version=1.0.0&caller=painter&labels=screen');

    const callers = await open(tracker, '#callers');
    await see(callers, 'trainer with gpu,tier=<b>gold</b> (1)');
    await see(callers, 'painter with screen (1, no matching labels)');

    const type = await open(tracker, '#type?name=Order');
    await see(type, 'painter asks for 1.0.0 with screen. No silo with a compatible version has all labels');
    await seeNo(type, "The policy's mode");
    await see(card(type, 'Callers in the last 10 minutes'), '1.0.0 with gpu,tier=<b>gold</b>');
    await inspect(type, 'type-labels');

    const silo = await open(tracker, '#silo?id=a');
    await press(silo, 'Drain a');
    await see(silo.getByRole('dialog'), 'Order 1.0.0 with gpu,tier=<b>gold</b>');
  },

  async 'an empty find names the living versions'({ start, open }) {
    const tracker = await start();
    for (const major of [1, 2, 3]) await tracker.register(`s${major}`, { Order: `${major}.0.0` });
    tracker.run('qvtctl silo unregister s1 && qvtctl silo cordon s3 && qvtctl find Order --version 1.0.0 --caller till');

    for (const view of ['#actor?type=Order&id=x&version=1.0.0', '#type?name=Order']) {
      const page = await open(tracker, view);
      await see(page, 'All silos with a compatible version are dead.');
      await see(page, 'Silos offer 3.0.0 (no eligible silo), 2.0.0.');
    }
  },
});
