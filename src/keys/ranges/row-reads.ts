import { Consistency, compareStamps, databaseKeyPrefix, type MemDbError, RowKind, viewOf } from '@memdb/protocol';
import type { KeyContent } from '../../model/apply-change.js';
import { Queue } from '../../model/queue.js';
import type { Counter, Telemetry } from '../../ports/telemetry.js';
import type { Turn } from '../../ports/turn.js';
import type { Row, SetHint } from './merge-listings.js';
import type { ListingRequest } from './messages.js';

/** No further step begins its reads while values of so many bytes are being read, or have been in this turn. */
const READ_BYTES_MAX: number = 8 * 2 ** 20;

/** Reads keys as a client would. */
export interface KeyReader {
  get(
    key: Uint8Array,
    consistency: number,
    receiver: { resolve(content: KeyContent): void; reject(error: MemDbError): void },
  ): void;
}

/** The rows of one step that its listings have left unread. */
export interface UnreadRows {
  readonly rows: readonly Row[];
  readonly request: ListingRequest;
  readonly reader: KeyReader;
  /** Gets a hint for each row that proves absent. */
  readonly hints: SetHint[];
  isWanted(): boolean;
  /** A row whose read has failed is still unread. */
  onRead(failure: MemDbError | undefined): void;
}

/** Reads the rows that listings do not settle, and admits those reads by their bytes (docs/design/ranges.md#a-page). */
export class RowReads {
  readonly #turn: Turn;
  readonly #reads: Counter;
  readonly #waiting: Queue<UnreadRows> = new Queue();
  #bytes = 0;
  /** The part of `#bytes` whose reads have ended. Their replies lie in one buffer until the turn ends. */
  #endedBytes = 0;

  constructor({ turn, telemetry }: { readonly turn: Turn; readonly telemetry: Telemetry }) {
    this.#turn = turn;
    this.#reads = telemetry.counter(
      'range_reads_total',
      'Keys of ranges that took a read of their own. They count as gets too.',
    );
  }

  add(unread: UnreadRows): void {
    if (this.#waiting.size === 0 && this.#bytes < READ_BYTES_MAX) this.#begin(unread);
    else this.#waiting.push(unread);
  }

  /** Call at the end of each turn. */
  flush(): void {
    this.#bytes -= this.#endedBytes;
    this.#endedBytes = 0;
    while (this.#waiting.size !== 0 && this.#bytes < READ_BYTES_MAX) {
      const unread = this.#waiting.shift() as UnreadRows;
      if (unread.isWanted()) this.#begin(unread);
    }
  }

  #begin(unread: UnreadRows): void {
    const { rows } = unread;
    const bytes = rows.reduce((sum, { listedLength }) => sum + listedLength, 0);
    let left = rows.length;
    let failure: MemDbError | undefined;
    const onEnded = (error?: MemDbError): void => {
      failure ??= error;
      if (--left !== 0) return;
      this.#endedBytes += bytes;
      this.#turn.wake();
      if (unread.isWanted()) unread.onRead(failure);
    };
    this.#bytes += bytes;
    this.#reads.value += rows.length;
    for (const row of rows) read(row, unread, onEnded);
  }
}

/** Any one replica can supply a decided opening. A quorum get would make it firm, which writes it again. */
function read(row: Row, unread: UnreadRows, onEnded: (error?: MemDbError) => void): void {
  const { decided } = row;
  const key = Buffer.concat([databaseKeyPrefix(unread.request.database), row.name]);
  const readAtQuorum = (): void => {
    row.decided = undefined;
    read(row, unread, onEnded);
  };
  unread.reader.get(key, decided === undefined ? Consistency.quorum : Consistency.one, {
    resolve: (content) => {
      const { value, stamp } = content;
      const isOther =
        decided !== undefined &&
        (value === undefined || compareStamps(stamp.counter, stamp.node, decided.counter, decided.node) !== 0);
      if (isOther) readAtQuorum();
      else {
        takeContent(row, content, unread);
        onEnded();
      }
    },
    reject: decided === undefined ? onEnded : readAtQuorum,
  });
}

function takeContent(row: Row, { value, collection, stamp }: KeyContent, { request, hints }: UnreadRows): void {
  row.state = value === undefined ? 'absent' : 'present';
  row.kind = collection?.type ?? RowKind.string;
  if (value === undefined) hints.push({ set: row.set, name: row.name, ...stamp });
  else if (request.wantsValues && collection === undefined && row.folderLength === 0) {
    row.valueBytes = value;
    row.valueView = viewOf(value);
    row.valueLength = value.length;
  }
}
