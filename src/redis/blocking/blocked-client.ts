import type { Broker, Listener } from '../../messages/broker.js';
import type { Database, KeysToTry, Waiter } from '../commands/core/command-context.js';
import { KeyConcurrencyLimiter } from '../commands/core/key-window.js';
import { RedisError } from '../commands/core/reply.js';
import { waiterTopicOf } from './peer-waiters.js';
import type { KeyClient, WaitedKey } from './waited-key.js';

/** A wait has ended because its connection is about to close. */
export class UnblockedError extends RedisError {
  constructor() {
    super('UNBLOCKED the connection is closing');
  }
}

/** Why a wait ends without an element. `error` is that of CLIENT UNBLOCK. */
export type Ending = 'timeout' | 'error' | 'closing';

export interface BlockedClientOptions {
  /** Each with its name, in the order of the command. */
  readonly keys: ReadonlyMap<WaitedKey, string>;
  readonly ticket: number;
  readonly broker: Broker;
  /** One attempt has all keys, or one key; with `unless-empty` a key that is known to be empty gets none. */
  readonly tries: 'all-at-once' | 'each' | 'unless-empty';
  readonly takesTurns: boolean;
  /** Resolves when the notifications of all pushes that are acknowledged by now have come. */
  readonly whenNotified: () => Promise<void>;
  /** A key that was empty before this time must be read again. */
  readonly trustedSinceMs: () => number;
  readonly onAsleep: () => void;
  readonly onEnd: () => void;
}

/** A key of the attempt in flight. */
interface Tried {
  readonly version: number;
  readonly ahead: number;
  readonly isWoken: boolean;
}

/** A pop on more keys spends nothing on those that are known to be empty. */
export const FEW_KEYS = 4;
/** Nothing is sent to a waiter's own topic. */
const DEAF: Listener = { onMessage: () => {}, onGap: () => {} };

/**
 * One blocking command. Invariant: a client that was woken for a key either finds it empty or reserved, or hands the
 * wake-up on.
 */
export class BlockedClient implements Waiter, KeyClient {
  readonly ticket: number;
  isClientGone = false;
  /** Whether its first attempts have found nothing. */
  hasSlept = false;
  readonly #options: BlockedClientOptions;
  /** The keys that may have elements. */
  readonly #woken: Set<WaitedKey>;
  readonly #tried: Map<WaitedKey, Tried> = new Map();
  /** The key whose elements it leaves to others. Its later keys wait, since those others may have gone. */
  #heldAt: WaitedKey | undefined;
  /** Whether its last attempts have stopped at such a key. */
  #hasYielded = false;
  #takesTurns: boolean;
  #topic: string | undefined;
  #resume: (() => void) | undefined;
  #ending: Ending | undefined;

  constructor(options: BlockedClientOptions) {
    this.#options = options;
    this.ticket = options.ticket;
    this.#takesTurns = options.takesTurns;
    this.#woken = new Set(options.keys.keys());
    for (const key of this.#woken) key.clients.add(this);
  }

  #addWakeUp(key: WaitedKey): void {
    this.#woken.add(key);
    key.unwoken.delete(this);
  }

