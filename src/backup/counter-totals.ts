import { compareStamps, keyHash, viewOf } from '@memdb/protocol';
import { ENTRY_ID_BYTES } from '../model/record.js';
import type { DescribedRecord } from '../storage/recovery/log-inspect.js';
import { latin1 } from '../terminal/value-text.js';
import { HASH_RANGE_END } from './newest-index.js';
import type { RestorePart } from './restore-part.js';

/** One summand of a counter's value: the newest state of one counter entry, or of the counter's Paxos register. */
interface CounterSummand {
  counter: number;
  node: number;
  amount: bigint;
}

/** Estimated bytes of memory for one summand of a counter: its name as text twice, the object, and its map entry. */
const SUMMAND_MEMORY_BYTES = 200;
/** The reserved entry id under which a counter's Paxos register is stored among the counter's other summands. */
const REGISTER_ENTRY_ID = '';

/**
 * Adds up the counters of a backup from the newest state of each entry and register on any node. Like `NewestIndex`, it
 * covers a range of name hashes that shrinks when memory runs out.
 */
export class CounterTotals {
  readonly low: number;
  /** Exclusive upper end of the hash range of this pass. Counters with higher name hashes are left to a later pass. */
  high: number = HASH_RANGE_END;
  readonly #bytesMax: number;
  readonly #chosen: Pick<RestorePart, 'hasCounter'>;
  /** The summands of each counter, keyed by counter name (as Latin-1 text) and then by entry id. */
  readonly #parts: Map<string, Map<string, CounterSummand>> = new Map();
  #bytes = 0;

  constructor(low: number, bytesMax: number, chosen: Pick<RestorePart, 'hasCounter'>) {
    this.#chosen = chosen;
    this.low = low;
    this.#bytesMax = bytesMax;
  }

  /** Includes a log record in the totals if it is a counter entry or a counter's Paxos register; ignores all others. */
  add({ kind, key, value, counter, node, serial }: DescribedRecord): void {
    if (kind === 'counterEntry') {
      const name = key.subarray(0, key.length - ENTRY_ID_BYTES);
      const view = viewOf(value);
      const amount = view.getBigUint64(0, true) - view.getBigUint64(8, true);
      this.#recordSummand(name, latin1(key.subarray(name.length)), counter, node, amount);
    } else if (kind === 'register' && serial?.hasValue === true) {
      const { accepted } = serial;
      if (accepted.counter === 0) return;
      this.#recordSummand(key, REGISTER_ENTRY_ID, accepted.counter, accepted.node, viewOf(value).getBigInt64(0, true));
    }
  }

  /** Yields every counter whose value is not 0. */
  *values(): Generator<{ readonly name: Uint8Array; readonly value: bigint }> {
    for (const [name, parts] of this.#parts) {
      let value = 0n;
      for (const { amount } of parts.values()) value += amount;
      if (value !== 0n) yield { name: latin1Bytes(name), value };
    }
  }

  #recordSummand(bytes: Uint8Array, id: string, counter: number, node: number, amount: bigint): void {
    const hash = hashOf(bytes);
    if (hash < this.low || hash >= this.high || !this.#chosen.hasCounter(bytes)) return;
    const name = latin1(bytes);
    let parts = this.#parts.get(name);
    if (parts === undefined) {
      parts = new Map();
      this.#parts.set(name, parts);
    }
    const known = parts.get(id);
    if (known === undefined) {
      parts.set(id, { counter, node, amount });
      this.#bytes += SUMMAND_MEMORY_BYTES + name.length;
    } else if (compareStamps(counter, node, known.counter, known.node) > 0) {
      Object.assign(known, { counter, node, amount });
    }
    while (this.#bytes > this.#bytesMax && this.high - this.low > 1) this.#halveHashRange();
  }

  #halveHashRange(): void {
    this.high = this.low + Math.ceil((this.high - this.low) / 2);
    for (const [name, parts] of this.#parts) {
      if (hashOf(latin1Bytes(name)) < this.high) continue;
      this.#parts.delete(name);
      this.#bytes -= parts.size * (SUMMAND_MEMORY_BYTES + name.length);
    }
  }
}

function hashOf(name: Uint8Array): number {
  return keyHash(name, viewOf(name), 0, name.length, 0);
}

function latin1Bytes(name: string): Uint8Array {
  return Uint8Array.from(Buffer.from(name, 'latin1'));
}
