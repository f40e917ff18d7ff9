import { viewOf } from '@memdb/protocol';
import { contentHash } from '../../model/content-hash.js';
import { CliError, ExitCode } from '../../terminal/cli-error.js';
import type { Spool } from '../spool.js';

/** More groups would make the chunks too small for a disk. Beyond 16 GiB of logs, the groups grow instead. */
const GROUPS_MAX = 2048;
const CHUNK_BYTES_MAX: number = 1024 * 1024;
const NO_BYTES = new Uint8Array(0);

interface Group {
  /** The chunk that is being filled, up to `end`. */
  bytes: Uint8Array;
  view: DataView;
  end: number;
  /** Position, length and checksum of each chunk in the spool. */
  readonly spooled: number[];
}

/**
 * Sorts entries into groups by a hash, so that each group can be worked on alone in memory. Full chunks go to the
 * spool, so an entry is written and read at most once, however many there are. A group keeps the order of its entries.
 */
export class HashGroups {
  /** The chunk in which `reserve` has made room. */
  view: DataView = viewOf(NO_BYTES);
  readonly #groups: readonly Group[];
  readonly #chunkBytes: number;
  readonly #spool: Spool;

  /** The entries come from logs of `logBytes`, and the chunks in memory take at most `memoryBytes`. */
  constructor(logBytes: number, memoryBytes: number, spool: Spool) {
    const length = Math.min(GROUPS_MAX, Math.ceil((4 * logBytes + 1) / memoryBytes));
    this.#groups = Array.from({ length }, () => ({ bytes: NO_BYTES, view: this.view, end: 0, spooled: [] }));
    this.#chunkBytes = Math.min(CHUNK_BYTES_MAX, Math.floor(memoryBytes / length));
    this.#spool = spool;
  }

  /** Makes room for an entry whose length is a multiple of 4, and returns its offset in `view`. Hot path. */
  reserve(hash: number, length: number): number {
    const group = this.#groups[(hash >>> 2) % this.#groups.length];
    if (group.end + length > group.bytes.length) this.#beginChunk(group, length);
    this.view = group.view;
    group.end += length;
    return group.end - length;
  }

  /** Copies whole words into the reserved entry. Hot path. */
  copy(from: DataView, start: number, length: number, at: number): void {
    const { view } = this;
    for (let done = 0; done < length; done += 4) view.setInt32(at + done, from.getInt32(start + done, true), true);
  }

  /** For each group, its chunks. No entry spans two chunks. */
  groups(): Iterable<Uint8Array>[] {
    return this.#groups.map((group) => this.#chunksOf(group));
  }

  #beginChunk(group: Group, lengthMin: number): void {
    const { bytes, view, end } = group;
    if (end > 0) group.spooled.push(this.#spool.append(bytes.subarray(0, end)), end, contentHash(view, 0, end));
    group.end = 0;
    if (bytes.length >= lengthMin) return;
    group.bytes = new Uint8Array(Math.max(this.#chunkBytes, lengthMin));
    group.view = viewOf(group.bytes);
  }

  *#chunksOf({ bytes, end, spooled }: Group): Generator<Uint8Array, void> {
    for (let at = 0; at < spooled.length; at += 3) {
      const chunk = this.#spool.read(spooled[at], spooled[at + 1]);
      if (chunk.length !== spooled[at + 1] || contentHash(viewOf(chunk), 0, chunk.length) !== spooled[at + 2])
        throw new CliError('spool-failed', ExitCode.failed, 'a temporary file has changed; set TMPDIR to a sound disk');
      yield chunk;
    }
    yield bytes.subarray(0, end);
  }
}