  /** Returns whether there was one. */
  #takeWakeUp(key: WaitedKey): boolean {
    if (key.clients.has(this)) key.unwoken.add(this);
    return this.#woken.delete(key);
  }

  #leave(key: WaitedKey): void {
    key.clients.delete(this);
    key.unwoken.delete(this);
  }

  survey(database: Database): Promise<void> | undefined {
    return this.#options.tries === 'unless-empty' ? this.#survey(database) : undefined;
  }

  async #survey(database: Database): Promise<void> {
    const { keys, whenNotified, trustedSinceMs } = this.#options;
    if (!this.hasSlept) await whenNotified();
    const sinceMs = trustedSinceMs();
    const unknown = [...this.#woken].filter((key) => key.needsLook(sinceMs));
    await new KeyConcurrencyLimiter().map(unknown, async (key) => {
      if (key.needsLook(sinceMs)) await key.look(() => database.has(keys.get(key) as string));
    });
  }

  *keysToTry(): Generator<KeysToTry> {
    const { keys, tries } = this.#options;
    this.#hasYielded = false;
    if (tries === 'all-at-once') yield* this.#attempt([...keys.keys()]);
    else
      for (const key of keys.keys()) {
        if (tries === 'unless-empty' && key.isEmpty) this.#takeWakeUp(key);
        else if (this.#woken.has(key) && !this.#hasYielded) yield* this.#attempt([key]);
      }
  }

  *#attempt(group: readonly WaitedKey[]): Generator<KeysToTry> {
    if (this.isClientGone) return;
    const ahead = this.#aheadAt(group);
    for (const [at, key] of group.entries())
      this.#tried.set(key, { version: key.version, ahead: ahead[at], isWoken: this.#takeWakeUp(key) });
    yield { keys: group.map((key) => this.#options.keys.get(key) as string), ahead };
    this.#endAttempt(undefined);
  }

  /** An earlier waiter takes only one element, perhaps of another key. Otherwise all keys would wait for the same one. */
  #aheadAt(group: readonly WaitedKey[]): number[] {
    let filled = 0;
    for (const key of this.#options.keys.keys()) if (key.isWorthTrying) filled++;
    return group.map((key) => {
      if (!this.#takesTurns || (key.isEmpty && group.length > FEW_KEYS)) return 0;
      return Math.max(0, key.countAhead(this) - filled + Number(key.isWorthTrying));
    });
  }

  /** The attempt has stopped at the key `name`: those before it were empty, and those after it are untried. */
  #endAttempt(name: string | undefined): readonly [WaitedKey, Tried] | undefined {
    let found: readonly [WaitedKey, Tried] | undefined;
    for (const [key, tried] of this.#tried) {
      if (this.#options.keys.get(key) === name) found = [key, tried];
      else if (found === undefined) key.onEmpty(tried.version);
      else if (tried.isWoken) this.#addWakeUp(key);
    }
    this.#tried.clear();
    return found;
  }

  onPopped(name: string, left: number): void {
    const [key, { version }] = this.#endAttempt(name) as [WaitedKey, Tried];
    this.#leave(key);
    if (left === 0) key.onEmpty(version);
    else key.onElementsLeft(left);
  }

  onReserved(name: string): void {
    const [key, { ahead }] = this.#endAttempt(name) as [WaitedKey, Tried];
    this.#heldAt = key;
    this.#hasYielded = true;
    key.onReserved(this);
    if (this.#woken.has(key)) this.#retryHeldKey();
    else if (this.#aheadAt([key])[0] < ahead) key.onLineMoved();
  }

  #retryHeldKey(): void {
    if (this.#heldAt === undefined) return;
    this.#addWakeUp(this.#heldAt);
    this.release();
  }

  release(): void {
    this.#heldAt?.held.delete(this);
    this.#heldAt = undefined;
    this.#resume?.();
  }

  async woken(): Promise<boolean> {
    if (!this.hasSlept) {
      this.hasSlept = true;
      this.announce();
      this.#options.onAsleep();
    }
    while ((this.#woken.size === 0 || this.#heldAt !== undefined) && this.#ending === undefined) {
      await new Promise<void>((resolve) => {
        this.#resume = resolve;
      });
    }
    if (this.#ending === 'closing') throw new UnblockedError();
    if (this.#ending === 'error') throw new RedisError('UNBLOCKED client unblocked via CLIENT UNBLOCK');
    if (this.#ending === undefined) return true;
    // Nil says that the keys were empty, so a client that has yielded tries once more, out of turn.
    this.#takesTurns = false;
    this.#retryHeldKey();
    return this.#hasYielded && this.#woken.size !== 0;
  }

  sleepsOn(key: WaitedKey): boolean {
    return this.hasSlept && !this.#tried.has(key);
  }

  isBusyBeside(key: WaitedKey): boolean {
    for (const other of this.#woken) if (other !== key && other.isWorthTrying) return true;
    for (const [other, { isWoken }] of this.#tried) if (other !== key && isWoken && other.isWorthTrying) return true;
    return false;
  }

  announce(): void {
    const { keys, broker } = this.#options;
    if (!this.hasSlept || !this.#takesTurns || this.#topic !== undefined) return;
    const all = [...keys.keys()];
    if (!all.some(({ topics }) => broker.hasListenerAtPeer(topics[0]))) return;
    this.#topic = waiterTopicOf(
      this.ticket,
      all.map(({ line }) => line),
    );
    broker.listen(this.#topic, DEAF);
  }

  end(): void {
    const { keys, broker, onEnd } = this.#options;
    this.#retryHeldKey();
    for (const [key, { isWoken }] of this.#tried) if (isWoken) this.#addWakeUp(key);
    for (const key of keys.keys()) {
      this.#leave(key);
      if (this.#woken.has(key) && !key.isEmpty) key.handOn();
      key.onLineMoved();
    }
    if (this.#topic !== undefined) broker.unlisten(this.#topic, DEAF);
    onEnd();
  }

  wake(key: WaitedKey): boolean {
    if (this.#woken.has(key)) return false;
    this.#addWakeUp(key);
    this.#retryHeldKey();
    this.#resume?.();
    return true;
  }

  /** Ends the wait, but not a pop in flight. Returns false if it is ending anyway. */
  stop(ending: Ending): boolean {
    if (this.#ending !== undefined) return false;
    this.#ending = ending;
    this.#resume?.();
    return true;
  }
}
