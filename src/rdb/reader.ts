import { quoteText } from '../model/control-characters.js';
import {
  HEADER_BYTES,
  RdbOpcode,
  requireKnownVersion,
  VERSION_VALKEY_9,
  VERSION_WITH_CHECKSUM,
  versionOfHeader,
} from './format.js';
import { Input, type Reading, STARVED } from './input.js';
import { readValue, skipModuleData } from './read-value.js';
import { damaged, RdbError, type RdbItem, type RdbKey } from './values.js';

/** What `redis-cli --rdb -` leaves after the checksum: the mark that ends a transfer. */
const TRANSFER_MARK = /^[\da-f]{0,40}$/;
const SHOWN_KEY_BYTES = 100;

/** The bytes are an append-only file that begins with a snapshot. That alone would lack the later writes. */
export class AppendOnlyFileError extends RdbError {
  constructor() {
    super('is an append-only file, which begins with a snapshot');
  }
}

/** Reads an RDB file, or the snapshot that a primary sends, piece by piece. It holds one string at a time. */
export class RdbReader {
  readonly #input: Input = new Input();
  readonly #reading: Reading<RdbItem> = this.#readFile();
  #isDone = false;
  #bytes = 0;
  /** The key whose value is being read. */
  #key: Uint8Array | undefined;
  /** The database that the commands after a snapshot begin in. */
  streamDatabase = 0;

  /** Yields the items that these bytes complete. They must not change afterwards. Throws RdbError. */
  *push(bytes: Uint8Array): Generator<RdbItem, void> {
    this.#bytes += bytes.length;
    if (!this.#input.push(bytes)) return;
    try {
      while (!this.#isDone) {
        const { done, value } = this.#reading.next();
        if (value === STARVED) return;
        if (done === true) this.#isDone = true;
        else yield value;
      }
      const rest = this.#input.unread.toString('latin1', 0, 41);
      if (/^[*#]/.test(rest)) throw new AppendOnlyFileError();
      if (!TRANSFER_MARK.test(rest)) damaged('it goes on after its end');
    } catch (error) {
      if (error instanceof RdbError) error.message += ` (${this.#place(this.#input.offset)})`;
      throw error;
    }
  }

  /** Throws RdbError unless the bytes so far are a whole file. */
  end(): void {
    if (this.#isDone) return;
    const claimed = this.#input.awaitedString;
    const within =
      claimed === undefined ? '' : `, or a length is wrong: it ends within a string that claims ${claimed} bytes`;
    throw new RdbError(`is cut off${within} (${this.#place(this.#bytes)})`);
  }

  #place(offset: number): string {
    const key = this.#key && Buffer.from(this.#key.subarray(0, SHOWN_KEY_BYTES)).toString();
    return `at byte ${offset}${key === undefined ? '' : `, in the key ${quoteText(key)}`}`;
  }

  #onAuxiliary([name, value]: readonly string[]): void {
    if (/^aof-(base|preamble)$/.test(name) && value === '1') throw new AppendOnlyFileError();
    if (name === 'repl-stream-db') this.streamDatabase = Math.max(0, Number(value));
  }

  *#readFile(): Reading<RdbItem> {
    const input = this.#input;
    const version = versionOfHeader(yield* input.step(() => input.raw(HEADER_BYTES).toString('latin1')));
    if (version === undefined) throw new RdbError('does not begin as an RDB file does');
    requireKnownVersion(version);
    let database = 0;
    let expiresAtMs: number | undefined;
    const readByte = (): number => input.byte();
    const readString = (): Buffer => input.string();
    for (let code = yield* input.step(readByte); code !== RdbOpcode.end; code = yield* input.step(readByte)) {
      if (code === RdbOpcode.select) database = yield* input.step(() => input.length());
      else if (code === RdbOpcode.expiryMs) expiresAtMs = yield* input.step(() => input.time());
      else if (code === RdbOpcode.expirySeconds)
        expiresAtMs = yield* input.step(() => 1000 * input.raw(4).readInt32LE());
      else if (code === RdbOpcode.library) yield { kind: 'library', code: yield* input.step(() => input.text()) };
      else if (code === RdbOpcode.auxiliary) this.#onAuxiliary(yield* input.step(() => [input.text(), input.text()]));
      else if (OPCODES.has(code)) yield* skipRecord(input, code, version);
      else {
        const head: RdbKey = { database, key: yield* input.step(readString), expiresAtMs };
        this.#key = head.key;
        for (const value of readValue(input, code, version))
          yield value === STARVED ? value : { kind: 'key', head, value };
        this.#key = undefined;
        expiresAtMs = undefined;
      }
    }
    if (version < VERSION_WITH_CHECKSUM) return;
    const computed = input.checksum();
    const written = yield* input.step(() => input.raw(8));
    // A server with `rdbchecksum no` writes zeros.
    if (written.some((byte) => byte !== 0) && !written.equals(computed)) damaged('its checksum is wrong');
  }
}

const OPCODES: ReadonlySet<number> = new Set(Object.values(RdbOpcode));

/** Reads a record that holds neither keys nor code. */
function* skipRecord(input: Input, code: number, version: number): Reading<never> {
  const lengths = (count: number): Reading<never, unknown> =>
    input.step(() => Array.from({ length: count }, () => input.bigLength()));
  switch (code) {
    case RdbOpcode.frequency:
      return void (yield* input.step(() => input.byte()));
    case RdbOpcode.sizeHint:
      return void (yield* lengths(2));
    case RdbOpcode.slotInfo:
      return void (yield* lengths(3));
    case RdbOpcode.moduleData:
      yield* lengths(3);
      return yield* skipModuleData(input);
    case RdbOpcode.keyMetadata:
      if (version >= VERSION_VALKEY_9)
        throw new RdbError('was written while slots moved to its server, so it has only some of their keys');
      for (let left = yield* input.step(() => input.length()); left > 0; left--) {
        yield* input.step(() => input.raw(4));
        yield* skipModuleData(input);
      }
      return;
    default:
      yield* lengths(1);
  }
}
