// The shop with Express.

import express from 'express';
import { count } from 'qvt';
import { countRuns, runOrder, sendOrder } from './shop.js';

const app = express();
app.use(express.text({ type: () => true }));

app.post('/front', async (request, response) => {
  const { status, text } = await sendOrder(request.body, request.get('qvt-actor'));
  response.status(status).send(text);
});
app.post('/orders', async (request, response) => response.send(await runOrder(request.body, request.socket)));
app.get('/calls', (request, response) => response.send(countRuns()));

count(app.listen(Number(process.env.PORT), '127.0.0.1'));
