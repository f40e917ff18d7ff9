import {
  briefCopy,
  compareStamps,
  copyBytes,
  MemDbError,
  Opcode,
  type QuorumGetReply,
  type QuorumGetResponse,
  REPLICAS_MAX,
  VersionKind,
} from '@memdb/protocol';
import { type Quorum, quorumForReplyCount } from '../cluster/epochs/quorum.js';
import type { ReplicaSet } from '../cluster/epochs/replica-sets.js';
import { hasJustExpired } from '../model/fresh-expiry.js';
import { RecordKind } from '../model/record.js';
import { compareVersions } from '../model/version-order.js';
import { QuorumRead } from '../replicas/quorum-reads.js';

const NO_BYTES = new Uint8Array(0);
const NO_VIEW = new DataView(NO_BYTES.buffer);
/**
 * The most replicas that one read can involve: a key's current replicas, plus its new ones during a reconfiguration.
 */
const REPLICAS_PER_READ_MAX: number = 2 * REPLICAS_MAX;

/** One replica's answer, kept for `quorumGet` only. */
interface ReplicaAnswer {
  readonly node: number;
  readonly kind: number;
  readonly counter: number;
  readonly stampNode: number;
  /** A copy of a value that is not the newest. The read itself holds the newest. */
  value: Uint8Array | undefined;
  /** When the value expires; 0 for never. */
  readonly expiresAtMs: number;
}

/** Memory accounting shared by all quorum reads of a node: the bytes held in large buffers and in replicas' replies. */
export interface ReadMemoryUsage {
  bytes: number;
}

/** A buffer that keeps its memory between operations unless one was large. */
class ScratchBuffer {
  bytes: Uint8Array = new Uint8Array(64);
  view: DataView = new DataView(this.bytes.buffer);
  length = 0;
  readonly #memory: ReadMemoryUsage;

  constructor(memory: ReadMemoryUsage) {
    this.#memory = memory;
  }

  set(from: Uint8Array, fromView: DataView, start: number, length: number): void {
    if (length > this.bytes.length) this.#reallocate(Math.max(length, this.bytes.length * 2));
    copyBytes(this.bytes, this.view, 0, from, fromView, start, length);
    this.length = length;
  }

  release(): void {
    this.length = 0;
    if (this.bytes.length > SCRATCH_BUFFER_RETAINED_BYTES_MAX) this.#reallocate(64);
  }

  #reallocate(capacity: number): void {
    if (this.bytes.length > SCRATCH_BUFFER_RETAINED_BYTES_MAX) this.#memory.bytes -= this.bytes.length;
    if (capacity > SCRATCH_BUFFER_RETAINED_BYTES_MAX) this.#memory.bytes += capacity;
    this.bytes = new Uint8Array(capacity);
    this.view = new DataView(this.bytes.buffer);
  }
}

/** Size above which a scratch buffer is freed after use, so that up to 65,536 pooled read objects stay small. */
const SCRATCH_BUFFER_RETAINED_BYTES_MAX = 4096;

/** A version of a key, as a replica reports it. The object is reused. */
export class ReportedVersion {
  /** Whether the replica has a value, a tombstone or nothing for the key, as a `VersionKind` other than `same`. */
  kind: number = VersionKind.never;
  /**
   * The Lamport counter of the version. If the replica holds no version, the counter of its purge watermark, up to
   * which it has erased tombstones.
   */
  counter = 0;
  node = 0;
  expiresAtMs = 0;
  /** The value is `bytes[start, +length)`. */
  bytes: Uint8Array = NO_BYTES;
  view: DataView = NO_VIEW;
  start = 0;
  length = 0;
}

