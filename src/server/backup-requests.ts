import {
  decodeChunkRequest,
  decodeScanRequest,
  decodeSessionRequest,
  encodeSnapshot,
  FRAME_HEADER_BYTES,
  frameCorrelation,
  frameOpcode,
  type KeyCountPage,
  Opcode,
  ProtocolError,
  type ScanPlace,
  type WireSnapshot,
} from '@memdb/protocol';
import { type Replies, type ReplyError, type ReplyTarget, refusal } from '../requests/replies.js';
import type { OnceSteps } from '../serial/collections/once-steps.js';
import { segmentCapacity } from '../storage/log/segment-header.js';
import type { SnapshotSession, SnapshotSessions } from '../storage/snapshot-sessions.js';

/** Answers the requests of a backup: open a snapshot of this node's log, read its chunks, close it, count the keys, note its success. */
export class BackupRequests {
  readonly #sessions: SnapshotSessions;
  readonly #replies: Replies;
  readonly #node: string;
  readonly #noteBackup: (isEncrypted: boolean) => boolean;
  readonly #countKeys: (place: ScanPlace, prefix: Uint8Array) => KeyCountPage;
  readonly #onceSteps: () => OnceSteps | undefined;
  /** The snapshot that was opened last. Its first read shows that the backup has all its snapshots. */
  #holdingSession: number | undefined;

  /** `node` is the UUID of this node. `noteBackup` logs that a backup is complete now, and returns whether it could. */
  constructor(
    sessions: SnapshotSessions,
    replies: Replies,
    node: string,
    noteBackup: (isEncrypted: boolean) => boolean,
    countKeys: (place: ScanPlace, prefix: Uint8Array) => KeyCountPage,
    onceSteps: () => OnceSteps | undefined,
  ) {
    this.#onceSteps = onceSteps;
    this.#countKeys = countKeys;
    this.#noteBackup = noteBackup;
    this.#sessions = sessions;
    this.#replies = replies;
    this.#node = node;
  }

  /** Returns the function that serves a request, and may change the log. Throws `ProtocolError` when the request is malformed. */
  decode(target: ReplyTarget, bytes: Uint8Array, view: DataView, start: number, end: number): () => void {
    const opcode = frameOpcode(view, start);
    const correlation = frameCorrelation(view, start);
    const body = start + FRAME_HEADER_BYTES;
    switch (opcode) {
      case Opcode.backupOpen:
        if (body !== end) throw new ProtocolError('bad-request', body, 'backupOpen has no body');
        return () => this.#openSnapshot(target, correlation);
      case Opcode.backupRead: {
        const request = decodeChunkRequest(bytes, view, body, end);
        return () => this.#sendChunk(target, correlation, request);
      }
      case Opcode.backupDone: {
        const isEncrypted = end === body + 1 && bytes[body] === 1;
        if (body !== end && !isEncrypted)
          throw new ProtocolError('bad-request', body, 'backupDone has no body, or the byte 1');
        return () => {
          if (this.#noteBackup(isEncrypted)) this.#replies.body(target, opcode, 0, correlation, NO_BYTES);
          else this.#replies.error(target, opcode, correlation, LOG_FULL_ERROR);
        };
      }
      case Opcode.backupCount: {
        const { place, prefix } = decodeScanRequest(bytes, view, body, end);
        return () => {
          const page = Buffer.from(JSON.stringify(this.#countKeys(place, prefix)));
          this.#replies.sendUnlessOutputFull(target, opcode, correlation, page);
        };
      }
      default: {
        const session = decodeSessionRequest(bytes, view, body, end);
        return () => {
          this.#sessions.close(session);
          this.#replies.body(target, opcode, 0, correlation, NO_BYTES);
        };
      }
    }
  }

  /** A request for no bytes releases the segment. */
  #sendChunk(target: ReplyTarget, correlation: number, request: ReturnType<typeof decodeChunkRequest>): void {
    const { session, id, generation, offset, length } = request;
    this.#sessions.noteReader(session, target);
    if (session === this.#holdingSession) this.#onceSteps()?.release();
    let chunk: Uint8Array | undefined;
    if (length !== 0) chunk = this.#sessions.read(session, id, generation, offset, length);
    else if (this.#sessions.unpin(session, id, generation)) chunk = NO_BYTES;
    if (chunk === undefined) this.#replies.error(target, Opcode.backupRead, correlation, UNKNOWN_SNAPSHOT_ERROR);
    else this.#replies.sendUnlessOutputFull(target, Opcode.backupRead, correlation, chunk);
  }

  #openSnapshot(target: ReplyTarget, correlation: number): void {
    this.#sessions.makeRoom();
    if (this.#sessions.full) {
      this.#replies.error(target, Opcode.backupOpen, correlation, TOO_MANY_BACKUPS);
      return;
    }
    this.#holdingSession = undefined;
    this.#onceSteps()?.hold();
    this.#sessions.open((session) => {
      this.#holdingSession = session?.id;
      if (session === undefined) this.#replies.error(target, Opcode.backupOpen, correlation, LOG_BUSY_ERROR);
      else {
        this.#sessions.noteReader(session.id, target);
        this.#replies.body(target, Opcode.backupOpen, 0, correlation, encodeSnapshot(this.#toWireSnapshot(session)));
      }
    });
  }

  #toWireSnapshot({ id, lastLsn, segments }: SnapshotSession): WireSnapshot {
    return {
      session: id,
      node: this.#node,
      lastLsn,
      segments: segments.map(({ segment, bytes }) => ({
        id: segment.id,
        generation: segment.generation,
        firstLsn: segment.firstLsn,
        bytes,
        // The header says how long the file was when the segment was begun; a large record made it longer.
        capacity: Math.max(segmentCapacity(segment.view), bytes),
      })),
    };
  }
}

const NO_BYTES = new Uint8Array(0);
const TOO_MANY_BACKUPS: ReplyError = refusal(
  'overloaded',
  'this node serves as many backups as it can already; wait until one of them has ended',
);
const LOG_BUSY_ERROR: ReplyError = refusal(
  'overloaded',
  'the log of this node did not quiesce within two seconds; try again in a moment',
);
const LOG_FULL_ERROR: ReplyError = refusal(
  'storage-full',
  'the log of this node has no room for the time of the backup',
);
const UNKNOWN_SNAPSHOT_ERROR: ReplyError = refusal(
  'bad-request',
  'this node does not hold that snapshot any more (it restarted, the connection was lost, or nothing was asked for 30 s); open another',
);
