import { capabilitiesOf } from '@memdb/protocol';
import type { ReplicaSet, ReplicaSets } from '../../cluster/epochs/replica-sets.js';
import { AtomicDatabase } from '../../collections/atomic-database.js';
import { BucketKeys } from '../../collections/buckets/bucket-keys.js';
import { KeyLender } from '../../collections/buckets/key-lender.js';
import { decodeRoot } from '../../collections/collection.js';
import type { CommandExecutor, LongCallStore, LongOutcome } from '../../collections/executor.js';
import { AbsentPageError } from '../../collections/page-reader.js';
import { LENDER, type Page, PageNameGenerator } from '../../model/page.js';
import { RECORD_HEADER_BYTES, RecordKind } from '../../model/record.js';
import { Span } from '../../model/span.js';
import type { Timer, Timers } from '../../ports/timers.js';
import type { Turn } from '../../ports/turn.js';
import type { OutgoingStream } from '../../replicas/outgoing-stream.js';
import { type LongKeys, WORKING_NOTICE_MS } from '../../requests/long-keys.js';
import { StorageError } from '../../storage/log/storage-error.js';
import type { Store } from '../../storage/store.js';
import type { SerialOperation } from '../operation.js';
import type { ProposalCommandRunner } from './commands.js';
import type { LongRun, Snapshot } from './long-run.js';

export interface LongRunnerOptions {
  readonly self: number;
  readonly sets: ReplicaSets;
  readonly store: Store;
  readonly turn: Turn;
  readonly timers: Timers;
  readonly executor: CommandExecutor;
  readonly commands: ProposalCommandRunner;
  readonly longKeys: LongKeys;
  readonly streams: readonly (OutgoingStream | undefined)[];
}

/** An operation whose key keeps changing under it gets its deadline back after this many runs. */
const REPEATS_WITHOUT_DEADLINE_MAX = 8;
const STAGING_POLL_MS = 1;
/** Pages are given up if log or replicas have taken none for this long. */
const STAGING_PATIENCE_MS = 5000;

/** Carries out a `LongRun` while its key's rounds pause. */
export class LongRunner {
  readonly #options: LongRunnerOptions;
  readonly #lentNames: PageNameGenerator = new PageNameGenerator(LENDER, 0);
  readonly #logPage: (set: ReplicaSet, hash: number, page: Page) => boolean;

  /** `logPage` appends a page to the log and the streams, and returns false if there is no room. */
  constructor(options: LongRunnerOptions, logPage: (set: ReplicaSet, hash: number, page: Page) => boolean) {
    this.#options = options;
    this.#logPage = logPage;
  }

  /** Begins the run, unless it has begun. Calls `done` later, unless the run is cancelled. */
  start(operation: SerialOperation, run: LongRun, content: Snapshot, done: () => void): void {
    if (run.cancel !== undefined) return;
    const { timers, longKeys, sets, turn } = this.#options;
    const { hash } = operation;
    let noticeTimer: Timer | undefined;
    let stopWork = (): void => {};
    const notify = (): void => {
      longKeys.announce(hash, capabilitiesOf(sets.format).longCommands);
      noticeTimer = timers.start(WORKING_NOTICE_MS, notify);
    };
    run.cancel = () => {
      run.hasEnded = true;
      if (noticeTimer !== undefined) timers.stop(noticeTimer);
      stopWork();
    };
    const end = (): void => {
      run.cancel?.();
      turn.wake();
      done();
    };
    if (run.repeats < REPEATS_WITHOUT_DEADLINE_MAX) notify();
    if (run.kind === 'replay') this.#replay(operation, run, content, end);
    else stopWork = this.#runCommands(operation, run, content, end);
  }

