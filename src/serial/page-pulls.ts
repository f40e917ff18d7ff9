import {
  Flag,
  FRAME_HEADER_BYTES,
  frameCorrelation,
  frameFlags,
  frameOpcode,
  Namespace,
  Opcode,
  ownCopy,
  ownSerialState,
  type SerialState,
  viewOf,
} from '@memdb/protocol';
import type { ReplicaSets } from '../cluster/epochs/replica-sets.js';
import type { PeerLink } from '../cluster/links/peer-link.js';
import {
  PAGE_FETCH_NAMES_MAX,
  PAGE_FETCH_TIMEOUT_MS,
  PAGE_FRAME_BYTES,
  PULL_FETCHES_MAX,
  PULLS_MAX,
} from '../model/limits.js';
import type { Page } from '../model/page.js';
import { RecordKind } from '../model/record.js';
import type { Counter, Telemetry } from '../ports/telemetry.js';
import type { Turn } from '../ports/turn.js';
import type { Replies, ReplyTarget } from '../replies/replies.js';
import type { Store } from '../storage/store.js';
import { decodePageList, encodePageList } from './page-messages.js';

export interface PagePullsOptions {
  readonly self: number;
  readonly sets: ReplicaSets;
  readonly store: Store;
  readonly replies: Replies;
  readonly turn: Turn;
  readonly telemetry: Telemetry;
  /** The connection to each peer, indexed by member number. */
  readonly links: readonly (PeerLink | undefined)[];
}

/** A root whose pages this node wants. */
interface WantedRoot {
  readonly root: Uint8Array;
  /** The members that may hold it, the likeliest first. One that lacks a page of it is struck off. */
  readonly sources: number[];
  /** False if the root is that of another key, which is being copied. */
  readonly isOwn: boolean;
  /** The state to store, like a relayed one, once the pages have come. */
  readonly relayed?: { readonly key: Uint8Array; readonly state: SerialState } | undefined;
}

interface Pull {
  readonly hash: number;
  wanted: WantedRoot;
  isFetching: boolean;
}

interface Fetch {
  readonly pull: Pull;
  readonly wanted: WantedRoot;
  readonly member: number;
  readonly dueMs: number;
}

/**
 * Fetches the pages that this node lacks of a root, and serves those of its own (docs/design/collections.md#pulls). A
 * pull follows the root that was offered last. The pages of later proposals keep arriving on the stream meanwhile, so
 * it catches up with a busy key.
 */
export class PagePulls {
  readonly #options: PagePullsOptions;
  /** By the hash of the key. */
  readonly #pulls: Map<number, Pull> = new Map();
  /** By correlation id. */
  readonly #fetches: Map<number, Fetch> = new Map();
  readonly #pulled: Counter;
  #correlation = 0;
  #isDue = false;

