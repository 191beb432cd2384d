// An Express service whose requests count for the guard. docs/start/node.md runs and releases it.
import express from 'express';
import { count } from 'qvt';

const { PRICE = '', PORT = '8000', HOST = '127.0.0.1' } = process.env;

const app = express();
app.get('/price', (request, response) => {
  response.send(`${BigInt(PRICE)} euros`);
});

const server = app.listen(Number(PORT), HOST);
count(server);
process.on('SIGTERM', () => server.close()); // lets open requests finish
