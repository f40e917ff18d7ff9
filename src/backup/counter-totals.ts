import { byteText, compareStamps, keyHash, Namespace, textBytes, viewOf, type WireStamp } from '@memdb/protocol';
import { ENTRY_ID_BYTES, nameHash, RecordKind } from '../model/record.js';
import { type DescribedRecord, describeRecord } from '../storage/recovery/log-inspect.js';
import type { BackupLogs } from './backup-logs.js';
import type { HashGroups } from './hash-groups.js';
import type { RestorePart } from './restore-part.js';
import type { SegmentRecords } from './segment-records.js';

export interface CounterValue {
  readonly name: Uint8Array;
  readonly value: bigint;
}

/** One summand of a counter's value: a state of one counter entry, or of the counter's Paxos register. */
interface Summand extends WireStamp {
  readonly amount: bigint;
}

/** Each record is kept whole, behind the index of its file. */
const FILE_INDEX_BYTES = 4;

/** Adds up the counters of a backup from the newest state of each entry and register on any node. */
export class CounterTotals {
  readonly #records: HashGroups;
  readonly #part: RestorePart;

  constructor(records: HashGroups, part: RestorePart) {
    this.#records = records;
    this.#part = part;
  }

  /** Adds a counter entry or a register. */
  add({ bytes, view, kind, offset, end, keyStart, keyLength }: SegmentRecords, file: number): void {
    const nameLength = keyLength - (kind === RecordKind.counterEntry ? ENTRY_ID_BYTES : 0);
    if (!this.#part.hasCounter(bytes.subarray(keyStart, keyStart + nameLength))) return;
    const at = this.#records.reserve(keyHash(bytes, view, keyStart, nameLength, 0), FILE_INDEX_BYTES + end - offset);
    this.#records.view.setUint32(at, file);
    this.#records.copy(view, offset, end - offset, at + FILE_INDEX_BYTES);
  }

  /** Yields every counter whose value is not 0. */
  *values(logs: BackupLogs): Generator<CounterValue, void> {
    for (const chunks of this.#records.groups()) {
      const counters = new Map<string, Map<string, Summand>>();
      for (const chunk of chunks) addSummands(chunk, logs, counters);
      for (const [name, summands] of counters) {
        let value = 0n;
        for (const { amount } of summands.values()) value += amount;
        if (value !== 0n) yield { name: textBytes(name), value };
      }
    }
  }
}

/** Keeps the newest summands in `counters`, by the counter's name and the entry's id. The id of a register is empty. */
function addSummands(chunk: Uint8Array, logs: BackupLogs, counters: Map<string, Map<string, Summand>>): void {
  const view = viewOf(chunk);
  for (let at = 0; at < chunk.length; ) {
    const [file, record] = [view.getUint32(at), describeRecord(chunk, view, at + FILE_INDEX_BYTES, 0)];
    at += FILE_INDEX_BYTES + record.bytes;
    const name = record.kind === 'register' ? record.key : record.key.subarray(0, -ENTRY_ID_BYTES);
    const summand = summandOf(record);
    const partition = logs.partitionOf(nameHash(Namespace.counter, name, logs.hashSeed));
    if (summand === undefined || logs.isLeftOut(file, partition)) continue;
    const [text, id] = [byteText(name), byteText(record.key.subarray(name.length))];
    const summands = counters.get(text) ?? new Map<string, Summand>();
    counters.set(text, summands);
    const known = summands.get(id);
    if (known === undefined || compareStamps(summand.counter, summand.node, known.counter, known.node) > 0)
      summands.set(id, summand);
  }
}

/** Undefined for a register that has accepted no value. */
function summandOf({ value, counter, node, serial }: DescribedRecord): Summand | undefined {
  const view = viewOf(value);
  if (serial === undefined) return { counter, node, amount: view.getBigUint64(0, true) - view.getBigUint64(8, true) };
  return serial.hasValue && serial.accepted.counter !== 0
    ? { ...serial.accepted, amount: view.getBigInt64(0, true) }
    : undefined;
}