  constructor(options: PagePullsOptions) {
    this.#options = options;
    const { store, telemetry } = options;
    this.#pulled = telemetry.counter('collection_pages_pulled_total', 'Pages of collections fetched from other nodes.');
    telemetry.gauge('collection_pages', 'Pages of collections that this node holds.', () => store.pages.count);
    store.serialIntake.onPagesAbsent = (hash, key, offered, isRelayed) => {
      const state = ownSerialState(offered);
      const relayed = isRelayed ? { key: ownCopy(key, 0, key.length), state } : undefined;
      this.#want(hash, {
        root: state.value,
        sources: this.#holdersOf(hash, state.accepted.node),
        isOwn: true,
        relayed,
      });
    };
  }

  /** Whether this node holds all pages of a state that `member` has reported. If not, it begins to pull them. */
  obtainState(hash: number, { hasRoot, value }: SerialState, member: number): boolean {
    if (hasRoot !== true || this.#options.store.pages.holdsAllOf(value)) return true;
    this.#want(hash, { root: value, sources: this.#holdersOf(hash, member), isOwn: true });
    return false;
  }

  /** The same for the root of the key with `sourceHash`, which is to be copied to the key with `hash`. */
  readonly obtainCopy = (hash: number, root: Uint8Array, sourceHash: number): boolean => {
    if (this.#options.store.pages.holdsAllOf(root)) return true;
    this.#want(hash, { root, sources: this.#holdersOf(sourceHash, 0), isOwn: false });
    return false;
  };

  /** The member from which this node is pulling the key with this hash; 0 if there is none. Hot path. */
  sourceOf(hash: number): number {
    const wanted = this.#pulls.size === 0 ? undefined : this.#pulls.get(hash)?.wanted;
    return wanted?.isOwn === true ? (wanted.sources[0] ?? 0) : 0;
  }

  #holdersOf(hash: number, likeliest: number): number[] {
    const { self, sets } = this.#options;
    return [...new Set([likeliest, ...sets.ofHash(hash).members])].filter((one) => one !== self && this.#isLinked(one));
  }

  #isLinked(member: number): boolean {
    return this.#options.links[member]?.isUp === true;
  }

  #want(hash: number, wanted: WantedRoot): void {
    const pull = this.#pulls.get(hash);
    if (pull !== undefined) pull.wanted = wanted;
    else if (this.#pulls.size < PULLS_MAX) this.#pulls.set(hash, { hash, wanted, isFetching: false });
    this.#isDue = true;
    this.#options.turn.wake();
  }

  /** Continues the pulls that wait for no answer. Called at the end of each turn. */
  flush(): void {
    if (!this.#isDue) return;
    this.#isDue = false;
    for (const pull of this.#pulls.values()) {
      if (this.#fetches.size === PULL_FETCHES_MAX) return;
      if (!pull.isFetching) this.#advance(pull);
    }
  }

  #advance(pull: Pull): void {
    const { store, links, turn } = this.#options;
    const { hash, wanted } = pull;
    const absent: string[] = [];
    const isWhole = store.pages.holdsAllBelow(viewOf(wanted.root), 0, absent, PAGE_FETCH_NAMES_MAX);
    while (wanted.sources.length !== 0 && !this.#isLinked(wanted.sources[0])) wanted.sources.shift();
    if (isWhole || wanted.sources.length === 0) {
      this.#pulls.delete(hash);
      if (isWhole) this.#storeRelayed(hash, wanted);
      return;
    }
    const [member] = wanted.sources;
    this.#correlation = (this.#correlation + 1) >>> 0;
    this.#fetches.set(this.#correlation, { pull, wanted, member, dueMs: turn.nowMs + PAGE_FETCH_TIMEOUT_MS });
    pull.isFetching = true;
    const pages = absent.map((name) => ({ name, body: '' }));
    links[member]?.send(Opcode.pageFetch, encodePageList({ hash, pages }), this.#correlation);
  }

  #storeRelayed(hash: number, { relayed }: WantedRoot): void {
    const { store, sets } = this.#options;
    if (relayed === undefined || sets.ofHash(hash).selfIndex === -1) return;
    const { key, state } = relayed;
    if (store.admission(store.serial.stateRecordBytes(key.length, state), RecordKind.tombstone) === 'ok')
      store.serialIntake.storeRelayedState(Namespace.key, hash, key, state);
  }

  /** Handles the reply to a `pageFetch`. Throws `ProtocolError` when it is malformed. */
  onReply(bytes: Uint8Array, view: DataView, start: number, end: number): void {
    const correlation = frameCorrelation(view, start);
    const fetch = this.#fetches.get(correlation);
    if (fetch === undefined) return;
    const isError = (frameFlags(view, start) & Flag.error) !== 0;
    const pages = isError ? [] : decodePageList(bytes, view, start + FRAME_HEADER_BYTES, end).pages;
    const sent = pages.filter(({ body }) => body !== '');
    this.#pulled.value += sent.length;
    this.#endFetch(correlation, fetch, !isError && sent.length === pages.length);
    // Without space in the log, the next sweep tries again.
    this.#isDue = this.#storePages(fetch.pull.hash, sent);
  }

  #endFetch(correlation: number, { pull, wanted, member }: Fetch, isSourceGood: boolean): void {
    this.#fetches.delete(correlation);
    pull.isFetching = false;
    if (!isSourceGood && wanted.sources[0] === member) wanted.sources.shift();
  }

  #storePages(hash: number, pages: readonly Page[]): boolean {
    const { store, turn } = this.#options;
    turn.wake();
    return pages.every((page) => store.pages.has(page.name) || store.appendPage(hash, page) !== 0);
  }

  /** Handles a peer's `pageFetch` or `pagePush`. Throws `ProtocolError` when it is malformed. */
  onRequest(target: ReplyTarget, bytes: Uint8Array, view: DataView, start: number, end: number): void {
    const { store, replies } = this.#options;
    const { hash, pages } = decodePageList(bytes, view, start + FRAME_HEADER_BYTES, end);
    if (frameOpcode(view, start) === Opcode.pagePush) {
      const sent = pages.filter(({ body }) => body !== '');
      this.#storePages(hash, sent);
      return;
    }
    const found: Page[] = [];
    for (let [at, total] = [0, 0]; at < pages.length && total < PAGE_FRAME_BYTES; at++) {
      const { name } = pages[at];
      const body = store.pages.read(name) ?? '';
      // A long value gets a frame of its own.
      if (at !== 0 && body.length > PAGE_FRAME_BYTES) break;
      found.push({ name, body });
      total += body.length;
    }
    target.inflight++;
    replies.body(target, Opcode.pageFetch, 0, frameCorrelation(view, start), encodePageList({ hash, pages: found }));
  }

  /** Sends an acceptor the new pages of a proposal that does not travel on a stream, ahead of its Accept. */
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

  /** A state that was offered in an earlier epoch must not be stored: this node may have dropped its partition. */
  onEpoch(): void {
    this.#pulls.clear();
    this.#fetches.clear();
  }

  sweep(nowMs: number): void {
    const { store, turn } = this.#options;
    for (const [correlation, fetch] of this.#fetches) {
      if (fetch.dueMs <= nowMs || !this.#isLinked(fetch.member)) this.#endFetch(correlation, fetch, false);
    }
    for (const hash of this.#pulls.keys()) store.pages.keepPinned(hash);
    if (store.pages.sweep() || this.#pulls.size !== 0) turn.wake();
    this.#isDue = this.#pulls.size !== 0;
  }
}
