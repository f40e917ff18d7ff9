import type { OutgoingBuffer } from '@memdb/protocol';
import { writeLatin1 } from './page.js';
import type { Span } from './span.js';

/**
 * A frame is the body of a `query` or `execute` that carries many transactions for an atomic database
 * (docs/design/atomic-databases.md#frames; PROTOCOL.md, "Commands").
 */

/** Stands in the place of the RESP version. Each transaction follows as its u32 length, and commands. */
export const FRAME_MARK = 0xff;

/**
 * These stand in the place of the RESP version too, before the name of a baton (docs/design/atomic-databases.md#batons). They get no
 * reply. The transactions between `take` and the next `leave` run only if an earlier frame has left the baton that `take` names.
 */
export const BatonMark = { take: 0xfe, leave: 0xfd } as const;

/** Hot path. */
export function appendBaton(out: OutgoingBuffer, mark: number, name: string): void {
  const at = out.reserve(5 + name.length);
  out.view.setUint32(at, 1 + name.length, true);
  out.bytes[at + 4] = mark;
  writeLatin1(out.bytes, at + 5, name);
}

/** The first byte of the reply to a transaction. The reply to its commands follows the first two. */
export const TransactionStatus = {
  unchanged: 0,
  written: 1,
  'memory-full': 2,
  'too-many-keys': 3,
  /** It has not run, and must come as an operation of its own, with the sources of its scripts. */
  alone: 4,
  'database-full': 5,
  /** It has not run, and must come again in a frame that takes a round. So must the later ones of its connection. */
  'needs-round': 6,
} as const;

export function isFrame({ bytes, start, length }: Span): boolean {
  return length !== 0 && bytes[start] === FRAME_MARK;
}

/** Begins the reply to a transaction, and returns what `endTransactionReply` needs. Hot path. */
export function beginTransactionReply(out: OutgoingBuffer, status: number): number {
  const at = out.reserve(5);
  out.bytes[at + 4] = status;
  return at;
}

/** The buffer begins with the number of replies. Hot path. */
export function endTransactionReply({ view, end }: OutgoingBuffer, at: number): void {
  view.setUint32(at, end - at - 4, true);
  view.setUint32(0, view.getUint32(0, true) + 1, true);
}

/** How many commands the reply to a `query` or `execute` answers. A transaction that was refused counts as one. Hot path. */
export function countAnsweredCommands({ bytes, view, start, length }: Span, isOfFrame: boolean): number {
  if (length < 4) return 0;
  if (!isOfFrame) return view.getUint32(start, true);
  let count = 0;
  for (let at = start + 4, end = start + length; at < end; at += 4 + view.getUint32(at, true)) {
    const status = bytes[at + 4];
    if (status <= TransactionStatus.written) count += view.getUint32(at + 5, true);
    else if (status !== TransactionStatus.alone && status !== TransactionStatus['needs-round']) count++;
  }
  return count;
}
