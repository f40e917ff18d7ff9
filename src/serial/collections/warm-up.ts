import { BodyReader, Namespace, Opcode } from '@memdb/protocol';
import { type PeerAnswer, WHILE_REACHABLE } from '../../cluster/links/outgoing-requests.js';
import type { PeerLink } from '../../cluster/links/peer-link.js';
import { nameHash } from '../../model/record.js';
import type { Store } from '../../storage/store.js';
import type { LargeRoot } from './large-roots.js';
import { acceptedCounterOf, decodeLargeRoots } from './large-roots.js';
import type { MissingPageFetcher } from './page-pulls.js';

export interface WarmUpOptions {
  readonly store: Store;
  readonly pulls: MissingPageFetcher;
  readonly links: readonly (PeerLink | undefined)[];
  readonly reachable: (member: number) => boolean;
  readonly isWanted: (hash: number) => boolean;
  /** Called when a peer has answered, so that `advance` may get further. */
  readonly onAnswer: () => void;
}

/** So little can be fetched while a round waits. */
const REST_BYTES_MAX: number = 2 * 1024 * 1024;
/** Collections that change faster than they are copied are given up after this many passes, or this many times their size. */
const [PASSES_MAX, COPIES_MAX] = [64, 2];

/**
 * Copies the pages of large collections ahead of their roots (docs/design/collections.md#warm-up). Each pass asks the peers for
 * their roots, and pulls what is new since the last. It stores no state of any key, so it has no part in safety.
 */
export class WarmUp {
  isDone = false;
  readonly #options: WarmUpOptions;
  /** The newest root of each key's hash. */
  readonly #roots: Map<number, LargeRoot & { readonly member: number }> = new Map();
  /** The links that owe an answer. */
  readonly #asked: Set<PeerLink> = new Set();
  #phase: 'idle' | 'asking' | 'pulling' = 'idle';
  #passes = 0;
  /** Whether a peer has answered in this pass, or there is none. A busy peer may count as unreachable for a moment. */
  #isAnswered = false;
  readonly #bytesAtStart: number;
  #bytesAtPass = 0;

  constructor(options: WarmUpOptions) {
    this.#options = options;
    this.#bytesAtStart = options.pulls.fetchedBytes;
  }

  /** Call often for as long as the pages should wait for their roots. */
  keepPages(): void {
    const { store } = this.#options;
    for (const [hash, { key, counter }] of this.#roots)
      if (acceptedCounterOf(store, key) < counter) store.pages.renewPagePins(hash);
      else this.#roots.delete(hash);
  }

  advance(): void {
    const { pulls, links, reachable } = this.#options;
    this.keepPages();
    if (this.isDone) return;
    if (this.#phase === 'idle') {
      this.#phase = 'asking';
      this.#isAnswered = links.every((link) => link === undefined);
      for (const link of links) if (link !== undefined && reachable(link.number)) this.#ask(link);
    }
    if (this.#phase === 'asking' && this.#asked.size === 0) {
      this.#phase = 'pulling';
      this.#bytesAtPass = pulls.fetchedBytes;
      for (const [hash, { names, member }] of this.#roots)
        if (!pulls.isPulling(hash)) pulls.ensurePagesOfState(hash, { hasRoot: true, value: names }, member);
    }
    const isAwaited = (hash: number): boolean => pulls.isPulling(hash) && !pulls.lackingRoom.has(hash);
    if (this.#phase === 'pulling' && ![...this.#roots.keys()].some(isAwaited)) this.#endPass();
  }

  #endPass(): void {
    const { store, pulls } = this.#options;
    const roots = [...this.#roots.values()];
    const isWhole = this.#isAnswered && roots.every(({ names }) => store.pages.hasAllPagesOfRoot(names));
    const bytesMax = roots.reduce((sum, { bytes }) => sum + COPIES_MAX * bytes, REST_BYTES_MAX);
    const isHopeless =
      ++this.#passes === PASSES_MAX ||
      pulls.fetchedBytes - this.#bytesAtStart > bytesMax ||
      store.isDiskFull ||
      pulls.lackingRoom.size !== 0;
    this.isDone = isHopeless || (isWhole && pulls.fetchedBytes - this.#bytesAtPass <= REST_BYTES_MAX);
    this.#phase = 'idle';
  }

  #ask(link: PeerLink): void {
    const isSent = link.requests.ask(Opcode.pageRoots, undefined, WHILE_REACHABLE, (answer) => {
      this.#asked.delete(link);
      if (answer !== undefined) this.#onRoots(link, answer);
    });
    if (isSent) this.#asked.add(link);
  }

  #onRoots(link: PeerLink, { bytes, view, start, end }: PeerAnswer): void {
    const { store, isWanted, onAnswer } = this.#options;
    for (const root of decodeLargeRoots(new BodyReader('roots', bytes, view, start, end))) {
      const hash = nameHash(Namespace.key, root.key, store.hashSeed);
      if (isWanted(hash) && root.counter >= (this.#roots.get(hash)?.counter ?? 0))
        this.#roots.set(hash, { ...root, member: link.number });
    }
    this.#isAnswered = true;
    onAnswer();
  }
}
