import { byteText, MemDbError, type RespValue } from '@memdb/protocol';
import { checkedBytes, checkedKeyBytes, checkOptionNames } from '../calls/arguments.js';
import { arrayOf, checkedReply, optional, readBytes, readNumber, readText } from '../collections/replies.js';
import type { CasOptions, Key, OperationOptions, Value } from '../options.js';
import type { ClientPorts } from '../ports.js';
import { badArgument } from '../request/failures.js';
import { isBytes } from '../request/text.js';
import type { StandardSchema } from './json-codec.js';
import { JsonCodec } from './json-codec.js';
import { expiryWords, type RootKey, type Words } from './root-key.js';

/** What the function of `database.transaction` reads and writes with. It is valid until that function returns. */
export interface Transaction {
  /** Returns the value of `key` as text, or undefined if the key is absent. The reads of one tick share a request. */
  get(key: Key): Promise<string | undefined>;
  /** Like `get`, but returns bytes. */
  getBytes(key: Key): Promise<Uint8Array | undefined>;
  /** Stores a value at the commit. Later reads of this transaction return it. `ttlMs` counts from the commit. */
  set(key: Key, value: Value, expiry?: Pick<CasOptions, 'ttlMs' | 'expiresAt'>): void;
  /** Deletes a key of any type at the commit. */
  delete(key: Key): void;
  /** The same keys as typed values, as `db.json` has them. */
  json<Output = unknown, Input = Output>(schema?: StandardSchema<Input, Output>): JsonTransaction<Output, Input>;
}

export interface JsonTransaction<Output, Input = Output> {
  get(key: Key): Promise<Output | undefined>;
  /** It returns a promise, which must be awaited, only if the schema validates asynchronously. */
  set(key: Key, value: Input, expiry?: Pick<CasOptions, 'ttlMs' | 'expiresAt'>): void | Promise<void>;
}

interface Write {
  readonly name: Uint8Array;
  /** Undefined deletes the key. */
  readonly value: Uint8Array | undefined;
  readonly expiry: Words;
}

interface Read {
  readonly name: Uint8Array;
  readonly resolve: (reply: RespValue) => void;
  readonly reject: (error: unknown) => void;
}

/** What one request has read. */
interface Fetched {
  readonly values: readonly RespValue[];
  readonly versions: readonly number[];
  /** The version of the database; undefined if it was not asked for, or the cluster's format is below 6. */
  readonly snapshot: number | undefined;
  /** Whether the keys are as they were in the run's snapshot. */
  readonly isInSnapshot: boolean;
}

/** A run that has read up to this many keys checks them with each further read, and so finds a conflict early. */
const ALWAYS_GUARDED_KEYS_MAX = 16;

/** Each write has four arguments: its key, `set`, `px`, `pxat` or `del`, its value, and its expiry. */
const COMMIT_SCRIPT = `for at = 1, #ARGV, 4 do
  local key, verb = ARGV[at], ARGV[at + 1]
  if verb == 'del' then redis.call('del', key)
  elseif verb == 'set' then redis.call('set', key, ARGV[at + 2])
  else redis.call('set', key, ARGV[at + 2], verb, ARGV[at + 3]) end
end
return 1`;

/**
 * One run of a transaction's function (docs/design/transactions-and-locks.md#transactions).
 *
 * Invariant: **all reads hold in the step of the last guarded one**. So the function sees one state, and a run without writes needs
 * no commit.
 */
export class TransactionRun implements Transaction {
  /** Whether a key that this run has read was found changed. The run then counts for nothing. */
  hasConflict = false;
  readonly #root: RootKey;
  readonly #ports: ClientPorts;
  readonly #optionsOfRead: () => OperationOptions;
  readonly #replies: Map<string, Promise<RespValue>> = new Map();
  readonly #writes: Map<string, Write> = new Map();
  /** The keys that were read, each followed by its version. */
  readonly #versions: Value[] = [];
  /** The version of the database at the last guarded read, if that is known. */
  #snapshot: number | undefined;
  #unsent: Read[] = [];
  #isReading = false;
  #isEnded = false;
  /** The typed writes that the schema has not accepted yet. */
  #unvalidated = 0;

  constructor(root: RootKey, ports: ClientPorts, optionsOfRead: () => OperationOptions) {
    this.#root = root;
    this.#ports = ports;
    this.#optionsOfRead = optionsOfRead;
  }

