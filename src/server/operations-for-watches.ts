import {
  appendWatchedVersion,
  byteText,
  Consistency,
  decodeCounterValue,
  decodeScanReply,
  ErrorCode,
  Flag,
  FRAME_HEADER_BYTES,
  frameBytes,
  frameCorrelation,
  frameFlags,
  Namespace,
  Opcode,
  OutgoingBuffer,
  partitionOfHash,
  readCounter,
  type ScanPlace,
  STAMP_BYTES,
  scanPosition,
  stampCounter,
  stampNode,
  textBytes,
  viewOf,
  type WatchedVersion,
} from '@memdb/protocol';
import { WATCH_STEP_BYTES_MAX } from '../model/limits.js';
import { EXPIRY_BYTES, nameHash } from '../model/record.js';
import type { Timers } from '../ports/timers.js';
import { type ReplyError, type ReplyTarget, TARGET_SATURATED } from '../replies/replies.js';
import { Request } from '../replies/request.js';
import type { ListedPage, NameRead, WatchReads } from '../watch/watch-reads.js';
import { LISTED } from '../watch/watch-tokens.js';
import type { Operations } from './operations.js';
import type { ReplicationComponents } from './replication-components.js';

/** A reply frame: its body is `bytes[start, end)`. */
interface Answer {
  readonly correlation: number;
  readonly flags: number;
  readonly bytes: Uint8Array;
  readonly view: DataView;
  readonly start: number;
  readonly end: number;
}

/** The reply target for operations that the node itself asks for. */
class OwnRequests implements ReplyTarget {
  readonly out: OutgoingBuffer = new OutgoingBuffer();
  readonly closed = false;
  readonly session: object = this;
  inflight: number;
  dirty = false;
  /** Bytes that further values may take. */
  room: number = Number.POSITIVE_INFINITY;
  readonly #onAnswer: (answer: Answer) => void;
  readonly #onAll: () => void;

  constructor(count: number, onAnswer: (answer: Answer) => void, onAll: () => void = () => {}) {
    this.inflight = count;
    this.#onAnswer = onAnswer;
    this.#onAll = onAll;
  }

  get saturation(): ReplyError | undefined {
    return this.out.end > this.room ? TARGET_SATURATED : undefined;
  }

  flush(): void {
    const { bytes, view, end } = this.out;
    for (let at = 0; at < end; at += frameBytes(view, at)) {
      const [correlation, flags] = [frameCorrelation(view, at), frameFlags(view, at)];
      this.#onAnswer({
        correlation,
        flags,
        bytes,
        view,
        start: at + FRAME_HEADER_BYTES,
        end: at + frameBytes(view, at),
      });
    }
    this.room -= end;
    this.out.clear();
    if (this.inflight === 0) this.#onAll();
  }
}

/** A position of the listing is `partition * POSITIONS + position in the partition`. */
const POSITIONS: number = 2 ** 32;
const NO_BYTES = new Uint8Array(0);
const NO_STAMP = { counter: 0, node: 0 };

/** Reads and lists keys for watches, with the same operations that clients use. */
export class OperationsForWatches implements WatchReads {
  readonly #operations: Operations;
  readonly #replication: ReplicationComponents;
  readonly #timers: Timers;
  readonly #request: Request = new Request();

  constructor(operations: Operations, replication: ReplicationComponents, timers: Timers) {
    this.#timers = timers;
    this.#operations = operations;
    this.#replication = replication;
  }

