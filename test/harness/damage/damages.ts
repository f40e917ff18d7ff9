import { END_NOTE_PATH } from '../../../src/storage/log/end-note.js';
import { MANIFEST_PATH } from '../../../src/storage/log/manifest.js';
import type { Expected, RecoveryChecker } from './judge.js';
import { blocksOf, type FileLayout, type LogLayout, layoutOf, type PlacedRecord } from './log-layout.js';
import type { LogSample } from './log-sample.js';

/** One shard of the damage cases: number `part` (from 1) of `parts`. */
export interface DamageShard {
  readonly part: number;
  readonly parts: number;
}

export interface DamageReport {
  readonly tried: number;
  readonly refused: number;
  readonly recovered: number;
  /** One message for each unexpected outcome, with the position of the damage. */
  readonly wrong: readonly string[];
}

const SEGMENT_HEADER_BYTES = 64;
/** The most messages in a report. */
const WRONG_MAX = 20;

/** Damages a log in every possible way, one at a time, and checks the outcome of recovery. */
export class Damages {
  readonly #files: Map<string, Uint8Array>;
  readonly #layout: LogLayout;
  readonly #judge: RecoveryChecker;
  readonly #lastLsn: number;
  readonly #shard: DamageShard;
  #number = 0;
  #tried = 0;
  #refused = 0;
  #wrong: string[] = [];

  constructor(sample: LogSample, judge: RecoveryChecker, shard: DamageShard) {
    const { part, parts } = shard;
    if (!Number.isInteger(part) || !Number.isInteger(parts) || part < 1 || part > parts) {
      throw new RangeError(`there is no part ${part} of ${parts}; the first one is 1`);
    }
    this.#files = new Map([...sample.files].map(([path, bytes]) => [path, bytes.slice()]));
    this.#layout = layoutOf(this.#files);
    this.#judge = judge;
    this.#lastLsn = sample.records.length;
    this.#shard = shard;
  }

  get report(): DamageReport {
    return {
      tried: this.#tried,
      refused: this.#refused,
      recovered: this.#tried - this.#refused,
      wrong: this.#wrong.slice(0, WRONG_MAX),
    };
  }

