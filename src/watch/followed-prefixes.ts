import { byteText, LOG_PREFIXES_MAX, textBytes } from '@memdb/protocol';
import { coveringPrefixes, PrefixSet } from './prefix-set.js';

/** A prefix is kept for one to two such times after its last request. That is no less than deletions are kept. */
const GENERATION_MS = 60_000;
/** By then the watch of a new prefix has had its first page, even if it has asked more than once. */
const NEW_FOR_MS = 5000;

/** The prefixes of keys for which watches have lately asked this node's log. It may match further keys. */
export class FollowedPrefixes {
  #newer: Set<string> = new Set();
  #older: ReadonlySet<string> = new Set();
  /** Both generations together; undefined until it is needed. */
  #all: PrefixSet | undefined;
  #generationEndMs = 0;
  #grownMs: number = Number.NEGATIVE_INFINITY;
  #purgedLsnWhenGrown = 0;

  /** `purgedLsn` says how far purges have erased this log so far. */
  add(prefixes: readonly Uint8Array[], nowMs: number, purgedLsn: number): void {
    for (const prefix of prefixes) {
      const text = byteText(prefix);
      if (this.#newer.has(text)) continue;
      this.#newer.add(text);
      if (this.#older.has(text)) continue;
      this.#all = undefined;
      this.#grownMs = nowMs;
      this.#purgedLsnWhenGrown = purgedLsn;
    }
    if (this.#newer.size > 4 * LOG_PREFIXES_MAX) this.#newer = new Set(coveringPrefixes(this.#newer));
  }

  /** If a watch may just have come back: how far purges had erased the log while nobody looked after its expired values. Else 0. */
  unwatchedPurgeLsn(nowMs: number): number {
    return nowMs - this.#grownMs < NEW_FOR_MS ? this.#purgedLsnWhenGrown : 0;
  }

  matches(bytes: Uint8Array, start: number, length: number): boolean {
    this.#all ??= new PrefixSet(coveringPrefixes([...this.#newer, ...this.#older]).map(textBytes));
    return this.#all.matches(bytes, start, length);
  }

  tick(nowMs: number): void {
    if (nowMs < this.#generationEndMs) return;
    this.#generationEndMs = nowMs + GENERATION_MS;
    [this.#older, this.#newer, this.#all] = [this.#newer, new Set(), undefined];
  }

  clear(): void {
    [this.#older, this.#newer, this.#all] = [new Set(), new Set(), undefined];
  }
}
