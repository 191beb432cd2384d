// A cart in express-session's MemoryStore. The client is fetch with a cookie jar.
import assert from 'node:assert/strict';
import express from 'express';
import session from 'express-session';
import withCookies from 'fetch-cookie';

export function serve(server, silo) {
  const app = express().use(session({ secret: 'the same on all silos', resave: false, saveUninitialized: false }));
  app.post('/login', (request, response) => {
    request.session.cart = { items: 0 };
    response.redirect(303, '/cart');
  });
  app.all('/cart', ({ method, session: { cart } }, response) => {
    if (!cart) return response.sendStatus(401);
    if (method === 'POST') cart.items++;
    response.json({ silo, ...cart });
  });
  server.on('request', app);
}

export async function join(address) {
  const browse = withCookies(fetch);
  let items = 0;
  async function post(path) {
    const answer = await browse(`http://${address}${path}`, { method: 'POST' });
    assert.equal(answer.status, 200, `${path} has answered ${answer.status}`);
    const cart = await answer.json();
    assert.equal(cart.items, items++);
    return cart.silo;
  }
  await post('/login');
  return { act: () => post('/cart'), leave() {} };
}
