import { once } from 'node:events';
import { type AddressInfo, connect, createServer, type Socket } from 'node:net';
import { setTimeout as pause } from 'node:timers/promises';
import type { ExecutionContext } from 'ava';
import type { Redis } from 'ioredis';
import { type Program, startMemDb } from './memdb-process.js';
import { hasRedis } from './redis-process.js';

export const SOURCE_WORDS: readonly string[] = ['--repl-diskless-sync-delay', '0', '--enable-debug-command', 'yes'];

/** True, and the test is marked as skipped, without a Redis. */
export function lacksRedis(t: ExecutionContext): boolean {
  if (hasRedis(7)) return false;
  t.log('skipped: redis-server 7 or later is not installed');
  t.pass();
  return true;
}

/** `memdb import --from SOURCE --follow`. */
export function startFollower(
  t: ExecutionContext,
  url: string,
  source: string,
  words: readonly string[] = [],
): Program {
  const options = { directory: '/', environment: { MEMDB_URL: url } };
  return startMemDb(t, ['import', '--from', source, '--follow', '--timeout', '60s', ...words], options);
}

/** Resolves when the follower next says that it is in step. */
export async function untilInStep(follower: Program): Promise<void> {
  const { length } = follower.stderr;
  await follower.until(() => /memdb: in step/.exec(follower.stderr.slice(length)), 'in step');
}

/** Presses Ctrl-C. */
export async function stopFollower(
  follower: Program,
): Promise<{ code: number | null; stdout: string; stderr: string }> {
  follower.signal('SIGINT');
  const { code, stdout, stderr } = await follower.ended;
  return { code, stdout: `${stdout}`, stderr };
}

/** A way to a port that can be cut. */
export interface Link {
  readonly url: string;
  /** Breaks its connections, and refuses new ones until `mend`. */
  cut(): void;
  mend(): void;
}

export async function startLink(t: ExecutionContext, port: number): Promise<Link> {
  const sockets = new Set<Socket>();
  let isCut = false;
  const server = createServer((near) => {
    if (isCut) return void near.destroy();
    const far = connect(port, '127.0.0.1');
    for (const [socket, other] of [
      [near, far],
      [far, near],
    ]) {
      sockets.add(socket.setNoDelay(true));
      socket.on('error', () => {}).on('close', () => sockets.delete(other.destroy()));
      socket.pipe(other);
    }
  });
  const cut = (): void => {
    isCut = true;
    for (const socket of sockets) socket.destroy();
  };
  t.teardown(() => {
    cut();
    server.close();
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  const mend = (): void => {
    isCut = false;
  };
  return { url: `redis://127.0.0.1:${(server.address() as AddressInfo).port}`, cut, mend };
}

export async function eventually(holds: () => Promise<boolean>): Promise<void> {
  while (!(await holds().catch(() => false))) await pause(50);
}

/** Makes a user that may do all but `PSYNC` and `CONFIG`, as at a managed service, and returns `url` with that user. */
export async function managedUrl(redis: Redis, url: string): Promise<string> {
  await redis.call('acl', 'setuser', 'managed', ...'on >secret ~* &* +@all -psync -sync -replconf -config'.split(' '));
  return url.replace('//', '//managed:secret@');
}
