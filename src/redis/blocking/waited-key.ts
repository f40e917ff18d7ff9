import { MemDbError } from '@memdb/protocol';
import { waitersOf } from '@memdb/protocol/internal';
import type { Listener } from '../../messages/broker.js';
import type { Timer, Timers } from '../../ports/timers.js';
import type { Turn } from '../../ports/turn.js';
import type { PeerWaiters } from './peer-waiters.js';

/** How long an element is left to a waiter at another node. */
const TURN_MS = 500;
/** While others are still ahead, one attempt serves for all moves of the line within this time. */
const RETRY_MS = 10;
/** A pop leaves at most this many elements to others, which bounds the cost of counting them. */
const AHEAD_MAX = 64;

/** A blocked client, as its keys see it. */
export interface KeyClient {
  readonly ticket: number;
  /** Whether it has a place in the key's line, and no pop on its way there. */
  sleepsOn(key: WaitedKey): boolean;
  /** Whether it is woken for another key that seems to have elements. */
  isBusyBeside(key: WaitedKey): boolean;
  /** Has it try the key. Returns false if it will do so anyway. */
  wake(key: WaitedKey): boolean;
  /** The key whose elements it had to leave to others is empty now. */
  release(): void;
  /** Another node has begun to wait for one of its keys. */
  announce(): void;
}

export interface WaitedKeyContext {
  readonly timers: Timers;
  readonly turn: Turn;
  readonly peers: PeerWaiters;
  /** By their lines, the keys whose elements were left to earlier waiters. */
  readonly reserved: Map<number, WaitedKey>;
}

/** The clients of this node that wait for one key to hold one type, the oldest first, and what is known of that key. */
export class WaitedKey implements Listener {
  /** Its own topic. In an atomic database also that of the root key, which a new proposer notifies. */
  readonly topics: readonly string[];
  readonly line: number;
  readonly clients: Set<KeyClient> = new Set();
  /** The clients that have no wake-up for this key. Without them each pop of a burst would visit the whole line in vain. */
  readonly unwoken: Set<KeyClient> = new Set();
  /** The clients that have found elements, and had to leave them to others. */
  readonly held: Set<KeyClient> = new Set();
  wasUsed = true;
  /** Counts the signs of elements. That the key was empty counts only if none has come during the attempt. */
  version = 0;
  protected readonly context: WaitedKeyContext;
  readonly #type: number;
  #state: 'unknown' | 'empty' | 'worth-trying' = 'unknown';
  #emptyAtMs = 0;
  #looking: Promise<void> | undefined;
  #retryTimer: Timer | undefined;
  #turnTimer: Timer | undefined;

  constructor(context: WaitedKeyContext, topics: readonly string[], line: number, type: number) {
    this.context = context;
    this.topics = topics;
    this.line = line;
    this.#type = type;
  }

  /** Whether clients take what they find. Otherwise each waits for something else, and all are woken. */
  protected get isConsumed(): boolean {
    return waitersOf(this.#type) === 'take';
  }

  /** A client that was woken has left without finding the key empty. */
  handOn(): void {
    this.wake(1);
  }

  get isEmpty(): boolean {
    return this.#state === 'empty';
  }

  get isWorthTrying(): boolean {
    return this.#state === 'worth-trying';
  }

  /** The key may have got elements. */
  onMessage(topic: string | undefined): void {
    this.version++;
    this.#state = topic === this.topics[0] ? 'worth-trying' : 'unknown';
    this.wake(this.isConsumed ? 1 : this.clients.size);
  }

  onGap(): void {
    this.onMessage(undefined);
  }

  #onSignOfElements(): void {
    this.version++;
    this.#state = 'worth-trying';
  }

  /** Has up to `count` more clients try the key. Those that are about to pop from another key come last. */
  wake(count: number): void {
    let left = Math.min(count, this.unwoken.size);
    for (const isChoosy of [this.isWorthTrying, false])
      for (const client of this.clients) {
        if (left === 0) return;
        if (!(isChoosy && client.isBusyBeside(this)) && client.wake(this)) left--;
      }
  }

  /** How many waiters of the cluster came before a client. */
  countAhead(client: KeyClient): number {
    let count = 0;
    for (const other of this.clients) {
      if (other === client || count === AHEAD_MAX) break;
      if (other.sleepsOn(this)) count++;
    }
    return count + this.context.peers.countAhead(this.line, client.ticket, AHEAD_MAX - count);
  }

  /** An attempt that began at `version` has left the key empty. */
  onEmpty(version: number): void {
    if (version !== this.version) {
      this.onLineMoved();
      return;
    }
    this.#state = 'empty';
    this.#emptyAtMs = this.context.turn.nowMs;
    this.endTurnTimer();
    for (const client of this.held) client.release();
  }

  onElementsLeft(left: number): void {
    this.#onSignOfElements();
    this.wake(left);
  }

  /** A client has left the key's elements to earlier waiters. Nobody will notify of those again. */
  onReserved(client: KeyClient): void {
    const { timers, peers, reserved } = this.context;
    this.#onSignOfElements();
    this.held.add(client);
    if (this.#turnTimer !== undefined) return;
    const first = peers.firstOf(this.line);
    reserved.set(this.line, this);
    this.#turnTimer = timers.start(TURN_MS, () => {
      if (first !== undefined) peers.passOver(first);
      this.onLineMoved();
      this.endTurnTimer();
    });
  }

  /** A waiter has left, with or without what was reserved for it. The oldest free client here finds out for all. */
  onLineMoved(): void {
    if (this.#turnTimer === undefined && this.held.size === 0) return;
    const next = this.#nextClient;
    if (next === undefined || this.context.peers.countAhead(this.line, next.ticket, 1) === 0) next?.wake(this);
    else
      this.#retryTimer ??= this.context.timers.start(RETRY_MS, () => {
        this.#retryTimer = undefined;
        if (!this.isEmpty) this.#nextClient?.wake(this);
      });
  }

  get #nextClient(): KeyClient | undefined {
    for (const client of this.clients) if (!client.isBusyBeside(this)) return client;
    return this.clients.values().next().value;
  }

  endTurnTimer(): void {
    if (this.#turnTimer === undefined) return;
    this.context.timers.stop(this.#turnTimer);
    this.context.reserved.delete(this.line);
    this.#turnTimer = undefined;
  }

  /** Whether nothing is known of the key, or only that it was empty before `sinceMs`. */
  needsLook(sinceMs: number): boolean {
    return this.#state === 'unknown' || (this.isEmpty && this.#emptyAtMs < sinceMs);
  }

  /** Reads whether the key exists, once for all clients. */
  look(exists: () => Promise<boolean>): Promise<void> {
    this.#looking ??= this.#read(exists).finally(() => {
      this.#looking = undefined;
    });
    return this.#looking;
  }

  async #read(exists: () => Promise<boolean>): Promise<void> {
    do {
      const { version } = this;
      const mayExist = await exists().catch((error: unknown) => {
        // The pop that follows reports the failure, if the client gets as far as this key.
        if (error instanceof MemDbError) return true;
        throw error;
      });
      if (mayExist) this.#onSignOfElements();
      else this.onEmpty(version);
    } while (this.#state === 'unknown');
  }
}