  read(namespace: number, names: readonly NameRead[], out: OutgoingBuffer, done: () => void): void {
    const keys = names.map(({ name }) => name).join('');
    const bytes = textBytes(keys);
    const starts: number[] = [];
    const isKey = namespace === Namespace.key;
    const onAnswer = (answer: Answer): void => {
      const name = names[answer.correlation];
      const key = bytes.subarray(starts[answer.correlation], starts[answer.correlation] + name.name.length);
      const version = isKey ? keyVersion(key, answer) : counterVersion(key, answer);
      if (version === undefined) {
        name.hasFailed = target.saturation === undefined;
        return;
      }
      name.start = out.end;
      appendWatchedVersion(out, version);
      name.end = out.end;
    };
    // A sole owner answers at once, so `done` waits for the end of the turn: clients are served between two waves.
    const target: OwnRequests = new OwnRequests(names.length, onAnswer, () => this.#timers.endOfTurn(done));
    target.room = WATCH_STEP_BYTES_MAX - out.end;
    const operations = this.#operations;
    const request = this.#request;
    const { keyValue } = request;
    const view = viewOf(bytes);
    let start = 0;
    for (const [index, { name }] of names.entries()) {
      starts.push(start);
      request.target = target;
      request.opcode = isKey ? Opcode.get : Opcode.counterGet;
      request.correlation = index;
      request.consistency = Consistency.quorum;
      request.deadlineMs = operations.deadlineOf(0);
      request.tellsDeadline = isKey;
      keyValue.bytes = bytes;
      keyValue.view = view;
      keyValue.keyStart = start;
      keyValue.keyLength = name.length;
      start += name.length;
      keyValue.valueStart = start;
      if (isKey) operations.run(request);
      else operations.runCounter(request, undefined);
    }
  }

  list(namespace: number, prefix: string, after: number, done: (page: ListedPage | undefined) => void): void {
    const { scans, sets, hashSeed } = this.#replication;
    const opcode = namespace === Namespace.key ? Opcode.scan : Opcode.counterScan;
    const names: string[] = [];
    const lsns: number[] = [];
    const onPage = ({ flags, bytes, view, start, end }: Answer): void => {
      if ((flags & Flag.error) !== 0) {
        done(undefined);
        return;
      }
      const { keys, next } = decodeScanReply(bytes, view, start, end);
      for (const key of keys) {
        const hash = nameHash(namespace, key, hashSeed);
        names.push(byteText(key));
        lsns.push(partitionOfHash(hash, sets.partitions) * POSITIONS + scanPosition(hash) + 1);
      }
      const reachLsn = next === undefined ? LISTED : next.partition * POSITIONS + next.position;
      // Long keys with one hash may fill a whole page without moving the position.
      if (next !== undefined && reachLsn <= after) ask(next);
      else done({ names, lsns, reachLsn });
    };
    const ask = (place: ScanPlace): void => {
      const deadlineMs = this.#operations.deadlineOf(0);
      const asker = { target: new OwnRequests(1, onPage), opcode, correlation: 0, deadlineMs };
      scans.scanCandidates(asker, place, textBytes(prefix));
    };
    ask({ partition: Math.floor(after / POSITIONS), position: after % POSITIONS, after: NO_BYTES });
  }
}

/** Undefined where the read failed. */
function keyVersion(key: Uint8Array, { flags, bytes, view, start, end }: Answer): WatchedVersion | undefined {
  if ((flags & Flag.error) !== 0) return undefined;
  const stamp = { counter: stampCounter(view, start), node: stampNode(view, start) };
  if ((flags & Flag.absent) !== 0) return { key, value: undefined, stamp, expiresAtMs: 0 };
  const valueEnd = (flags & Flag.expires) === 0 ? end : end - EXPIRY_BYTES;
  const expiresAtMs = valueEnd === end ? 0 : readCounter(view, valueEnd);
  return { key, value: bytes.subarray(start + STAMP_BYTES, valueEnd), stamp, expiresAtMs };
}

/** A counter outside the 64-bit range has no value until further adds bring it back. */
function counterVersion(key: Uint8Array, { flags, view, start, end }: Answer): WatchedVersion | undefined {
  const isError = (flags & Flag.error) !== 0;
  if (isError && view.getUint16(start, true) !== ErrorCode['counter-overflow']) return undefined;
  const value = isError ? undefined : textBytes(String(decodeCounterValue(view, start, end)));
  return { key, value, stamp: NO_STAMP, expiresAtMs: 0 };
}
