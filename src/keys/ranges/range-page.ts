import {
  appendRangeRow,
  beginRangePage,
  byteText,
  copyBytes,
  finishRangePage,
  fitsRangePage,
  keyPrefixOf,
  type OutgoingBuffer,
  type RangeRequest,
  RowKind,
} from '@memdb/protocol';
import { nextPartOf, type RangePart } from '../../model/ordered-names/range-parts.js';
import type { Rights } from '../../model/rights.js';
import type { Merged, Row } from './merge-listings.js';
import type { ListingRequest } from './messages.js';

const EVERYTHING: readonly string[] = [''];

/** The prefixes of the names that a caller may read in a database, ascending. */
export function readablePrefixesOf(rights: Rights | undefined, database: number): readonly string[] {
  if (rights === undefined) return EVERYTHING;
  const { application } = rights.grants;
  if (database === 0 && application !== undefined) return [byteText(Buffer.from(keyPrefixOf(application)))];
  return rights.allowsDatabase(database) ? rights.prefixes('read').map(byteText) : [];
}

/**
 * The page that a client has asked for, as it grows.
 *
 * Invariant: each readable name between the request's position and `position` is a row, lies in a folder that is one, or was absent.
 */
export class RangePage {
  readonly request: RangeRequest;
  position: string;
  /** What is left to list next; undefined at the end of the range. */
  part: RangePart | undefined;
  /** Of its names and values. */
  bytes = 0;
  #hasRefusedRow = false;
  readonly #readable: readonly string[];
  readonly #rows: Row[] = [];

  constructor(request: RangeRequest, readable: readonly string[]) {
    this.request = request;
    this.position = request.position;
    this.#readable = readable;
    this.part = nextPartOf(request, this.position, readable);
  }

  get hasAdvanced(): boolean {
    return this.position !== this.request.position;
  }

  get rowsLeft(): number {
    return this.request.limit - this.#rows.length;
  }

  get isFull(): boolean {
    return this.rowsLeft <= 0 || this.#hasRefusedRow;
  }

  /** What to ask the replicas next. There must be a `part`. */
  get listingRequest(): ListingRequest {
    const { database, isReverse, wantsValues, prefix, delimiter } = this.request;
    const { from, to, stem } = this.part as RangePart;
    return {
      database,
      isReverse,
      wantsValues,
      limit: this.rowsLeft,
      prefixLength: prefix.length,
      stem,
      from,
      to,
      delimiter,
    };
  }

  /** Takes the merged rows, as far as they are known and fit. */
  add({ rows, reach, nextBytes = 0 }: Merged): void {
    const { isReverse } = this.request;
    let folder: Row | undefined;
    let [passed, end]: [Row | undefined, string | undefined] = [undefined, reach];
    for (const row of rows) {
      if (folder?.hasInFolder(row) === true) continue;
      this.#hasRefusedRow = row.state === 'present' && !fitsRangePage(this.bytes, row.shownLength + row.valueLength);
      if (row.state === 'unread' || this.isFull) {
        end = undefined;
        break;
      }
      passed = row;
      if (row.state === 'present') {
        this.#rows.push(row);
        this.bytes += row.shownLength + row.valueLength;
        if (row.folderLength !== 0) folder = row;
      } else if (row.hasSkipped) {
        // Nobody has looked at the rest of its folder.
        end = undefined;
        break;
      }
    }
    this.#hasRefusedRow ||= !fitsRangePage(this.bytes, nextBytes);
    this.#moveTo(end ?? passed?.positionAfter(false, isReverse));
    this.#moveTo(folder?.positionAfter(true, isReverse));
    this.part = nextPartOf(this.request, this.position, this.#readable);
  }

  #moveTo(position: string | undefined): void {
    if (position !== undefined && position < this.position === this.request.isReverse) this.position = position;
  }

  writeTo(out: OutgoingBuffer, isBuilding: boolean): void {
    beginRangePage(out);
    for (const row of this.#rows) {
      const { shownLength, valueLength } = row;
      const at = appendRangeRow(out, row.folderLength === 0 ? row.kind : RowKind.folder, shownLength, valueLength);
      copyBytes(out.bytes, out.view, at, row.bytes, row.view, row.nameStart, shownLength);
      copyBytes(out.bytes, out.view, at + shownLength, row.valueBytes, row.valueView, row.valueStart, valueLength);
    }
    finishRangePage(out, this.#rows.length, this.part && this.position, isBuilding);
  }
}
