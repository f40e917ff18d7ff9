import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { FileDisk } from '../../../src/platform/disk/file-disk.js';
import { TcpTransport } from '../../../src/platform/network/tcp-transport.js';
import { TlsCredentials } from '../../../src/platform/network/tls-credentials.js';
import { TlsTransport } from '../../../src/platform/network/tls-transport.js';
import { SystemRandom } from '../../../src/platform/process/system-random.js';
import { SystemClock, SystemTimers } from '../../../src/platform/process/system-time.js';
import type { Clock } from '../../../src/ports/clock.js';
import type { Disk } from '../../../src/ports/disk.js';
import type { Random } from '../../../src/ports/random.js';
import type { Timers } from '../../../src/ports/timers.js';
import type { Transport } from '../../../src/ports/transport.js';
import { SimWorld } from '../../harness/simulator/world/sim-world.js';
import { makeTlsPair } from '../../harness/support/tls-pair.js';

/** One implementation of the ports, and how to wait for something in it. */
export interface ContractWorld {
  readonly clock: Clock;
  readonly timers: Timers;
  readonly random: Random;
  readonly disk: Disk;
  /** Opens the same data directory as another process would, and tries to lock it. */
  readonly lockAgain: () => void;
  /** Two transports that can connect to each other. */
  readonly server: Transport;
  readonly client: Transport;
  /** Runs until `predicate` holds. */
  readonly until: (predicate: () => boolean) => Promise<void>;
  readonly dispose: () => Promise<void>;
}

/** Undefined where there is no openssl to make one: then nothing is tested over TLS. */
export const CONTRACT_CERTIFICATE: Awaited<ReturnType<typeof makeTlsPair>> = await makeTlsPair('contract');

/** Each implementation under the name that its tests carry. A test that waits for the linger to end passes a short one. */
export const CONTRACT_WORLDS: readonly (readonly [name: string, make: (lingerMs?: number) => ContractWorld])[] = [
  ['real', real(tcp('shared'))],
  ['real, plain reads', real(tcp('chunks'))],
  ...(CONTRACT_CERTIFICATE === undefined ? [] : [['real, TLS', real(tls)] as const]),
  ['simulated, seed 1', (): ContractWorld => makeSimulated(1)],
  ['simulated, seed 2', (): ContractWorld => makeSimulated(2)],
  ['simulated, seed 3', (): ContractWorld => makeSimulated(3)],
];

/** The implementations that differ in more than their transport. */
export const DISTINCT_WORLDS: typeof CONTRACT_WORLDS = CONTRACT_WORLDS.filter(([name]) => !/^real,/.test(name));

/** More virtual time than anything in these tests takes. */
const SIMULATED_TIMEOUT_MS = 600_000;

/** Longer than any test may take, so that a busy machine cannot end a connection that is still sending. */
const LONG_LINGER_MS = 3_600_000;

function real(makeTransport: (lingerMs: number) => Transport): (lingerMs?: number) => ContractWorld {
  return (lingerMs = LONG_LINGER_MS) => makeReal(() => makeTransport(lingerMs));
}

function tcp(receive: 'shared' | 'chunks'): (lingerMs: number) => Transport {
  return (lingerMs) => new TcpTransport({ receive, lingerMs });
}

function tls(lingerMs: number): Transport {
  if (CONTRACT_CERTIFICATE === undefined) throw new Error('there is no certificate');
  const credentials = new TlsCredentials({ ...CONTRACT_CERTIFICATE, ca: CONTRACT_CERTIFICATE.cert });
  return new TlsTransport({ credentials, plainAnswer: new Uint8Array(1), lingerMs });
}

function makeReal(makeTransport: () => Transport): ContractWorld {
  const directory = mkdtempSync(join(tmpdir(), 'memdb-contract-'));
  const disk = new FileDisk(directory);
  return {
    clock: new SystemClock(),
    timers: new SystemTimers(),
    random: new SystemRandom(),
    disk,
    lockAgain: () => new FileDisk(directory).lock(),
    server: makeTransport(),
    client: makeTransport(),
    until: async (predicate) => {
      while (!predicate()) await new Promise((resolve) => setImmediate(resolve));
    },
    dispose: async () => {
      disk.unlock();
      await disk.close();
      rmSync(directory, { recursive: true, force: true });
    },
  };
}

function makeSimulated(seed: number): ContractWorld {
  const world = new SimWorld(seed);
  const one = world.createPorts('one');
  const two = world.createPorts('two');
  return {
    ...one,
    lockAgain: () => one.disk.lock(),
    server: one.transport,
    client: two.transport,
    until: async (predicate) => {
      if (!world.runUntil(predicate, world.nowMs + SIMULATED_TIMEOUT_MS)) throw new Error('it never happened');
    },
    dispose: async () => {},
  };
}
