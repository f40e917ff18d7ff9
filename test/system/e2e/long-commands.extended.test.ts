import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { connect } from 'node:net';
import { setTimeout as sleep } from 'node:timers/promises';
import test from 'ava';
import { encoded } from '../../redis/support/raw-redis.js';
import { startDev } from './dev-process.js';
import { longCommandRows } from './long-command-rows.js';
import { temporaryDirectory } from './memdb-process.js';
import type { Teardown } from './teardown.js';

const ELEMENTS = Number(process.env.ELEMENTS ?? 50_000);
const END = 'end of the reply';
const PAUSE_MS = 20;

function requestOf(line: string): Buffer {
  const [before, repeated] = line.split(/ \{|\}/);
  const [words, each] = [before.split(' '), repeated?.split(' ') ?? []];
  if (before === 'MULTI')
    return Buffer.from(`MULTI\r\n${encoded(each).repeat(ELEMENTS / 10)}EXEC\r\n${encoded(['ECHO', END])}`);
  for (let at = 0; each.length !== 0 && at < ELEMENTS; at++)
    for (const word of each) words.push(word.replace('#', `${at}`));
  return Buffer.from(encoded(words) + encoded(['ECHO', END]));
}

/** Returns a function that sends a request, and resolves with the first line of its reply. It keeps no more of that. */
async function clientOf(t: Teardown, port: number, password: string, database: number) {
  const socket = connect(port, '127.0.0.1').setNoDelay();
  t.teardown(() => void socket.destroy());
  let [head, tail] = ['', ''];
  socket.on('data', (bytes: Buffer) => {
    head += bytes.toString('latin1', 0, 200 - head.length);
    tail = tail.slice(-50) + bytes.subarray(-50).toString('latin1');
    if (tail.endsWith(`${END}\r\n`)) socket.emit('reply');
  });
  const ask = async (request: Buffer): Promise<string> => {
    head = '';
    socket.write(request);
    await once(socket, 'reply');
    return head.split('\r')[0];
  };
  for (const line of [`AUTH ${password}`, `SELECT ${database}`]) await ask(requestOf(line));
  return ask;
}

/** Unlike the wall clock, the CPU time of a process's main thread leaves out other work on the machine. */
function mainThreadMs(pid: number | null): number {
  return Number(readFileSync(`/proc/${pid}/schedstat`, 'utf8').split(' ')[0]) / 1e6;
}

for (const [subject, rows] of Object.entries(longCommandRows(ELEMENTS))) {
  test.serial(`long commands on ${subject} are answered at any node, and other keys go on`, async (t) => {
    t.timeout(600_000);
    const dev = await startDev(t, temporaryDirectory(t));
    const { redisUrl, nodes } = dev.cluster();
    const { port, password } = new URL(redisUrl ?? '');
    const clientsIn = (database: number) =>
      Promise.all(nodes.map((_, at) => clientOf(t, Number(port) + at, password, database)));
    const bystanders = await clientsIn(1);
    for (const database of [0, 16]) {
      const clients = await clientsIn(database);
      for (const [row, [line, wanted]] of rows.entries()) {
        if (database === 0 && line.startsWith('!')) continue;
        const request = requestOf(line.replace('!', ''));
        const seen = { isOver: false, waitMs: 0, heldMs: 0, errors: [] as string[] };
        const counting = bystanders.map(async (ask, at) => {
          for (; !seen.isOver; await sleep(PAUSE_MS)) {
            const [beganMs, cpuMs] = [performance.now(), mainThreadMs(nodes[at].pid)];
            const reply = await ask(requestOf(`INCR count${at}`));
            if (!reply.startsWith(':')) seen.errors.push(reply);
            seen.waitMs = Math.max(seen.waitMs, performance.now() - beganMs);
            seen.heldMs = Math.max(seen.heldMs, mainThreadMs(nodes[at].pid) - cpuMs);
          }
        });
        const beganMs = performance.now();
        const reply = await clients[row % clients.length](request);
        const ms = Math.round(performance.now() - beganMs);
        seen.isOver = true;
        await Promise.all(counting);
        const others = `others waited ${Math.round(seen.waitMs)} ms, with ${Math.round(seen.heldMs)} ms of their node's CPU`;
        t.log(`${database} ${line.slice(0, 32)}: ${ms} ms; ${others}`);
        t.deepEqual([reply, ...seen.errors], [wanted], line);
      }
    }
  });
}
