import { latin1Of } from '../../model/page.js';
import type { KeyEntry, StringEntry } from '../entry.js';

/** A shorter entry counts as this long, for its place on the heap. */
const ENTRY_BYTES_MIN = 192;
/** The value of a longer one costs a node more than its leaf does. */
const ENTRY_BYTES_MAX = 2048;
/** An entry begins with its expiry, whether that is relative, and the lengths of key, value and place. */
const [IS_RELATIVE, KEY_LENGTH, VALUE_LENGTH, PLACE_LENGTH, HEAD_BYTES] = [8, 9, 11, 13, 15];

export function fitsIntoRun(entry: KeyEntry, place: string): entry is StringEntry {
  return (
    entry.kind === 'key' && HEAD_BYTES + entry.key.length + entry.value.length + 3 * place.length <= ENTRY_BYTES_MAX
  );
}

/**
 * Short strings of one database, which leave in the order of their keys. Those of one key keep their order. They are
 * packed, since as objects they would take several times the memory.
 */
export class SortedRun {
  readonly #bytes: Buffer;
  readonly #database: number | undefined;
  #end = 0;
  readonly #names: string[] = [];
  readonly #offsets: number[] = [];
  /** Made when it is first needed. */
  #nameSet: Set<string> | undefined;
  /** The offsets of the entries that have not been taken, the next one last. */
  #left: number[] | undefined;

  constructor(bytes: number, database: number | undefined) {
    this.#bytes = Buffer.allocUnsafeSlow(bytes);
    this.#database = database;
  }

  get capacity(): number {
    return this.#bytes.length;
  }

  get isFull(): boolean {
    return Math.max(this.#end, this.#names.length * ENTRY_BYTES_MIN) + ENTRY_BYTES_MAX > this.capacity;
  }

  /** Whether the key was ever added. */
  has(key: Uint8Array): boolean {
    this.#nameSet ??= new Set(this.#names);
    return this.#nameSet.has(latin1Of(key, 0, key.length));
  }

  add({ key, value, expiresAtMs = Number.NaN, isRelative }: StringEntry, place: string): void {
    const bytes = this.#bytes;
    const at = this.#end;
    const placeAt = at + HEAD_BYTES + key.length + value.length;
    const name = latin1Of(key, 0, key.length);
    bytes.set(key, at + HEAD_BYTES);
    bytes.set(value, at + HEAD_BYTES + key.length);
    this.#end = placeAt + bytes.write(place, placeAt);
    bytes.writeDoubleLE(expiresAtMs, at);
    bytes[at + IS_RELATIVE] = Number(isRelative === true);
    bytes.writeUInt16LE(key.length, at + KEY_LENGTH);
    bytes.writeUInt16LE(value.length, at + VALUE_LENGTH);
    bytes.writeUInt16LE(this.#end - placeAt, at + PLACE_LENGTH);
    this.#names.push(name);
    this.#nameSet?.add(name);
    this.#offsets.push(at);
  }

  /** The next entry. Nothing may be added any more. */
  take(): { readonly entry: StringEntry; readonly place: string } | undefined {
    this.#left ??= this.#sortedOffsets().reverse();
    const at = this.#left.pop();
    if (at === undefined) return undefined;
    const bytes = this.#bytes;
    const valueAt = at + HEAD_BYTES + bytes.readUInt16LE(at + KEY_LENGTH);
    const placeAt = valueAt + bytes.readUInt16LE(at + VALUE_LENGTH);
    const atMs = bytes.readDoubleLE(at);
    const entry: StringEntry = {
      kind: 'key',
      key: bytes.subarray(at + HEAD_BYTES, valueAt),
      database: this.#database,
      value: bytes.subarray(valueAt, placeAt),
      expiresAtMs: Number.isNaN(atMs) ? undefined : atMs,
    };
    return {
      entry: bytes[at + IS_RELATIVE] === 0 ? entry : { ...entry, isRelative: true },
      place: bytes.toString('utf8', placeAt, placeAt + bytes.readUInt16LE(at + PLACE_LENGTH)),
    };
  }

  #sortedOffsets(): number[] {
    const names = this.#names;
    return names
      .map((_, index) => index)
      .sort((one, other) => ((one < other ? names[one] <= names[other] : names[one] < names[other]) ? -1 : 1))
      .map((index) => this.#offsets[index]);
  }
}
