// Does for Node what program.py does for Python, and reads the same orders.
import { once } from 'node:events';
import { createServer } from 'node:http';
import { connect } from 'node:net';
import { createInterface } from 'node:readline';
import { setTimeout as sleep } from 'node:timers/promises';

import { Service, count } from '../../../client/node/index.js';

const REQUEST = 'GET /orders/7 HTTP/1.1\r\nHost: orders\r\nUser-Agent: bench\r\nqvt-actor: order-7\r\n\r\n';

function prepareFetch({ with_qvt: withQvt, service, address, size }) {
  const body = Buffer.alloc(size, 'x');
  const target = withQvt ? new Service(service, '1.0.0') : null;

  return async (actor) => {
    const options = { method: 'POST', body, headers: { 'qvt-actor': actor } };
    const response = await (target ? target.fetch('/echo', options) : fetch(`http://${address}/echo`, options));
    const answer = await response.arrayBuffer();
    if (answer.byteLength !== size) {
      throw new Error(`the answer has ${answer.byteLength} bytes, not ${size}`);
    }
  };
}

/** `count` needs a real server. The program sends itself the requests, over a bare socket that costs little. */
async function prepareServer({ with_qvt: withQvt, pause_s: pauseS }) {
  const server = createServer({ keepAliveTimeout: 600_000 }, async (_request, response) => {
    if (pauseS > 0) {
      await sleep(pauseS * 1000);
    }
    response.end('ok');
  });
  if (withQvt) {
    count(server);
  }

  await once(server.listen(0, '127.0.0.1'), 'listening');
  const socket = connect(server.address().port, '127.0.0.1');
  return async () => {
    socket.write(REQUEST);
    await once(socket, 'data');
    if (pauseS > 0) {
      await sleep(pauseS * 1000);
    }
  };
}

const SUBJECTS = { fetch: prepareFetch, Node: prepareServer };
const prepared = new Map();
let sent = 0;

console.log(String(process.pid));
for await (const line of createInterface({ input: process.stdin })) {
  const { times, ...order } = JSON.parse(line);
  const key = JSON.stringify(order);
  if (!prepared.has(key)) {
    prepared.set(key, await SUBJECTS[order.subject](order));
  }

  const call = prepared.get(key);
  for (let done = 0; done < times; done++) {
    await call(`order-${sent++}`);
  }
  console.log(String(times));
}
process.exit();