/** One quorum read of a plain key, with the newest version reported so far. Reused, so that reads do not allocate. */
export class KeyRead extends QuorumRead {
  hash = 0;
  /** The next read in the same bucket of the hash table of reads in flight (`IntrusiveHashTable`). */
  following: KeyRead | undefined;
  preceding: KeyRead | undefined = undefined;
  bucket = -1;
  counter = 0;
  node = 0;
  kind: number = VersionKind.never;
  /** Bit mask of the replicas that reported having no version of the key. */
  #replicasWithoutKeyMask = 0;
  readonly #watermarkCounters: Float64Array = new Float64Array(REPLICAS_PER_READ_MAX);
  readonly #watermarkNodes: Uint16Array = new Uint16Array(REPLICAS_PER_READ_MAX);
  /** Whether the newest reported version is an expired value that some replica has already erased. */
  #isNewestVersionPurged = false;
  /** Expiry of the newest version, Unix milliseconds; 0 when it never expires. */
  expiresAtMs = 0;
  /**
   * The Lamport counter of the version that this node held when the read began. Replicas that hold the same version
   * omit its value from their replies.
   */
  localCounter = 0;
  localNode = 0;
  localKind: number = RecordKind.value;
  /** A `contains` copies a long local value only after it has found that replicas disagree. */
  localValue: 'unwanted' | 'left-out' | 'wanted' = 'wanted';
  readonly key: ScratchBuffer;
  readonly value: ScratchBuffer;
  /** This node's answer while the read waits for that version to be durable. Its value is in `#pinnedValue`. */
  pinned: ReportedVersion | undefined = undefined;
  #pinnedValue: ScratchBuffer | undefined = undefined;
  /** How often the read has begun again because a newer version overtook its result. */
  restarts = 0;
  /** For a `quorumGet`: each replica's answer. */
  answers: ReplicaAnswer[] | undefined;
  /** Size of the values in `answers`. */
  #answerBytes = 0;
  readonly #memory: ReadMemoryUsage;

  constructor(memory: ReadMemoryUsage) {
    super();
    this.#memory = memory;
    this.key = new ScratchBuffer(memory);
    this.value = new ScratchBuffer(memory);
  }

  /** True for a `quorumGet`, which queries all replicas because its reply lists each replica's answer. */
  override get queriesAllReplicas(): boolean {
    return this.answers !== undefined;
  }

  override quorumOf(set: ReplicaSet): Quorum {
    return this.opcode === Opcode.quorumGet ? quorumForReplyCount(set, this.consistency) : super.quorumOf(set);
  }

  override clear(): void {
    super.clear();
    this.counter = 0;
    this.node = 0;
    this.kind = VersionKind.never;
    this.#replicasWithoutKeyMask = 0;
    this.expiresAtMs = 0;
    this.#isNewestVersionPurged = false;
    this.pinned = undefined;
    if (this.answers !== undefined) this.#releaseReplicaAnswers();
    if (this.opcode === Opcode.quorumGet) this.answers = [];
    this.value.length = 0;
  }

