// The shop with Fastify.

import fastify from 'fastify';
import { count } from 'qvt';
import { runOrder, sendOrder } from './shop.js';

const app = fastify();
count(app.server);

app.post('/front', async (request, reply) => {
  const { status, text } = await sendOrder(request.body, request.headers['qvt-actor']);
  return reply.code(status).send(text);
});
app.post('/orders', (request) => runOrder(request.body, request.socket));

await app.listen({ host: '127.0.0.1', port: Number(process.env.PORT) });
