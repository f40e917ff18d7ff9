import {
  compareBallots,
  decodeSerialAnswer,
  encodeSerialRead,
  Namespace,
  Opcode,
  type SerialState,
  textBytes,
  viewOf,
} from '@memdb/protocol';
import type { ReplicaSets } from '../../cluster/epochs/replica-sets.js';
import { type PeerAnswer, type RequestTerms, WHILE_REACHABLE } from '../../cluster/links/outgoing-requests.js';
import type { PeerLink } from '../../cluster/links/peer-link.js';
import { isFirmState } from '../../model/acceptor-rules.js';
import { databaseAt } from '../../model/database-prefix.js';
import { SHORT_OF_MEMORY_SHARE } from '../../model/limits.js';
import { nameHash } from '../../model/record.js';
import type { Counter, Telemetry } from '../../ports/telemetry.js';
import type { Store } from '../../storage/store.js';
import { decodePageList, encodePageList, PRESENT } from './page-messages.js';
import type { MissingPageFetcher } from './page-pulls.js';

/** Pages that wait for their roots are no concern below this share of the memory. */
const WAITING_SHARE_MIN: number = 1 / 64;
/** From this share on they are one at once, since a fast pull would fill the memory before its root is late by the clock. */
const LATE_SHARE: number = 1 / 16;
const PAGES_PER_QUESTION = 8192;
const PAUSE_MS = 200;
const FRESH_MS = 100;
const TERMS: RequestTerms = { ...WHILE_REACHABLE, timeoutMs: 2000 };

export interface StalePagesOptions {
  readonly self: number;
  readonly sets: ReplicaSets;
  readonly store: Store;
  readonly telemetry: Telemetry;
  readonly pulls: Pick<MissingPageFetcher, 'awaitingRoom' | 'lackingRoom' | 'isPulling'>;
  readonly links: readonly (PeerLink | undefined)[];
  /** Whether this node runs a round of the key, which may need pages that no other node has yet. */
  readonly isProposing: (hash: number) => boolean;
}

/**
 * Frees the outdated pages of a replica that is far behind, when it has no room for two versions of a large collection
 * (docs/design/collections.md#catching-up-without-room).
 */
export class StalePages {
  readonly #options: StalePagesOptions;
  readonly #forgotten: Counter;
  #nextMs = 0;
  #beganMs = 0;

