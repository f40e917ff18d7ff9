import type { Client } from '@memdb/client';
import type { PageSpool } from './root-copies.js';

export interface ReadOptions {
  readonly client: Client;
  /** Timeout of each request, in milliseconds. */
  readonly timeoutMs: number;
  /** Returns the current Unix time in milliseconds. */
  readonly nowMs: () => number;
  /** Takes what exceeds 64 MiB of a space. Default: that stays in memory. */
  readonly spool?: PageSpool;
  /** A space is not read, and fails with `SpaceSkipped`. */
  readonly skipsSpaces?: boolean;
}
