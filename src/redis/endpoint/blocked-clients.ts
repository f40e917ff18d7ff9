import { byteText } from '@memdb/protocol';
import type { Broker, Listener } from '../../messages/broker.js';
import { TopicKind } from '../../messages/interests.js';
import type { Timer, Timers } from '../../ports/timers.js';
import type { Arguments } from '../commands/arguments.js';
import type { Waiter } from '../commands/command.js';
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
const UNBLOCKED = 'UNBLOCKED the node is stopping or closing this connection; connect again';

/** The clients of this node that wait for one key to hold one type, the oldest first. */
class WaitedKey implements Listener {
  readonly topic: string;
  readonly clients: Set<BlockedClient> = new Set();
  wasUsed = true;

  constructor(topic: string) {
    this.topic = topic;
  }

  onMessage(): void {
    this.wake(1);
  }

  onGap(): void {
    this.wake(1);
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
  readonly #keys: ReadonlyMap<WaitedKey, Uint8Array>;
  readonly #onEnd: () => void;
  /** The keys that may have elements, and the one whose pop is in flight. */
  readonly #woken: Set<WaitedKey>;
  #tried: WaitedKey | undefined;
  #resume: (() => void) | undefined;
  #ending: 'timeout' | 'unblocked' | undefined;

  constructor(keys: ReadonlyMap<WaitedKey, Uint8Array>, onEnd: () => void) {
    this.#keys = keys;
    this.#onEnd = onEnd;
    this.#woken = new Set(keys.keys());
    for (const key of keys.keys()) key.clients.add(this);
  }

  *keysToTry(): Generator<Uint8Array> {
    for (const [key, name] of this.#keys) {
      if (this.isClientGone || !this.#woken.delete(key)) continue;
      this.#tried = key;
      yield name;
      this.#tried = undefined;
    }
  }

  async woken(): Promise<boolean> {
    if (this.#woken.size === 0 && this.#ending === undefined) {
      await new Promise<void>((resolve) => {
        this.#resume = resolve;
      });
    }
    if (this.#ending === 'unblocked') throw new RedisError(UNBLOCKED);
    return this.#ending === undefined;
  }

  onPopped(left: number): void {
    this.#tried?.clients.delete(this);
    this.#tried?.wake(left);
    this.#tried = undefined;
  }

  end(): void {
    if (this.#tried !== undefined) this.#woken.add(this.#tried);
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

/** The blocking pops of a node's connections (docs/design/collections.md#blocking-pops). */
export class BlockedClients {
  readonly #options: BlockedClientsOptions;
  /** By type and key. A key stays for a while after its last client, since a worker comes back at once. */
  readonly #keys: Map<string, WaitedKey> = new Map();
  readonly #clients: Set<BlockedClient> = new Set();
  #sweeper: Timer | undefined;
  #isStopping = false;

  constructor(options: BlockedClientsOptions) {
    this.#options = options;
  }

  get count(): number {
    return this.#clients.size;
  }

  /** `prefix` is that of the keys' database. */
  block(prefix: Uint8Array, keys: Arguments, type: number, timeoutMs: number): BlockedClient {
    const { timers } = this.#options;
    const waited = new Map(keys.map((key) => [this.#waitedKey(type, byteText(prefix) + byteText(key)), key]));
    const expires = timeoutMs !== 0 && timeoutMs <= TIMEOUT_MS_MAX;
    const timer = expires ? timers.start(timeoutMs, () => client.stop('timeout')) : undefined;
    const client: BlockedClient = new BlockedClient(waited, () => {
      if (timer !== undefined) timers.stop(timer);
      this.#clients.delete(client);
    });
    this.#clients.add(client);
    if (this.#isStopping) client.stop('unblocked');
    else this.#sweeper ??= timers.start(SWEEP_MS, this.#sweep);
    return client;
  }

  /** Ends all waits, now and from now on, because the node is stopping. */
  stop(): void {
    this.#isStopping = true;
    if (this.#sweeper !== undefined) this.#options.timers.stop(this.#sweeper);
    for (const client of this.#clients) client.stop('unblocked');
  }

  #waitedKey(type: number, stored: string): WaitedKey {
    const known = this.#keys.get(type + stored);
    if (known !== undefined) {
      known.wasUsed = true;
      return known;
    }
    const { broker } = this.#options;
    const key = new WaitedKey(TopicKind.ready + stored);
    this.#keys.set(type + stored, key);
    broker.listen(key.topic, key);
    // A push may come between the first pop and the moment when its proposer knows of this node's interest.
    broker.whenKnown(() => key.wake(1));
    return key;
  }

  readonly #sweep = (): void => {
    const { broker, timers, isFullyLinked } = this.#options;
    const mayMissPushes = !isFullyLinked();
    for (const [name, key] of this.#keys) {
      if (mayMissPushes) key.wake(1);
      if (key.clients.size === 0 && !key.wasUsed) {
        this.#keys.delete(name);
        broker.unlisten(key.topic, key);
      }
      key.wasUsed = key.clients.size !== 0;
    }
    this.#sweeper = this.#keys.size === 0 ? undefined : timers.start(SWEEP_MS, this.#sweep);
  };
}
