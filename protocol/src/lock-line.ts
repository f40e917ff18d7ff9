import { TextDecoder } from 'node:util';
import { byteText, textBytes, viewOf } from './bytes.js';
import { MemDbError, ProtocolError } from './errors.js';
import { keyHash } from './key-hash.js';
import { Flag, Opcode } from './opcodes.js';

// The value of a lock's key, and the requests that edit it (docs/design/transactions-and-locks.md#locks).

/** Whoever outwaits a lease adds a fifth, so its clock may run that much faster than the holder's. */
export const LOCK_MARGIN = 1.2;
export const LOCK_LEASE_MS_MIN = 100;
/** The message of the error `wrong-type` for a write to a key that holds a lock. */
export const KEY_HOLDS_LOCK =
  'the key holds a lock, which only its holder, its lease or memdb lock --break ends; give locks and data different names';
/** The key of a job's last claim is its name and this. */
export const CLAIM_SUFFIX = ':period';
const HOLDER_BYTES = 21;
/** So many fit into a frame at the smallest limits of a node. */
const WAITERS_MAX = 1024;
const DECODER = new TextDecoder();

/** A place in the line of a lock. The first ticket is the holder's. */
export interface LockTicket {
  /** Names the call that waits, or holds the lock. */
  readonly holder: string;
  /** Each renewal changes it. */
  readonly nonce: string;
  readonly leaseMs: number;
  /** When it was written, by its holder's wall clock. Only a hint whether it is worth outwaiting; it ends no lease. */
  readonly at?: number | undefined;
  /** What a candidate of an election publishes. */
  readonly value?: string | undefined;
  /** The `lockTag` of its key, if its client reports it while it waits. Clients of release 0.5.0 do not. */
  readonly tag?: number | undefined;
  /** When a waiter arrived, by the proposer's wall clock. It only tells `insert` where a ticket belongs. */
  readonly since?: number | undefined;
}

/**
 * `join` adds a ticket at the end, and `take` adds it only to an empty line; both leave it alone if it is there. `renew`
 * replaces the ticket of its holder. `leave` removes that, and `evict` removes it unless it has another nonce by now.
 * `insert` is a `join` of a waiter that its client has held back, and puts the ticket at the place of its arrival.
 */
export interface LockEdit {
  readonly verb: 'join' | 'take' | 'renew' | 'leave' | 'evict' | 'insert';
  readonly ticket: LockTicket;
  /** Of an `insert`: how long the waiter was held back, and the holder of its client's previous ticket, which it must not pass. */
  readonly waitedMs?: number | undefined;
  readonly behind?: string | undefined;
}

/** In a `change`, each edit begins with the index of its verb as a digit. */
export const LOCK_VERBS: readonly LockEdit['verb'][] = ['join', 'take', 'renew', 'leave', 'evict', 'insert'];
/** The fixed fields of that `change`: no condition, the effect `line`, no expiry, and the value after it. */
export const LINE_CHANGE_HEAD = '\x00\x05\x01\x02';
/** A ticket with a longer value leaves by its id, since it may have been refused for that value. */
const LEAVING_VALUE_LENGTH_MAX = 256;

/**
 * The operand of a `change` that makes these edits (PROTOCOL.md, "Locks"). A ticket that leaves alone is sent whole, so that a node
 * need only compare it with the key's value. Hot path.
 */
export function encodeLineEdits(edits: readonly LockEdit[]): string {
  let text = '';
  for (const { verb, ticket, waitedMs, behind } of edits) {
    const { at, nonce, leaseMs, holder, tag, value } = ticket;
    const leavesWhole = edits.length === 1 && (value?.length ?? 0) <= LEAVING_VALUE_LENGTH_MAX;
    const isBare = verb === 'evict' || (verb === 'leave' && !leavesWhole);
    // Nodes know a line by the order of the first two fields.
    const sent = JSON.stringify(
      isBare ? { holder, nonce } : { at, nonce, leaseMs, holder, tag, value, waitedMs, behind },
    );
    text += `${text === '' ? '' : '\n'}${LOCK_VERBS.indexOf(verb)}${sent}`;
  }
  return text;
}

/** Whether a holder has the form that clients give it. */
export function isTicketId(holder: unknown): boolean {
  return typeof holder === 'string' && /^[0-9a-z]{21}$/.test(holder);
}

/** The line that a key's value holds; undefined if the value is no lock. */
export function decodeLockLine(value: Uint8Array): LockTicket[] | undefined {
  try {
    const { waiters = [], ...first } = JSON.parse(DECODER.decode(value));
    const tickets = [first, ...waiters];
    return tickets.every(isLockTicket) ? tickets : undefined;
  } catch {
    return undefined;
  }
}

export function isLockTicket({ holder, nonce, leaseMs }: Partial<LockTicket>): boolean {
  return typeof holder === 'string' && typeof nonce === 'string' && typeof leaseMs === 'number';
}

/** Whether these tickets are the lock of this key, and not a program's copy of another lock. */
export function isLineOfKey(tickets: readonly LockTicket[], key: Uint8Array): boolean {
  const own = lockTag(key);
  return tickets.some(({ holder, tag = own }) => tag === own && isTicketId(holder));
}

/** Whether the key `bytes[start, end)` ends as that of a claim does. Hot path. */
export function endsLikeClaim(bytes: Uint8Array, start: number, end: number): boolean {
  let at = CLAIM_SUFFIX.length;
  if (end - start < at) return false;
  while (at > 0 && bytes[end - at] === CLAIM_SUFFIX.charCodeAt(CLAIM_SUFFIX.length - at)) at--;
  return at === 0;
}

/** The ticket of the claim of a period, if this key holds one. A claim has the form of a lock, but is data. */
export function claimIn(key: Uint8Array, value: Uint8Array): LockTicket | undefined {
  const [ticket, waiter] = (endsLikeClaim(key, 0, key.length) && decodeLockLine(value)) || [];
  const beginsNow =
    /^\d+$/.test(`${ticket?.value}`) && Math.abs(Number(ticket.value) - Number(ticket.at)) <= ticket.leaseMs;
  return beginsNow && waiter === undefined ? ticket : undefined;
}

/** Whether a reply that is no error says that a `delete` has left a lock alone. Hot path. */
export function isRefusedDeletion(opcode: number, flags: number): boolean {
  return opcode === Opcode.delete && (flags & Flag.absent) !== 0;
}

export function keyHoldsLockError(): MemDbError {
  return new MemDbError('wrong-type', KEY_HOLDS_LOCK, { outcome: 'not-applied' });
}

export function lockTag(key: Uint8Array): number {
  return keyHash(key, viewOf(key), 0, key.length, 0) >>> 0;
}

/** The bodies of the `lockWaiters` requests that name these holders. */
export function encodeLockWaiters(holders: readonly string[]): Uint8Array[] {
  const bodies: Uint8Array[] = [];
  for (let at = 0; at < holders.length; at += WAITERS_MAX)
    bodies.push(textBytes(holders.slice(at, at + WAITERS_MAX).join('')));
  return bodies;
}

/** Throws `ProtocolError`. */
export function decodeLockWaiters(body: Uint8Array): string[] {
  const count = body.length / HOLDER_BYTES;
  if (!Number.isInteger(count) || count > WAITERS_MAX)
    throw new ProtocolError(
      'bad-request',
      0,
      `lockWaiters names up to ${WAITERS_MAX} holders of ${HOLDER_BYTES} bytes`,
    );
  const text = byteText(body);
  return Array.from({ length: count }, (_, at) => text.slice(at * HOLDER_BYTES, (at + 1) * HOLDER_BYTES));
}