  get(key: Key): Promise<string | undefined> {
    return handled(this.#read(key).then(optional(readText)));
  }

  getBytes(key: Key): Promise<Uint8Array | undefined> {
    return handled(this.#read(key).then(optional(readBytes)));
  }

  set(key: Key, value: Value, expiry?: Pick<CasOptions, 'ttlMs' | 'expiresAt'>): void {
    checkOptionNames(expiry ?? {});
    this.#write(key, checkedBytes(value), expiryWords(expiry));
  }

  delete(key: Key, second?: unknown): void {
    // An index from `forEach` is harmless, and so is the key that a `Set` passes twice.
    if (second !== key && (typeof second === 'string' || isBytes(second)))
      throw badArgument('tx.delete takes one key; call it for each.');
    this.#write(key, undefined, []);
  }

  json<Output, Input>(schema?: StandardSchema<Input, Output>): JsonTransaction<Output, Input> {
    const codec = new JsonCodec(schema, this.#ports);
    return {
      get: (key) => handled(this.getBytes(key).then((bytes) => codec.decode(bytes))),
      set: (key, value, expiry) => {
        const encoded = codec.encode(value);
        if (typeof encoded === 'string') return this.set(key, encoded, expiry);
        this.#unvalidated++;
        return handled(
          encoded.then((text) => {
            this.set(key, text, expiry);
            this.#unvalidated--;
          }),
        );
      },
    };
  }

  /** Refuses further reads and writes. */
  end(): void {
    this.#isEnded = true;
  }

  get hasWrites(): boolean {
    return this.#writes.size !== 0;
  }

  /** With one character for each byte, as `hasRead` takes them. */
  get writtenKeys(): string[] {
    return [...this.#writes.keys()];
  }

  hasRead(key: string): boolean {
    return this.#replies.has(key);
  }

  /** Throws MemDbError otherwise, since the writes that depend on that read would be missing. */
  checkNoReadIsOpen(): void {
    if (this.#unvalidated !== 0)
      throw badArgument('an asynchronous schema has not accepted a value of this transaction; await each typed set.');
    if (this.#isReading)
      throw badArgument("the transaction's function returned while a read was under way; await each tx.get.");
  }

  /** Sends the writes, unless what was read has changed. Returns whether they were committed. */
  async commit(options: OperationOptions): Promise<boolean> {
    const claim = { keys: () => Array.from(this.#writes.values(), ({ name }) => name), isWrite: true };
    const { replies } = await this.#root.execute([...this.#guard(), this.#commandOfWrites()], options, true, claim);
    if (replies.length !== 0) checkedReply(replies[0]);
    return replies.length !== 0;
  }

  /** All writes are one command, since one that fails takes back only itself. Its arguments are checked before it runs. */
  #commandOfWrites(): Words {
    const writes = [...this.#writes.values()];
    if (writes.every(({ value, expiry }) => value !== undefined && expiry.length === 0))
      return ['mset', ...writes.flatMap(({ name, value = '' }) => [name, value])];
    const words = writes.flatMap(({ name, value, expiry: [verb = 'set', ms = ''] }) =>
      value === undefined ? [name, 'del', '', ''] : [name, verb, value, ms],
    );
    return ['eval', COMMIT_SCRIPT, '0', ...words];
  }

  #guard(): Words[] {
    return this.#versions.length === 0 ? [] : [['memdb.unchanged', ...this.#versions]];
  }

  #write(key: Key, value: Uint8Array | undefined, expiry: Words): void {
    if (this.#isEnded) throw endedError();
    const name = checkedKeyBytes(key);
    this.#writes.set(byteText(name), { name, value, expiry });
  }

  async #read(key: Key): Promise<RespValue> {
    if (this.#isEnded) throw endedError();
    const name = checkedKeyBytes(key);
    const text = byteText(name);
    const written = this.#writes.get(text);
    if (written !== undefined) return written.value ?? null;
    let reply = this.#replies.get(text);
    if (reply === undefined) {
      reply = new Promise((resolve, reject) => this.#unsent.push({ name, resolve, reject }));
      this.#replies.set(text, reply);
      if (!this.#isReading) this.#ports.timers.endOfTurn(() => void this.#sendReads());
      this.#isReading = true;
    }
    return checkedReply(await reply);
  }

  /** One request is in flight at a time, since the next must carry the versions that it returns. */
  async #sendReads(): Promise<void> {
    while (this.#unsent.length !== 0) {
      const reads = this.#unsent;
      this.#unsent = [];
      try {
        const replies = await this.#fetch(reads.map(({ name }) => name));
        for (const [at, { resolve }] of reads.entries()) resolve(replies[at] ?? null);
      } catch (error) {
        for (const { name, reject } of reads) {
          this.#replies.delete(byteText(name));
          reject(error);
        }
      }
    }
    this.#isReading = false;
  }

  async #fetch(names: readonly Uint8Array[]): Promise<readonly RespValue[]> {
    if (this.hasConflict) throw conflictError();
    const isGuardLong = this.#snapshot !== undefined && this.#versions.length > 2 * names.length;
    let fetched = isGuardLong ? await this.#query([], names) : undefined;
    if (fetched?.isInSnapshot !== true) {
      fetched = await this.#query(this.#guard(), names);
      this.#snapshot = fetched.snapshot;
    }
    for (const [at, version] of fetched.versions.entries()) this.#versions.push(names[at] as Uint8Array, `${version}`);
    return fetched.values;
  }

  /** Throws MemDbError if the guard does not hold. */
  async #query(guard: readonly Words[], names: readonly Uint8Array[]): Promise<Fetched> {
    const commands = [...guard, ['memdb.versions', ...names], ...names.map((name) => ['get', name])];
    // After a guard only the database's version matters.
    if (this.#versions.length > 2 * ALWAYS_GUARDED_KEYS_MAX)
      commands.push(['memdb.since', `${this.#snapshot ?? 0}`, ...(guard.length === 0 ? names : names.slice(0, 1))]);
    const claim = { keys: () => names, isWrite: false };
    const [versions, ...values] = (await this.#root.query(commands, this.#optionsOfRead(), claim)).replies;
    this.hasConflict = versions === undefined;
    if (this.hasConflict) throw conflictError();
    const [since] = values.splice(names.length);
    const [snapshot, isUnchanged] = Array.isArray(since) ? since.map(readNumber) : [];
    return { values, versions: arrayOf(readNumber)(checkedReply(versions)), snapshot, isInSnapshot: isUnchanged === 1 };
  }
}

/** A conflict rejects all reads of a request. A function that awaits them in turn sees only the first rejection. */
function handled<Result>(promise: Promise<Result>): Promise<Result> {
  promise.catch(noop);
  return promise;
}

function noop(): void {}

function conflictError(): MemDbError {
  const message = 'Another write has changed what this transaction had read. Its function will run again.';
  return new MemDbError('aborted', message, { outcome: 'not-applied' });
}

function endedError(): MemDbError {
  return badArgument('this transaction has ended; use tx only until its function returns, and await each tx.get.');
}
