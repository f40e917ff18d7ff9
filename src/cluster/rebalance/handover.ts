import {
  type AuditVersion,
  decodeAuditList,
  decodeAuditTable,
  encodeAuditListRequest,
  encodeAuditTableRequest,
  Opcode,
  VERSION_EXPIRES,
  VERSION_HEADER_BYTES,
  writeStamp,
} from '@memdb/protocol';
import { HANDOVER_REPAIRS_MAX, TRANSFER_WAIT_MS } from '../../model/limits.js';
import {
  kindOf,
  lengthOf,
  RECORD_HEADER_BYTES,
  recordCounter,
  recordExpiresAtMs,
  recordKeyLength,
  recordKindLength,
  recordNode,
} from '../../model/record.js';
import { missingVersions } from '../../storage/index/missing-versions.js';
import { AUDIT_TABLE_WORDS } from '../../storage/index/partition-digests.js';
import type { Segment } from '../../storage/log/segment.js';
import type { Store } from '../../storage/store.js';
import type { PeerAnswer, PeerAsks } from './peer-asks.js';

export interface HandoverOptions {
  readonly store: Store;
  readonly asks: PeerAsks;
  /** LSN in this node's log up to which a member has acknowledged the write stream. */
  readonly cursorOf: (member: number) => number;
  /** Whether this node still coordinates an unanswered write to the partition. */
  readonly isPending: (partition: number) => boolean;
}

/** The next step with the current owner. */
type Step =
  | { readonly kind: 'stream' }
  | { readonly kind: 'compare' }
  | { readonly kind: 'list'; readonly buckets: readonly number[] }
  | { readonly kind: 'send'; readonly lacking: readonly AuditVersion[]; readonly buckets: readonly number[] };

/**
 * Hands a partition that this node used to own to each of its owners in turn. First the owner must acknowledge the
 * stream of all writes that this node coordinated. Then the two compare digests, because this node may also hold writes
 * from a node that is gone, or from before the owner's time. For each bucket that differs the owner lists its versions
 * and is sent the missing ones.
 *
 * Invariant: `isDone` means that every owner durably holds all of this node's versions in the partition, or newer ones.
 */
export class Handover {
  readonly partition: number;
  readonly #options: HandoverOptions;
  /** Owners that may lack something. */
  readonly #owners: number[];
  #step: Step = { kind: 'stream' };
  /** The log's end at the time when this node had no more pending writes to the partition; 0 until then. */
  #mark = 0;
  #underway = 0;
  #failed = false;
  /** No request is sent before this time. */
  #dueMs = 0;

  constructor(partition: number, owners: readonly number[], options: HandoverOptions) {
    this.partition = partition;
    this.#owners = [...owners];
    this.#options = options;
  }

  get isDone(): boolean {
    return this.#owners.length === 0;
  }

  get isAsking(): boolean {
    return this.#underway > 0;
  }

