import { endsLikeClaim, NameMap, serialValueOffset } from '@memdb/protocol';
import { beginsLikeLine } from '../../model/edit-line.js';
import { latin1Of } from '../../model/page.js';
import { RECORD_HEADER_BYTES, RecordKind, recordEnd, recordKeyLength } from '../../model/record.js';
import { expiryOfString, serialStateOffset } from '../../model/serial-record.js';
import type { Segment } from '../log/segment.js';
import { databaseOfRecord } from './key-census.js';

const BYTES_MAX: number = 4 * 1024 * 1024;
const BYTES_PER_KEY = 64;

/**
 * The keys whose value looks like the line of a lock, and has entered or left the index since the last `take`. The index is
 * the one place that sees every lock, whether it came by a round, recovery, a transfer or a restore.
 */
export class ChangedLocks {
  /** Called for the first change after a `take`. It must not use the store. */
  onChange: () => void = () => {};
  /** How many changes were not noted, for lack of room. */
  missed = 0;
  #keys: NameMap<true> = new NameMap();
  #bytes = 0;

  /** Hot path. */
  note(kind: number, { bytes, view }: Pick<Segment, 'bytes' | 'view'>, offset: number): void {
    if (!looksLikeLock(kind, view, offset)) return;
    const keyAt = offset + RECORD_HEADER_BYTES;
    this.add(latin1Of(bytes, keyAt, keyAt + recordKeyLength(view, offset)));
  }

  /** `key` has one character for each byte. */
  add(key: string): void {
    if (this.#keys.has(key)) return;
    this.#bytes += BYTES_PER_KEY + key.length;
    if (this.#bytes > BYTES_MAX) this.missed++;
    else {
      this.#keys.set(key, true);
      if (this.#keys.size === 1) this.onChange();
    }
  }

  /** The keys, with one character for each byte. */
  take(): readonly string[] {
    const keys = this.#keys.keys();
    this.#keys = new NameMap();
    this.#bytes = 0;
    return keys;
  }
}

function looksLikeLock(kind: number, view: DataView, offset: number): boolean {
  return expiryOfString(kind, view, offset) === 0 && holdsLine(kind, view, offset);
}

export function looksLikeLockOrClaim(
  kind: number,
  { bytes, view }: Pick<Segment, 'bytes' | 'view'>,
  offset: number,
): boolean {
  const expiresAtMs = expiryOfString(kind, view, offset);
  const keyAt = offset + RECORD_HEADER_BYTES;
  const mayBeClaim = expiresAtMs > 0 && endsLikeClaim(bytes, keyAt, keyAt + recordKeyLength(view, offset));
  return (expiresAtMs === 0 || mayBeClaim) && holdsLine(kind, view, offset);
}

/** The record must hold a string. */
function holdsLine(kind: number, view: DataView, offset: number): boolean {
  let start = offset + RECORD_HEADER_BYTES + recordKeyLength(view, offset);
  if (kind === RecordKind.serial) start += serialValueOffset(view, serialStateOffset(view, offset));
  const end = Math.min(recordEnd(view, offset), view.byteLength);
  return beginsLikeLine(view, start, end) && databaseOfRecord(view, offset) === 0;
}
