import { createServer } from 'node:net';

/** Below the range that the system gives to outgoing connections. */
const RANGE = { first: 12_000, end: 31_200 };
/** Ports of one test process. It listens at the last one, and no other process uses the block. */
const BLOCK = 1600;
const CLAIM = BLOCK - 1;
/** In each: ports of nodes, 100 above them those of REST, 200 above them those for clients of Redis, 300 above them those of managers. */
const PART = 400;
/** From one cluster to the next. Tests of one process run side by side: a port is given again after all others were. */
const STRIDE = 10;
const STARTS_IN_PART = 100 / STRIDE;
const STARTS = (BLOCK / PART) * STARTS_IN_PART;

let block: Promise<number> | undefined;
let started = 0;

/**
 * The first of `nodes` ports in a row that are free, at most 10, with those 100 and 200 above free too, and the three 300 above. No
 * other test process is given them, or looks at them, while this one lives.
 */
export async function freePorts(nodes: number): Promise<number> {
  if (nodes > STRIDE) throw new RangeError(`${nodes} ports in a row, at most ${STRIDE}`);
  block ??= claim();
  const base = await block;
  for (;;) {
    const start = started++ % STARTS;
    const first = base + PART * Math.floor(start / STARTS_IN_PART) + STRIDE * (start % STARTS_IN_PART);
    const ports = Array.from({ length: nodes }, (_, offset) => [0, 100, 200].map((above) => first + above + offset));
    const free = await Promise.all(
      [...ports.flat(), first + 300, first + 301, first + 302].map((port) => listens(port, false)),
    );
    if (free.every((yes) => yes)) return first;
  }
}

/** The first port of a block that this process alone uses: it listens at its last port until it ends. */
async function claim(): Promise<number> {
  const blocks = (RANGE.end - RANGE.first) / BLOCK;
  const random = Math.floor(Math.random() * blocks);
  for (let tried = 0; tried < blocks; tried++) {
    const base = RANGE.first + BLOCK * ((random + tried) % blocks);
    if (await listens(base + CLAIM, true)) return base;
  }
  throw new Error(`every block of ports from ${RANGE.first} to ${RANGE.end} is in use`);
}

/** Whether this process could listen there; it goes on to if it is to keep the port. */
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