  /** Takes steps until it has to wait for an answer or for `#dueMs`. */
  advance(nowMs: number): void {
    const { store, isPending } = this.#options;
    if (this.#mark === 0) {
      if (isPending(this.partition)) return;
      this.#mark = store.lastLsn;
    }
    while (!this.isDone && !this.isAsking && nowMs >= this.#dueMs) this.#advance(this.#owners[0], nowMs);
  }

  #advance(owner: number, nowMs: number): void {
    const { store, cursorOf } = this.#options;
    const { partition } = this;
    const floor = store.audit.floorOf(partition);
    switch (this.#step.kind) {
      case 'stream':
        if (cursorOf(owner) >= this.#mark) this.#step = { kind: 'compare' };
        else this.#failed = true;
        break;
      case 'compare':
        this.#ask(owner, Opcode.auditTable, encodeAuditTableRequest(partition, floor), nowMs, (answer) =>
          this.#onTable(answer),
        );
        break;
      case 'list': {
        const [bucket, ...buckets] = this.#step.buckets;
        if (bucket === undefined) this.#onHeld();
        else {
          this.#ask(owner, Opcode.auditList, encodeAuditListRequest(partition, floor, bucket), nowMs, (answer) =>
            this.#onList(answer, bucket, buckets),
          );
        }
        break;
      }
      case 'send':
        this.#send(owner, this.#step.lacking, this.#step.buckets, nowMs);
    }
    this.#settle(nowMs);
  }

  #settle(nowMs: number): void {
    if (this.#failed && this.#underway === 0) this.#rotate(nowMs);
  }

  #ask(owner: number, opcode: number, body: Uint8Array, nowMs: number, done: (answer: PeerAnswer) => void): void {
    const asked = this.#options.asks.ask(owner, opcode, body, nowMs, (answer) => {
      this.#underway--;
      if (answer === undefined) this.#failed = true;
      else done(answer);
      this.#settle(nowMs);
    });
    if (asked) this.#underway++;
    else this.#failed = true;
  }

  /** After a failure, moves the current owner to the end of the list and pauses. */
  #rotate(nowMs: number): void {
    const owner = this.#owners.shift();
    if (owner !== undefined) this.#owners.push(owner);
    this.#step = { kind: 'stream' };
    this.#failed = false;
    this.#dueMs = nowMs + TRANSFER_WAIT_MS;
  }

  #onTable({ view, start, end }: PeerAnswer): void {
    const theirs = decodeAuditTable(view, start, end, AUDIT_TABLE_WORDS);
    const own = this.#options.store.audit.tableOf(this.partition, theirs.floor);
    const buckets: number[] = [];
    for (let at = 0; at < own.length; at += 2) {
      if (own[at] !== theirs.table[at] || own[at + 1] !== theirs.table[at + 1]) buckets.push(at / 2);
    }
    this.#step = { kind: 'list', buckets };
  }

  #onList({ view, start, end }: PeerAnswer, bucket: number, buckets: readonly number[]): void {
    const { audit } = this.#options.store;
    const theirs = decodeAuditList(view, start, end);
    const own = audit.list(this.partition, bucket, Number.POSITIVE_INFINITY, theirs.floor);
    const lacking = missingVersions(theirs.versions, own, theirs.floor);
    this.#step = lacking.length === 0 ? { kind: 'list', buckets } : { kind: 'send', lacking, buckets };
  }

  /** Sends the first batch of missing versions. The owner answers each once it, or a newer one, is durable there. */
  #send(owner: number, lacking: readonly AuditVersion[], buckets: readonly number[], nowMs: number): void {
    const rest = lacking.slice(HANDOVER_REPAIRS_MAX);
    this.#step = rest.length === 0 ? { kind: 'list', buckets } : { kind: 'send', lacking: rest, buckets };
    this.#options.store.audit.find(this.partition, lacking.slice(0, HANDOVER_REPAIRS_MAX), (segment, offset) => {
      this.#ask(owner, Opcode.repair, repairOf(segment, offset), nowMs, () => {});
      return true;
    });
  }

  #onHeld(): void {
    this.#owners.shift();
    this.#step = { kind: 'stream' };
  }
}

/** The body of a `repair` request. A record already has key, deadline and value in the order that it needs. */
function repairOf({ bytes, view }: Segment, offset: number): Uint8Array {
  const kindLength = recordKindLength(view, offset);
  const rest = bytes.subarray(offset + RECORD_HEADER_BYTES, offset + lengthOf(kindLength));
  const body = new Uint8Array(VERSION_HEADER_BYTES + rest.length);
  const out = new DataView(body.buffer);
  const options = recordExpiresAtMs(view, offset) === 0 ? 0 : VERSION_EXPIRES;
  out.setUint32(0, kindOf(kindLength) | (options << 8) | (recordKeyLength(view, offset) << 16), true);
  writeStamp(out, 4, recordCounter(view, offset), recordNode(view, offset));
  body.set(rest, VERSION_HEADER_BYTES);
  return body;
}
