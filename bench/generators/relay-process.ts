/** Delays TCP: `relay-process.js ONE_WAY_MS FAR:NEAR…` passes what arrives at each far port on to its near port, and back. */
import { connect, createServer, type Socket } from 'node:net';

/** Timers have steps of a millisecond, so the last part of a delay is slept in slices. */
const SLICE_MS = 0.15;
const SLEEPER = new Int32Array(new SharedArrayBuffer(4));

const [oneWay, ...pairs] = process.argv.slice(2);
const queue: { readonly dueMs: number; readonly act: () => void }[] = [];

function later(act: () => void): void {
  if (queue.push({ dueMs: performance.now() + Number(oneWay), act }) === 1) setImmediate(deliver);
}

function deliver(): void {
  const leftMs = queue[0].dueMs - performance.now();
  if (leftMs > 3) {
    setTimeout(deliver, leftMs - 2);
    return;
  }
  if (leftMs > SLICE_MS / 2) Atomics.wait(SLEEPER, 0, 0, Math.min(leftMs - SLICE_MS / 2, SLICE_MS));
  while (queue.length !== 0 && queue[0].dueMs <= performance.now() + SLICE_MS / 2) queue.shift()?.act();
  if (queue.length !== 0) setImmediate(deliver);
}

function pass(from: Socket, to: Socket): void {
  from.on('data', (bytes) => later(() => to.write(bytes)));
  from.on('close', () => later(() => to.destroy())).on('error', () => {});
}

for (const [far, near] of pairs.map((pair) => pair.split(':').map(Number))) {
  createServer({ noDelay: true }, (caller) => {
    const server = connect({ port: near, host: '127.0.0.1', noDelay: true });
    pass(caller, server);
    pass(server, caller);
  }).listen(far, '127.0.0.1');
}
