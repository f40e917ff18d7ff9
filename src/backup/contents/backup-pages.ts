import { textBytes, viewOf } from '@memdb/protocol';
import type { PageSource } from '../../collections/page-reader.js';
import { latin1Of, PAGE_KEY_BYTES } from '../../model/page.js';
import { lengthOf, paddedRecordBytes, RECORD_HEADER_BYTES, recordKindLength } from '../../model/record.js';
import { PageTable } from '../../storage/index/page-table.js';
import { isValidRecordAt } from '../../storage/log/verify-record.js';
import type { DescribedRecord } from '../../storage/recovery/log-inspect.js';
import type { BackupSegment } from '../backup-manifest.js';
import type { SegmentFiles } from '../segment-files.js';
import { changedFileError } from '../verify-backup.js';

type PageSegment = Pick<BackupSegment, 'file' | 'generation'>;

/** Finds the pages of collections in the files of a backup. Only their places are kept in memory. */
export class BackupPages {
  readonly #disk: SegmentFiles;
  readonly #segments: PageSegment[] = [];
  /** By the number of the log. A page's `location` is 1 + the index of its segment, and its `state` is its offset. */
  readonly #tables: Map<number, PageTable> = new Map();

  constructor(disk: SegmentFiles) {
    this.#disk = disk;
  }

  /** Notes where the record of a page lies. */
  add(log: number, segment: PageSegment, { key, offset }: DescribedRecord): void {
    const table = this.#tables.get(log) ?? new PageTable();
    this.#tables.set(log, table);
    const name = viewOf(key);
    if (table.findAt(name, 0)) return;
    if (this.#segments.at(-1) !== segment) this.#segments.push(segment);
    table.insert(name.getInt32(0, true), name.getInt32(4, true), name.getInt32(8, true), this.#segments.length);
    table.state = offset;
  }

  /**
   * The pages for a root in this log. An undamaged log has them all. A page never changes, so another log's copy
   * replaces a lost one.
   */
  sourceFor(log: number): PageSource {
    const tables = [this.#tables.get(log), ...this.#tables.values()];
    return {
      read: (name) => {
        const view = viewOf(textBytes(name));
        const table = tables.find((one) => one?.findAt(view, 0));
        return table && this.#readBody(this.#segments[table.location - 1], table.state);
      },
    };
  }

  #readBody({ file: path, generation }: PageSegment, offset: number): string {
    const file = this.#disk.open(path, true);
    try {
      const header = Buffer.alloc(RECORD_HEADER_BYTES);
      file.read(header, 0, header.length, offset);
      const length = lengthOf(recordKindLength(viewOf(header), 0));
      const record = Buffer.allocUnsafe(Math.max(RECORD_HEADER_BYTES, paddedRecordBytes(length)));
      const end = file.read(record, 0, record.length, offset);
      if (end === record.length && isValidRecordAt(viewOf(record), 0, end, generation, offset))
        return latin1Of(record, RECORD_HEADER_BYTES + PAGE_KEY_BYTES, length);
    } finally {
      file.close();
    }
    throw changedFileError(path, offset);
  }
}
