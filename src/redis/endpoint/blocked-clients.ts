import { byteText, CollectionType } from '@memdb/protocol';
import type { Broker, Listener } from '../../messages/broker.js';
import { TopicKind } from '../../messages/interests.js';
import { databaseKeyPrefix, isAtomicDatabase } from '../../model/database-prefix.js';
import type { Timer, Timers } from '../../ports/timers.js';
import type { Arguments } from '../commands/arguments.js';
import type { Wait, Waiter } from '../commands/door.js';
import { RedisError } from '../commands/reply.js';

export interface BlockedClientsOptions {
  readonly broker: Broker;
  readonly timers: Timers;
  /** Whether this node has a link to every other, so that it would hear of each push. */
  readonly isFullyLinked: () => boolean;
}

/** How often keys that nobody waits for are given up, and the others are tried while a link is down. */
const SWEEP_MS = 5000;
/** A longer timeout is none. Timers cannot count further. */
const TIMEOUT_MS_MAX: number = 2 ** 31 - 1;

/** A wait has ended because its connection is about to close. */
export class UnblockedError extends RedisError {
  constructor() {
    super('UNBLOCKED the connection is closing');
  }
}

/** The clients of this node that wait for one key to hold one type, the oldest first. */
class WaitedKey implements Listener {
  /** Its own topic. In an atomic database also that of the root key, which a new proposer notifies. */
  readonly topics: readonly string[];
  readonly clients: Set<BlockedClient> = new Set();
  wasUsed = true;
  /** Whether clients take what they find. Otherwise each waits for something else, and all are woken. */
  readonly #isConsumed: boolean;

  constructor(topics: readonly string[], type: number) {
    this.topics = topics;
    this.#isConsumed = type !== CollectionType.stream;
  }

  /** The key may have got elements. */
  onMessage(): void {
    this.wake(this.#isConsumed ? 1 : this.clients.size);
  }

  onGap(): void {
    this.onMessage();
  }

  /** Has up to `count` more clients try the key. */
  wake(count: number): void {
    let left = count;
    for (const client of this.clients) {
      if (left === 0) return;
      if (client.wake(this)) left--;
    }
  }
}

/**
 * One blocking command. Invariant: a client that was woken for a key either finds it empty, or hands the wake-up on.
 */
export class BlockedClient implements Waiter {
  isClientGone = false;
  readonly #keys: ReadonlyMap<WaitedKey, string>;
  readonly #onEnd: () => void;
  readonly #triesAllAtOnce: boolean;
  /** The keys that may have elements, and those whose pop is in flight. */
  readonly #woken: Set<WaitedKey>;
  #tried: readonly WaitedKey[] = [];
  #resume: (() => void) | undefined;
  #ending: 'timeout' | 'unblocked' | undefined;

  constructor(keys: ReadonlyMap<WaitedKey, string>, triesAllAtOnce: boolean, onEnd: () => void) {
    this.#triesAllAtOnce = triesAllAtOnce;
    this.#keys = keys;
    this.#onEnd = onEnd;
    this.#woken = new Set(keys.keys());
    for (const key of keys.keys()) key.clients.add(this);
  }

