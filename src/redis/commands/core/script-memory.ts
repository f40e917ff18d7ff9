import { AtomicDatabase } from '../../../collections/atomic-database.js';
import type { WorkingSet } from '../../../collections/working-set.js';

/** Thrown when a script has written more than the memory limit leaves. Its whole operation then has no effect. */
export const OUT_OF_ROOM: Error = new Error('the script has passed the memory limit');

/** Beyond this, only a script that may yet lack a right stays able to take its writes back. */
const UNDO_BYTES_MAX: number = 16 * 1024 * 1024;
const BYTES_PER_NEW_KEY = 240;

/** Bounds the memory that the writes of scripts take in a thread, before the node counts them. */
export class ScriptMemory {
  readonly #keys: WorkingSet;
  readonly #bytesMax: number;
  /** About what the replaced values and the undo list hold. */
  #undoBytes = 0;

  constructor(keys: WorkingSet, roomBytes: number) {
    this.#keys = keys;
    // A script that frees as much as it writes must pass at the limit too.
    this.#bytesMax = this.#bytesOfKeys + roomBytes + 2 * UNDO_BYTES_MAX;
  }

  get #bytesOfKeys(): number {
    const keys = this.#keys;
    return keys.bytes + (keys instanceof AtomicDatabase ? BYTES_PER_NEW_KEY * keys.count : 0);
  }

  /** A command that began at `mark` has written, which takes at least a unit of `fuel` for a byte. Throws `OUT_OF_ROOM`. */
  onWritten(mark: number, fuel: number, mustUndo: boolean): void {
    if (mustUndo || this.#undoBytes < UNDO_BYTES_MAX) this.#undoBytes += fuel;
    else this.#keys.giveUpUndo(mark);
    if (this.#bytesOfKeys + this.#undoBytes > this.#bytesMax) throw OUT_OF_ROOM;
  }
}
