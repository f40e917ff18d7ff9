import { lengthOf, RECORD_HEADER_BYTES, recordKeyLength, recordKindLength } from '../../model/record.js';
import type { Segment } from '../log/segment.js';
import { verifyRecord } from '../log/verify-record.js';

interface MetaEntry {
  readonly segment: Segment;
  readonly offset: number;
  readonly lsn: number;
}

const UTF_8 = new TextDecoder();

/**
 * Index of the log's meta records (named node-local metadata). For each name, the record with the highest LSN is live.
 */
export class MetaRecords {
  readonly #entries: Map<string, MetaEntry> = new Map();

  get names(): string[] {
    return [...this.#entries.keys()];
  }

  /** Indexes the record at `offset` and returns its name. */
  indexRecord(segment: Segment, offset: number, lsn: number): string {
    const name = nameAt(segment, offset);
    const held = this.#entries.get(name);
    if (held !== undefined && held.lsn > lsn) return name;
    held?.segment.markDead(held.offset, held.segment.recordSizeAt(held.offset));
    this.#entries.set(name, { segment, offset, lsn });
    segment.markLive(offset, segment.recordSizeAt(offset));
    return name;
  }

  /** Returns a copy of the value of the meta record called `name`; undefined if there is none. */
  value(name: string): Uint8Array | undefined {
    const entry = this.#entries.get(name);
    if (entry === undefined) return undefined;
    const { segment, offset } = entry;
    verifyRecord(segment, offset);
    const start = offset + RECORD_HEADER_BYTES + recordKeyLength(segment.view, offset);
    return segment.bytes.slice(start, offset + lengthOf(recordKindLength(segment.view, offset)));
  }

  /** LSN of the newest meta record called `name`; 0 if there is none. */
  lsnOf(name: string): number {
    return this.#entries.get(name)?.lsn ?? 0;
  }

  /** Whether the meta record at `offset` is the newest one with its name. */
  isLiveRecord(segment: Segment, offset: number): boolean {
    const held = this.#entries.get(nameAt(segment, offset));
    return held?.segment === segment && held.offset === offset;
  }

  /** Updates the location of a live record that was copied. */
  relocate(from: Segment, fromOffset: number, to: Segment, toOffset: number): void {
    const name = nameAt(from, fromOffset);
    this.#entries.set(name, { segment: to, offset: toOffset, lsn: this.lsnOf(name) });
  }

  clear(): void {
    this.#entries.clear();
  }
}

function nameAt({ bytes, view }: Segment, offset: number): string {
  const start = offset + RECORD_HEADER_BYTES;
  return UTF_8.decode(bytes.subarray(start, start + recordKeyLength(view, offset)));
}
