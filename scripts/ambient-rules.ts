/**
 * The sources of nondeterminism ("ambient uses") that deterministic code must avoid
 * (docs/design/life-of-a-write.md#the-outside-world-comes-in-through-ports). Time, randomness, files and sockets come
 * in through the ports, so that a whole cluster can run on virtual time from one seed.
 */

/** Forbidden globals. */
export const ambientGlobals: ReadonlySet<string> = new Set([
  'setTimeout',
  'setInterval',
  'setImmediate',
  'performance',
  'fetch',
]);

/** Forbidden members of globals whose other members are harmless. */
export const ambientMembers: ReadonlyMap<string, ReadonlySet<string>> = new Map([
  ['Date', new Set(['now'])],
  ['Math', new Set(['random'])],
  ['process', new Set(['hrtime', 'nextTick', 'uptime'])],
  ['crypto', new Set(['getRandomValues', 'randomUUID'])],
  ['globalThis', ambientGlobals],
]);

/** Forbidden modules, with or without `node:`, including their subpaths. */
export const ambientModules: ReadonlySet<string> = new Set([
  'fs',
  'net',
  'tls',
  'dgram',
  'dns',
  'http',
  'https',
  'http2',
  'timers',
  'perf_hooks',
  'child_process',
  'worker_threads',
]);

/** The exports of node:crypto that use randomness. Its hashes are deterministic, and allowed. */
export const ambientCrypto: ReadonlySet<string> = new Set([
  'default',
  '*',
  'getRandomValues',
  'randomBytes',
  'randomFill',
  'randomFillSync',
  'randomInt',
  'randomUUID',
  'webcrypto',
]);

/** Only the real port implementations, and the code that wires them up, are exempt. */
export function mayUseAmbient(path: string): boolean {
  return (
    path === 'src/main.ts' ||
    ['src/platform/', 'clients/typescript/src/platform/', 'clustermanager/src/platform/'].some((folder) =>
      path.startsWith(folder),
    )
  );
}
