import type { WireTopology } from '@memdb/protocol';
import { Flag, frameCorrelation, frameEpoch, frameFlags, frameOpcode, Opcode, partitionOfHash } from '@memdb/protocol';
import type { ReplicaSets } from '../cluster/epochs/replica-sets.js';
import type { PeerLink } from '../cluster/links/peer-link.js';
import { recordHash } from '../model/counter-entry.js';
import { PAGE_NAME_BYTES } from '../model/page.js';
import { isEntryKind, isPaxosRecordKind, RecordKind } from '../model/record.js';
import { readPaxosHeaderIntoScratch } from '../model/serial-record.js';
import type { Counter, Telemetry } from '../ports/telemetry.js';
import type { Timers } from '../ports/timers.js';
import type { LogCursor } from '../storage/log/log-cursor.js';
import type { Store } from '../storage/store.js';
import { OutgoingStream, type OutgoingStreamOptions } from './outgoing-stream.js';
import type { StreamPositions } from './stream-positions.js';

export interface OutgoingStreamsOptions extends Pick<OutgoingStreamOptions, 'onRefused'> {
  readonly self: number;
  readonly hashSeed: number;
  readonly sets: ReplicaSets;
  readonly positions: StreamPositions;
  readonly store: Store;
  readonly timers: Timers;
  readonly telemetry: Telemetry;
  readonly links: readonly (PeerLink | undefined)[];
  readonly onProgress: (peer: number, acknowledgedLsn: number) => void;
}

/** Keeps a replication stream to every other member, and decides which records each carries. */
export class OutgoingStreams {
  /** Indexed by member number. */
  readonly streams: (OutgoingStream | undefined)[] = [];
  readonly #options: OutgoingStreamsOptions;
  readonly #refusedStreamsMetric: Counter;

  constructor(options: OutgoingStreamsOptions) {
    this.#options = options;
    this.#refusedStreamsMetric = options.telemetry.counter(
      'streams_refused_total',
      'Streams that a peer refused because it was full; each restarts.',
    );
  }

  onReply(link: PeerLink, view: DataView, start: number, end: number): void {
    const stream = this.streams[link.number];
    if (frameOpcode(view, start) === Opcode.streamAck) {
      // An acknowledgement from another epoch does not count: those records are sent again.
      if (frameEpoch(view, start) === this.#options.sets.epoch) stream?.onAcknowledged(view, start, end);
    } else if ((frameFlags(view, start) & Flag.error) !== 0) {
      this.#refusedStreamsMetric.value++;
      stream?.onStreamRefused(frameCorrelation(view, start));
    }
  }

  /** Closes the streams to former members, and creates those to new ones. */
  setMembers(nodes: WireTopology['nodes']): void {
    const members = new Set(nodes.map(({ number }) => number));
    for (const [number, stream] of this.streams.entries()) {
      if (stream === undefined || members.has(number)) continue;
      stream.close();
      this.streams[number] = undefined;
    }
    const { self, store, timers, links, positions, onRefused, onProgress } = this.#options;
    for (const number of members) {
      if (number === self || this.streams[number] !== undefined) continue;
      const stream: OutgoingStream = new OutgoingStream(number, {
        store,
        timers,
        cursor: positions.cursorOf(number),
        isForPeer: (bytes, view, cursor) => this.#shouldStreamRecordToPeer(number, bytes, view, cursor),
        onRefused,
        onProgress: () => onProgress(number, stream.acknowledgedLsn),
      });
      this.streams[number] = stream;
      this.#registerPeerGauges(number);
      const link = links[number];
      if (link?.isUp === true) stream.open(link);
    }
  }

  /**
   * Registers a peer's replication gauges. They vanish once the peer leaves the cluster, so that alerts about it end.
   */
  #registerPeerGauges(peer: number): void {
    const { telemetry } = this.#options;
    const labels = { peer };
    const stream = (): OutgoingStream | undefined => this.streams[peer];
    telemetry.gauge(
      'peer_lag_records',
      'Records that this peer has not acknowledged.',
      () => stream()?.lagRecords,
      labels,
    );
    telemetry.gauge(
      'peer_stream_live',
      '1 while this peer receives writes live; 0 while it is away or catching up.',
      () => {
        const state = stream()?.state;
        return state === undefined ? undefined : Number(state === 'live');
      },
      labels,
    );
  }

  /** Whether a record in the log is one that this node coordinated for a peer. */
  #shouldStreamRecordToPeer(peer: number, bytes: Uint8Array, view: DataView, cursor: LogCursor): boolean {
    const isPlain = cursor.kind === RecordKind.value || cursor.kind === RecordKind.tombstone;
    if (cursor.node !== this.#options.self) return false;
    // A freed page is left out. The peer refuses the old roots that need it, and takes the newest.
    const isPage = cursor.kind === RecordKind.page && this.#options.store.pages.isLive(cursor.segment, cursor.offset);
    if (!isPlain && !isPage && !isEntryKind(cursor.kind) && !isPaxosProposalRecord(view, cursor)) return false;
    const { sets, hashSeed, positions } = this.#options;
    const hash = isPage
      ? view.getUint32(cursor.keyStart + PAGE_NAME_BYTES, true)
      : recordHash(cursor.kind, bytes, view, cursor.keyStart, cursor.keyLength, hashSeed);
    if (!sets.ofHash(hash).members.includes(peer)) return false;
    return cursor.lsn > positions.streamStartLsn(peer, partitionOfHash(hash, sets.partitions));
  }
}

/**
 * Whether a log record is a Paxos proposal, which must be streamed to the replicas. Records that only hold a promise,
 * or a state copied from another node, are not.
 */
function isPaxosProposalRecord(view: DataView, { kind, offset }: LogCursor): boolean {
  const head = isPaxosRecordKind(kind) ? readPaxosHeaderIntoScratch(view, offset) : undefined;
  return head?.isVote === true && head.promisesNext;
}
