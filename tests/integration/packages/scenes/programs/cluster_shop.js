// Runs the shop with Express in two workers. SIGHUP replaces them, as it does for gunicorn.

import cluster from 'node:cluster';
import { once } from 'node:events';

async function replaceWorkers() {
  const oldWorkers = Object.values(cluster.workers);
  await Promise.all([cluster.fork(), cluster.fork()].map((worker) => once(worker, 'listening')));
  oldWorkers.forEach((worker) => worker.disconnect());
}

cluster.setupPrimary({ exec: `${import.meta.dirname}/express_shop.js` });
process.on('SIGHUP', replaceWorkers);
await replaceWorkers();
