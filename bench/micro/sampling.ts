import { once } from 'node:events';
import { connect, type Socket } from 'node:net';
import { parseArgs } from 'node:util';
import { Inspection } from '../../src/inspection/inspection.js';
import { Sampler } from '../../src/inspection/sampler.js';
import type { RealNode } from '../../test/harness/support/real-node.js';
import { PASSWORD, startCluster } from '../../test/redis/support/node-client.js';
import { ProgramTeardown } from '../../test/system/e2e/teardown.js';

/**
 * What the sampling for `memdb top` and `memdb slow` costs, in processor time for each command. Nodes without disks run
 * in this process, where a command is cheapest. Short slices with and without the sampling take turns, so that drift
 * cancels out. The nodes of a cluster share one core here, so each samples a greater share than on a core of its own.
 * `node dist/bench/micro/sampling.js [--seconds 12]`, where the seconds are those of each of eight loads.
 */
const { values } = parseArgs({ options: { seconds: { type: 'string', default: '12' } } });
const SLICE_MS = 50;
const WARM_UP_MS = 1500;
const CONNECTIONS = 12;
const PIPELINE = 16;
const KEYS = 10_240;
const VALUE = 'x'.repeat(64);

/** Each load with the bytes of one reply. EXISTS does not take the endpoint's fast path. */
const LOADS: readonly (readonly [command: (key: number) => string, replyBytes: number])[] = [
  [(key) => `SET user:${key} ${VALUE}`, 5],
  [(key) => `GET user:${key}`, VALUE.length + 7],
  [(key) => `EXISTS user:${key}`, 4],
  [(key) => `HSET cart:${key % 100} item ${key}`, 4],
];

let isOn = true;
/** The samplers' clock stands still while they are off, so that they see the full rate. */
let offMs = 0;
const { onOperation, isSlowSince } = Inspection.prototype;
const { next } = Sampler.prototype;
Inspection.prototype.onOperation = function (request, serial) {
  if (isOn) onOperation.call(this, request, serial);
};
Inspection.prototype.isSlowSince = function (startedMs) {
  return isOn && isSlowSince.call(this, startedMs);
};
Sampler.prototype.next = function (nowMs, intervalMax) {
  return next.call(this, nowMs - offMs, intervalMax);
};

function encode(line: string): string {
  const words = line.split(' ');
  return `*${words.length}\r\n${words.map((word) => `$${word.length}\r\n${word}\r\n`).join('')}`;
}

function exchange(socket: Socket, request: Uint8Array | string, replyBytes: number): Promise<void> {
  return new Promise((resolve, reject) => {
    let left = replyBytes;
    const onData = (data: Buffer): void => {
      left -= data.length;
      if (left > 0) return;
      socket.off('data', onData);
      if (left === 0) resolve();
      else reject(new Error(`an unexpected reply: ${data}`));
    };
    socket.on('data', onData).write(request);
  });
}

async function open({ redisPort }: RealNode): Promise<Socket> {
  const socket = connect(redisPort, '127.0.0.1').setNoDelay();
  await once(socket, 'connect');
  await exchange(socket, encode(`AUTH ${PASSWORD}`), 5);
  return socket;
}

async function measure(sockets: readonly Socket[], [command, replyBytes]: (typeof LOADS)[0]): Promise<string> {
  const pipelines = Array.from({ length: KEYS / PIPELINE }, (_, first) =>
    Buffer.from(Array.from({ length: PIPELINE }, (_, at) => encode(command(first * PIPELINE + at))).join('')),
  );
  let sent = 0;
  /** Returns the microseconds of processor time for each command. */
  const slice = async (samples: boolean, ms: number): Promise<number> => {
    isOn = samples;
    const [startMs, before, cpu] = [performance.now(), sent, process.cpuUsage()];
    await Promise.all(
      sockets.map(async (socket) => {
        while (performance.now() < startMs + ms || sent < pipelines.length)
          await exchange(socket, pipelines[sent++ % pipelines.length], PIPELINE * replyBytes);
      }),
    );
    const { user, system } = process.cpuUsage(cpu);
    if (!samples) offMs += performance.now() - startMs;
    return (user + system) / ((sent - before) * PIPELINE);
  };
  await slice(true, WARM_UP_MS);
  const rounds: { readonly without: number; readonly cost: number }[] = [];
  for (const endMs = performance.now() + 1000 * Number(values.seconds); performance.now() < endMs; ) {
    const times: number[] = [];
    for (const samples of [true, false, false, true]) times.push(await slice(samples, SLICE_MS));
    rounds.push({ without: (times[1] + times[2]) / 2, cost: (times[0] + times[3]) / (times[1] + times[2]) - 1 });
  }
  // The mean of the middle half ignores the slices that a compaction or a full collection has hit.
  const middle = rounds
    .sort((one, other) => one.cost - other.cost)
    .slice(rounds.length / 4, (3 * rounds.length) / 4 + 1);
  const mean = (of: (round: (typeof rounds)[0]) => number): number =>
    middle.reduce((sum, round) => sum + of(round), 0) / middle.length;
  const error = (middle[middle.length - 1].cost - middle[0].cost) / Math.sqrt(rounds.length);
  const cost = `${(100 * mean((round) => round.cost)).toFixed(1)} % ± ${(100 * error).toFixed(1)}`;
  return `${command(0).split(' ')[0].padEnd(6)} ${mean((round) => round.without).toFixed(2)} µs, sampling adds ${cost}`;
}

for (const size of [1, 3]) {
  const teardown = new ProgramTeardown();
  const nodes = await startCluster(teardown, size);
  const sockets = await Promise.all(Array.from({ length: CONNECTIONS }, (_, at) => open(nodes[at % size])));
  for (const load of LOADS)
    process.stdout.write(`${size} node${size === 1 ? ' ' : 's'}  ${await measure(sockets, load)}\n`);
  for (const socket of sockets) socket.destroy();
  await teardown.end();
}
