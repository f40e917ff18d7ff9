import { MemDbError, type RespValue, SpaceCommand } from '@memdb/protocol';
import type { StepReply } from '../calls/commands.js';
import { arrayOf, checkedReply, type ReadReply, readNumber } from '../collections/replies.js';
import type { Key, Value } from '../options.js';
import type { CallContext } from '../request/call-context.js';
import { nameTextOf } from '../request/text.js';
import { isOfPin, KEEP_SPACE, pinIn } from './moments/moment.js';
import { briefly, type Pin } from './moments/pin.js';
import type { RootKey, Words } from './root-key.js';
import { handled } from './transaction-collections.js';

/** A read that has no reply yet. */
class Read<Result = unknown> {
  /** Undefined for a page, which has a guard of its own. */
  readonly name: Key | undefined;
  /** The name with one character for each byte. */
  readonly text: string;
  readonly command: Words;
  readonly promise: Promise<Result>;
  readonly #convert: ReadReply<Result>;
  #resolve!: (result: unknown) => void;
  #reject!: (error: unknown) => void;

  constructor(name: Key | undefined, text: string, command: Words, convert: ReadReply<Result>) {
    this.name = name;
    this.text = text;
    this.command = command;
    this.#convert = convert;
    this.promise = new Promise((resolve, reject) => {
      this.#resolve = resolve as (result: unknown) => void;
      this.#reject = reject;
    });
  }

  get isGet(): boolean {
    return this.command[0] === 'get';
  }

  take(reply: RespValue | undefined): void {
    try {
      this.#resolve(this.#convert(checkedReply(reply)));
    } catch (error) {
      this.fail(error);
    }
  }

  /** The function need not await a read that fails. */
  fail(error: unknown): void {
    void handled(this.promise);
    this.#reject(error);
  }
}

const NO_NUMBERS: readonly number[] = [];
const readNumbers = arrayOf(readNumber);
const GUARD_OF_PAGE: Words = [SpaceCommand.guard];
/** A run that has read up to this many keys checks them with each further read, and so finds a conflict early. */
const ALWAYS_GUARDED_KEYS_MAX = 16;

/**
 * The reads of one run of a transaction (docs/design/transactions-and-locks.md#transactions).
 *
 * Invariant: **all reads hold in the step of the last guarded one, or in the pinned root**. So the function sees one state, and a run
 * without writes needs no commit.
 */
export class TransactionReads {
  /** Whether something that this run has read was found changed. The run then counts for nothing. */
  hasConflict = false;
  isReading = false;
  readonly #root: RootKey;
  readonly #contextOfStep: (isCommit: false) => CallContext;
  /** By key: the reply to `get`, or the read that waits for it. */
  readonly #values: Map<string, RespValue | Read> = new Map();
  readonly #readKeys: Set<string> = new Set();
  /** The keys and the parts that were read, each followed by its version or its summary. */
  readonly #versions: Value[] = [];
  /** The version of the database at the last guarded read, if that is known. */
  #snapshot: number | undefined;
  #unsent: Read[] = [];
  #wantsPin: boolean;
  #isEnded = false;
  #pin: Pin | undefined = undefined;

  /** With `wantsPin`, the first request pins the root, and no writer can make the later ones conflict. */
  constructor(root: RootKey, contextOfStep: (isCommit: false) => CallContext, wantsPin: boolean) {
    this.#root = root;
    this.#contextOfStep = contextOfStep;
    this.#wantsPin = wantsPin;
  }

  /** The commands that let the ones behind them run only if nothing has changed that was read. */
  guard(): Words[] {
    return this.#versions.length === 0 ? [] : [['memdb.unchanged', ...this.#versions]];
  }

  /** Takes a key with one character for each byte. */
  hasRead(key: string): boolean {
    return this.#readKeys.has(key);
  }

  /** `text` is the name with one character for each byte. Throws MemDbError. Hot path. */
  get<Result>(name: Key, text: string, convert: ReadReply<Result>): Promise<Result> {
    const known = this.#values.get(text);
    if (known instanceof Read) return this.#getAfter(known, convert);
    if (known !== undefined) return Promise.resolve(convert(checkedReply(known)));
    const read = this.#add(new Read(name, text, ['get', name], convert));
    this.#values.set(text, read);
    return read.promise;
  }

