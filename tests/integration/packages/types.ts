// tsc checks this program, but nothing runs it. It uses the package's declarations as a user does.
import http from 'node:http';
import http2 from 'node:http2';

import * as declared from 'qvt';
import { NotRun, Service, SetupError, count } from 'qvt';

import { count as realCount } from '../../../client/node/lib/count.js';
import * as realErrors from '../../../client/node/lib/errors.js';
import { Service as RealService } from '../../../client/node/lib/service.js';

({ ...realErrors, count: realCount, Service: RealService }) satisfies typeof declared;

const stock = new Service('stock', '1.0.0', { mode: 'backward', labels: { tier: 'gold', gpu: null }, zone: 'east' });
stock.fetch satisfies typeof fetch;

try {
  const response: Response = await stock.fetch('/items/7', { headers: { 'qvt-actor': 'ann' } });
  console.log(await response.text());
} catch (error) {
  if (error instanceof NotRun || error instanceof SetupError) console.log(error.message);
}

count(http.createServer(), { ignore: ['/metrics'] }) satisfies http.Server;
count(http2.createServer()) satisfies http2.Http2Server;

// @ts-expect-error The option is named labels.
new Service('stock', '1.0.0', { label: {} });

// @ts-expect-error The value of a label is a string or null.
new Service('stock', '1.0.0', { labels: { tier: 1 } });

// @ts-expect-error A request handler, such as an app of Express, is no server.
count(() => {});
