import { randomBytes } from 'node:crypto';
import { readFileSync } from 'node:fs';
import { connect, type Socket } from 'node:net';
import test from 'ava';
import { startDev } from './dev-process.js';
import { temporaryDirectory } from './memdb-process.js';

const SLOW = 1000;
const MiB: number = 1024 * 1024;
/** Without a bound, 1,000 responses of this size would take 4 GB. */
const VALUE_BYTES: number = 4 * MiB;

test('a thousand slow HTTP clients block no other client, and use bounded memory', async (t) => {
  const dev = await startDev(t, temporaryDirectory(t), { words: ['--nodes', '1'] });
  const { http, manager } = dev.cluster();
  if (http === undefined || manager === null || manager.pid === null) throw new Error('no manager runs');
  const headers = { Authorization: `Bearer ${http.token}` };
  const value = randomBytes(VALUE_BYTES);
  t.is((await fetch(`${http.url}/v1/kv/long`, { method: 'PUT', headers, body: value })).status, 204);

  const head = `HTTP/1.1\r\nHost: manager\r\nAuthorization: Bearer ${http.token}\r\n`;
  const beginnings = [
    // Asks for a long value, and never reads it.
    `GET /v1/kv/long ${head}\r\n`,
    `PUT /v1/kv/slow ${head}Content-Length: ${VALUE_BYTES}\r\n\r\nbegin`,
    'GET /v1/kv/long HTTP/1.1\r\nHost: ',
  ];
  let ended = 0;
  const sockets: Socket[] = [];
  t.teardown(() => sockets.map((socket) => socket.destroy()));
  for (let index = 0; index < SLOW; index++) {
    const socket = connect({ port: Number(new URL(http.url).port), host: '127.0.0.1' });
    await new Promise((resolve, reject) => socket.once('connect', resolve).once('error', reject));
    socket.on('error', () => {}).once('close', () => ended++);
    socket.write(beginnings[index % beginnings.length] ?? '');
    // Waits for the response to begin, so that the clients are slow but do not arrive all at once.
    if (index % beginnings.length === 0) await new Promise((resolve) => socket.once('readable', resolve));
    sockets.push(socket);
  }

  const startedMs = performance.now();
  for (let turn = 0; turn < 100; turn++) {
    const key = `${http.url}/v1/kv/quick${turn}`;
    t.is((await fetch(key, { method: 'PUT', headers, body: `${turn}` })).status, 204);
    t.is(await (await fetch(key, { headers })).text(), `${turn}`);
  }
  t.log(`200 requests took ${Math.round(performance.now() - startedMs)} ms; ${ended} slow clients were gone then`);
  const resident = Number(/VmRSS:\s+(\d+)/.exec(readFileSync(`/proc/${manager.pid}/status`, 'utf8'))?.[1]) * 1024;
  t.log(`the manager has ${Math.round(resident / MiB)} MiB`);
  t.true(resident < 1024 * MiB);

  // A large value is served too, once the slow holders of the memory budget can be evicted.
  for (;;) {
    const response = await fetch(`${http.url}/v1/kv/long`, { headers });
    const bytes = Buffer.from(await response.arrayBuffer());
    if (response.status === 200) {
      t.true(bytes.equals(value));
      break;
    }
    t.is(response.status, 503);
    t.is(response.headers.get('Retry-After'), '1');
    await new Promise((resolve) => setTimeout(resolve, 1000));
  }
});
