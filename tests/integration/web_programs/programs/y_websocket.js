// Documents of y-websocket. Each user stays in a room of their own. Guests come and go, and must share the document with that user.
import { setTimeout as sleep } from 'node:timers/promises';
import { setupWSConnection } from '@y/websocket-server/utils'; // 0.1.1, because 0.1.5 mixes two prereleases of Yjs 14 and cannot sync
import { WebSocket, WebSocketServer } from 'ws';
import { WebsocketProvider } from 'y-websocket';
import { Doc } from 'yjs';

process.setMaxListeners(0); // each provider listens for the end of the process

export function serve(server, silo) {
  server.on('request', (request, response) => response.end('okay')); // as y-websocket's own server.js does
  new WebSocketServer({ server }).on('headers', headers => headers.push(`silo: ${silo}`)).on('connection', setupWSConnection);
}

function enter(address, room) {
  const doc = new Doc();
  // Without disableBc, members in one process would reach each other without a server.
  const provider = new WebsocketProvider(`ws://${address}`, room, doc, { WebSocketPolyfill: WebSocket, disableBc: true, connect: false });
  const member = { text: doc.getText(), leave: () => [provider, doc].forEach(part => part.destroy()) };
  provider.on('status', ({ status }) => {
    if (status === 'connecting') provider.ws.on('upgrade', answer => { member.silo = answer.headers.silo; });
  });
  provider.connect();
  return member;
}

export function join(address, number) {
  const user = enter(address, `room-${number}`);
  let letters = 0;
  return {
    async act() {
      const guest = enter(address, `room-${number}`);
      user.text.insert(0, 'u');
      guest.text.insert(0, 'g');
      letters += 2;
      while (user.text.length < letters || guest.text.length < letters) await sleep(50);
      guest.leave();
      return user.silo;
    },
    leave: user.leave,
  };
}
