import { createServer } from 'node:net';
import type { Teardown } from './teardown.js';

/** Below the system's range of ephemeral ports. */
const RANGE = { first: 12_000, end: 30_000 };
/** A test process claims a block of this many ports by listening on its last port. */
const BLOCK = 1500;
const CLAIM = BLOCK - 1;
/** Each part of a block has node ports at +0, REST ports at +100, Redis at +200, Sentinel at +300, the manager at +400, Redis Cluster at +450. */
const PART = 500;
/** Distance between clusters. */
export const STRIDE = 10;
const STARTS_IN_PART = 50 / STRIDE;
const STARTS = (BLOCK / PART) * STARTS_IN_PART;

/** The first ports of the clusters that no test of this process holds, the longest unused first. */
const unheld: number[] = [];
let claiming: Promise<void> | undefined;

/**
 * The first of `nodes` (at most 10) consecutive free ports. Those at +100, +200, +300 and +450, and three at +400, are free too.
 * No other test gets or probes them until this one ends, even while it does not listen on them.
 */
export async function freePorts(t: Teardown, nodes: number): Promise<number> {
  if (nodes > STRIDE) throw new RangeError(`${nodes} ports in a row, at most ${STRIDE}`);
  for (;;) {
    const first = unheld.shift();
    if (first === undefined) {
      claiming ??= addBlock();
      await claiming;
      continue;
    }
    t.teardown(() => void unheld.push(first));
    const ports = Array.from({ length: nodes }, (_, offset) =>
      [0, 100, 200, 300, 450].map((above) => first + above + offset),
    );
    const free = await Promise.all(
      [...ports.flat(), first + 400, first + 401, first + 402].map((port) => listens(port, false)),
    );
    if (free.every((yes) => yes)) return first;
  }
}

async function addBlock(): Promise<void> {
  const base = await claim();
  for (let start = 0; start < STARTS; start++)
    unheld.push(base + PART * Math.floor(start / STARTS_IN_PART) + STRIDE * (start % STARTS_IN_PART));
  claiming = undefined;
}

/** Claims a block by listening on its last port until this process exits. Returns its first port. */
async function claim(): Promise<number> {
  const blocks = (RANGE.end - RANGE.first) / BLOCK;
  const random = Math.floor(Math.random() * blocks);
  for (let tried = 0; tried < blocks; tried++) {
    const base = RANGE.first + BLOCK * ((random + tried) % blocks);
    if (await listens(base + CLAIM, true)) return base;
  }
  throw new Error(`every block of ports from ${RANGE.first} to ${RANGE.end} is in use`);
}

/** Whether this process can listen on the port. With `keeps` it continues to listen. */
function listens(port: number, keeps: boolean): Promise<boolean> {
  return new Promise((resolve) => {
    const server = createServer();
    server.once('error', () => resolve(false));
    server.listen(port, '127.0.0.1', () => {
      if (keeps) {
        server.unref();
        resolve(true);
      } else server.close(() => resolve(true));
    });
  });
}
