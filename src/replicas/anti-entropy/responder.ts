import {
  AUDIT_LIST_MAX,
  decodeAuditFetch,
  decodeAuditListRequest,
  decodeAuditRoots,
  decodeAuditTableRequest,
  encodeAuditDiffering,
  encodeAuditList,
  encodeAuditTable,
  Opcode,
  OutgoingBuffer,
  ProtocolError,
} from '@memdb/protocol';
import { REPLICATION_BATCH_BYTES_MAX } from '../../model/limits.js';
import type { Replies, ReplyTarget } from '../../requests/replies.js';
import { ANTI_ENTROPY_BUCKETS } from '../../storage/index/partition-digests.js';
import { appendRecordForPeer } from '../../storage/log/moved-record.js';
import type { Store } from '../../storage/store.js';

/** The memory of the anti-entropy replies that wait for a log sync, for all peers, and of each beside its body. */
const [UNSYNCED_BYTES_MAX, REPLY_OVERHEAD_BYTES] = [16 * 1024 * 1024, 2048];

/**
 * Answers peers' anti-entropy requests for roots, tables, lists and records (docs/design/replication.md#anti-entropy).
 *
 * Invariant: an answer is sent only after the log is synced, whatever `storage.durability` is, because partition
 * handover relies on it.
 */
export class AntiEntropyResponder {
  readonly #store: Store;
  readonly #replies: Replies;
  /** The memory of the answers that wait for a log sync. */
  #unsyncedBytes = 0;

  constructor(store: Store, replies: Replies) {
    this.#store = store;
    this.#replies = replies;
  }

  /** Handles a request whose body is `[body, end)`. Throws `ProtocolError` when it is malformed. */
  onRequest(target: ReplyTarget, opcode: number, correlation: number, view: DataView, body: number, end: number): void {
    if (this.#unsyncedBytes >= UNSYNCED_BYTES_MAX) {
      const message = 'too many anti-entropy replies wait for the disk of this node';
      this.#replies.error(target, opcode, correlation, { code: 'overloaded', outcome: 'not-applied', message });
      return;
    }
    const answer = this.#buildReplyBody(opcode, view, body, end);
    this.#unsyncedBytes += REPLY_OVERHEAD_BYTES + answer.length;
    this.#store.whenSynced(() => {
      this.#unsyncedBytes -= REPLY_OVERHEAD_BYTES + answer.length;
      this.#replies.body(target, opcode, 0, correlation, answer);
    });
  }

  #buildReplyBody(opcode: number, view: DataView, body: number, end: number): Uint8Array {
    const { partitionVersions } = this.#store;
    switch (opcode) {
      case Opcode.auditRoots: {
        const roots = decodeAuditRoots(view, body, end);
        const differing = roots.filter(({ partition, first, second }) => {
          this.#assertPartitionExists(partition, body);
          const root = partitionVersions.rootDigestOf(partition);
          return root.first !== first || root.second !== second;
        });
        return encodeAuditDiffering(differing.map(({ partition }) => partition));
      }
      case Opcode.auditTable: {
        const { partition, floor } = decodeAuditTableRequest(view, body, end);
        this.#assertPartitionExists(partition, body);
        const table = partitionVersions.digestTableOf(partition, floor);
        return encodeAuditTable({ partition, floor: partitionVersions.watermarkOf(partition), table });
      }
      case Opcode.auditList: {
        const { partition, floor, bucket } = decodeAuditListRequest(view, body, end);
        this.#assertPartitionExists(partition, body);
        if (bucket >= ANTI_ENTROPY_BUCKETS)
          throw new ProtocolError('bad-request', body, `auditList of bucket ${bucket}`);
        const versions = partitionVersions.listBucketVersions(partition, bucket, AUDIT_LIST_MAX, floor);
        return encodeAuditList({ partition, floor: partitionVersions.watermarkOf(partition), bucket, versions });
      }
      default: {
        const { partition, versions } = decodeAuditFetch(view, body, end);
        this.#assertPartitionExists(partition, body);
        const run = new OutgoingBuffer();
        partitionVersions.forEachRecordOfVersions(partition, versions, (segment, offset, bytes) => {
          appendRecordForPeer(run, segment, offset, bytes);
          return run.end < REPLICATION_BATCH_BYTES_MAX;
        });
        return run.bytes.subarray(0, run.end);
      }
    }
  }

  #assertPartitionExists(partition: number, at: number): void {
    if (partition < this.#store.placement.partitions) return;
    throw new ProtocolError('bad-request', at, `there is no partition ${partition}`);
  }
}
