// Plays the users of one program. usage: node users.js PROGRAM HOST:PORT
//
// The program's `join` logs a user in, and returns `act` and `leave`. `act` uses the login, and returns the silo that has answered.
// Each user acts again and again. Each line of stdin is one of the `commands` below.
// When all users have acted after the command, a line of JSON names the silo of each user, and all faults so far.
import { createInterface } from 'node:readline';
import { setTimeout as sleep } from 'node:timers/promises';

const PAUSE_MS = 200;
const PATIENCE_MS = 25_000; // y-websocket's client replaces a silent connection after 30 s, which would hide a split room

const [program, address] = process.argv.slice(2);
const { join } = await import(`./programs/${program}.js`);
const users = new Set();
const faults = [];
let joined = 0;

const inTime = promise => Promise.race([promise, sleep(PATIENCE_MS).then(() => Promise.reject(new Error('no answer')))]);

async function play(number) {
  const user = { silo: 'no silo', stays: true, hasActed: false };
  users.add(user);
  try {
    const login = await inTime(join(address, number));
    while (user.stays) {
      user.hasBegun = true;
      user.silo = await inTime(login.act());
      user.hasActed = user.hasBegun;
      await sleep(PAUSE_MS);
    }
    await inTime(login.leave());
  } catch (error) {
    faults.push(`user ${number} at ${user.silo}: ${error} ${error.cause ?? ''}`);
  }
  users.delete(user);
}

const commands = {
  look() {},
  join(count) {
    for (let n = 0; n < Number(count); n++) play(joined++);
  },
  leave(...silos) {
    for (const user of users) user.stays = !silos.includes(user.silo);
  },
};

for await (const line of createInterface({ input: process.stdin })) {
  const [command, ...words] = line.split(' ');
  commands[command](...words);
  for (const user of users) user.hasBegun = user.hasActed = false;
  while ([...users].some(user => !user.hasActed)) await sleep(20);
  console.log(JSON.stringify({ silos: [...users].map(user => user.silo), faults }));
}
process.exit();
