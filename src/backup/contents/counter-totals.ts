import type { CounterParts } from '@memdb/protocol';
import {
  addLiveParts,
  addToPart,
  byteText,
  compareStamps,
  keyHash,
  Namespace,
  textBytes,
  viewOf,
  type WireStamp,
} from '@memdb/protocol';
import type { WholeCounter } from '../../migrate/entry.js';
import { partsOfRegisterAt } from '../../model/counter-register.js';
import { ENTRY_ID_BYTES, isEntryKind, nameHash } from '../../model/record.js';
import { type DescribedRecord, describeRecord } from '../../storage/recovery/log-inspect.js';
import type { BackupLogs } from './backup-logs.js';
import type { HashGroups } from './hash-groups.js';
import type { RestorePart } from './restore-part.js';
import type { SegmentRecords } from './segment-records.js';

/** A state of an entry, of a removal, or of a register. */
interface Summand extends WireStamp {
  readonly parts: CounterParts;
}

/** The newest summands of a counter by the entry's id. The id of the register is empty. */
interface Summands {
  readonly added: Map<string, Summand>;
  readonly removed: Map<string, Summand>;
}

/** Each record is kept whole, behind the index of its file and its LSN. */
const [LSN_AT, HEAD_BYTES] = [4, 12];

/** Adds up the counters of a backup from the newest state of each entry, removal and register on any node. */
export class CounterTotals {
  readonly #records: HashGroups;
  readonly #part: RestorePart;

  constructor(records: HashGroups, part: RestorePart) {
    this.#records = records;
    this.#part = part;
  }

  /** Adds an entry, a removal or a register. */
  add({ bytes, view, kind, offset, end, keyStart, keyLength, lsn }: SegmentRecords, file: number): void {
    const nameLength = keyLength - (isEntryKind(kind) ? ENTRY_ID_BYTES : 0);
    if (!this.#part.hasCounter(bytes.subarray(keyStart, keyStart + nameLength))) return;
    const at = this.#records.reserve(keyHash(bytes, view, keyStart, nameLength, 0), HEAD_BYTES + end - offset);
    this.#records.view.setUint32(at, file);
    this.#records.view.setFloat64(at + LSN_AT, lsn);
    this.#records.copy(view, offset, end - offset, at + HEAD_BYTES);
  }

  /** Yields every counter that counts something at `wallMs`. */
  *values(logs: BackupLogs, wallMs: number): Generator<WholeCounter, void> {
    for (const chunks of this.#records.groups()) {
      const counters = new Map<string, Summands>();
      for (const chunk of chunks) addSummands(chunk, logs, counters);
      for (const [name, summands] of counters) {
        const sums = sumsOf(summands, wallMs);
        if (sums.size !== 0) yield { name: textBytes(name), sums };
      }
    }
  }
}

function sumsOf({ added, removed }: Summands, wallMs: number): CounterParts {
  const parts: CounterParts = new Map();
  for (const [id, summand] of added) {
    const removal = removed.get(id);
    if (removal !== undefined && removal.counter >= summand.counter) continue;
    for (const [expiresAtMs, sum] of summand.parts)
      addToPart(parts, expiresAtMs, sum - (removal?.parts.get(expiresAtMs) ?? 0n));
  }
  return new Map([...addLiveParts(new Map(), parts, wallMs)].filter(([, sum]) => sum !== 0n));
}

function addSummands(chunk: Uint8Array, logs: BackupLogs, counters: Map<string, Summands>): void {
  const view = viewOf(chunk);
  for (let at = 0; at < chunk.length;) {
    const [file, record] = [
      view.getUint32(at),
      describeRecord(chunk, view, at + HEAD_BYTES, view.getFloat64(at + LSN_AT)),
    ];
    at += HEAD_BYTES + record.bytes;
    const name = record.kind === 'register' ? record.key : record.key.subarray(0, -ENTRY_ID_BYTES);
    const partition = logs.partitionOf(nameHash(Namespace.counter, name, logs.hashSeed));
    if (logs.isLeftOut(file, partition) || logs.files[file].dropped.isRecordDropped(partition, record.lsn)) continue;
    const [text, id] = [byteText(name), byteText(record.key.subarray(name.length))];
    const summands: Summands = counters.get(text) ?? { added: new Map(), removed: new Map() };
    counters.set(text, summands);
    const newest = record.kind === 'counterRemoval' ? summands.removed : summands.added;
    const [summand, known] = [summandOf(record, view), newest.get(id)];
    if (known === undefined || compareStamps(summand.counter, summand.node, known.counter, known.node) > 0)
      newest.set(id, summand);
  }
}

function summandOf(
  { value, counter, node, serial, offset, expiresAtMs = 0 }: DescribedRecord,
  chunk: DataView,
): Summand {
  if (serial !== undefined) return { ...serial.accepted, parts: partsOfRegisterAt(chunk, offset) };
  const view = viewOf(value);
  return { counter, node, parts: new Map([[expiresAtMs, view.getBigUint64(0, true) - view.getBigUint64(8, true)]]) };
}
