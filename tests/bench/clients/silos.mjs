// Plays silos that answer each request with its own body. usage: silos.mjs COUNT
// It prints one line of JSON with the ports for HTTP and for gRPC.
import { once } from 'node:events';
import http from 'node:http';
import http2 from 'node:http2';
import { buffer } from 'node:stream/consumers';

function createHttpSilo() {
  return http.createServer({ keepAliveTimeout: 600_000 }, async (request, response) => {
    response.end(await buffer(request));
  });
}

function createGrpcSilo() {
  return http2.createServer(async (request, response) => {
    const message = await buffer(request);
    response.setHeader('content-type', 'application/grpc');
    response.addTrailers({ 'grpc-status': '0' });
    response.end(message);
  });
}

async function listen(server) {
  await once(server.listen(0, '127.0.0.1'), 'listening');
  return server.address().port;
}

function startSilos(create) {
  return Promise.all(Array.from({ length: Number(process.argv[2]) }, () => listen(create())));
}

console.log(JSON.stringify({ http: await startSilos(createHttpSilo), grpc: await startSilos(createGrpcSilo) }));
