import type { Client } from '@memdb/client';
import {
  type ChangeReply,
  type CommandsReply,
  type KeyChange,
  lifetimeUntil,
  MemDbError,
  type Message,
  type ScanPlace,
  type ScanReply,
  textBytes,
  viewOf,
  type WireApplication,
  type WireApplications,
} from '@memdb/protocol';
import type { KeyContent } from '../model/apply-change.js';
import { COLLECTION_VALUE, contentsOffset, readSummary } from '../model/page.js';
import { SystemTimers } from '../platform/process/system-time.js';
import type { Words } from '../redis/commands/core/arguments.js';
import { readRoot } from '../redis/commands/keys/roots.js';
import { ClusterDatabase } from '../redis/dispatch/cluster-database.js';

export interface ClientDatabaseOptions {
  /** Returns the current Unix time in milliseconds. */
  readonly nowMs: () => number;
  /** The prefix of the selected database; empty for database 0. Undefined selects the keys of all databases. */
  readonly prefix: Uint8Array | undefined;
  /** Commands go to the space with this stored key. Only `execute` and `publish` may be used then. */
  readonly space?: Uint8Array | undefined;
}

/** Throws `MemDbError` if the nodes do not tell this access key. */
export async function applicationsOf(client: Client): Promise<readonly WireApplication[]> {
  const { applications } = (await client.admin.status()) as { readonly applications?: WireApplications };
  if (applications !== undefined) return applications.all;
  throw new MemDbError('not-permitted', 'A restricted access key cannot tell which keys belong to applications.');
}

/** Gives Redis commands access to the keys of a cluster through a client. */
export class ClientDatabase extends ClusterDatabase {
  readonly #client: Client;
  readonly #options: ClientDatabaseOptions;

  constructor(client: Client, options: ClientDatabaseOptions) {
    super();
    this.#client = client;
    this.#options = options;
  }

  async get(key: string): Promise<KeyContent> {
    try {
      const { bytes, stamp, expiresAt } = await this.#client.getVersion(this.withDatabasePrefix(key));
      return { value: bytes, stamp, expiresAtMs: expiresAt?.getTime() ?? 0 };
    } catch (error) {
      if (!(error instanceof MemDbError && error.code === 'wrong-type')) throw error;
    }
    const read = await readRoot(this, key);
    if (read === undefined) return this.get(key);
    const view = viewOf(read.root);
    const collection = readSummary(view, contentsOffset(view, 0));
    return { value: COLLECTION_VALUE, collection, stamp: read.stamp, expiresAtMs: read.expiresAtMs };
  }

  has(key: string): Promise<boolean> {
    return this.#client.contains(this.withDatabasePrefix(key));
  }

  /** There is nothing to wait for: over a client, a command on a key begins when the one before has ended. */
  fence(): void {}

  set(key: string, value: Uint8Array, expiresAtMs: number, isAbsolute = false): Promise<void> {
    const lifetime = expiresAtMs === 0 ? {} : lifetimeUntil(expiresAtMs, isAbsolute, this.#options.nowMs());
    return this.#client.set(this.withDatabasePrefix(key), value, lifetime);
  }

  delete(key: string): Promise<void> {
    return this.#client.delete(this.withDatabasePrefix(key));
  }

  change(key: string, change: KeyChange): Promise<ChangeReply> {
    const { expiry } = change;
    const lifetime =
      expiry.kind === 'at' && lifetimeUntil(expiry.ms, expiry.isAbsolute === true, this.#options.nowMs());
    // An absolute expiry needs no option: the change itself carries it.
    return this.#client.relayChange(
      this.withDatabasePrefix(key),
      change,
      lifetime && 'ttlMs' in lifetime ? lifetime : {},
    );
  }

  publish(message: Message): Promise<number> {
    return this.#client.relayMessage(message);
  }

  pause(ms?: number): Promise<void> {
    const timers = new SystemTimers();
    return new Promise((resolve) => (ms === undefined ? timers.endOfTurn(resolve) : timers.start(ms, resolve)));
  }

  protected sendCommands(key: string, commands: readonly Words[], isWrite: boolean): Promise<CommandsReply> {
    const [{ space }, words] = [this.#options, commands.map((one) => one.map(textBytes))];
    return space === undefined
      ? this.#client.relayCommands(this.withDatabasePrefix(key), words, isWrite)
      : this.#client.relayCommands(space, words, isWrite, { space: true });
  }

  protected get prefix(): Uint8Array | undefined {
    return this.#options.prefix;
  }

  protected storedPage(place: ScanPlace, prefix: Uint8Array): Promise<ScanReply> {
    return this.#client.keysPage(place, { prefix });
  }
}