  #getAfter<Result>({ promise, text }: Read, convert: ReadReply<Result>): Promise<Result> {
    return handled(promise.then(() => convert(this.#values.get(text) as RespValue)));
  }

  /** Runs a command on the key `name`, or without one a command that reads a page. */
  run(name: Key | undefined, command: Words): Promise<RespValue> {
    return this.#add(new Read(name, nameTextOf(name ?? ''), command, (reply) => reply)).promise;
  }

  end(): void {
    this.#isEnded = true;
    this.unpin();
  }

  /** The further reads go to the present root, with their guard. */
  unpin(): void {
    this.#wantsPin = false;
    this.#pin?.release();
    this.#pin = undefined;
  }

  #add<Result>(read: Read<Result>): Read<Result> {
    if (!this.isReading) this.#root.calls.scheduleSend(this);
    this.isReading = true;
    this.#unsent.push(read);
    return read;
  }

  /** Sends the reads. One request is in flight at a time, since the next must carry the versions that it returns. */
  sendNow(): void {
    const reads = this.#unsent;
    this.isReading = reads.length !== 0;
    if (!this.isReading) return;
    this.#unsent = [];
    if (this.hasConflict) this.#fail(reads, conflictError());
    else
      this.#query(
        reads,
        this.#snapshot === undefined || this.#versions.length <= 2 * reads.length || reads.some(isPage),
      );
  }

  /** Without a guard, it only asks whether its keys are as they were in the snapshot. */
  #query(reads: readonly Read[], isGuarded: boolean): void {
    const pin = this.#pin;
    const context = this.#contextOfStep(false);
    const names: Key[] = [];
    for (const { name } of reads) if (name !== undefined) names.push(name);
    const commands = isGuarded && pin === undefined ? this.guard() : [];
    if (names.length !== 0) commands.push(['memdb.versions', ...names]);
    for (const { name, command } of reads) {
      commands.push(command);
      if (name === undefined) commands.push(GUARD_OF_PAGE);
    }
    context.needsMarks = names.length < reads.length;
    // After a guard only the database's version matters.
    if (this.#versions.length > 2 * ALWAYS_GUARDED_KEYS_MAX && names.length !== 0 && pin === undefined)
      commands.push(['memdb.since', `${this.#snapshot ?? 0}`, ...(isGuarded ? names.slice(0, 1) : names)]);
    else if (this.#wantsPin) commands.push(KEEP_SPACE);
    const take = (reply: StepReply): void => {
      try {
        this.#take(reads, names.length, reply, isGuarded);
      } catch (error) {
        this.#fail(reads, error);
      }
    };
    if (pin === undefined) this.#root.query(commands, context, names).then(take, (error) => this.#fail(reads, error));
    else pin.query(commands, briefly(context)).then(take, (error) => this.#goOnWithoutPin(reads, error));
  }

  #goOnWithoutPin(reads: readonly Read[], error: unknown): void {
    this.unpin();
    if (isOfPin(error) && !this.#isEnded) this.#query(reads, true);
    else this.#fail(reads, error);
  }

  /** Throws MemDbError if the guard has not held. */
  #take(reads: readonly Read[], nameCount: number, { replies }: StepReply, isGuarded: boolean): void {
    this.hasConflict = replies.length === 0;
    if (this.hasConflict) throw conflictError();
    const first = nameCount === 0 ? 0 : 1;
    const versions = nameCount === 0 ? NO_NUMBERS : readNumbers(checkedReply(replies[0]));
    const last = replies[first + 2 * reads.length - nameCount];
    const { 0: snapshot, 1: isUnchanged } =
      Array.isArray(last) && typeof last[0] === 'number' ? readNumbers(last) : NO_NUMBERS;
    const pin = last === undefined ? undefined : pinIn(this.#root, last);
    if (this.#wantsPin) this.#pin = pin;
    else pin?.release();
    this.#wantsPin = false;
    if (isGuarded) this.#snapshot = snapshot;
    else if (isUnchanged !== 1) {
      this.#query(reads, true);
      return;
    }
    let at = first;
    let named = 0;
    for (const read of reads) {
      const reply = replies[at++];
      if (read.name === undefined) this.#takePage(read, reply, replies[at++]);
      else this.#takeKey(read, read.name, reply, versions[named++] as number);
    }
    this.sendNow();
  }

  #takeKey(read: Read, name: Key, reply: RespValue | undefined, version: number): void {
    const key = read.text;
    if (!this.#readKeys.has(key)) this.#versions.push(name, `${version}`);
    this.#readKeys.add(key);
    if (read.isGet) this.#values.set(key, reply ?? null);
    read.take(reply);
  }

  /** A page that has failed has no guard, and shows nothing. */
  #takePage(read: Read, reply: RespValue | undefined, guard: RespValue | undefined): void {
    if (Array.isArray(guard)) this.#versions.push(...(guard as Value[]));
    read.take(Array.isArray(guard) || isError(reply) ? reply : guard);
  }

  #fail(reads: readonly Read[], error: unknown): void {
    for (const read of reads) {
      if (read.isGet) this.#values.delete(read.text);
      read.fail(error);
    }
    this.sendNow();
  }
}

const isPage = ({ name }: Read): boolean => name === undefined;
const isError = (reply: RespValue | undefined): boolean =>
  typeof reply === 'object' && reply !== null && 'error' in reply;

function conflictError(): MemDbError {
  const message = 'Another write has changed what this transaction had read. Its function will run again.';
  return new MemDbError('aborted', message, { outcome: 'not-applied' });
}
