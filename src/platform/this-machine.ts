import { spawnSync } from 'node:child_process';
import { createServer } from 'node:net';
import type { Owner } from './disk/setup-files.js';

/** The user with this name; undefined if there is none. */
export function findUser(name: string): Owner | undefined {
  const [uid, gid] = ['-u', '-g'].map((option) => spawnSync('id', [option, name], { encoding: 'utf8' }));
  return uid.status === 0 && gid.status === 0 ? { uid: Number(uid.stdout), gid: Number(gid.stdout) } : undefined;
}

/** Whether a server can listen on `host` here. */
export function canListenOn(host: string): Promise<boolean> {
  return new Promise((resolve) => {
    const server = createServer((socket) => socket.destroy()).on('error', () => resolve(false));
    server.listen(0, host, () => server.close(() => resolve(true)));
  });
}

/** Lets systemd start a service now and at every boot. Returns why that failed, if it did. */
export function enableService(name: string): string | undefined {
  const { status, stderr, error } = spawnSync('systemctl', ['enable', '--now', name], { encoding: 'utf8' });
  return status === 0 ? undefined : (error?.message ?? stderr.trim());
}
