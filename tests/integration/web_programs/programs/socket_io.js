// Socket.IO. All users begin with polling, and every second one upgrades to a WebSocket. Nobody connects a second time.
import { Server } from 'socket.io';
import { io } from 'socket.io-client';

export function serve(server, silo) {
  new Server(server).on('connection', socket => socket.on('where', answer => answer(silo)));
}

export async function join(address, number) {
  const upgrade = number % 2 === 0;
  // Without withCredentials, the client for Node.js keeps no cookies.
  const socket = io(`http://${address}`, { withCredentials: true, upgrade, reconnection: false, forceNew: true });
  const broken = new Promise((_, reject) => {
    socket.on('connect_error', reject).on('disconnect', reject).io.engine.on('upgradeError', reject);
  });
  const next = (emitter, event) => new Promise(resolve => emitter.once(event, resolve));
  await Promise.race([broken, Promise.all([next(socket, 'connect'), upgrade && next(socket.io.engine, 'upgrade')])]);
  return { act: () => Promise.race([broken, socket.emitWithAck('where')]), leave: () => socket.disconnect() };
}
