import { latin1Of, writeLatin1 } from '../model/page.js';
import type { Tree } from './tree.js';

export const PIECE_BYTES: number = 16 * 1024;
const PATCH_BYTES = 64;
const PATCHES_PER_PIECE: number = PIECE_BYTES / PATCH_BYTES;
/** A piece is written anew instead of getting more patches than this. */
const PATCHES_MAX: number = PATCHES_PER_PIECE / 4;
const LENGTH_KEY = '';

/** A longer string is paged when it is set, so that its first change is cheap too. */
export const UNPAGED_SET_BYTES_MAX: number = 64 * 1024;
/** A longer string is paged when a part of it is changed. */
export const UNPAGED_CHANGE_BYTES_MAX = 1024;

/**
 * A string in a tree (docs/design/atomic-databases.md#long-strings): large **pieces**, each followed by the small
 * **patches** that lie over it. What neither covers is zero bytes.
 */
export class PagedString {
  readonly #tree: Tree;

  constructor(tree: Tree) {
    this.#tree = tree;
  }

  get length(): number {
    return Number(this.#tree.get(LENGTH_KEY) ?? 0);
  }

  /** The bytes `[from, to)`. Those beyond the end are zero. */
  read(from: number, to: number): string {
    if (from >= to) return '';
    const tree = this.#tree;
    const bytes = Buffer.allocUnsafe(to - from).fill(0);
    const lay = (start: number, text: string): void => {
      const part = text.slice(Math.max(0, from - start), to - start);
      if (part !== '') writeLatin1(bytes, Math.max(0, start - from), part);
    };
    const [first, last] = [patchKey(from), patchKey(to - 1)];
    const onlyPatch = first === last ? tree.get(first) : undefined;
    if (onlyPatch !== undefined) lay(offsetOf(first), onlyPatch);
    else {
      lay(from - (from % PIECE_BYTES), tree.get(pieceKey(from)) ?? '');
      if (first !== last)
        tree.each(tree.rankOf(first), tree.rankOf(`${last}\0`), (key, text) => lay(offsetOf(key), text));
    }
    return latin1Of(bytes, 0, bytes.length);
  }

  /**
   * Writes `part` at the offset `at`, and makes the string longer if it ends before. Unless `mayHide`, the pieces in which it replaces
   * bytes are written anew, since a patch would leave those bytes stored.
   */
  write(at: number, part: string, mayHide = true): void {
    const end = at + part.length;
    const before = this.length;
    if (end > before) this.#tree.put(LENGTH_KEY, `${end}`);
    for (let start = at - (at % PIECE_BYTES); start < end; start += PIECE_BYTES) {
      const from = Math.max(at, start);
      const inPiece = part.slice(from - at, start + PIECE_BYTES - at);
      this.#writeInPiece(
        start,
        Math.min(start + PIECE_BYTES, Math.max(before, end)),
        from,
        inPiece,
        mayHide || from >= before,
      );
    }
  }

  /** Replaces the bytes of the piece at the offset `start` that patches hide. The string stays as it is. */
  eraseHiddenBytes(start: number): void {
    const tree = this.#tree;
    if (tree.rankOf(patchKey(start)) === tree.rankOf(pieceKey(start + PIECE_BYTES))) return;
    const piece = tree.get(pieceKey(start)) ?? '';
    const shown = this.read(start, start + piece.length);
    if (shown !== piece) tree.put(pieceKey(start), shown);
  }

  #writeInPiece(start: number, end: number, at: number, part: string, mayPatch: boolean): void {
    const tree = this.#tree;
    const [first, after] = [patchKey(start), pieceKey(start + PIECE_BYTES)].map((key) => tree.rankOf(key));
    if (!mayPatch || after - first + part.length / PATCH_BYTES > PATCHES_MAX || part.length === end - start) {
      const piece = this.#readWith(start, end, at, part);
      tree.cut(first, after);
      tree.put(pieceKey(start), piece);
      return;
    }
    const from = at - (at % PATCH_BYTES);
    const text = this.#readWith(from, Math.ceil((at + part.length) / PATCH_BYTES) * PATCH_BYTES, at, part);
    for (let done = 0; done < text.length; done += PATCH_BYTES)
      tree.put(patchKey(from + done), text.slice(done, done + PATCH_BYTES));
  }

  /** The bytes `[from, to)` with `part` at the offset `at`. */
  #readWith(from: number, to: number, at: number, part: string): string {
    return part.length === to - from ? part : patched(this.read(from, to), at - from, part);
  }
}

/** A text with `part` at the offset `at`, after zero bytes if it is shorter. */
export function patched(text: string, at: number, part: string): string {
  return at >= text.length ? text.padEnd(at, '\0') + part : text.slice(0, at) + part + text.slice(at + part.length);
}

function pieceKey(offset: number): string {
  const number = Math.floor(offset / PIECE_BYTES);
  return String.fromCharCode(number >>> 8, number & 255);
}

function patchKey(offset: number): string {
  return pieceKey(offset) + String.fromCharCode(Math.floor(offset / PATCH_BYTES) % PATCHES_PER_PIECE);
}

function offsetOf(key: string): number {
  const start = (256 * key.charCodeAt(0) + key.charCodeAt(1)) * PIECE_BYTES;
  return key.length === 2 ? start : start + key.charCodeAt(2) * PATCH_BYTES;
}
