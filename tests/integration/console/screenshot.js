// Lets a real tracker stop a bad canary of the example silos, and saves the page of the rollout as a picture.
// usage: node screenshot.js FILE; `./dev screenshot` builds the programs and runs this. It takes about two minutes.
import { spawn } from 'node:child_process';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { launch, see, WINDOW } from './browser.js';
import { environment, temporaryFolder, Tracker, until } from './tracker.js';

const TYPE = 'OrderActor';
const CALM_MS = 25000; // the picture shows so much traffic before the rollout and after its end

const tracker = await Tracker.start({ 'home-lease': '6s', 'cache-ttl': '1s' });
const faultFile = join(temporaryFolder(), 'fault');
const children = [];

/** The programs end with their input, so they never outlive this one. */
function run(program, ...args) {
  children.push(spawn(program, args, { env: { ...environment, QVT_ENDPOINTS: tracker.grpc }, stdio: ['pipe', 'ignore', 'inherit'] }));
}

const rollout = async () => (await tracker.call('GET', 'rollouts/1')).rollout;

async function stopBadCanary() {
  console.log('Version 1.4.0 serves the actors.');
  for (const n of [1, 2, 3]) run('releases_silo', `orders-${n}`, TYPE, '1.4.0', 'none', faultFile);
  await until(async () => (await tracker.call('GET', `actor-types/${TYPE}/homes`).catch(() => ({}))).silos?.some(silo => silo.slots));
  run('releases_sender', TYPE, '2000', '1');
  await sleep(CALM_MS);
  console.log('Version 1.5.0 gets a share. In the second step, it begins to fail for some actors.');
  tracker.run(`qvtctl rollout start ${TYPE} 1.5.0 --steps 10%:25s,25%:2m,50%:2m,100% --on-bad-version roll_back --who ada --why "faster checkout"`);
  for (const n of [4, 5]) run('releases_silo', `orders-${n}`, TYPE, '1.5.0', 'fails-for-some', faultFile);
  await until(async () => (await rollout()).step === 1);
  await sleep(CALM_MS / 2);
  writeFileSync(faultFile, '');
  await until(async () => (await rollout()).state === 'ROLLOUT_STATE_ROLLED_BACK');
  console.log('The tracker has rolled it back.');
  await sleep(CALM_MS);
}

async function savePage(path) {
  const browser = await launch();
  try {
    const page = await browser.newPage({ ...WINDOW, viewport: { width: 1200, height: 860 } });
    await page.goto(`${tracker.url}#rollout?number=1`);
    await see(page, 'Failed calls');
    const { y, height } = await page.locator('.card', { hasText: 'Silos now' }).boundingBox();
    await page.screenshot({ path, fullPage: true, clip: { x: 0, y: 0, width: 1200, height: y + height + 12 } });
  } finally {
    await browser.close();
  }
}

try {
  await stopBadCanary();
  await savePage(process.argv[2]);
  console.log(`Saved ${process.argv[2]}.`);
} finally {
  for (const child of children) child.kill();
  await tracker.stop();
}
