// Who gets what from the console.
import assert from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import { act, card, follow, inspect, press, scenes, see, seeNo } from './browser.js';
import { startNginx } from './nginx.js';
import { shell, startRedis, temporaryFolder, until } from './tracker.js';

function credential(name, role, patterns = '') {
  const [, token, line] = /^token +(.*)\nline +(.*)/.exec(shell(`qvtctl token new --name ${name} --role ${role} --cluster shop ${patterns}`));
  return { token, line };
}

async function signIn(page, token) {
  await page.getByLabel('Token').fill(token);
  await press(page, 'Sign in');
}

scenes({
  async 'the page is small and strict, and only browsers get it'({ start, open, allow }) {
    const tracker = await start();
    assert.equal((await (await fetch(tracker.url)).json()).message, 'no such path: /; see /openapi.json, or open / in a browser for the console');
    assert.equal((await fetch(`${tracker.url}console/types.d.ts`)).status, 404);
    assert.equal((await fetch(`${tracker.url}console/main.js`, { method: 'POST' })).status, 405);
    assert.equal((await fetch(`${tracker.url}whoami?cluster=..`)).status, 400);
    const page = await open(tracker);
    await see(page, 'Nothing needs attention');
    await follow(page, 'Drains'); // the views beside the overview load later
    await see(page, 'No silo drains');
    const bytes = await page.evaluate(() => performance.getEntries().filter(entry => entry.initiatorType !== 'fetch')
      .reduce((sum, entry) => sum + (entry.decodedBodySize ?? 0), 0));
    assert.ok(bytes > 10000 && bytes < 256 * 1024, `${bytes} bytes`);
    allow(/TrustedHTML/);
    await assert.rejects(page.evaluate(() => { document.body.innerHTML = '<b>'; }), /TrustedHTML/);
    await press(page, 'Use the dark theme');
    await page.reload();
    await until(() => page.evaluate(() => getComputedStyle(document.documentElement).colorScheme === 'dark'));
  },

  async 'a token decides who reads and who gets the buttons'({ start, open, allow }) {
    const [admin, reader] = [credential('ops', 'admin'), credential('board', 'reader')];
    const file = `${temporaryFolder()}/credentials`;
    writeFileSync(file, `${admin.line}\n${reader.line}\n`);
    const tracker = Object.assign(await start({ 'auth-file': file }), { token: admin.token });
    await tracker.register('one', { Order: '1.0.0' }, { cluster: 'shop' });
    assert.equal((await fetch(tracker.url)).status, 401);
    assert.deepEqual(await (await fetch(`${tracker.url}whoami?cluster=shop`)).json(), {});
    allow(/status of 401/);
    const page = await open(tracker, '#silo?id=one');
    await signIn(page, credential('stranger', 'admin').token);
    await see(page, 'the token is not in force here');
    await inspect(page, 'sign-in');
    await signIn(page, reader.token);
    await see(page, 'board (read only)');
    await see(page, /With a risk.*Actors may still run/);
    assert.deepEqual(await page.locator('main button').allTextContents(), ['Copy']);
    await page.goto(`${tracker.url}?cluster=other`);
    await see(page, 'no role in the cluster "other"');
    await page.goBack();
    await press(page, 'Sign out');
    await signIn(page, admin.token);
    await act(page, 'Stage one');
    await follow(page, 'Audit log');
    await see(page.getByRole('row', { name: 'staged' }), 'ops');
    writeFileSync(file, reader.line);
    tracker.child.kill('SIGHUP');
    await see(page, 'The tracker refused the token');
    await seeNo(page, 'staged');
    assert.equal(await page.evaluate(() => sessionStorage.length + localStorage.length), 0);
  },

  async 'an operator signs in through nginx to one of two trackers on Redis, and sees and makes changes'({ start, open, allow }) {
    const admin = credential('ops', 'admin');
    const file = `${temporaryFolder()}/credentials`;
    writeFileSync(file, `${admin.line}\n`);
    const redis = await startRedis();
    let nginx;
    try {
      const startTracker = async () => Object.assign(await start({ store: redis.url, 'auth-file': file }), { token: admin.token });
      const [behind, other] = [await startTracker(), await startTracker()];
      await other.register('one', { Order: '1.0.0' }, { cluster: 'shop' });
      nginx = await startNginx(behind);
      allow(/status of 401/);

      const page = await open(nginx, '?cluster=shop');
      await signIn(page, admin.token);
      await see(page.getByRole('banner'), 'ops');
      for (const tracker of [behind, other]) await see(card(page, 'Trackers'), tracker.grpc);
      await other.register('two', { Order: '1.0.0' }, { cluster: 'shop' });
      await see(page, '2 living silos');

      await page.goto(`${nginx.url}?cluster=shop#silo?id=one`);
      await act(page, 'Cordon one');
      const { entries } = await other.call('GET', 'clusters/shop/audit?siloId=one&linearizable=true');
      assert.deepEqual(entries.map(({ who, after }) => [who, after.silo.scheduling]), [['ops', 'SCHEDULING_CORDONED']]);
      await page.close();
    } finally {
      await nginx?.stop();
      redis.child.kill('SIGKILL');
    }
  },

  async 'an incomplete token gets plain words, and the whole one registers the first silo'({ start, open }) {
    const admin = credential('ops', 'admin');
    const file = `${temporaryFolder()}/credentials`;
    writeFileSync(file, `${admin.line}\n`);
    const page = await open(await start({ 'auth-file': file }), '?cluster=shop');
    for (const [text, words] of [
      [admin.token.slice(0, -1), 'This token is incomplete: it has 84 of 85 characters.'],
      [admin.token.slice(4), 'This token is incomplete: it has 81 of 85 characters.'],
      [`${admin.token.slice(0, 30)}…`, 'This token is incomplete: it has 31 of 85 characters.'],
      [`token ${admin.token}`, 'This is not a token.'],
    ]) {
      await signIn(page, text);
      await see(page.getByRole('alert'), words);
    }

    await signIn(page, ` ${admin.token} `);
    const curl = await page.locator('code').textContent();
    assert.ok(!curl.includes(admin.token), 'the page shows the token');
    shell(curl, { QVT_TOKEN: admin.token });
    await see(page, '1 living silo');
  },

  async 'a deployer gets the buttons that its patterns fit'({ start, open, allow }) {
    const [admin, deployer] = [credential('ops', 'admin'), credential('ci', 'deployer', "--silos 'orders.*'")];
    const file = `${temporaryFolder()}/credentials`;
    writeFileSync(file, `${admin.line}\n${deployer.line}\n`);
    const tracker = Object.assign(await start({ 'auth-file': file }), { token: admin.token });
    for (const id of ['orders.1', 'orders-1']) await tracker.register(id, { Order: '1.0.0' }, { cluster: 'shop' });
    allow(/status of 401/);
    const page = await open(tracker, '#silo?id=orders.1');
    await signIn(page, deployer.token);
    await see(page, 'ci (deployer)');
    const labels = async () => (await page.locator('main button').allTextContents()).filter(label => label !== 'Copy').join();
    await until(async () => await labels() === 'Drain');
    await page.evaluate(() => { location.hash = '#silo?id=orders-1'; });
    await see(page.getByRole('heading').first(), 'orders-1');
    assert.equal(await labels(), '');
  },

  async 'a client certificate needs no token'({ start, open }) {
    const folder = temporaryFolder();
    const make = (name, more) => shell(`cd "$FOLDER" && openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -noenc -subj /CN=${name} \
      -keyout ${name}.key -out ${name}.pem ${more}`, { FOLDER: folder });
    make('ca', '');
    const signed = '-CA ca.pem -CAkey ca.key -addext basicConstraints=CA:FALSE';
    make('tracker', `${signed} -addext subjectAltName=IP:127.0.0.1`);
    make('laptop', signed);
    writeFileSync(`${folder}/credentials`, 'ops admin clusters=* certificate=laptop\n');
    const tracker = await start({ 'auth-file': `${folder}/credentials`, 'tls-cert': `${folder}/tracker.pem`, 'tls-key': `${folder}/tracker.key`,
      'tls-client-auth': 'request', 'tls-client-ca': `${folder}/ca.pem` });
    await see(await open(tracker, '', { ignoreHTTPSErrors: true }), 'Sign in');
    const page = await open(tracker, '#rollouts', { ignoreHTTPSErrors: true,
      clientCertificates: [{ origin: new URL(tracker.url).origin, certPath: `${folder}/laptop.pem`, keyPath: `${folder}/laptop.key` }] });
    await see(page, 'Start canary');
    await see(page.getByRole('banner'), 'ops');

    const files = { QVT_CLIENT_TLS_CERT: `${folder}/laptop.pem`, QVT_CLIENT_TLS_KEY: `${folder}/laptop.key` };
    await follow(page, 'Types');
    shell(await page.locator('code', { hasText: 'curl' }).textContent(), { ...files, CURL_CA_BUNDLE: `${folder}/ca.pem` });
    const command = await page.locator('code', { hasText: 'qvtctl versions' }).textContent();
    assert.match(shell(command, { ...files, QVT_CLIENT_TLS_CA: `${folder}/ca.pem` }), /OrderActor/);
  },
});
