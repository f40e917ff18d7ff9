import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { type AddressInfo, createServer } from 'node:net';
import test from 'ava';
import { startMemDb, temporaryDirectory } from './memdb-process.js';

test('the secret of --url does not stay in the list of processes', async (t) => {
  const silent = createServer().listen(0, '127.0.0.1');
  t.teardown(() => void silent.close());
  await once(silent, 'listening');
  const secret = 'A'.repeat(43);
  const url = `memdb://app:${secret}@127.0.0.1:${(silent.address() as AddressInfo).port}`;
  const program = startMemDb(t, ['get', 'key', '--timeout', '60s', '--url', url], { directory: temporaryDirectory(t) });
  const [socket] = await once(silent, 'connection');
  const shown = readFileSync(`/proc/${program.pid}/cmdline`, 'latin1');
  program.signal('SIGKILL');
  socket.destroy();
  t.regex(shown, /^memdb get key --timeout 60s --url memdb:\/\/\*@127/);
  t.false(shown.includes(secret));
});

test('the password of a source does not stay in the list of processes', async (t) => {
  const silent = createServer().listen(0, '127.0.0.1');
  t.teardown(() => void silent.close());
  await once(silent, 'listening');
  const address = `127.0.0.1:${(silent.address() as AddressInfo).port}`;
  const url = `memdb://app:${'A'.repeat(43)}@${address}`;
  const words = ['import', '--from', `${address},password=hunter2`, '--timeout', '60s', '--url', url];
  const program = startMemDb(t, words, { directory: temporaryDirectory(t) });
  const [socket] = await once(silent, 'connection');
  const shown = readFileSync(`/proc/${program.pid}/cmdline`, 'latin1');
  program.signal('SIGKILL');
  socket.destroy();
  t.true(shown.startsWith(`memdb import --from redis://${address}?* --timeout 60s`), shown);
  t.false(shown.includes('hunter2'));
});
