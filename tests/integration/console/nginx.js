// A real nginx in front of a tracker's HTTP port, with the manual's server for browsers.
import { chmodSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { freePort, ROOT, startProgram, temporaryFolder } from './tracker.js';

export async function startNginx(tracker) {
  const [folder, port] = [temporaryFolder(), await freePort()];
  const manual = readFileSync(join(ROOT, 'docs/reference/run-trackers.md'), 'utf8');
  const [server] = /^ {4}server \{\n +listen 80;.*?^ {4}\}/ms.exec(manual);

  // By default, nginx keeps its files in folders of the system.
  const ownFiles = ['client_body', 'proxy', 'fastcgi', 'uwsgi', 'scgi'].map(module => `${module}_temp_path ${module};`).join(' ');
  const own = server.replace('listen 80', `listen 127.0.0.1:${port}`).replace('10.0.0.1:7080', tracker.http);
  writeFileSync(join(folder, 'nginx.conf'), `events {} http { access_log off; ${ownFiles} ${own} }`);
  chmodSync(folder, 0o755); // if root starts nginx, the worker runs as another user

  const flags = ['-p', folder, '-c', 'nginx.conf', '-e', 'stderr', '-g', 'daemon off; pid nginx.pid; error_log stderr notice;'];
  const { stop } = await startProgram('/usr/sbin/nginx', flags, /start worker process/);
  return { stop, url: `http://127.0.0.1:${port}/` };
}
