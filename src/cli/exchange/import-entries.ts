import type { BulkWriterOptions } from './bulk-writer.js';
import { CounterWriter } from './counter-writer.js';
import type { EntryOrRejection } from './entry.js';
import { KeyWriter } from './key-writer.js';

export interface ImportOptions extends BulkWriterOptions {
  readonly source: AsyncIterable<EntryOrRejection>;
  readonly onProgress: (stored: number) => void;
  readonly onRefused: (place: string, reason: string) => void;
}

export interface ImportResult {
  readonly keys: number;
  readonly counters: number;
  /** Number of keys and counters that already existed and were left unchanged. */
  readonly kept: number;
  readonly expired: number;
}

/**
 * Stores all entries of a source. An interrupted run can be repeated: keys are written again, and counters are set to
 * the value of the source, never added to twice.
 */
export async function importEntries(options: ImportOptions): Promise<ImportResult> {
  const { source, nowMs, onProgress, onRefused } = options;
  const keys = new KeyWriter(options);
  const counters = new CounterWriter(options);
  let expired = 0;
  let isExpired = false;
  for await (const line of source) {
    const { place } = line;
    if ('reason' in line) onRefused(place, line.reason);
    else if (line.entry.kind === 'counter') await counters.add(line.entry.name, line.entry.value, place);
    else {
      const { entry } = line;
      const isFirst = entry.kind === 'key' || entry.number === 1;
      // The first part decides for the whole collection.
      isExpired = (isFirst || isExpired) && entry.expiresAtMs !== undefined && entry.expiresAtMs <= nowMs();
      if (!isExpired) await keys.add(entry, place);
      else if (isFirst) expired++;
    }
    onProgress(keys.written + keys.kept + counters.written + counters.kept);
  }
  await keys.finish();
  await counters.finish();
  return { keys: keys.written, counters: counters.written, kept: keys.kept + counters.kept, expired };
}
