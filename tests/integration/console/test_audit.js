// The audit view shows what each change did and who made it, and "Policy in force" agrees with qvtctl.
import assert from 'node:assert/strict';
import { randomBytes } from 'node:crypto';
import { writeFileSync } from 'node:fs';
import { card, follow, inspect, press, scenes, see, textsAre } from './browser.js';
import { shell, temporaryFolder, until } from './tracker.js';

/** The rows of the audit view, the oldest first, as `who | what | of | change; change`. What depends on the clock is left out. */
async function rowsOf(page) {
  await page.locator('tbody tr').first().waitFor();
  const rows = await page.locator('tbody tr').evaluateAll(all => all.map(({ cells: [, who, what, of, change] }) => [
    who.textContent, what.textContent, of.textContent, [...change.querySelectorAll('div')].map(line => line.textContent).join('; ')].join(' | ')));
  return rows.reverse().map(row => row.replace(/ until \d.*? UTC/g, '').replace('phase: unreachable', 'phase: draining'));
}

/** Runs each command as `ann`, and compares the rows that they add. A step is a command of qvtctl, followed by its rows. */
async function check(open, tracker, steps) {
  const { entries: earlier } = await tracker.call('GET', 'audit');
  for (const [command] of steps) tracker.run(`qvtctl ${command} --who ann`);
  const page = await open(tracker, '#audit');
  assert.deepEqual((await rowsOf(page)).slice(earlier.length), steps.flatMap(([, ...rows]) => rows));
  return page;
}

const deploy = (tracker, buildId) => tracker.register(`silo-${buildId}`, { Order: '1.0.0' }, { service: 'shop', buildId });

/** A tracker with credentials. Its commands and calls are those of `ops`. */
async function startWithCredential(start) {
  const [, token, line] = /^token +(.*)\nline +(.*)/.exec(shell('qvtctl token new --name ops --role admin --cluster default'));
  const file = `${temporaryFolder()}/credentials`;
  writeFileSync(file, `${line}\n`);
  const tracker = await start({ 'auth-file': file });
  return Object.assign(tracker, { token, run: command => shell(command, { QVT_ENDPOINTS: tracker.grpc, QVT_TOKEN: token }) });
}

const signedIn = open => async (tracker, view) => {
  const page = await open(tracker, view);
  await page.getByLabel('Token').fill(tracker.token);
  await press(page, 'Sign in');
  return page;
};