  /** Flips each bit of each file in turn; in the zeros after the records, only in every `zeroStride`th byte. */
  flipBits(zeroStride: number): void {
    for (const [path, bytes] of this.#files) {
      const file = this.#layout.files.find((layout) => layout.path === path);
      for (let position = 0; position < bytes.length; position++) {
        if (position > this.#significantBytes(file, bytes) && position % zeroStride !== 0) continue;
        // The first shard also tries every bit of the manifest and the headers: they are few, and each matters.
        const always = this.#shard.part === 1 && (file === undefined || position < SEGMENT_HEADER_BYTES);
        for (let bit = 0; bit < 8; bit++) {
          if (!this.#isNextInShard() && !always) continue;
          bytes[position] = (bytes[position] ?? 0) ^ (1 << bit);
          this.#try(`bit ${bit} of byte ${position} of ${path}`, this.#afterFlip(path, file, position));
          bytes[position] = (bytes[position] ?? 0) ^ (1 << bit);
        }
      }
    }
  }

  /** Truncates each file at each offset. */
  truncate(): void {
    for (const [path, bytes] of [...this.#files]) {
      const file = this.#layout.files.find((layout) => layout.path === path);
      for (let length = 0; length < bytes.length; length++) {
        if (!this.#isNextInShard()) continue;
        this.#files.set(path, bytes.subarray(0, length));
        this.#try(`${path} cut off at ${length}`, this.#afterCut(path, file, length));
      }
      this.#files.set(path, bytes);
    }
  }

  /** Deletes each file in turn. */
  loseFiles(): void {
    for (const [path, bytes] of [...this.#files]) {
      const role = this.#layout.files.find((layout) => layout.path === path)?.role;
      this.#files.delete(path);
      const next = this.#layout.files.filter((layout) => layout.role === 'chain' && layout.path > path);
      // Recovery cannot notice the loss of the newest file if that was empty.
      const mayGo = role === 'prepared' || role === 'left' || path === END_NOTE_PATH;
      const expected: Expected = mayGo ? this.#fullRecovery() : { kind: 'refused', files: [path] };
      if (role !== 'chain' || next.length > 0 || this.#files.has(END_NOTE_PATH))
        this.#try(`${path} lost`, expected, role === 'prepared');
      this.#files.set(path, bytes);
    }
  }

  /** Simulates a torn last write: zeroes the log from each offset after the point that is proven durable. */
  tearTail(): void {
    const { provenId, provenOffset, files } = this.#layout;
    for (const file of files) {
      if (file.role !== 'chain' || file.id < provenId) continue;
      const bytes = this.#files.get(file.path) ?? new Uint8Array(0);
      const whole = bytes.slice();
      for (let from = file.end - 1; from >= (file.id === provenId ? provenOffset : 0); from--) {
        bytes[from] = 0;
        // Only the last file can be torn: otherwise the records in later files would have to be lost too.
        if (file !== files.findLast(({ role }) => role === 'chain') || !this.#isNextInShard()) continue;
        this.#try(`${file.path} with zeros from ${from}`, {
          kind: 'recovered',
          lsn: this.#lastIntactLsn(file, from, whole),
        });
      }
      bytes.set(whole);
    }
  }

  #isNextInShard(): boolean {
    return this.#number++ % this.#shard.parts === this.#shard.part - 1;
  }

  /** `either`: recovery may also refuse the log. */
  #try(what: string, expected: Expected, either: boolean = false): void {
    this.#tried++;
    if (expected.kind === 'refused') this.#refused++;
    let problem: string | undefined;
    try {
      problem = this.#judge.verdict(this.#files, expected);
    } catch (error) {
      problem = error instanceof Error ? `${error.name}: ${error.message}` : String(error);
    }
    if (problem === undefined || (either && problem.startsWith('refused'))) return;
    this.#wrong.push(`${what}: ${problem} (expected: ${JSON.stringify(expected)})`);
  }

  #fullRecovery(): Expected {
    return { kind: 'recovered', lsn: this.#lastLsn };
  }

  #significantBytes(file: FileLayout | undefined, bytes: Uint8Array): number {
    if (file === undefined || file.isCompressed) return bytes.length;
    // Includes some of the zeros that mark the end of the log.
    return file.end + SEGMENT_HEADER_BYTES;
  }

  #afterFlip(path: string, file: FileLayout | undefined, position: number): Expected {
    if (path === MANIFEST_PATH) return { kind: 'refused', files: [path] };
    if (file === undefined || file.role === 'prepared' || file.role === 'left' || position >= file.end)
      return this.#fullRecovery();
    if (file.isCompressed) return { kind: 'refused', files: [path], offset: this.#blockAt(path, position) };
    const record = file.records.find((candidate) => candidate.offset <= position && position < candidate.end);
    if (file.role === 'named' || this.#isProven(file, position)) return this.#refusal(file, record);
    if (record === undefined) return { kind: 'recovered', lsn: this.#lastLsnBeforeFile(file) };
    return { kind: 'recovered', lsn: record.lsn - 1 };
  }

  #afterCut(path: string, file: FileLayout | undefined, length: number): Expected {
    if (file?.role === 'left' || path === END_NOTE_PATH) return this.#fullRecovery();
    if (file?.isCompressed === true) return { kind: 'refused', files: [path] };
    if (file?.role === 'named' && length >= file.end) return this.#fullRecovery();
    // A crash during preallocation may leave a short file, but one shorter than a header is refused.
    if (file?.role === 'prepared' && length >= SEGMENT_HEADER_BYTES) return this.#fullRecovery();
    return { kind: 'refused', files: [path] };
  }

  #isProven(file: FileLayout, position: number): boolean {
    const { provenId, provenOffset } = this.#layout;
    return file.id < provenId || (file.id === provenId && position < provenOffset);
  }

  /** A segment header links to the previous segment, so the error for a damaged one may name a neighbour. */
  #refusal(file: FileLayout, record: PlacedRecord | undefined): Expected {
    if (record !== undefined) return { kind: 'refused', files: [file.path], offset: record.offset };
    const index = this.#layout.files.indexOf(file);
    const before = this.#layout.files[index - 1];
    const after = this.#layout.files[index + 1];
    const files = [file, before, after].filter((one) => one !== undefined).map(({ path }) => path);
    return { kind: 'refused', files };
  }

  /** The offset of the compressed block that contains this byte; 0: the file header. */
  #blockAt(path: string, position: number): number {
    return blocksOf(this.#files.get(path) ?? new Uint8Array(0)).findLast((start) => start <= position) ?? 0;
  }

  #lastLsnBeforeFile(file: FileLayout): number {
    return (file.records[0]?.lsn ?? this.#lastLsn + 1) - 1;
  }

  /** The last LSN that survives zeroing from `from` on. A record that has only zeros there stays intact. */
  #lastIntactLsn(file: FileLayout, from: number, whole: Uint8Array): number {
    const damaged = file.records.find((record) =>
      whole.subarray(Math.max(from, record.offset), record.end).some((byte) => byte !== 0),
    );
    return damaged === undefined ? this.#lastLsn : damaged.lsn - 1;
  }
}
