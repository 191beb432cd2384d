// usage: node serve.js PROGRAM SILO PORT
import { createServer } from 'node:http';

const [program, silo, port] = process.argv.slice(2);
const { serve } = await import(`./programs/${program}.js`);
const server = createServer();
serve(server, silo);
server.listen(Number(port), '127.0.0.1');
