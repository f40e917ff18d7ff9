import { decodeCounterValue, encodeCounterAdd, encodeCounterGet, Namespace, Opcode } from '@memdb/protocol';
import type { AddOptions, Key, ReadOptions, SerialAddOptions } from '../options.js';
import { badArgument, keyLengthError } from '../request/failures.js';
import { isValidKeyLength } from '../request/key-scratch.js';
import { type PreparedRequest, type ReadBody, readNothing } from '../request/prepared-request.js';
import { checkedPrefixBytes } from './arguments.js';
import type { Calls } from './calls.js';
import { readSerialAddSum, serialAddOperation } from './serial-operation.js';
import { encodeConsistency } from './settings.js';

/**
 * A signed 64-bit counter; get one with `db.counter(name)`. It starts at 0, cannot be deleted, and is unrelated to a
 * key of the same name. An add that would leave the 64-bit range fails with `counter-overflow`.
 *
 * The client never resends a plain add, so after an error with outcome `unknown` the add may or may not count. Adds
 * with consistency `serial` count exactly once.
 */
export class Counter {
  readonly #name: Uint8Array;
  readonly #calls: Calls;

  constructor(name: Key, calls: Calls) {
    this.#name = checkedPrefixBytes(name);
    this.#calls = calls;
  }

  /**
   * Adds `amount`. At consistency `one`, the default, the promise resolves once one replica has the add durably; the
   * others get it in the background. `quorum` and `all` wait for more replicas. All three resolve with undefined.
   *
   * At `serial` the add is linearizable and counts exactly once, however often it had to be sent. The promise resolves
   * with the sum of all serial adds up to this one, which is the counter's value unless it also gets plain adds.
   *
   * @example await db.counter('hits').add(1n);
   * @example await db.counter('stock').add(12n, { consistency: 'quorum' });
   * @example const ticket = await db.counter('tickets').add(1n, { consistency: 'serial' });
   */
  add(amount: bigint, options: SerialAddOptions): Promise<bigint>;
  add(amount: bigint, options?: AddOptions): Promise<bigint | undefined>;
  async add(amount: bigint, options?: AddOptions): Promise<bigint | undefined> {
    if (typeof amount !== 'bigint') throw badArgument(`an amount is a bigint, not ${typeof amount}: write 1n, not 1.`);
    this.#calls.ignored.warnOf('an add to a counter', options);
    if (options?.consistency === 'serial') {
      return this.#calls.serial(serialAddOperation(this.#checkedName(), amount), options, readSerialAddSum);
    }
    const level = encodeConsistency(options?.consistency ?? 'one');
    const body = encodeCounterAdd(level, this.#checkedName(), amount);
    await this.#calls.prepared(this.#request(Opcode.counterAdd, body, readNothing), options);
    return undefined;
  }

  /** Subtracts `amount`. Options and result are the same as for `add`. */
  subtract(amount: bigint, options: SerialAddOptions): Promise<bigint>;
  subtract(amount: bigint, options?: AddOptions): Promise<bigint | undefined>;
  async subtract(amount: bigint, options?: AddOptions): Promise<bigint | undefined> {
    if (typeof amount !== 'bigint') throw badArgument(`an amount is a bigint, not ${typeof amount}: write 1n, not 1.`);
    return this.add(-amount, options);
  }

  /**
   * The counter's value, including serial adds. At `quorum`, the usual default, it includes every add that was
   * acknowledged at `quorum` or `serial`, or seen by an earlier quorum read. At `one` it is the view of a single
   * replica, which may miss adds.
   *
   * @example const hits = await db.counter('hits').get();
   */
  async get(options?: ReadOptions): Promise<bigint> {
    this.#calls.ignored.warnOf('a read', options);
    const level = options?.consistency === undefined ? this.#calls.level : encodeConsistency(options.consistency);
    const body = encodeCounterGet(level, this.#checkedName());
    return this.#calls.prepared(this.#request(Opcode.counterGet, body, readValue), options);
  }

  #checkedName(): Uint8Array {
    if (!isValidKeyLength(this.#name.length)) throw keyLengthError(this.#name.length);
    return this.#name;
  }

  #request<Result>(opcode: Opcode, body: Uint8Array, read: ReadBody<Result>): PreparedRequest<Result> {
    const name = { namespace: Namespace.counter, key: this.#name };
    return { opcode, body, target: { kind: 'owners', name, skip: 0 }, hasEffect: opcode === Opcode.counterAdd, read };
  }
}

function readValue(_bytes: Uint8Array, view: DataView, start: number, end: number): bigint {
  return decodeCounterValue(view, start, end);
}