  #replay({ key, hash, isWrite }: SerialOperation, run: LongRun, content: Snapshot, end: () => void): void {
    const { timers, commands, executor } = this.#options;
    const request = { key: new Span().pointToWholeArray(key.copy()), hash, isWrite };
    const { collection } = content.isRoot ? decodeRoot(content.value as string) : { collection: undefined };
    const goOn = (): void => {
      if (run.hasEnded) return;
      try {
        if (collection !== undefined && !commands.collections.open(request, collection, executor.fuelMax / 3)) {
          timers.endOfTurn(goOn);
          return;
        }
      } catch (error) {
        if (error instanceof StorageError) throw error;
        if (!(error instanceof AbsentPageError)) run.failure = error;
      }
      end();
    };
    timers.endOfTurn(goOn);
  }

  #runCommands(operation: SerialOperation, run: LongRun, content: Snapshot, end: () => void): () => void {
    const { executor, commands } = this.#options;
    const { hash, change } = operation;
    const facts = commands.factsOf(operation, content.stamp);
    const call = {
      // The run is cancelled before the operation gives up its buffer.
      commands: change.value.subarray(),
      scripts: operation.scripts,
      facts,
      content,
      roomBytes: commands.roomOfLongWrite(facts.database),
      hasListeners: commands.announcer.hasListeners(facts.database),
      countsUses: commands.budgets.evictorOf(facts.database) !== undefined,
      hashSeed: content.value === undefined ? commands.collections.drawSeed() : '',
      store: this.#storeFor(hash, content),
    };
    return executor.runLong(call, (outcome) => {
      const refusal =
        outcome.kind === 'done' ? commands.refusalOfLongWrite(content, outcome.next, facts.database) : undefined;
      const finish = (last: LongOutcome): void => {
        run.outcome = last;
        end();
      };
      if (refusal !== undefined) finish({ kind: 'refused', refusal });
      else if (outcome.kind === 'refused' && outcome.refusal === 'memory-full')
        finish({ kind: 'refused', refusal: commands.refusalOfRoom(call.roomBytes, facts.database) });
      else if (outcome.kind !== 'done') finish(outcome);
      else this.#stage(hash, run, outcome.pageRuns, (isStaged) => finish(isStaged ? outcome : { kind: 'stale' }));
    });
  }

  #storeFor(hash: number, content: Snapshot): LongCallStore {
    const { commands, store } = this.#options;
    const collection = content.isRoot ? decodeRoot(content.value as string).collection : undefined;
    const lender = new KeyLender(this.#lentNames);
    return {
      pages: { read: (name) => store.pages.read(name) ?? lender.read(name) },
      names: commands.names,
      answer: (question) => {
        const open = commands.collections.peek(hash, collection);
        const keys = open?.isLagging === false && open.keys instanceof AtomicDatabase ? open.keys.keys : undefined;
        try {
          return keys instanceof BucketKeys ? lender.answer(keys, question) : undefined;
        } catch (error) {
          if (error instanceof AbsentPageError) return undefined;
          throw error;
        }
      },
    };
  }

  /**
   * Sends pages ahead of their root, a run at a time, and each only when a majority has the one before the last. So the
   * other keys, which share the log and the streams, wait for little.
   */
  #stage(
    hash: number,
    run: LongRun,
    runs: readonly (() => readonly Page[])[],
    done: (isStaged: boolean) => void,
  ): void {
    const { timers, turn, store, sets } = this.#options;
    const lsns = [0, 0];
    let [next, pages, at, progressMs] = [0, [] as readonly Page[], 0, turn.nowMs];
    const goOn = (): void => {
      if (run.hasEnded) return;
      const set = sets.ofHash(hash);
      store.pages.renewPagePins(hash);
      if (at === pages.length && next < runs.length && this.#isAtMajority(set, lsns[next]))
        [pages, at] = [runs[next++](), 0];
      const first = at;
      while (at < pages.length && this.#logPage(set, hash, pages[at])) at++;
      if (at !== first) progressMs = turn.nowMs;
      lsns[next + 1] = store.lastLsn;
      turn.wake();
      const isHopeless =
        at < pages.length && store.admission(RECORD_HEADER_BYTES, RecordKind.tombstone) === 'disk-full';
      if (at === pages.length && next === runs.length) done(true);
      else if (isHopeless || turn.nowMs - progressMs > STAGING_PATIENCE_MS) done(false);
      else timers.start(STAGING_POLL_MS, goOn);
    };
    goOn();
  }

  #isAtMajority({ members }: ReplicaSet, lsn: number): boolean {
    const { self, store, streams } = this.#options;
    const holders = members.filter(
      (member) => (member === self ? store.durableLsn : (streams[member]?.acknowledgedLsn ?? 0)) >= lsn,
    );
    return 2 * holders.length > members.length;
  }
}