scenes({
  async 'an operator who rolls back without a reason does not get the finding of the guard as one'({ start, open }) {
    const tracker = await start();
    await tracker.fillShop();
    await tracker.freezeRollout();
    tracker.run('qvtctl rollout rollback OrderActor --who ann');
    const timeline = tracker.run('qvtctl rollout status 1');
    assert.match(timeline, /qvtd +ROLLOUT_FROZEN .*OrderActor FAILS_MORE/);
    assert.match(timeline, /ann +ROLLOUT_ROLLED_BACK .* -$/m);

    const page = await open(tracker, '#rollout?number=1');
    await see(page.locator('.timeline'), /^rollout rolled back · by ann$/);
  },

  async 'a row of a policy lists the changed keys with exact values'({ start, open }) {
    const tracker = await start();
    const folder = temporaryFolder();
    writeFileSync(`${folder}/policies.yaml`, 'policies:\n  - actorType: D\n    minReady: 3\n');
    tracker.run(`qvtctl policy set D --min-ready 5 && qvtctl snapshot save ${folder}/saved`);
    const page = await check(open, tracker, [
      ['policy update C --mode backward', 'ann | policy set | C | mode: not set → backward'],
      ['policy update C --remove mode', 'ann | policy set | C | mode: backward → not set'],
      ['policy update C --steps 0.01%:2m,100%:90m', 'ann | policy set | C | steps: not set → 0.01% for 2 min, 100% for 90 min'],
      ['policy update C --steps 0.01%:2m20s,100%:49h1.5s',
        'ann | policy set | C | steps: 0.01% for 2 min, 100% for 90 min → 0.01% for 2 min 20 s, 100% for 2 d 1 h 1.5 s'],
      ['policy update C --keep-current=false --tolerate-latency 50ms --max-load 2.0625',
        'ann | policy set | C | keep current: not set → false; max load: not set → 2.0625; tolerate latency: not set → 0.05 s'],
      ['policy update C --remove steps --remove keepCurrent --remove maxLoad --tolerate-latency 51ms',
        'ann | policy set | C | tolerate latency: 0.05 s → 0.051 s; keep current: false → not set; '
        + 'steps: 0.01% for 2 min 20 s, 100% for 2 d 1 h 1.5 s → not set; max load: 2.0625 → not set'],
      ['policy delete C', 'ann | policy deleted | C | tolerate latency: 0.051 s → not set'],
      ['policy set', 'ann | policy set | the cluster | created without keys'],
      [`apply --prune --yes -f ${folder}/policies.yaml`, 'ann | policies applied | D | min ready: 5 → 3',
        'ann | policies applied | the cluster | deleted; it had no keys'],
      [`snapshot restore ${folder}/saved --force`, 'ann | snapshot restored | D | min ready: 3 → 5'],
      ['floor set D 3', 'ann | state floor set | D | state floor: 0 → 3'],
      ['floor set D 0', 'ann | state floor set | D | state floor: 3 → 0'],
    ]);
    await inspect(page, 'audit-policies');
  },

  async 'a row of a silo lists its changed labels and fields, and names the credential'({ start, open, allow }) {
    allow(/status of 401/);
    const tracker = await startWithCredential(start);
    for (const id of ['a', 'b']) await tracker.register(id, { Order: '1.0.0' }, { labels: { kept: '1' } });
    const page = await check(signedIn(open), tracker, [
      ["silo update a --label 'rack=<b>A_B</b>' --label spot=", 'ops | silo updated | a | label rack: not set → "<b>A_B</b>"; label spot: not set → ""'],
      ['silo update a --remove-label spot --port 9', 'ops | silo updated | a | port: 11001 → 9; label spot: "" → not set'],
      ['silo cordon a', 'ops | silo updated | a | scheduling: schedulable → cordoned'],
      ['silo register b --address 127.0.0.1:11002 --type Order=1.0.1 --ttl 140s --label kept=1',
        'ops | silo registered | b | lease: 10 min → 2 min 20 s; version of Order: 1.0.0 → 1.0.1'],
      ['silo drain b', 'ops | silo updated | b | scheduling: schedulable → draining'],
      ['silo drain b --end-pins', 'ops | drain changed | b | pins: not set → ended'],
      ['drain cancel b', 'ops | drain cancelled | b | phase: draining → cancelled'],
      ['silo unregister a --yes', 'ops | silo left | a | status: active → dead'],
      ['silo uncordon a', 'ops | silo updated | a | scheduling: cordoned → schedulable'],
    ]);

    await page.route('**/audit*', async route => {
      const json = await (await route.fetch()).json();
      for (const { before, after } of json.entries.slice(0, 1)) before.silo.labels = after.silo.labels = {}; // as 0.10.0 stored it
      await route.fulfill({ json });
    });
    await page.reload();
    await see(page, 'the entry does not say which field changed');
    await page.unrouteAll({ behavior: 'wait' });
  },

  async 'a row of a move names the slot and the silos'({ start, open }) {
    const tracker = await start({ 'home-lease': '10m' });
    const join = id => tracker.register(id, { Cart: { version: '1.0.0', homed: 'HOMED_STOP' } },
      { instanceId: randomBytes(16).toString('base64'), peerPort: 2, peerCertificate: 'pem' });
    tracker.run('qvtctl cluster create default');
    await join('a');
    await until(async () => (await tracker.call('GET', 'actor-types/Cart/homes')).silos[0]?.slots === 1024);
    await join('b');
    tracker.run('qvtctl actor move Cart --slot 1023 --to b && qvtctl actor move Cart --slot 1023 --cancel');

    const rows = await rowsOf(await open(tracker, '#audit'));
    assert.match(rows[0], /hold ended \| the cluster \| slots may get holders: no → yes$/);
    assert.match(rows[2], /move ordered \| Cart \| slot 1023: on a, moving to b, pinned → on a, moving to b, move cancelled$/);
  },

  async 'a row of a rollout says what the action changed'({ start, open }) {
    const tracker = await start();
    tracker.run('qvtctl policy set shop --steps 10%:1h:approval,50%:1h,100%:1h --on-bad-version freeze');
    for (const build of ['old', 'new']) await deploy(tracker, build);
    const of = 'shop, old to new';
    await check(open, tracker, [
      ['rollout approve shop', `ann | rollout approved | ${of} | step: 1 of 3 → 1 of 3, approved`],
      ['rollout advance shop', `ann | rollout stepped | ${of} | step: 1 of 3, approved → 2 of 3; share: 10% → 50%`],
      ['rollout pause shop', `ann | rollout paused | ${of} | state: running → paused`],
      ['rollout skip shop new --why urgent', `ann | skip ordered | ${of} | skips its steps: no → yes`],
      ['rollout skip shop new --withdraw', `ann | skip withdrawn | ${of} | skips its steps: yes → no`],
      ['rollout resume shop', `ann | rollout resumed | ${of} | state: paused → running`],
      ['rollout freeze shop --why slow', `ann | rollout frozen | ${of} | state: running → frozen; reason: not set → "slow"`],
      ['rollout rollback shop', `ann | rollout rolled back | ${of} | state: frozen → rolled back; share: 50% → 0%; all actors leave at once: no → yes`],
      ['rollout skip shop fix --why urgent', 'ann | skip ordered | shop | skip: not set → for fix, because "urgent"'],
      ['rollout skip shop fix --withdraw', 'ann | skip withdrawn | shop | skip: for fix, because "urgent" → not set'],
    ]);
    assert.doesNotMatch(await (await open(tracker, '#audit')).getByRole('row', { name: 'rollout rolled back' }).textContent(), /slow/);
    assert.match(tracker.run('qvtctl audit'), /SKIP_WITHDRAWN .* shop fix\n$/);
  },

  async 'a rejection names its build and its author'({ start, open }) {
    const tracker = await start();
    tracker.run('qvtctl policy set shop --steps 100%:1h');
    await deploy(tracker, 'first');
    for (const build of ['second', 'third', 'fourth']) {
      await deploy(tracker, build);
      tracker.run('qvtctl rollout advance shop');
    }
    for (const build of ['untried', 'target']) await deploy(tracker, build);
    tracker.run('qvtctl silo unregister silo-second --yes');

    const reject = build => `rollout reject shop ${build} --why bug --yes`;
    const page = await check(open, tracker, [
      [`${reject('first')} --gradually`, 'ann | build rejected | shop first | build first: proven → rejected, but may keep an overflow',
        'ann | rollout paused | shop, fourth to target | state: running → paused'],
      [reject('first'), 'ann | build rejected | shop first | build first: rejected, but may keep an overflow → rejected'],
      [reject('second'), 'ann | build rejected | shop second | build second: proven → rejected'],
      [reject('untried'), 'ann | build rejected | shop untried | build untried: untried → rejected'],
      [reject('target'), 'ann | build rejected | shop target | build target: untried → rejected; open rollout: 5 → not set',
        'ann | rollout rolled back | shop, fourth to target | '
        + 'state: paused → rolled back; share: 100% → 0%; reason: not set → "bug"; all actors leave at once: no → yes'],
      [reject('fourth'), 'ann | build rejected | shop fourth | build fourth: proven → rejected; current build: fourth → third'],
    ]);
    const rejected = tracker.run('qvtctl audit').matchAll(/BUILD_REJECTED .* shop (\w+)\n/g);
    assert.deepEqual([...rejected].map(([, build]) => build), ['first', 'first', 'second', 'untried', 'target', 'fourth']);

    for (const [build, found] of [['first', ['shop first', 'shop first']], ['fourth', ['shop fourth']]]) {
      await page.getByRole('searchbox').fill(build);
      await textsAre(page.getByRole('row', { name: 'build rejected' }).locator('td:nth-child(4)'), found);
    }

    await page.getByRole('searchbox').fill('target');
    await follow(page, 'shop, fourth to target');
    await see(card(page, 'Timeline'), 'rollout rolled back · by ann · bug');
  },

  async '"Policy in force" has the values and the sources of qvtctl policy get'({ start, open }) {
    const tracker = await start();
    await tracker.register('one', { Order: '1.0.0' });
    tracker.run('qvtctl policy set --range ^1.0 --steps 0.25%:2m20s,100%:90m --keep-current --tolerate-latency 1500ms --min-ready 0');
    tracker.run('qvtctl policy set Order --keep-current=false --max-load 2.0625 --ramp-version v2.01.0 --ramp-basis-points 1');
    const [own, general, builtIn] = ["the type's policy", "the cluster's default", 'built in'];
    const page = await open(tracker, '#type?name=Order');
    await see(card(page, 'Policy in force'), 'Max load');
    const rows = await card(page, 'Policy in force').locator('tbody tr')
      .evaluateAll(all => all.map(row => [...row.cells].map(cell => cell.firstChild.textContent)));
    assert.deepEqual(rows, [
      ['Mode', 'range', general], ['Range', '^1.0', general], ['Selector', 'all', builtIn], ['No older version', 'no', builtIn],
      ['Ramp', '0.01% to v2.01.0', own], ['Least eligible silos', '0', general], ['Other contents', 'warn', builtIn],
      ['Automatic rollout', '0.25% for 2 min 20 s, 100% for 90 min', general], ['On a bad version', 'roll back', builtIn],
      ['Require a comparison', 'no', builtIn], ['Keep current silos', 'no', own], ['Max load', '2.0625', own],
      ['Tolerate failures', 'none', builtIn], ['Tolerate latency', '1.5 s', general], ['Tolerate endpoints', 'none', builtIn],
    ]);
  },
});
