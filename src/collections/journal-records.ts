import { latin1Of } from '../model/page.js';
import { ByteWriter } from './byte-writer.js';
import type { PageWriter } from './page-writer.js';
import { CHILDLESS_PAGE_PREFIX, type OverflowValueRef } from './tree-node.js';
import type { UndoLog } from './undo-log.js';

/** The records of a round are cut into runs of about this size, and each run begins a page. */
const RUN_BYTES_MAX: number = 32 * 1024;

/** Whole records. `held` has the joined names of the pages that they refer to. */
export interface RecordRun {
  readonly start: number;
  readonly text: string;
  readonly held: string;
  /** So many bytes must stay in one page, since records of keys among them are read where they lie. */
  readonly wholeBytes: number;
}

interface Cut {
  readonly end: number;
  readonly heldCount: number;
  readonly isAfterKeyRecord: boolean;
}

/** The records that a journal has got since the last round (docs/design/log-format.md#journals). Hot path. */
export class JournalRecords extends ByteWriter {
  /** Writes long values as pages at once. Without it, the journal holds the values themselves. */
  writer: PageWriter | undefined = undefined;
  /** The bytes of those pages. */
  valueBytes = 0;
  /** The pages that the records refer to, and that must stay for as long as the journal does. */
  readonly held: string[] = [];
  readonly #cuts: Cut[] = [];
  readonly #runBytes: number;
  #keyRecordEnd = -1;
  #undo: UndoLog | undefined = undefined;

  constructor(pageBytesMax: number) {
    super();
    this.#runBytes = Math.min(RUN_BYTES_MAX, pageBytesMax / 8);
  }

  /** Has `write` and `writeValue` note in this log what takes their pages back. */
  pagesUndoneBy(undo: UndoLog): this {
    this.#undo = undo;
    return this;
  }

  /** Writes a page at once, and returns its name. The caller adds that to `held`. */
  write(body: string): string {
    const name = (this.writer as PageWriter).write(body);
    this.#undo?.add(takePageBack, this, this.held.length, body.length, undefined);
    this.valueBytes += body.length;
    return name;
  }

  writeValue(value: string): OverflowValueRef {
    const name = this.write(CHILDLESS_PAGE_PREFIX + value);
    this.held.push(name);
    return { name, length: value.length };
  }

  onKeyRecord(): void {
    this.#keyRecordEnd = this.end;
  }

  endRecord(): void {
    const cuts = this.#cuts;
    if (this.end - (cuts.length === 0 ? 0 : cuts[cuts.length - 1].end) >= this.#runBytes) this.#cut();
  }

  #cut(): void {
    const { end } = this;
    this.#cuts.push({ end, heldCount: this.held.length, isAfterKeyRecord: this.#keyRecordEnd === end });
  }

  truncate(end: number, heldCount: number): void {
    this.end = end;
    this.held.length = heldCount;
    while ((this.#cuts.at(-1)?.end ?? 0) > end) this.#cuts.pop();
  }

  /** Returns all records, and begins anew. */
  take(): RecordRun[] {
    const runs: RecordRun[] = [];
    if (this.end !== (this.#cuts.at(-1)?.end ?? 0)) this.#cut();
    let [start, first] = [0, 0];
    for (const { end, heldCount, isAfterKeyRecord } of this.#cuts) {
      const held = first === heldCount ? '' : this.held.slice(first, heldCount).join('');
      const wholeBytes = isAfterKeyRecord ? end - start : this.#runBytes;
      runs.push({ start, text: latin1Of(this.bytes, start, end), held, wholeBytes });
      start = end;
      first = heldCount;
    }
    this.#cuts.length = this.held.length = this.valueBytes = 0;
    this.#keyRecordEnd = -1;
    this.clearAndShrink();
    return runs;
  }
}

function takePageBack(records: JournalRecords, heldCount: number, bytes: number): void {
  records.writer?.pages.pop();
  records.held.length = heldCount;
  records.valueBytes -= bytes;
}
