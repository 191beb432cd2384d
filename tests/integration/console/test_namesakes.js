// Two builds of a service have the same id. The console shows and sends the name that tells them apart.
import assert from 'node:assert/strict';
import { act, card, follow, inspect, PHONE, press, scenes, see, silosAre, WINDOW } from './browser.js';
import { shell } from './tracker.js';

const row = (scope, name) => scope.getByRole('row', { name });
const why = dialog => dialog.getByLabel('Why').fill('wrong prices');

const deploy = (tracker, id, version, more) => tracker.register(id, { Order: version }, { service: 'shop', buildId: 'latest', ...more });
const buildsOf = async tracker => (await tracker.call('GET', 'services')).services[0].builds;
const buildOf = async (tracker, version) => (await buildsOf(tracker)).find(build => build.version === version);
const setSteps = (tracker, steps) => tracker.call('POST', 'policies', { policies: [{ service: 'shop', rollout: { steps } }] });

/** Completes the rollout of a new build. */
async function release(tracker, id, version, more) {
  await setSteps(tracker, [{ basisPoints: 10000, time: '3600s' }]);
  await deploy(tracker, id, version, more);
  tracker.run('qvtctl rollout advance shop');
}

/** Collects the action and the build's name of each request that controls a rollout. */
function watchRequests(page) {
  const sent = new Set();
  page.on('request', request => {
    if (request.method() !== 'POST' || !request.url().endsWith('/rollout')) return;
    const { action, version } = request.postDataJSON();
    sent.add(`${action.replace('ROLLOUT_ACTION_', '')} ${version}`);
  });
  return sent;
}

scenes({
  async 'an operator rejects one of two builds with one name, and the other stays current'({ start, open }) {
    const tracker = await start();
    await deploy(tracker, 'old', '1.0.0');
    await release(tracker, 'new', '2.0.0');
    const [{ name: older }, { name: newer }] = [await buildOf(tracker, '1.0.0'), await buildOf(tracker, '2.0.0')];
    assert.match(`${older} ${newer}`, /^latest@\w{6} latest@\w{6}$/);
    const page = await open(tracker, '#service?name=shop');
    await see(card(page, 'Past releases'), `${older} (1.0.0) to ${newer} (2.0.0)`);
    await page.setViewportSize(PHONE);
    const chip = card(page, 'Builds').getByText(older);
    assert.ok(await chip.evaluate(element => element.scrollWidth <= element.clientWidth), 'the digits are cut off');
    await inspect(page, 'namesakes');
    await page.setViewportSize(WINDOW.viewport);

    assert.match(await act(page, `Reject: shop ${older}`, why), new RegExp(`^qvtctl rollout reject shop ${older} `));
    await row(card(page, 'Builds'), `${older} (1.0.0) rejected`).waitFor();
    await row(card(page, 'Builds'), `${newer} (2.0.0) current`).waitFor();
    assert.deepEqual((await buildsOf(tracker)).map(({ name, standing, slots = 0 }) => [name, standing, slots]),
      [[newer, 'STANDING_PROVEN', 1024], [older, 'STANDING_REJECTED', 0]]);

    await tracker.call('DELETE', 'silos/old?crashed=true');
    await follow(page, /^Silos$/);
    await see(row(page, 'dead'), older);
    await page.getByRole('searchbox').fill(newer);
    await silosAre(page, ['new']);
  },

  async 'approve, advance and rollback send the name that the operator saw'({ start, open }) {
    const tracker = await start();
    await setSteps(tracker, [{ basisPoints: 1000, approval: true }, { basisPoints: 10000, time: '3600s' }]);
    for (const major of [1, 2, 3]) await deploy(tracker, `silo-${major}`, `${major}.0.0`); // the third replaces the rollout of the second
    const { name } = await buildOf(tracker, '3.0.0');
    const page = await open(tracker, '#service?name=shop');
    const sent = watchRequests(page);

    const commands = [await act(page, `Approve shop ${name}`)];
    await see(page.locator('[aria-current=step]'), '100%');
    commands.push(await act(page, `Advance shop ${name}`, dialog => row(dialog, name).waitFor()));
    await row(card(page, 'Builds'), `${name} (3.0.0) current`).waitFor();
    commands.push(await act(page, `Roll back shop ${name}`, dialog => row(dialog, name).waitFor()));

    assert.deepEqual([...sent], ['APPROVE', 'PREVIEW_ADVANCE', 'ADVANCE', 'PREVIEW_ROLLBACK', 'ROLL_BACK'].map(action => `${action} ${name}`));
    assert.deepEqual(commands.map(command => /--version (\S+)/.exec(command)[1]), [name, name, name]);
    assert.equal((await buildOf(tracker, '3.0.0')).standing, 'STANDING_REJECTED');
  },

  async 'a completed rollout gets the longer name when a namesake comes later'({ start, open }) {
    const tracker = await start();
    await deploy(tracker, 'old', '1.0.0', { buildId: 'first' });
    await release(tracker, 'new', '2.0.0');
    await deploy(tracker, 'later', '3.0.0', { scheduling: 'SCHEDULING_CORDONED' });
    const page = await open(tracker, '#service?name=shop');
    const names = [];
    for (const version of ['2.0.0', '3.0.0']) names.push(await row(card(page, 'Builds'), `(${version})`).locator('.version').textContent());
    assert.match(names.join(' '), /^latest@\w{6} latest@\w{6}$/);

    await act(page, `Roll back shop ${names[0]}`, dialog => row(dialog, 'first').waitFor());
    await row(card(page, 'Builds'), 'first (1.0.0) current').waitFor();
  },

  async 'if a name becomes ambiguous while the dialog is open, the refusal has a command that runs as shown'({ start, open, allow }) {
    allow(/status of 400/);
    const tracker = await start();
    await deploy(tracker, 'old', '1.0.0', { buildId: 'first' });
    await deploy(tracker, 'new', '2.0.0');
    const page = await open(tracker, '#service?name=shop');
    await press(page, 'Reject: shop latest');
    const dialog = page.getByRole('dialog');
    await why(dialog);
    await deploy(tracker, 'newer', '3.0.0');

    await press(dialog, 'Reject');
    const [, command, name] = /`(qvtctl rollout reject shop (\S+) .*)`/.exec(await dialog.getByRole('alert').textContent());
    const rejected = async () => (await buildsOf(tracker)).filter(build => build.standing === 'STANDING_REJECTED').map(build => build.name);
    assert.deepEqual(await rejected(), []);
    shell(command);
    assert.deepEqual(await rejected(), [name]);
  },
});
