import {
  Consistency,
  FRAME_HEADER_BYTES,
  frameCorrelation,
  frameOpcode,
  Namespace,
  Opcode,
  ownCopy,
  ownSerialState,
  type SerialState,
  viewOf,
} from '@memdb/protocol';
import { isQuorum, quorumOf } from '../../cluster/epochs/quorum.js';
import type { ReplicaSets } from '../../cluster/epochs/replica-sets.js';
import type { Health } from '../../cluster/health/health.js';
import { type PeerAnswer, type RequestTerms, WHILE_REACHABLE } from '../../cluster/links/outgoing-requests.js';
import type { PeerLink } from '../../cluster/links/peer-link.js';
import { nearestFirst } from '../../cluster/links/peer-link.js';
import { holdsForMajority } from '../../model/majority.js';
import type { Page } from '../../model/page.js';
import { RecordKind, recordBytes } from '../../model/record.js';
import type { Counter, Telemetry } from '../../ports/telemetry.js';
import type { Turn } from '../../ports/turn.js';
import type { Replies, ReplyTarget } from '../../requests/replies.js';
import type { Store } from '../../storage/store.js';
import { encodeLargeRoots } from './large-roots.js';
import { decodePageList, encodePageList, PRESENT } from './page-messages.js';

/**
 * The most collection pages in one `pageFetch` request. `PAGE_FRAME_BYTES` is the approximate size limit of a frame of
 * pages.
 */
const PAGES_PER_FETCH_MAX = 1024;
const PAGE_FRAME_BYTES: number = 1024 * 1024;

/** After this time another replica is tried in the place of a source that has fallen silent. One that is only slow will answer. */
const FETCH_TERMS: RequestTerms = { ...WHILE_REACHABLE, timeoutMs: 2000 };

/**
 * The most keys whose missing collection pages a node fetches at once; others are fetched when they are next needed.
 * `PAGE_FETCHES_IN_FLIGHT_MAX` limits the requests in flight.
 */
const KEYS_FETCHING_PAGES_MAX = 4096;
const PAGE_FETCHES_IN_FLIGHT_MAX = 16;

export interface MissingPageFetcherOptions {
  readonly self: number;
  readonly sets: ReplicaSets;
  readonly store: Store;
  readonly replies: Replies;
  readonly turn: Turn;
  readonly telemetry: Telemetry;
  readonly health: Pick<Health, 'isSilent'>;
  readonly reachable: (member: number) => boolean;
  /** The connection to each peer, indexed by member number. */
  readonly links: readonly (PeerLink | undefined)[];
}

/** The root of a collection's B+tree, some of whose pages this node lacks and must fetch. */
interface IncompleteTree {
  readonly root: Uint8Array;
  /**
   * The members that may have the missing pages, the likeliest first. A member is removed once it turns out to lack
   * one.
   */
  readonly sources: number[];
  /** Whether the collection belongs to the key that it is fetched for; false if it is copied from another key. */
  readonly isOwn: boolean;
  /** A peer's Paxos state to store, like a late Accept, once all its pages have arrived. */
  readonly relayed?: { readonly key: Uint8Array; readonly state: SerialState } | undefined;
}

/** A key whose newest state this node could not store. */
export interface LackedKey {
  readonly hash: number;
  readonly sinceMs: number;
  /** When that was last sure. */
  knownMs: number;
}

/** While a majority answers, anti-entropy offers a state that this node lacks again within this time. */
const OFFERED_AGAIN_MS = 5000;

interface KeyPagePull {
  readonly hash: number;
  wanted: IncompleteTree;
  /** The sources that owe an answer. None is asked twice, since a slow link looks silent and would fill with copies. */
  readonly awaited: Set<number>;
}

/**
 * Fetches missing B+tree pages of collections from other replicas, and answers their requests for pages
 * (docs/design/collections.md#pulls). A key's fetch (a "pull") always targets the newest version seen. Pages of later
 * writes keep arriving by replication meanwhile, so it catches up even with a busy key.
 */