  constructor(options: StalePagesOptions) {
    this.#options = options;
    this.#forgotten = options.telemetry.counter(
      'outdated_copies_dropped_total',
      'Outdated copies of atomic databases and large collections that made room for the current ones.',
    );
  }

  tick(nowMs: number): void {
    const { store, pulls, isProposing } = this.#options;
    const max = store.bounds.memoryBytesMax;
    this.#holdPullsWithoutRoom(max);
    if (nowMs - this.#beganMs >= FRESH_MS) store.pages.isReviewFresh = false;
    // A review holds up replication, which needs its turn between two of them.
    if (store.pages.underReview.size !== 0) this.#nextMs = nowMs + PAUSE_MS;
    if (max === 0 || !store.pages.hasPins || nowMs < this.#nextMs) return;
    if (store.liveBytes < SHORT_OF_MEMORY_SHARE * max) return;
    store.pages.unpinLeftOvers();
    const waiting = store.pages.awaitingRoots(LATE_SHARE * max);
    const waitingBytes = waiting.reduce((sum, { bytes }) => sum + bytes, 0);
    if (waitingBytes < WAITING_SHARE_MIN * max) return;
    this.#nextMs = nowMs + PAUSE_MS;
    this.#beganMs = nowMs;
    store.pages.isReviewFresh = true;
    for (const { hash } of waiting) {
      store.pages.underReview.add(hash);
      // One replica could fill the memory with pages before a slower one has answered.
      if (!isProposing(hash)) pulls.awaitingRoom.add(hash);
      this.#dropOutdatedRoot(hash, () => {
        pulls.awaitingRoom.delete(hash);
        this.#dropFreedPages(hash, 0);
      });
    }
  }

  /** Gives up a second copy that does not fit beside one that must stay, so that the node has room for its other keys. */
  #holdPullsWithoutRoom(max: number): void {
    const { store, pulls, telemetry, isProposing } = this.#options;
    const { lackingRoom } = pulls;
    const roomBytes = max === 0 ? Number.POSITIVE_INFINITY : max - store.liveBytes;
    if (roomBytes < 0 && store.pages.hasPins && !store.pages.hasUnfreedPages) {
      for (const { hash, bytes } of store.pages.awaitingRoots(LATE_SHARE * max)) {
        const isNew = bytes >= WAITING_SHARE_MIN * max && pulls.isPulling(hash) && !lackingRoom.has(hash);
        if (!isNew || !this.#mustKeepCopy(hash)) continue;
        lackingRoom.set(hash, bytes);
        const message =
          'this node has no room to fetch the current copy of a database or collection beside its own: start the other replicas, or raise storage.max_memory and reload';
        telemetry.log('error', 'catch-up-lacks-room', { message });
        // The other pulls may end in the room that this one leaves.
        break;
      }
    }
    if (lackingRoom.size === 0) return;
    for (const [hash, bytes] of lackingRoom) {
      if (roomBytes > bytes + WAITING_SHARE_MIN * max || !pulls.isPulling(hash) || !this.#mustKeepCopy(hash))
        lackingRoom.delete(hash);
      else if (!isProposing(hash)) store.pages.unpinAll(hash);
    }
  }

  /** Whether this node has a copy of the key, and `#dropOutdatedRoot` cannot succeed. */
  #mustKeepCopy(hash: number): boolean {
    const { self, sets, links } = this.#options;
    const { members, majority, nextMask } = sets.ofHash(hash);
    const connected = members.filter((member) => member !== self && links[member]?.isUp === true);
    return (nextMask !== 0 || connected.length < majority) && this.#largeKeyOf(hash) !== undefined;
  }

  #largeKeyOf(hash: number): Uint8Array | undefined {
    const { census, hashSeed } = this.#options.store;
    return [...census.largeCollections.keys()]
      .map(textBytes)
      .find((key) => nameHash(Namespace.key, key, hashSeed) === hash);
  }

  /**
   * Every quorum has a replica with a higher ballot than this node's, if a majority has one on disk. Then no round or read would
   * ever choose this node's state, so it keeps only a promise. That covers their ballots, since an earlier round may have asked them
   * before they had those.
   */
  #dropOutdatedRoot(hash: number, done: () => void): void {
    const { self, store, sets, telemetry, isProposing } = this.#options;
    const key = this.#largeKeyOf(hash);
    if (key === undefined) {
      done();
      return;
    }
    const { epoch } = sets;
    const read = ({ bytes, view, start, end }: PeerAnswer): Pick<SerialState, 'accepted'>[] => {
      const answer = decodeSerialAnswer(bytes, view, start, end, true);
      return answer.kind === 'state' && isFirmState(answer.state) ? [{ accepted: answer.state.accepted }] : [];
    };
    this.#askReplicas(hash, Opcode.serialRead, encodeSerialRead({ namespace: Namespace.key, key }), read, (answers) => {
      const own = store.serial.read(Namespace.key, hash, viewOf(key), 0, key.length);
      // With a promise of its own, this node could propose without asking anybody for their state.
      const highest = own.promised.node === self ? own.promised : own.accepted;
      const ahead = answers.flat().filter(({ accepted }) => compareBallots(accepted, highest) > 0);
      const { coordinates, majority, nextMask } = sets.ofHash(hash);
      const isOutdated = sets.epoch === epoch && coordinates && nextMask === 0 && ahead.length >= majority;
      const [promised] = [own.promised, ...ahead.map(({ accepted }) => accepted)].sort(compareBallots).slice(-1);
      if (isOutdated && own.hasRoot === true && !isProposing(hash) && store.forgetRoot(hash, key, own, promised)) {
        this.#forgotten.value++;
        const message = 'there is no room for two copies, so this node has none until it has fetched the current one';
        telemetry.log('warn', 'outdated-copy-dropped', { database: databaseAt(viewOf(key), 0, key.length), message });
      }
      done();
    });
  }

  /** Goes through the pinned pages from the one at `from` on, and frees those that no other replica has any more. */
  #dropFreedPages(hash: number, from: number): void {
    const { store, isProposing } = this.#options;
    const batch = store.pages.pinsFrom(hash, from, PAGES_PER_QUESTION);
    if (batch === undefined) {
      store.pages.underReview.delete(hash);
      return;
    }
    const body = encodePageList({ hash, pages: batch.names.map((name) => ({ name, body: PRESENT })) });
    const read = ({ bytes, view, start, end }: PeerAnswer) => decodePageList(bytes, view, start, end).pages;
    this.#askReplicas(hash, Opcode.pageFetch, body, read, (answers) => {
      const isFreed = (at: number): boolean => answers.every((pages) => pages[at]?.body === '');
      const next = answers.length === 0 || isProposing(hash) ? undefined : batch.release(isFreed);
      if (next === undefined) store.pages.underReview.delete(hash);
      else this.#dropFreedPages(hash, next);
    });
  }

  /** Asks the other connected replicas. `done` gets no answer unless all of them have given one. */
  #askReplicas<Answer>(
    hash: number,
    opcode: number,
    body: Uint8Array,
    read: (answer: PeerAnswer) => Answer,
    done: (answers: Answer[]) => void,
  ): void {
    const { self, sets, links } = this.#options;
    const answers: Answer[] = [];
    let [asked, ended] = [0, 0];
    const onAnswer = (answer: PeerAnswer | undefined): void => {
      if (answer !== undefined) answers.push(read(answer));
      if (++ended === asked) done(answers.length === asked ? answers : []);
    };
    for (const member of sets.ofHash(hash).members)
      if (member !== self && links[member]?.requests.ask(opcode, body, TERMS, onAnswer) === true) asked++;
    if (asked === 0) done([]);
  }
}