  /**
   * Records the version reported by the replica at index `at`, and keeps it if it is the newest so far. Expiry is only
   * checked when the read finishes.
   */
  recordReplicaVersion(at: number, reported: ReportedVersion): void {
    const { kind, counter, node, expiresAtMs, bytes, start, length } = reported;
    const bit = 1 << at;
    this.answered |= bit;
    let order = 0;
    if (kind === VersionKind.never) {
      this.#replicasWithoutKeyMask |= bit;
      this.#watermarkCounters[at] = counter;
      this.#watermarkNodes[at] = node;
    } else {
      // Any version replaces a mere purge watermark here; `#applyPurgeWatermarks` compares the two afterwards.
      order =
        this.kind === VersionKind.never
          ? 1
          : compareVersions(counter, node, recordKindOf(kind), this.counter, this.node, recordKindOf(this.kind));
      if (order > 0) {
        this.#copyValueToAnswers();
        this.counter = counter;
        this.node = node;
        this.kind = kind;
        this.expiresAtMs = expiresAtMs;
        this.#isNewestVersionPurged = false;
        this.holders = bit;
        this.value.set(bytes, reported.view, start, length);
      } else if (order === 0) this.holders |= bit;
    }
    if (this.answers !== undefined) {
      const value = order < 0 && kind === VersionKind.value ? this.#copyOf(bytes, start, length) : undefined;
      this.answers.push({ node: this.set.members[at], kind, counter, stampNode: node, value, expiresAtMs });
    }
    if (this.#replicasWithoutKeyMask !== 0) this.#applyPurgeWatermarks();
  }

  /** Keeps a copy of this node's version, which later writes may replace before it is durable. */
  pin(reported: ReportedVersion): void {
    this.#pinnedValue ??= new ScratchBuffer(this.#memory);
    const value = this.#pinnedValue;
    value.set(reported.bytes, reported.view, reported.start, reported.length);
    this.pinned = Object.assign(new ReportedVersion(), reported, { bytes: value.bytes, view: value.view, start: 0 });
  }

  /** Lists the replica at index `at` with the answer of this node, which a read records before any other. */
  recordSameAsLocal(at: number): void {
    if (this.answers === undefined) return;
    const { kind, counter, stampNode, value, expiresAtMs } = this.answers[0];
    this.answers.push({ node: this.set.members[at], kind, counter, stampNode, value, expiresAtMs });
  }

  /** Called before the newest version is superseded. */
  #copyValueToAnswers(): void {
    if (this.answers === undefined || this.kind !== VersionKind.value) return;
    const copy = this.#copyOf(this.value.bytes, 0, this.value.length);
    for (const answer of this.answers) if (answer.kind === VersionKind.value) answer.value ??= copy;
  }