  *keysToTry(): Generator<Arguments> {
    const all = [...this.#keys.keys()];
    for (const group of this.#triesAllAtOnce ? [all] : all.map((key) => [key])) {
      if (this.isClientGone) return;
      this.#tried = group.filter((key) => this.#woken.delete(key));
      if (this.#tried.length !== 0) yield group.map((key) => this.#keys.get(key) as string);
      this.#tried = [];
    }
  }

  async woken(): Promise<boolean> {
    if (this.#woken.size === 0 && this.#ending === undefined) {
      await new Promise<void>((resolve) => {
        this.#resume = resolve;
      });
    }
    if (this.#ending === 'unblocked') throw new UnblockedError();
    return this.#ending === undefined;
  }

  onPopped(name: string, left: number): void {
    const [key] = [...this.#keys].find(([, one]) => one === name) as [WaitedKey, string];
    for (const other of this.#tried) if (other !== key) this.#woken.add(other);
    this.#tried = [];
    key.clients.delete(this);
    key.wake(left);
  }

  end(): void {
    for (const key of this.#tried) this.#woken.add(key);
    for (const key of this.#keys.keys()) key.clients.delete(this);
    for (const key of this.#woken) key.wake(1);
    this.#onEnd();
  }

  /** Returns false if the client will try this key anyway. */
  wake(key: WaitedKey): boolean {
    if (this.#woken.has(key)) return false;
    this.#woken.add(key);
    this.#resume?.();
    return true;
  }

  /** Ends the wait, but not a pop in flight. */
  stop(ending: 'timeout' | 'unblocked'): void {
    this.#ending ??= ending;
    this.#resume?.();
  }
}

/** The blocking pops of a node's connections (docs/design/collections.md#blocking-commands). */
export class BlockedClients {
  readonly #options: BlockedClientsOptions;
  /** By type and key. A key stays for a while after its last client, since a worker comes back at once. */
  readonly #keys: Map<string, WaitedKey> = new Map();
  readonly #clients: Set<BlockedClient> = new Set();
  #sweeper: Timer | undefined;

  constructor(options: BlockedClientsOptions) {
    this.#options = options;
  }

  get count(): number {
    return this.#clients.size;
  }

  block(database: number, { keys, type, timeoutMs = 0 }: Wait, onEnd: () => void): BlockedClient {
    const { timers } = this.#options;
    const waited = new Map(keys.map((key) => [this.#waitedKey(type, database, key), key]));
    const expires = timeoutMs !== 0 && timeoutMs <= TIMEOUT_MS_MAX;
    const timer = expires ? timers.start(timeoutMs, () => client.stop('timeout')) : undefined;
    const client: BlockedClient = new BlockedClient(
      waited,
      isAtomicDatabase(database) || type === CollectionType.stream,
      () => {
        if (timer !== undefined) timers.stop(timer);
        this.#clients.delete(client);
        onEnd();
      },
    );
    this.#clients.add(client);
    this.#sweeper ??= timers.start(SWEEP_MS, this.#sweep);
    return client;
  }

  /** Ends all waits, because the node is stopping. */
  stop(): void {
    if (this.#sweeper !== undefined) this.#options.timers.stop(this.#sweeper);
    for (const client of this.#clients) client.stop('unblocked');
  }

  #waitedKey(type: number, database: number, name: string): WaitedKey {
    const prefix = byteText(databaseKeyPrefix(database));
    const stored = prefix + name;
    const known = this.#keys.get(type + stored);
    if (known !== undefined) {
      known.wasUsed = true;
      return known;
    }
    const { broker } = this.#options;
    const names = isAtomicDatabase(database) && name !== '' ? [stored, prefix] : [stored];
    const key = new WaitedKey(
      names.map((one) => TopicKind.ready + one),
      type,
    );
    this.#keys.set(type + stored, key);
    for (const topic of key.topics) broker.listen(topic, key);
    // A push may come between the first pop and the moment when its proposer knows of this node's interest.
    broker.whenKnown(() => key.onGap());
    return key;
  }

  readonly #sweep = (): void => {
    const { broker, timers, isFullyLinked } = this.#options;
    // A returning node's streams may yet decide a proposal that it has given up, and then nobody notifies.
    const mayMissPushes = !isFullyLinked() || broker.hadGapWithin(2 * SWEEP_MS);
    for (const [name, key] of this.#keys) {
      if (mayMissPushes) key.onGap();
      if (key.clients.size === 0 && !key.wasUsed) {
        this.#keys.delete(name);
        for (const topic of key.topics) broker.unlisten(topic, key);
      }
      key.wasUsed = key.clients.size !== 0;
    }
    this.#sweeper = this.#keys.size === 0 ? undefined : timers.start(SWEEP_MS, this.#sweep);
  };
}
