import { encodeSerialRead, Namespace, Opcode, viewOf } from '@memdb/protocol';
import type { PeerLink } from '../../cluster/links/peer-link.js';
import type { RootKey } from '../../model/root-keys.js';
import type { Counter, Telemetry } from '../../ports/telemetry.js';
import type { Turn } from '../../ports/turn.js';
import type { Store } from '../../storage/store.js';
import type { Ballots } from '../ballots.js';
import type { SerialCoordinator } from '../coordinator.js';
import { SerialOperation } from '../operation.js';

export interface HandOversOptions {
  readonly self: number;
  readonly store: Store;
  readonly turn: Turn;
  readonly telemetry: Telemetry;
  readonly ballots: Ballots;
  readonly coordinator: SerialCoordinator;
  readonly links: readonly (PeerLink | undefined)[];
}

interface HandOver {
  readonly root: RootKey;
  readonly heir: number;
  /** The counter of the ballot that this replica had promised when it let go; undefined until then. */
  promisedCounter: number | undefined;
  untilMs: number;
}

/** For so long a hand-over waits for the end of a round, and then for the heir's Prepare. */
const STEP_MS_MAX = 2000;

/**
 * Passes atomic databases on to other replicas (docs/design/proposers.md#hand-overs).
 *
 * Invariant: this node lets go only while none of its proposals is open. So no operation that it passes on can have had an effect.
 */
export class HandOvers {
  readonly #options: HandOversOptions;
  /** By the hash of the root key. */
  readonly #open: Map<number, HandOver> = new Map();
  readonly #template: SerialOperation = new SerialOperation().reset('settle', Namespace.key);
  readonly #count: Counter;

  constructor(options: HandOversOptions) {
    this.#options = options;
    this.#count = options.telemetry.counter(
      'database_hand_overs_total',
      'Atomic databases that this node has handed over to another proposer.',
    );
  }

  get size(): number {
    return this.#open.size;
  }

  begin(root: RootKey, heir: number): void {
    const { turn } = this.#options;
    if (this.#open.has(root.hash)) return;
    this.#open.set(root.hash, { root, heir, promisedCounter: undefined, untilMs: turn.nowMs + STEP_MS_MAX });
    turn.wake();
  }

  /** Bids for a database that this node serves without its ballot, if `chooseProposer` says so. */
  claim({ key, hash }: RootKey): void {
    const { self, store, turn, coordinator } = this.#options;
    const holder = store.lookup(hash, viewOf(key), 0, key.length) ? store.found.head.promisedNode : self;
    if (holder === self) return;
    const choice = coordinator.router.directory.chooseClaim(hash, holder, store.found.lsn);
    const template = this.#templateFor(key, hash);
    if (choice.proposer !== self || coordinator.roundDriverOf(template)?.hasOwnOperation === true) return;
    const bid = coordinator.pool.copyOf(template);
    bid.deadlineMs = turn.nowMs + STEP_MS_MAX;
    bid.choice = choice;
    coordinator.add(bid);
  }

  /** The replica for which this node has let go of a key, until its Prepare arrives; or 0. Hot path. */
  heirOf(hash: number): number {
    const handOver = this.#open.size === 0 ? undefined : this.#open.get(hash);
    return handOver?.promisedCounter === undefined ? 0 : handOver.heir;
  }

  /** Call in each turn before the drivers begin their rounds. Hot path. */
  flush(): void {
    if (this.#open.size !== 0) for (const handOver of this.#open.values()) this.#advance(handOver);
  }

  #advance(handOver: HandOver): void {
    const { store, turn, links, ballots } = this.#options;
    const { root, heir } = handOver;
    const { key, hash } = root;
    const link = links[heir];
    const isSerial = store.lookup(hash, viewOf(key), 0, key.length) && store.found.serial;
    const { promisedCounter, promisedNode } = store.found.head;
    const hasNewBallot = (handOver.promisedCounter ?? promisedCounter) !== promisedCounter;
    if (!isSerial || hasNewBallot || link?.isUp !== true || turn.nowMs > handOver.untilMs) {
      this.#open.delete(hash);
      if (isSerial && hasNewBallot && promisedNode === heir) this.#count.value++;
    } else if (handOver.promisedCounter === undefined && this.#isBetweenRounds(root)) {
      handOver.promisedCounter = promisedCounter;
      handOver.untilMs = turn.nowMs + STEP_MS_MAX;
      // A driver that needs a Prepare asks who should propose.
      ballots.doubt(hash, store.lastLsn);
      link.send(Opcode.rebid, encodeSerialRead({ namespace: Namespace.key, key }));
    }
  }

  #isBetweenRounds({ key, hash }: RootKey): boolean {
    return this.#options.coordinator.roundDriverOf(this.#templateFor(key, hash))?.isBetweenRounds !== false;
  }

  #templateFor(key: Uint8Array, hash: number): SerialOperation {
    this.#template.key.pointToWholeArray(key);
    this.#template.hash = hash;
    return this.#template;
  }
}
