import { chmodSync, readFileSync, renameSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as pause } from 'node:timers/promises';
import test from 'ava';
import { runMemDb, startMemDb } from './memdb-process.js';
import { makeKey, prepare, start } from './single-node.js';

/** Standard error is a file on a disk that is full. */
const fullLog = ['sh', '-c', 'exec "$@" 2>/dev/full', 'sh'];

/** Resolves once this address answers with 200. */
async function answers(url: string, headers = {}): Promise<void> {
  while (
    !(await fetch(url, { headers }).then(
      ({ ok }) => ok,
      () => false,
    ))
  )
    await pause(20);
}

test('a node and a manager keep serving, and stop on a signal, when stderr is on a full disk', async (t) => {
  const node = await prepare(t);
  writeFileSync(node.keysFile, readFileSync(node.keysFile, 'utf8') + (await makeKey(t, 'admin', 'root')).table);
  const options = { directory: node.directory, through: fullLog };
  const server = startMemDb(t, ['server', '--config', node.configFile], options);
  await answers(`http://127.0.0.1:${node.port + 100}/readyz`);
  const listen = `127.0.0.1:${node.port + 400}`;
  const manager = startMemDb(t, ['manager', '--config', node.configFile, '--listen', listen], options);
  await answers(`http://${listen}/readyz`);
  for (const program of [manager, server]) {
    program.signal('SIGTERM');
    t.is((await program.ended).code, 0);
  }
});

test('a SIGHUP during startup reloads the node once it has started', async (t) => {
  const node = await prepare(t);
  // The warning about it comes before the log is read.
  chmodSync(node.keysFile, 0o644);
  const server = startMemDb(t, ['server', '--config', node.configFile], { directory: node.directory });
  await server.logged('config-warning');
  server.signal('SIGHUP');
  await server.logged('reloaded');
  await server.logged('serving');
  server.signal('SIGTERM');
  t.is((await server.ended).code, 0);
});

test('a node that is PID 1 of a container stops on a signal, also during startup', async (t) => {
  if (process.getuid?.() !== 0) {
    t.log('skipped: only root can make a PID namespace');
    t.pass();
    return;
  }
  const node = await prepare(t);
  chmodSync(node.keysFile, 0o644);
  const server = startMemDb(t, ['server', '--config', node.configFile], {
    directory: node.directory,
    through: ['unshare', '--pid', '--fork', '--kill-child', '--mount-proc'],
  });
  await server.logged('config-warning');
  const children = readFileSync(`/proc/${server.pid}/task/${server.pid}/children`, 'utf8');
  process.kill(Number(children), 'SIGTERM');
  t.is((await server.ended).code, 0);
});

test('in a container, a node warns of the memory limit, and memdb kill ends it even as PID 1', async (t) => {
  if (process.getuid?.() !== 0) {
    t.log('skipped: only root can make a PID namespace');
    t.pass();
    return;
  }
  const node = await prepare(t);
  writeFileSync(node.keysFile, readFileSync(node.keysFile, 'utf8') + (await makeKey(t, 'admin', 'root')).table);
  const limit = 'mount -t tmpfs none /sys/fs/cgroup && echo 268435456 > /sys/fs/cgroup/memory.max && exec "$@"';
  const server = startMemDb(t, ['server', '--config', node.configFile], {
    directory: node.directory,
    through: ['unshare', '--pid', '--fork', '--kill-child', '--mount-proc', 'sh', '-c', limit, 'sh'],
  });
  t.regex(`${(await server.logged('config-warning')).message}`, /memory limit is 256 MiB.* raise the limit to 480MiB/);
  await server.logged('serving');
  const environment = { MEMDB_AUTH_KEYS_FILE: node.keysFile, MEMDB_NODE_LISTEN: `127.0.0.1:${node.port}` };
  const killed = await runMemDb(t, ['kill', '1', '--yes'], { directory: node.directory, environment });
  t.is(killed.code, 0, killed.stderr);
  t.is((await server.ended).code, 137);
});

test('a manager picks up rotated keys and token files, and reloads on SIGHUP', async (t) => {
  const node = await prepare(t);
  const [admin, next] = await Promise.all([makeKey(t, 'admin', 'root'), makeKey(t, 'client', 'next')]);
  const [peers, old] = readFileSync(node.keysFile, 'utf8')
    .split(/(?=\[\[key\]\])/)
    .slice(-2);
  const tokenFile = join(node.directory, 'token');
  const replace = (path: string, text: string): void => {
    writeFileSync(`${path}.new`, text, { mode: 0o600 });
    renameSync(`${path}.new`, path);
  };
  replace(node.keysFile, peers + old + admin.table);
  replace(tokenFile, 'a'.repeat(32));
  const url = `http://127.0.0.1:${node.port + 400}`;
  const settings = ['--listen', url.slice('http://'.length), '--set', `manager.data_token_file=${tokenFile}`];
  const manager = startMemDb(t, ['manager', '--config', node.configFile, ...settings], { directory: node.directory });
  const server = await start(t, node);
  await answers(`${url}/readyz`);
  const put = async (letter: string): Promise<number> => {
    const headers = { Authorization: `Bearer ${letter.repeat(32)}` };
    return (await fetch(`${url}/v1/kv/k`, { method: 'PUT', headers, body: 'v' })).status;
  };
  t.is(await put('a'), 204);

  replace(node.keysFile, peers + next.table + admin.table);
  t.like(await manager.logged('reloaded'), { cause: 'keys-file', keys: 'node:peers, client:next, admin:root' });
  server.signal('SIGTERM');
  await server.ended;
  replace(tokenFile, 'b'.repeat(32));
  await Promise.all([start(t, node), manager.logged('reloaded', 1)]);
  t.is(await put('a'), 401);
  await answers(`${url}/v1/kv?prefix=k`, { Authorization: `Bearer ${'b'.repeat(32)}` });
  t.is(await put('b'), 204);

  manager.signal('SIGHUP');
  t.like(await manager.logged('reloaded', 2), { cause: 'SIGHUP' });
  replace(node.keysFile, peers + next.table);
  t.regex(`${(await manager.logged('config-warning')).message}`, /no key of role "admin"/);
  const login = { method: 'POST', headers: { 'Content-Type': 'application/json' } };
  t.is(
    (await fetch(`${url}/api/v1/login`, { ...login, body: JSON.stringify({ adminKey: admin.secret }) })).status,
    401,
  );
  manager.signal('SIGTERM');
  t.is((await manager.ended).code, 0);
});
