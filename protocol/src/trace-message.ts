import { BodyReader } from './body-reader.js';
import { writeCounter } from './frame.js';

/** Which kind of message a trace annotates: a forwarded request, a replica read, a log record or a Paxos round. */
export const TraceAbout = { forwarded: 1, readVersion: 2, record: 3, round: 4 } as const;

/**
 * Tracing context, which marks another message on the same connection as part of a sampled request
 * (PROTOCOL.md, "Traces").
 */
export interface WireTrace {
  /** Number of the node that sampled the request. With `start` and `sequence` it forms the request's id. */
  readonly node: number;
  /** The low 16 bits of the restart count of the node that sampled the request. */
  readonly start: number;
  readonly sequence: number;
  readonly about: number;
  readonly opcode: number;
  /** The traced request's consistency level or, for a quorumGet, the number of replies that it waits for. */
  readonly selector: number;
  readonly keyHash: number;
  /** Identifies the traced message: a forwarded request's correlation id, or a log record's LSN; otherwise 0. */
  readonly place: number;
}

export const TRACE_BYTES = 24;

export function writeTrace(view: DataView, offset: number, trace: WireTrace): void {
  view.setUint16(offset, trace.node, true);
  view.setUint16(offset + 2, trace.start, true);
  view.setUint32(offset + 4, trace.sequence, true);
  view.setUint32(offset + 8, trace.about | (trace.opcode << 8) | (trace.selector << 16), true);
  view.setUint32(offset + 12, trace.keyHash, true);
  writeCounter(view, offset + 16, trace.place);
}

/** Reads what `writeTrace` wrote. Throws `ProtocolError` when it is malformed. */
export function decodeTrace(bytes: Uint8Array, view: DataView, start: number, end: number): WireTrace {
  const reader = new BodyReader('trace', bytes, view, start, end);
  const node = reader.u16('node');
  const restart = reader.u16('start');
  const sequence = reader.u32('sequence');
  const about = reader.u8('about');
  if (about < TraceAbout.forwarded || about > TraceAbout.round) reader.fail(`trace about ${about}`);
  const opcode = reader.u8('opcode');
  const selector = reader.u8('selector');
  reader.zeros(1);
  const keyHash = reader.u32('key hash');
  const place = reader.u64('place');
  reader.finish();
  return { node, start: restart, sequence, about, opcode, selector, keyHash, place };
}

/** Formats the id of a traced request as it appears in logs: 16 hexadecimal digits. */
export function requestIdOf({ node, start, sequence }: Pick<WireTrace, 'node' | 'start' | 'sequence'>): string {
  const digits = (value: number, count: number): string => value.toString(16).padStart(count, '0');
  return digits(node, 4) + digits(start, 4) + digits(sequence, 8);
}
