import { Buffer } from 'node:buffer';
import type { ScanPlace, ScanReply } from '@memdb/protocol';
import { Scan, stuckCursorError } from './scan.js';

const NO_BYTES = new Uint8Array(0);
export const SCAN_START: ScanPlace = { partition: 0, position: 0, after: NO_BYTES };

/**
 * An async iterator over keys or counter names, returned by `db.keys` and `db.counters`. It fetches one page (about
 * 16 KiB) at a time. After an error, calling `next()` again continues where the scan stopped.
 */
export class KeyScan<Key> extends Scan<Key, ScanPlace> {
  constructor(ask: (place: ScanPlace) => Promise<ScanReply>, read: (bytes: Uint8Array) => Key) {
    super(SCAN_START, async (place) => {
      const { keys, next } = await ask(place);
      if (next !== undefined && !isCursorAfter(next, place)) throw stuckCursorError();
      return { items: keys.map((key) => read(key)), next };
    });
  }
}

function isCursorAfter(next: ScanPlace, place: ScanPlace): boolean {
  const order = next.partition - place.partition || next.position - place.position;
  return order > 0 || (order === 0 && Buffer.compare(next.after, place.after) > 0);
}
