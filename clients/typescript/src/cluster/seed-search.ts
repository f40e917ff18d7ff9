import type { MemDbError } from '@memdb/protocol';
import { Alarm } from '../connection/alarm.js';
import { Link, type LinkContext, type LinkOwner } from '../connection/link.js';
import type { Address } from '../ports.js';
import { isPermanent } from '../request/failures.js';
import { backoffMs } from '../request/retry.js';
import { addressTakenOverError } from './contact-check.js';

/** How long a seed may take before the next one is dialled as well. */
const NEXT_SEED_DELAY_MS = 200;
const ROUND_BACKOFF_FIRST_MS = 50;
const ROUND_BACKOFF_MAX_MS = 1000;
/**
 * After this many passes over the seeds (half a second) in which all that answered rejected the client, the rejection
 * is reported without waiting for unreachable seeds.
 */
const REFUSED_ROUNDS = 3;

export interface SeedSearchEvents {
  /** Whether this seed may lead to a node that lacks a connection. The search skips it otherwise. */
  isWanted(seed: Address): boolean;
  /** Called when a seed has answered, which ends the search. The listener must take ownership of the connection. */
  onFound(link: Link): void;
  /** Called when every reachable seed has rejected this client with a permanent error, such as a wrong key. */
  onAllRefused(error: MemDbError): void;
}

/**
 * Finds a seed that answers. It dials the seeds in turn, starts the next when one is slow, and begins another round
 * after a jittered pause.
 */
export class SeedSearch implements LinkOwner {
  /** Why the last seed failed. A seed that exists says more than one whose name does not resolve. */
  #lastFailure: MemDbError | undefined = undefined;
  /** The last permanent refusal by a seed. It is more informative than the failure of an unreachable seed. */
  #refusal: MemDbError | undefined = undefined;
  readonly #context: LinkContext;
  readonly #seeds: readonly Address[];
  readonly #events: SeedSearchEvents;
  readonly #dialling: Set<Link> = new Set();
  #isRunning = false;
  /** Index of the seed to dial first. It rotates between searches, so that one useless seed is not chosen forever. */
  #first = 0;
  /** Number of seeds tried so far in the current pass over the seed list. */
  #tried = 0;
  #rounds = 0;
  #refusedInRound = 0;
  /** Number of consecutive passes over the seed list in which all seeds that answered refused this client. */
  #refusedRounds = 0;
  readonly #nextDial: Alarm;

  constructor(context: LinkContext, seeds: readonly Address[], events: SeedSearchEvents) {
    this.#context = context;
    this.#nextDial = new Alarm(context.ports.timers);
    this.#seeds = seeds;
    this.#events = events;
  }

  /** Why there is no connection yet, if known. */
  get lastError(): MemDbError | undefined {
    return this.#refusal ?? this.#lastFailure;
  }

  start(): void {
    if (this.#isRunning) return;
    this.#isRunning = true;
    this.#tried = 0;
    this.#rounds = 0;
    this.#refusedInRound = 0;
    this.#refusedRounds = 0;
    this.#refusal = undefined;
    this.#dialNext();
  }

  stop(): void {
    this.#isRunning = false;
    this.#nextDial.stop();
    const links = [...this.#dialling];
    this.#dialling.clear();
    for (const link of links) link.drain();
  }

  onReady(link: Link): void {
    if (!this.#dialling.delete(link)) return;
    this.#first = (this.#first + this.#tried) % this.#seeds.length;
    this.stop();
    this.#events.onFound(link);
  }

  onDraining(): void {}

  onClosed(link: Link, reason: MemDbError): void {
    if (!this.#dialling.delete(link)) return;
    const error = reason.code === 'wrong-cluster' ? addressTakenOverError(link.address, reason) : reason;
    if (this.#lastFailure === undefined || !isUnresolved(error) || isUnresolved(this.#lastFailure))
      this.#lastFailure = error;
    if (isPermanent(error)) {
      this.#refusal = error;
      this.#refusedInRound++;
    }
    if (this.#tried < this.#seeds.length) this.#dialNext();
    else if (this.#dialling.size === 0) this.#endRound();
  }

  #dialNext(): void {
    this.#nextDial.stop();
    const seed = this.#nextSeed();
    if (seed === undefined) {
      if (this.#dialling.size === 0) this.#endRound();
      return;
    }
    this.#dialling.add(new Link(this.#context, seed, this));
    if (this.#tried < this.#seeds.length) {
      this.#nextDial.start(NEXT_SEED_DELAY_MS, () => this.#dialNext());
    }
  }

  /** Returns the next seed to dial; undefined when the current pass over the seed list is complete. */
  #nextSeed(): Address | undefined {
    while (this.#tried < this.#seeds.length) {
      const seed = this.#seeds[(this.#first + this.#tried++) % this.#seeds.length] as Address;
      if (this.#events.isWanted(seed)) return seed;
    }
    return undefined;
  }

  #endRound(): void {
    this.#refusedRounds = this.#refusedInRound === 0 ? 0 : this.#refusedRounds + 1;
    const areAllRefusing = this.#refusedInRound === this.#seeds.length || this.#refusedRounds === REFUSED_ROUNDS;
    this.#tried = 0;
    this.#refusedInRound = 0;
    const delayMs = backoffMs(this.#rounds++, ROUND_BACKOFF_FIRST_MS, ROUND_BACKOFF_MAX_MS, this.#context.ports.random);
    this.#nextDial.start(delayMs, () => this.#dialNext());
    if (areAllRefusing && this.#refusal !== undefined) this.#events.onAllRefused(this.#refusal);
  }
}

function isUnresolved({ cause }: MemDbError): boolean {
  return cause instanceof Error && 'syscall' in cause && cause.syscall === 'getaddrinfo';
}
