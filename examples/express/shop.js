// Asks the service `pricing` for a price, for 1,000 users in turn. docs/start/node.md runs it.
import { setTimeout as sleep } from 'node:timers/promises';
import { Service } from 'qvt';

const pricing = new Service('pricing');

for (let call = 0; ; call++) {
  try {
    const response = await pricing.fetch('/price', { headers: { 'qvt-actor': `user-${call % 1000}` } });
    const text = await response.text();
    console.log(response.ok ? text : `failed: ${response.status}`);
  } catch (error) {
    console.log(`failed: ${error}`);
  }
  await sleep(50);
}
