import { BodyReader } from './body-reader.js';
import { writeCounter } from './frame.js';

/** The kind of message that a trace refers to. */
export const TraceAbout = { forwarded: 1, readVersion: 2, record: 3, round: 4 } as const;

/** Links another message on the same connection to a sampled operation (PROTOCOL.md, "Traces"). */
export interface WireTrace {
  /** The operation's id: the node that sampled it, the low 16 bits of its restart count, and a u32 sequence. */
  readonly node: number;
  readonly start: number;
  readonly sequence: number;
  readonly about: number;
  readonly opcode: number;
  /** First byte of the request: its consistency, or the replies of a quorumGet. */
  readonly selector: number;
  readonly keyHash: number;
  /** The correlation id of a forwarded request, or the LSN of a record in the sender's log; otherwise 0. */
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

/** The id of the operation as logs write it: 16 hexadecimal digits. */
export function requestIdOf({ node, start, sequence }: Pick<WireTrace, 'node' | 'start' | 'sequence'>): string {
  const digits = (value: number, count: number): string => value.toString(16).padStart(count, '0');
  return digits(node, 4) + digits(start, 4) + digits(sequence, 8);
}
