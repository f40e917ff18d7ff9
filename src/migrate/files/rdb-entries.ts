import { EXPIRES_AT_MS_MAX } from '@memdb/protocol';
import { RdbReader } from '../../rdb/reader.js';
import type { RdbKey, RdbValue } from '../../rdb/values.js';
import { CliError, ExitCode } from '../../terminal/cli-error.js';
import { PartBuilder } from '../collection-part.js';
import { describeKey, describeLibrary, type EntryOrRejection } from '../entry.js';
import type { KeyAddress } from '../key-address.js';
import type { Selection } from '../selection.js';

/** Turns the pieces of RDB values into entries. */
export class EntryBuilder {
  /** Set between the pieces of a collection. */
  #parts: PartBuilder | undefined;

  *add(
    { key, expiresAtMs: given }: Omit<RdbKey, 'database'>,
    address: KeyAddress,
    value: RdbValue,
  ): Generator<EntryOrRejection, void> {
    const place = describeKey(key);
    const expiresAtMs = given === undefined ? undefined : Math.min(given, EXPIRES_AT_MS_MAX);
    if (value.type === 'other') yield { place, address, otherType: value.name };
    else if (value.type === 'string')
      yield {
        place,
        entry: { kind: 'key', key: address.key, database: address.database, value: value.value, expiresAtMs },
      };
    else {
      const parts = this.#parts ?? new PartBuilder({ ...address, type: value.type, expiresAtMs });
      this.#parts = value.hasMore === true ? parts : undefined;
      for (const entry of parts.add(value.elements)) yield { place, entry };
      if (value.hasMore !== true) for (const entry of parts.finish(value.stream)) yield { place, entry };
    }
  }
}

/** Reads the selected entries of an RDB file or snapshot, piece by piece. */
export class RdbEntries {
  readonly #selection: Selection;
  readonly #reader: RdbReader = new RdbReader();
  readonly #builder: EntryBuilder = new EntryBuilder();

  constructor(selection: Selection) {
    this.#selection = selection;
  }

  /** Yields the entries that these bytes complete. Throws RdbError. */
  *push(bytes: Uint8Array): Generator<EntryOrRejection, void> {
    for (const item of this.#reader.push(bytes)) {
      if (item.kind === 'library') {
        yield { place: describeLibrary(item.code), entry: item };
        continue;
      }
      const { head, value } = item;
      const address = this.#selection.addressOf(head.database, head.key);
      if (typeof address === 'object') yield* this.#builder.add(head, address, value);
      else if (address !== undefined && !('hasMore' in value)) yield { place: describeKey(head.key), reason: address };
    }
  }

  /** Like `push`, without entries. Throws CliError for a key that has no place. */
  check(bytes: Uint8Array): void {
    for (const item of this.#reader.push(bytes)) {
      const problem = item.kind === 'key' ? this.#selection.addressOf(item.head.database, item.head.key) : undefined;
      if (typeof problem === 'string' && item.kind === 'key')
        throw new CliError(
          'usage',
          ExitCode.usage,
          `nothing is stored because of the ${describeKey(item.head.key)}: ${problem}`,
        );
    }
  }

  /** The database that the commands after a snapshot begin in. */
  get streamDatabase(): number {
    return this.#reader.streamDatabase;
  }

  /** Throws RdbError unless the bytes so far are a whole file. */
  end(): void {
    this.#reader.end();
  }
}
