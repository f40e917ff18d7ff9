import { setImmediate as nextTurn } from 'node:timers/promises';
import { textBytes, viewOf } from '@memdb/protocol';
import type { AtomicDatabase } from '../../src/collections/atomic-database.js';
import { encodeRoot } from '../../src/collections/collection.js';
import { type OpenCollection, OpenCollections, REPLAY_FUEL_MAX } from '../../src/collections/open-collections.js';
import { PageReader } from '../../src/collections/page-reader.js';
import { PageWriter } from '../../src/collections/page-writer.js';
import { FORMAT_HIGHEST } from '../../src/model/cluster-format.js';
import { PAGE_KEY_BYTES, PageNameGenerator } from '../../src/model/page.js';
import { paddedRecordBytes, RECORD_HEADER_BYTES } from '../../src/model/record.js';
import { Span } from '../../src/model/span.js';
import { SystemClock, SystemTimers } from '../../src/platform/process/system-time.js';
import type { Telemetry } from '../../src/ports/telemetry.js';
import { RedisError, type Reply } from '../../src/redis/commands/core/reply.js';
import type { Scripts } from '../../src/redis/commands/core/scripts.js';
import { findSentCommand } from '../../src/redis/commands/table.js';
import type { SentCommand } from '../../src/redis/proposer/sent-commands.js';
import { TransactionRunner } from '../../src/redis/proposer/transaction-runner.js';
import { Store } from '../../src/storage/store.js';

const SEGMENT_BYTES: number = 16 * 1024 * 1024;
const KEY_HASH = 1;
const NO_TELEMETRY: Telemetry = {
  log: () => {},
  gauge: () => {},
  gauges: () => {},
  counter: () => ({ value: 0 }),
  histogram: () => ({ observe: () => {} }),
};

const fail = (error: unknown): never => {
  throw error;
};

/** The commands, journal, checkpoints and log of an atomic database in this process, without sockets, disk or Paxos. */
export class Engine {
  /** Of pages and roots, with the headers of their records. */
  loggedBytes = 0;
  readonly #store: Store;
  readonly #writer: PageWriter;
  readonly #open: OpenCollection;
  #root: DataView | undefined;

  constructor() {
    const bounds = { memoryBytesMax: 0, entriesMax: 0, eviction: 'reject' } as const;
    const ports = { disk: undefined, timers: new SystemTimers(), clock: new SystemClock(), telemetry: NO_TELEMETRY };
    const log = {
      durability: 'none',
      syncIntervalMs: 100,
      segmentBytes: SEGMENT_BYTES,
      partitions: 1,
      hashSeed: 1,
    } as const;
    this.#store = Store.open({ ...bounds, ...ports, ...log, onDurable: () => {}, onCapacity: () => {}, onFatal: fail });
    const names = new PageNameGenerator(1, 1);
    this.#writer = new PageWriter(new PageReader(this.#store.pages), () => names.next(), SEGMENT_BYTES / 2);
    this.#open = new OpenCollections({
      writer: this.#writer,
      nowMs: Date.now,
      newSeed: () => 'any seed',
      memoryPressure: () => 0,
      journalBytesMax: () => Number.POSITIVE_INFINITY,
      hasRoomFor: () => true,
      replayFuelMax: REPLAY_FUEL_MAX,
      onReplay: () => {},
    }).openEmptyDatabase({ key: new Span(), hash: KEY_HASH, isWrite: true });
  }

  /** Runs each command as a transaction, and logs the round. Throws at an error reply. */
  async round(
    count: number,
    commandAt: (index: number) => SentCommand,
    onReply?: (reply: Reply) => void,
  ): Promise<void> {
    const keys = this.#open.keys as AtomicDatabase;
    const nowMs = Date.now();
    const limits = { valueBytesMax: SEGMENT_BYTES / 2, pageBytesMax: this.#writer.pageBytesMax };
    const time = { nowMs, expiryMs: nowMs, stamp: { counter: keys.version++, node: 1 } };
    const facts = { isReadOnly: false, key: '', database: 16, format: FORMAT_HIGHEST, ...time, ...limits };
    const runtime = { find: findSentCommand, scripts: {} as Scripts, randomBelow: () => 0, onFailure: fail };
    const runner = new TransactionRunner(keys, facts, runtime, true);
    keys.nowMs = nowMs;
    for (let at = 0; at < count; at++) {
      const [reply] = runner.run([commandAt(at)]);
      if (reply instanceof RedisError) throw new Error(reply.message);
      onReply?.(reply);
    }
    if (!keys.isChanged) return;
    keys.removeExpired(64);
    await this.#log(textBytes(encodeRoot({ collection: this.#open.commit(), replies: [] })));
  }

  async #log(root: Uint8Array): Promise<void> {
    const store = this.#store;
    for (const page of this.#writer.pages) {
      while (store.appendPage(KEY_HASH, page) === 0) await nextTurn();
      this.loggedBytes += paddedRecordBytes(RECORD_HEADER_BYTES + PAGE_KEY_BYTES + page.body.length);
    }
    this.#writer.pages.length = 0;
    this.loggedBytes += paddedRecordBytes(RECORD_HEADER_BYTES + root.length);
    const view = viewOf(root);
    store.pages.addReferencesOfRoot(KEY_HASH, view, 0);
    if (this.#root !== undefined) store.pages.removeReferencesOfRoot(this.#root, 0);
    this.#root = view;
    store.commit();
    await nextTurn();
  }

  close(): Promise<void> {
    return new Promise((resolve, reject) => this.#store.close((error) => (error ? reject(error) : resolve())));
  }
}
