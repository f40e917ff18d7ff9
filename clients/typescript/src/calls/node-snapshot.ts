import { Buffer } from 'node:buffer';
import {
  BACKUP_CHUNK_BYTES_MAX,
  type CountedKeys,
  decodeSnapshot,
  encodeChunkRequest,
  encodeScanRequest,
  encodeSessionRequest,
  FRAME_HEADER_BYTES,
  frameEpoch,
  type KeyCountPage,
  Opcode,
  ownCopy,
  type WireSegment,
  type WireSnapshot,
} from '@memdb/protocol';
import { nodeRequest, type Request, readNothing } from '../request/request.js';
import { readJson } from './admin.js';

/** Sends a request to the node that holds the snapshot. */
export type SendToNode = <Result>(request: Request<Result>) => Promise<Result>;

/** One segment of the log in a `NodeSnapshot`. */
export type SnapshotSegment = WireSegment;

/**
 * The durable part of one node's log at the time of `db.openSnapshot`: a list of segments, each read in chunks. The
 * node keeps a segment until `letGo` or `close` is called, or until nothing has been read for 30 seconds.
 */
export class NodeSnapshot {
  /** The node's number in the topology. */
  readonly number: number;
  /** The node's UUID. */
  readonly node: string;
  /** The node's topology epoch (version of the cluster configuration) when it took the snapshot. */
  readonly epoch: number;
  /** The snapshot holds every record up to this log sequence number. */
  readonly lastLsn: number;
  readonly segments: readonly SnapshotSegment[];
  readonly #session: number;
  readonly #send: SendToNode;

  constructor(number: number, epoch: number, snapshot: WireSnapshot, ask: SendToNode) {
    this.number = number;
    this.epoch = epoch;
    this.node = snapshot.node;
    this.lastLsn = snapshot.lastLsn;
    this.segments = snapshot.segments;
    this.#session = snapshot.session;
    this.#send = ask;
  }

  static async open(number: number, ask: SendToNode): Promise<NodeSnapshot> {
    const request = nodeRequest(number, Opcode.backupOpen, new Uint8Array(0), (bytes, view, start, end) => {
      const epoch = frameEpoch(view, start - FRAME_HEADER_BYTES);
      return new NodeSnapshot(number, epoch, decodeSnapshot(bytes, view, start, end), ask);
    });
    return ask(request);
  }

  /** Reads up to 256 KiB of a segment from `offset`. Fails with `bad-request` if the node has released the segment. */
  async read(segment: SnapshotSegment, offset: number): Promise<Uint8Array> {
    const length = Math.min(BACKUP_CHUNK_BYTES_MAX, segment.bytes - offset);
    const { id, generation } = segment;
    const body = encodeChunkRequest({ session: this.#session, id, generation, offset, length });
    return this.#send(nodeRequest(this.number, Opcode.backupRead, body, readChunk));
  }

  /** Releases a segment that is no longer needed, so that the node can reuse its memory. */
  async letGo({ id, generation }: SnapshotSegment): Promise<void> {
    const body = encodeChunkRequest({ session: this.#session, id, generation, offset: 0, length: 0 });
    await this.#send(nodeRequest(this.number, Opcode.backupRead, body, readNothing));
  }

  /** Starts the node's 30 seconds anew, by releasing a segment that no log has. */
  async keepOpen(): Promise<void> {
    await this.letGo({ id: 0, generation: 0xffffffff, firstLsn: 0, bytes: 0, capacity: 0 });
  }

  /**
   * Tells the node that a backup with this snapshot is complete. The node shows that time in its status and metrics.
   */
  async reportBackup(isEncrypted = false): Promise<void> {
    await this.#send(nodeRequest(this.number, Opcode.backupDone, Uint8Array.from(isEncrypted ? [1] : []), readNothing));
  }

  /** Counts the keys of database 0 that the node holds by now. A node of release 0.9.0 refuses that with `bad-request`. */
  async *countKeys(): AsyncGenerator<CountedKeys, void, undefined> {
    for (let next: KeyCountPage['next'] = { partition: 0, position: 0, after: '' }; next !== undefined;) {
      const body = encodeScanRequest({ ...next, after: Buffer.from(next.after, 'base64') }, new Uint8Array(0));
      const page: KeyCountPage = await this.#send(
        nodeRequest(this.number, Opcode.backupCount, body, readJson<KeyCountPage>),
      );
      yield* page.counts;
      next = page.next;
    }
  }

  /** Releases the whole snapshot. */
  async close(): Promise<void> {
    await this.#send(nodeRequest(this.number, Opcode.backupClose, encodeSessionRequest(this.#session), readNothing));
  }
}

function readChunk(bytes: Uint8Array, _view: DataView, start: number, end: number): Uint8Array {
  return ownCopy(bytes, start, end);
}