export class MissingPageFetcher {
  /** `transfer.rate`, and the progress of a move. */
  pace: { allows(nowMs: number): boolean; spend(bytes: number): void } | undefined;
  fetchedBytes = 0;
  /** The hashes of the keys whose pulls wait until it is known whether an outdated copy can make room. */
  readonly awaitingRoom: Set<number> = new Set();
  /** Those whose pulls wait because a second copy does not fit, each with the bytes that were too few for it. */
  readonly lackingRoom: Map<number, number> = new Map();
  readonly #options: MissingPageFetcherOptions;
  /** The keys whose missing pages are being fetched, by key hash. */
  readonly #pulls: Map<number, KeyPagePull> = new Map();
  /** The pulls that have a request in flight. */
  readonly #fetching: Map<KeyPagePull, number> = new Map();
  /** By key hash. An entry outlives a pull that ends for want of a source. */
  readonly #lacking: Map<number, LackedKey> = new Map();
  readonly #pulled: Counter;
  #hasPullsToAdvance = false;

  constructor(options: MissingPageFetcherOptions) {
    this.#options = options;
    const { store, telemetry } = options;
    this.#pulled = telemetry.counter('collection_pages_pulled_total', 'Pages of collections fetched from other nodes.');
    telemetry.gauge('collection_pages', 'Pages of collections that this node holds.', () => store.pages.count);
    store.serialIntake.onPagesAbsent = (hash, key, offered, isRelayed) => {
      const state = ownSerialState(offered);
      const relayed = isRelayed ? { key: ownCopy(key, 0, key.length), state } : undefined;
      this.#startOrRetargetPull(hash, {
        root: state.value,
        sources: this.#connectedReplicasOf(hash, state.accepted.node),
        isOwn: true,
        relayed,
      });
    };
  }

  /**
   * Whether this node has all collection pages of the Paxos state that `member` reported. If not, starts fetching them.
   */
  ensurePagesOfState(
    hash: number,
    { hasRoot, value }: Pick<SerialState, 'hasRoot' | 'value'>,
    member: number,
  ): boolean {
    if (hasRoot !== true || this.#options.store.pages.hasAllPagesOfRoot(value)) return true;
    this.#startOrRetargetPull(hash, { root: value, sources: this.#connectedReplicasOf(hash, member), isOwn: true });
    return false;
  }

  /**
   * Whether this node has all pages of a collection that is to be copied from the key with `sourceHash` to the key with
   * `hash`. If not, starts fetching them.
   */
  readonly ensurePagesForKeyCopy = (hash: number, root: Uint8Array, sourceHash: number): boolean => {
    if (this.#options.store.pages.hasAllPagesOfRoot(root)) return true;
    const sources = this.#connectedReplicasOf(sourceHash, 0);
    // The root lies in the buffer of an operation, which is reused.
    this.#startOrRetargetPull(hash, { root: ownCopy(root, 0, root.length), sources, isOwn: false });
    return false;
  };

  /**
   * The member from which this node is fetching the collection pages of the key with this hash; 0 if none. Hot path.
   */
  pageSourceOf(hash: number): number {
    const wanted = this.#pulls.size === 0 ? undefined : this.#pulls.get(hash)?.wanted;
    return wanted?.isOwn === true ? (wanted.sources[0] ?? 0) : 0;
  }

  /** The keys of which this node, as a replica, is known to lack the newest state, and since when. */
  get unfinished(): LackedKey[] {
    return [...this.#lacking.values()].filter(({ hash }) => this.#options.sets.ofHash(hash).coordinates);
  }

  isPulling(hash: number): boolean {
    return this.#pulls.has(hash);
  }

  /**
   * A pull waits for compaction. A new replica also keeps to `transfer.rate`, unless rounds wait for its vote, or the pages of
   * later writes fill its memory.
   */
  #mustWait(hash: number): boolean {
    const { sets, store, turn, reachable } = this.#options;
    if (store.delaysReplication || this.awaitingRoom.has(hash) || this.lackingRoom.has(hash)) return true;
    const set = sets.ofHash(hash);
    if (set.coordinates || store.isShortOfMemory || this.pace?.allows(turn.nowMs) !== false) return false;
    const alive = set.members.reduce((mask, member, at) => (reachable(member) ? mask | (1 << at) : mask), 0);
    return isQuorum(set, alive & set.currentMask, quorumOf(set, Consistency.quorum));
  }

  #connectedReplicasOf(hash: number, likeliest: number): number[] {
    const { self, sets, links } = this.#options;
    const { members, coordinates } = sets.ofHash(hash);
    const connected = [...new Set([likeliest, ...members])].filter((one) => one !== self && this.#isConnectedTo(one));
    // A new replica needs all pages, and its neighbour has nearly all.
    return coordinates ? connected : nearestFirst(connected, links);
  }

  #isConnectedTo(member: number): boolean {
    return this.#options.links[member]?.isUp === true;
  }

  #startOrRetargetPull(hash: number, wanted: IncompleteTree): void {
    const pull = this.#pulls.get(hash);
    // A root may be offered again before a distant source has said that it lacks the pages, and would be asked for ever.
    const isAgain =
      pull !== undefined && pull.wanted.sources.length !== 0 && Buffer.compare(pull.wanted.root, wanted.root) === 0;
    if (pull !== undefined) pull.wanted = isAgain ? { ...wanted, sources: pull.wanted.sources } : wanted;
    else if (this.#pulls.size < KEYS_FETCHING_PAGES_MAX) this.#pulls.set(hash, { hash, wanted, awaited: new Set() });
    const { nowMs } = this.#options.turn;
    if (wanted.isOwn && this.#pulls.has(hash) && !this.#lacking.has(hash))
      this.#lacking.set(hash, { hash, sinceMs: nowMs, knownMs: nowMs });
    this.#hasPullsToAdvance = true;
    this.#options.turn.wake();
  }

  /**
   * Requests the next missing pages for each key that has no request in flight. Called at the end of each event-loop
   * turn.
   */
  flush(): void {
    if (!this.#hasPullsToAdvance) return;
    this.#hasPullsToAdvance = false;
    for (const pull of this.#pulls.values()) {
      if (this.#fetching.size === PAGE_FETCHES_IN_FLIGHT_MAX) return;
      if (!this.#fetching.has(pull) && !this.#mustWait(pull.hash)) this.#requestMissingPagesOrFinish(pull);
    }
  }

  #requestMissingPagesOrFinish(pull: KeyPagePull): void {
    const { store, links } = this.#options;
    const { hash, wanted } = pull;
    const absent: string[] = [];
    const isWhole = store.pages.hasAllDescendantPages(viewOf(wanted.root), 0, absent, PAGES_PER_FETCH_MAX);
    while (wanted.sources.length !== 0 && !this.#isConnectedTo(wanted.sources[0])) wanted.sources.shift();
    if (isWhole || wanted.sources.length === 0) {
      this.#pulls.delete(hash);
      if (!isWhole) return;
      this.#lacking.delete(hash);
      this.#storeDeferredPaxosState(hash, wanted);
      return;
    }
    const member = this.#answeringSourceOf(pull) ?? wanted.sources[0];
    wanted.sources.unshift(...wanted.sources.splice(wanted.sources.indexOf(member), 1));
    this.#fetching.set(pull, member);
    if (pull.awaited.has(member)) return;
    pull.awaited.add(member);
    const body = encodePageList({ hash, pages: absent.map((name) => ({ name, body: '' })) });
    links[member]?.requests.ask(Opcode.pageFetch, body, FETCH_TERMS, (answer) => {
      pull.awaited.delete(member);
      const isLatest = this.#fetching.get(pull) === member;
      if (!isLatest && this.#pulls.get(hash) !== pull) return;
      const isSourceGood = answer !== undefined && this.#onPages(hash, answer);
      if (!isLatest) return;
      this.#fetching.delete(pull);
      if (!isSourceGood && wanted.sources[0] === member) wanted.sources.shift();
    });
  }

  #answeringSourceOf({ wanted, awaited }: KeyPagePull): number | undefined {
    const { health } = this.#options;
    return wanted.sources.find((one) => !awaited.has(one) && this.#isConnectedTo(one) && !health.isSilent(one));
  }

  #storeDeferredPaxosState(hash: number, { relayed }: IncompleteTree): void {
    const { store, sets } = this.#options;
    if (relayed === undefined || sets.ofHash(hash).selfIndex === -1) return;
    const { key, state } = relayed;
    if (store.admission(store.serial.stateRecordBytes(key.length, state), RecordKind.tombstone) === 'ok')
      store.serialIntake.storeRelayedState(Namespace.key, hash, key, state);
  }

  /** Ends the pull of a key for which this node has all pages of the state that a majority's promises have named. */
  endSupersededPull(hash: number): void {
    if (this.#pulls.get(hash)?.wanted.isOwn !== true) return;
    this.#pulls.delete(hash);
    this.#lacking.delete(hash);
  }

  /** Lets a key's pull go on, but does not store the state that waits for it. */
  dropDeferredPaxosState(hash: number): void {
    const pull = this.#pulls.get(hash);
    if (pull !== undefined) pull.wanted = { ...pull.wanted, relayed: undefined };
  }

  /** Stores fetched pages, and returns whether the source had them all. Throws `ProtocolError` when they are malformed. */
  #onPages(hash: number, { bytes, view, start, end }: PeerAnswer): boolean {
    const { pages } = decodePageList(bytes, view, start, end);
    const sent = pages.filter(({ body }) => body !== '');
    this.#pulled.value += sent.length;
    this.fetchedBytes += end - start;
    if (!this.#options.sets.ofHash(hash).coordinates) this.pace?.spend(end - start);
    // Without space in the log, the next sweep tries again.
    this.#hasPullsToAdvance = this.#storePages(hash, sent);
    // On a full disk the pull would never end, and would send the key's reads to its source all the while.
    const largest = sent.reduce((most, { name, body }) => Math.max(most, recordBytes(name.length, body.length)), 0);
    if (!this.#hasPullsToAdvance && this.#options.store.admission(largest, RecordKind.tombstone) === 'disk-full')
      this.#pulls.delete(hash);
    return sent.length === pages.length;
  }

  #storePages(hash: number, pages: readonly Page[]): boolean {
    const { store, turn } = this.#options;
    turn.wake();
    return pages.every((page) => store.pages.has(page.name) || store.appendPage(hash, page) !== 0);
  }

  /** Handles a peer's `pageRoots`, `pageFetch` or `pagePush`. Throws `ProtocolError` when it is malformed. */
  onRequest(target: ReplyTarget, bytes: Uint8Array, view: DataView, start: number, end: number): void {
    const { store, replies } = this.#options;
    if (frameOpcode(view, start) === Opcode.pageRoots) {
      target.inflight++;
      replies.body(target, Opcode.pageRoots, 0, frameCorrelation(view, start), encodeLargeRoots(store));
      return;
    }
    const { hash, pages } = decodePageList(bytes, view, start + FRAME_HEADER_BYTES, end);
    if (frameOpcode(view, start) === Opcode.pagePush) {
      const sent = pages.filter(({ body }) => body !== '');
      this.#storePages(hash, sent);
      return;
    }
    const found: Page[] = [];
    for (let [at, total] = [0, 0]; at < pages.length && total < PAGE_FRAME_BYTES; at++) {
      const { name } = pages[at];
      const body = (pages[at].body === PRESENT ? store.pages.has(name) && PRESENT : store.pages.read(name)) || '';
      // A long value gets a frame of its own.
      if (at !== 0 && body.length > PAGE_FRAME_BYTES) break;
      found.push({ name, body });
      total += body.length;
    }
    target.inflight++;
    replies.body(target, Opcode.pageFetch, 0, frameCorrelation(view, start), encodePageList({ hash, pages: found }));
  }

  /**
   * Sends an acceptor the new collection pages of a Paxos proposal, ahead of its Accept request. Only for proposals
   * that are not sent on the replication streams.
   */
  push(member: number, hash: number, pages: readonly Page[]): void {
    const { self, links } = this.#options;
    if (member === self) this.#storePages(hash, pages);
    else {
      for (let [from, to] = [0, 0]; from < pages.length; from = to) {
        let total = pages[to++].body.length;
        while (to < pages.length && total + pages[to].body.length < PAGE_FRAME_BYTES) total += pages[to++].body.length;
        links[member]?.send(Opcode.pagePush, encodePageList({ hash, pages: pages.slice(from, to) }));
      }
    }
  }

  /**
   * Cancels all page fetches when the epoch (cluster configuration) changes. Their Paxos states must not be stored,
   * since this node may have dropped the partition.
   */
  onEpoch(): void {
    this.#pulls.clear();
    this.#fetching.clear();
  }

  sweep(): void {
    const { store, turn, sets, health, reachable } = this.#options;
    for (const [pull, member] of this.#fetching)
      if (health.isSilent(member) && this.#answeringSourceOf(pull) !== undefined) this.#fetching.delete(pull);
    for (const [hash, key] of this.#lacking) {
      if (this.#pulls.has(hash) || !holdsForMajority(sets.ofHash(hash).members, reachable)) key.knownMs = turn.nowMs;
      else if (turn.nowMs - key.knownMs > OFFERED_AGAIN_MS) this.#lacking.delete(hash);
    }
    for (const hash of this.#pulls.keys()) store.pages.renewPagePins(hash);
    if (store.pages.sweep() || this.#pulls.size !== 0) turn.wake();
    this.#hasPullsToAdvance = this.#pulls.size !== 0;
  }

  /** Whether `sweep` has anything to watch. */
  get hasWork(): boolean {
    return this.#pulls.size !== 0 || this.#options.store.pages.hasPins;
  }
}
