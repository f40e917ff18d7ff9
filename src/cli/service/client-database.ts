import type { Client } from '@memdb/client';
import type { ChangeReply, KeyChange, ScanPlace } from '@memdb/protocol';
import type { KeyContent } from '../../model/apply-change.js';
import type { Database, KeyPage } from '../../redis/commands/database.js';
import { KeySteps } from '../../redis/commands/key-steps.js';
import type { KeyStep } from '../../redis/commands/key-view.js';
import { prefixOfDatabase } from '../../redis/endpoint/node-database.js';

/** A cursor is a partition and a position in it, in one number below 2^53. */
const POSITIONS: number = 2 ** 32;
/** The prefix shared by the keys of Redis databases 1 to 15. */
const OTHER_DATABASES: Uint8Array = prefixOfDatabase(1n).slice(0, -1);

export interface ClientDatabaseOptions {
  /** Unix milliseconds. */
  readonly nowMs: () => number;
  /** Whether scans list the keys of all Redis databases, or only those of database 0. */
  readonly hasAll: boolean;
}

/** Gives Redis commands access to the keys of a cluster through a client. */
export class ClientDatabase implements Database {
  readonly #client: Client;
  readonly #options: ClientDatabaseOptions;
  readonly #steps: KeySteps = new KeySteps(this);

  constructor(client: Client, options: ClientDatabaseOptions) {
    this.#client = client;
    this.#options = options;
  }

  async get(key: Uint8Array): Promise<KeyContent> {
    const { bytes, stamp, expiresAt } = await this.#client.getVersion(key);
    return { value: bytes, stamp, expiresAtMs: expiresAt?.getTime() ?? 0 };
  }

  has(key: Uint8Array): Promise<boolean> {
    return this.#client.contains(key);
  }

  set(key: Uint8Array, value: Uint8Array, expiresAtMs: number): Promise<void> {
    return this.#client.set(key, value, expiresAtMs === 0 ? {} : { ttlMs: this.#leftMs(expiresAtMs) });
  }

  delete(key: Uint8Array): Promise<void> {
    return this.#client.delete(key);
  }

  change(key: Uint8Array, change: KeyChange): Promise<ChangeReply> {
    const { expiry } = change;
    return this.#client.relayChange(key, change, expiry.kind === 'at' ? { ttlMs: this.#leftMs(expiry.ms) } : {});
  }

  async step<Result>(key: Uint8Array, step: KeyStep<Result>): Promise<Result> {
    return this.#steps.run(key, await this.get(key), step);
  }

  async scan(cursor: number, prefix: Uint8Array): Promise<KeyPage> {
    const keys: Uint8Array[] = [];
    const [partition, position] = [Math.floor(cursor / POSITIONS), cursor % POSITIONS];
    let place: ScanPlace = { partition, position, after: new Uint8Array(0) };
    for (;;) {
      const page = await this.#client.keysPage(place, { prefix });
      keys.push(...page.keys.filter((key) => this.#isOwn(key)));
      if (page.next === undefined) return { keys, next: 0 };
      // A cursor cannot hold a key, so a page must not end in the middle of a position.
      if (page.next.after.length === 0) return { keys, next: page.next.partition * POSITIONS + page.next.position };
      place = page.next;
    }
  }

  #isOwn(key: Uint8Array): boolean {
    return this.#options.hasAll || OTHER_DATABASES.some((byte, at) => key[at] !== byte);
  }

  /** Deadlines are sent as remaining time, so that the clocks of the nodes decide when a value expires. */
  #leftMs(deadlineMs: number): number {
    return Math.max(1, Math.ceil(deadlineMs - this.#options.nowMs()));
  }
}
