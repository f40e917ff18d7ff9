import { createRequire } from 'node:module';
import type { Redis } from 'ioredis';

export interface Lock {
  /** Unix milliseconds until which the lock is guaranteed to be held. */
  readonly expiration: number;
  extend(ttlMs: number): Promise<Lock>;
  unlock(): Promise<void>;
}

interface RedlockOptions {
  readonly retryCount: number;
  readonly retryDelay?: number;
}

/** The lock library `redlock`, which has no types. */
type Redlock = new (
  clients: readonly Redis[],
  options: RedlockOptions,
) => { lock(resource: string, ttlMs: number): Promise<Lock> };

const require = createRequire(import.meta.url);
export const Redlock: Redlock = require('redlock');