  #copyOf(bytes: Uint8Array, start: number, length: number): Uint8Array {
    this.#answerBytes += length;
    this.#memory.bytes += length;
    return briefCopy(bytes, start, start + length);
  }

  #releaseReplicaAnswers(): void {
    this.#memory.bytes -= this.#answerBytes;
    this.#answerBytes = 0;
    this.answers = undefined;
  }

  /**
   * Takes the replicas that lack the key into account. Each reports its purge watermark, which means "deleted up to
   * this timestamp", so it counts as holding any deletion up to there. A value at or below a watermark is treated as
   * deleted: it comes from a replica or a delayed message that missed the deletion.
   */
  #applyPurgeWatermarks(): void {
    let top = 0;
    let topNode = 0;
    for (let member = 0; 1 << member <= this.#replicasWithoutKeyMask; member++) {
      if ((this.#replicasWithoutKeyMask & (1 << member)) === 0) continue;
      const counter = this.#watermarkCounters[member];
      const node = this.#watermarkNodes[member];
      if (compareStamps(counter, node, top, topNode) > 0) {
        top = counter;
        topNode = node;
      }
    }
    if (this.kind === VersionKind.never) {
      this.counter = top;
      this.node = topNode;
      this.holders = this.#replicasWithoutKeyMask;
      return;
    }
    const above = compareStamps(top, topNode, this.counter, this.node);
    if (above === 0 && this.expiresAtMs !== 0) {
      // This very version was purged, since it had expired. Replicas that still hold it need no repair.
      this.#isNewestVersionPurged = true;
    } else if (this.kind === VersionKind.value && above >= 0) {
      this.#copyValueToAnswers();
      this.kind = VersionKind.tombstone;
      this.counter = top;
      this.node = topNode;
      this.expiresAtMs = 0;
      this.value.length = 0;
      this.holders = 0;
    }
    for (let member = 0; 1 << member <= this.#replicasWithoutKeyMask; member++) {
      const bit = 1 << member;
      if ((this.#replicasWithoutKeyMask & bit) === 0) continue;
      const order = compareStamps(
        this.#watermarkCounters[member],
        this.#watermarkNodes[member],
        this.counter,
        this.node,
      );
      if (order >= 0) this.holders |= bit;
    }
  }

  /** The reply to a `quorumGet` at `wallMs`: the newest version, and each replica's answer or the lack of one. It is valid until `release`. */
  buildQuorumGetReply(wallMs: number): QuorumGetReply {
    const { counter, node, kind, value, expiresAtMs, set } = this;
    const isGone = kind !== VersionKind.value || this.#isNewestVersionPurged;
    // The new replicas of a pending reconfiguration count towards the quorum, but are not listed in the reply.
    const replicas = set.members.filter((_, at) => (set.currentMask & (1 << at)) !== 0);
    const responses = replicas.map((replica): QuorumGetResponse => {
      const answer = this.answers?.findLast((one) => one.node === replica);
      if (answer === undefined) return { node: replica, kind: 'error', error: replicaTimeoutError(replica) };
      // An eviction has the stamp of the value that it evicts, so the kinds must be compared too.
      const isNewest = compareStamps(answer.counter, answer.stampNode, counter, node) === 0;
      if (isNewest && recordKindOf(answer.kind) === recordKindOf(kind)) return { node: replica, kind: 'same' };
      // If the key is gone, a replica without it agrees, whatever its purge watermark is.
      if (answer.kind === VersionKind.never && isGone) return { node: replica, kind: 'same' };
      const stamp = { counter: answer.counter, node: answer.stampNode };
      const isExpired = answer.expiresAtMs !== 0 && answer.expiresAtMs <= wallMs;
      if (answer.value === undefined || isExpired) return { node: replica, kind: 'absent', stamp };
      return { node: replica, kind: 'value', stamp, bytes: answer.value };
    });
    const hasValue = this.hasValue(wallMs);
    return {
      agreed: responses.every((response) => response.kind === 'same' || response.kind === 'error'),
      stamp: { counter, node },
      value: hasValue ? value.bytes.subarray(0, value.length) : undefined,
      expiresAtMs: hasValue ? expiresAtMs : 0,
      responses,
    };
  }

  /** Whether the newest version is a value at the coordinator's wall clock `wallMs`. */
  hasValue(wallMs: number): boolean {
    return (
      this.kind === VersionKind.value &&
      !this.#isNewestVersionPurged &&
      (this.expiresAtMs === 0 || this.expiresAtMs > wallMs)
    );
  }

  /** Whether the newest version is a value that another node may not take for expired yet. Hot path. */
  hasJustExpired(wallMs: number): boolean {
    return hasJustExpired(this.expiresAtMs, wallMs) && this.kind === VersionKind.value && !this.#isNewestVersionPurged;
  }

  /** Replaces the newest version by a tombstone with its stamp, which no replica holds yet. */
  replaceByTombstone(): void {
    this.answers = this.answers?.map((answer) =>
      answer.counter === this.counter && answer.stampNode === this.node
        ? { ...answer, kind: VersionKind.tombstone }
        : answer,
    );
    this.kind = VersionKind.tombstone;
    this.expiresAtMs = this.value.length = this.holders = 0;
    if (this.localValue === 'left-out') this.localValue = 'unwanted';
  }

  /** Whether a version with this stamp and `RecordKind` is the newest one seen. */
  isNewestVersion(counter: number, node: number, kind: number): boolean {
    return compareVersions(counter, node, kind, this.counter, this.node, recordKindOf(this.kind)) === 0;
  }

  /** Frees large buffers before the object goes back to the pool. */
  release(): void {
    if (this.answers !== undefined) this.#releaseReplicaAnswers();
    this.key.release();
    this.value.release();
    this.#pinnedValue?.release();
    this.pinned = undefined;
    this.restarts = 0;
  }
}

function replicaTimeoutError(node: number): MemDbError {
  return new MemDbError('unavailable', 'this replica did not answer in time', { outcome: 'not-applied', node });
}

/** The `RecordKind` for a `VersionKind`; absence without a record counts as a deletion. */
export function recordKindOf(versionKind: number): number {
  return versionKind === VersionKind.value ? RecordKind.value : RecordKind.tombstone;
}
