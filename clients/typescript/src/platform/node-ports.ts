import { getFips, randomFillSync } from 'node:crypto';
import type { TlsOptions } from '../options.js';
import type { ClientPorts, Random, Timer, Timers } from '../ports.js';
import { SystemKeyAgreement } from './key-agreement.js';
import { createTransport } from './node-transport.js';
import { REAL_TIME } from './real-time.js';
import { IS_NODE } from './runtime.js';

/** The real clock, timers, random source and sockets of a Node.js process. */
export function createNodePorts(tls: TlsOptions | undefined): ClientPorts {
  return {
    clock: { monotonicMs: REAL_TIME.monotonicMs, wallMs: REAL_TIME.wallMs },
    timers: createTimers(),
    random: createRandom(),
    transport: createTransport(tls),
    // Bun and Deno have only parts of `node:crypto`, and OpenSSL's FIPS mode may lack X25519.
    keyAgreement: IS_NODE && getFips() === 0 ? new SystemKeyAgreement() : undefined,
  };
}

function createTimers(): Timers {
  const { setTimeout, clearTimeout, setImmediate } = REAL_TIME;
  return {
    start: (delayMs: number, callback: () => void): Timer => setTimeout(callback, delayMs) as unknown as Timer,
    stop: (timer: Timer): void => clearTimeout(timer as unknown as NodeJS.Timeout),
    // Runs after all ready sockets have been read, so the requests of all their callbacks leave together.
    endOfTurn: (callback: () => void): void => setImmediate(callback),
  };
}

/** How many random words are drawn from the system at once. */
const RANDOM_BUFFER_WORDS = 1024;

function createRandom(): Random {
  const words = new Uint32Array(RANDOM_BUFFER_WORDS);
  let next = RANDOM_BUFFER_WORDS;
  return {
    uint32(): number {
      if (next === RANDOM_BUFFER_WORDS) {
        randomFillSync(words);
        next = 0;
      }
      return words[next++] as number;
    },
    fill(bytes: Uint8Array): void {
      randomFillSync(bytes);
    },
  };
}
