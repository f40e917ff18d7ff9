import {
  BodyReader,
  byteText,
  decodeCommandsReply,
  type MemDbError,
  type Message,
  type OutgoingBuffer,
} from '@memdb/protocol';
import type { Listener } from '../../messages/broker.js';
import { databaseKeyPrefix } from '../../model/database-prefix.js';
import { decodeRoundEvents } from '../../model/key-events.js';
import { eventsTopic } from '../../model/notices.js';
import type { Timer } from '../../ports/timers.js';
import { LocalClient, type ResultReceiver } from '../../server/local-client.js';
import { appendCommands } from '../proposer/sent-commands.js';
import type { Feed, FeedListener, FeedOptions, Gap } from './feed.js';
import { type RootState, RoundChain } from './round-chain.js';

/** How often the stamp of a database without events is read, and how long a missing round is awaited. */
const CHECK_MS = 500;
/** The same for a database that has no record, and that nobody has named. */
const UNUSED_CHECK_MS = 10_000;

/** The events of one atomic database, as its proposers announce them (docs/design/messages.md#events). */
export class AtomicFeed implements Feed, Listener {
  readonly listeners: Set<FeedListener> = new Set();
  readonly #database: number;
  readonly #options: FeedOptions;
  readonly #chain: RoundChain;
  readonly #client: LocalClient;
  readonly #awaiting: ResultReceiver<void>[] = [];
  #timer: Timer | undefined;
  #isReading = true;
  #isRelaxed = false;
  #isClosed = false;
  /** The chain as the last check has found it. */
  #checked = { position: 0, isBehind: false };

  constructor(database: number, options: FeedOptions) {
    const { operations, lamport, broker } = options;
    this.#database = database;
    this.#options = options;
    this.#client = new LocalClient(
      operations,
      { closed: false, saturation: undefined },
      () => lamport.current,
      'patient',
    );
    this.#chain = new RoundChain({
      onEvents: (events) => {
        for (const listener of this.listeners) listener.onEvents(events, database);
      },
      onGap: () => this.#report('missed'),
    });
    broker.listen(eventsTopic(database), this);
    broker.whenKnown(() => this.#checkIn(0, () => this.#read()));
  }

  get isReady(): boolean {
    return this.#chain.hasBegun && !this.#isRelaxed;
  }

  whenReady(): Promise<void> {
    this.#hurry();
    if (this.isReady) return Promise.resolve();
    return new Promise((resolve, reject) => this.#awaiting.push({ resolve, reject }));
  }

  close(): void {
    const { broker, timers } = this.#options;
    this.#isClosed = true;
    broker.unlisten(eventsTopic(this.#database), this);
    if (this.#timer !== undefined) timers.stop(this.#timer);
    for (const { resolve } of this.#awaiting.splice(0)) resolve();
  }

  onMessage(_topic: string, { payload }: Message): void {
    const { round, isDecided } = decodeRoundEvents(payload);
    this.#chain.onRound(round, isDecided);
    this.#hurry();
  }

  onGap(): void {
    this.#report('link');
    this.#hurry();
  }

  #report(gap: Gap): void {
    for (const listener of this.listeners) listener.onGap(gap);
  }

  #hurry(): void {
    if (this.#isRelaxed) this.#checkIn(CHECK_MS);
  }

  #checkIn(ms: number, check: () => void = this.#check): void {
    const { timers } = this.#options;
    if (this.#isClosed) return;
    if (this.#timer !== undefined) timers.stop(this.#timer);
    this.#isRelaxed = ms > CHECK_MS;
    this.#timer = timers.start(ms, () => {
      this.#timer = undefined;
      check();
    });
  }

  readonly #check = (): void => {
    const chain = this.#chain;
    const isStill = chain.position === this.#checked.position;
    if (isStill && this.#checked.isBehind) chain.skip();
    this.#checked = { position: chain.position, isBehind: chain.isBehind };
    if (isStill && !this.#isReading) this.#read();
    else this.#checkIn(CHECK_MS);
  };

  /** A round whose proposer was lost is announced by nobody. Only the stamp of the root key shows it. */
  #read(): void {
    const chain = this.#chain;
    const { position } = chain;
    const resolve = (state: RootState): void => {
      this.#isReading = false;
      chain.onRead(state, position);
      this.#checked = { position: chain.position, isBehind: chain.isBehind };
      const isUnused = state.stamp.counter === 0 && [...this.listeners].every(({ isOfAll }) => isOfAll);
      this.#checkIn(isUnused && !chain.isBehind ? UNUSED_CHECK_MS : CHECK_MS);
      for (const { resolve } of this.#awaiting.splice(0)) resolve();
    };
    const reject = (error: MemDbError): void => {
      this.#isReading = false;
      for (const { reject } of this.#awaiting.splice(0)) reject(error);
      // Whoever listens all the same gets a gap unless the database turns out to be unused.
      if (chain.hasBegun) this.#report('unreachable');
      else chain.begin();
    };
    this.#isReading = true;
    this.#checkIn(CHECK_MS);
    this.#options.turn.wake();
    this.#client.execute(databaseKeyPrefix(this.#database), encodeRead, false, decodeRead, { resolve, reject });
  }
}

function encodeRead(out: OutgoingBuffer): void {
  appendCommands(out, [['dbsize']], 2);
}

function decodeRead(bytes: Uint8Array, view: DataView, start: number, end: number): RootState {
  const [size] = decodeCommandsReply(bytes, view, start, end).replies;
  return { stamp: new BodyReader('reply', bytes, view, start, end).stamp(), isEmpty: byteText(size) === ':0\r\n' };
}
