import { decodeLockLine, isLockTicket, LOCK_VERBS, type LockEdit, type LockTicket, textBytes } from '@memdb/protocol';
import { latin1Of } from './page.js';
import { Span } from './span.js';

// The edits of a lock's line, as the effect `line` of a `change` has them (PROTOCOL.md, "Locks").

const [LINE_FEED, COMMA, ZERO] = Buffer.from('\n,0');
/** A line begins with the field `at`, and then one of these. Lines that release 0.8.0 has stored have any of them. */
const FIRST_FIELD: number = wordOf('{"at');
const SECOND_FIELDS: readonly number[] = ['nonce', 'leaseMs', 'waiters'].map(wordOf);
/** No line is shorter, and its second field begins in the first half of that. */
const LINE_BYTES_MIN = 64;
const HOLDER_FIELD = textBytes('"holder":"');
const HOLDER_BYTES = 21;
const NEXT_LINE = new Span();

/** Whether a value begins as the line of a lock does. Hot path. */
export function beginsLikeLine(view: DataView, start: number, end: number): boolean {
  if (start + LINE_BYTES_MIN > end || view.getUint32(start) !== FIRST_FIELD) return false;
  let comma = start;
  while (comma < start + LINE_BYTES_MIN / 2 && view.getUint8(comma) !== COMMA) comma++;
  return SECOND_FIELDS.includes(view.getUint32(comma + 2));
}

function wordOf(text: string): number {
  return Buffer.from(text).readUInt32BE(0);
}

/**
 * The value after an edit that needs no parsing; otherwise undefined. The first ticket of a free lock is stored as it was sent, and so
 * leaves by a comparison of bytes. The result is valid until the next call. Hot path.
 */
export function editLoneTicket(value: Span | undefined, edits: Span): Span | undefined {
  const { bytes, view, start, length } = edits;
  const end = start + length;
  if (!beginsLikeLine(view, start + 1, end)) return undefined;
  const verb = LOCK_VERBS[bytes[start] - ZERO];
  const ticket = NEXT_LINE.point(bytes, view, start + 1, length - 1);
  if (value !== undefined)
    return verb === 'leave' && value.equals(ticket) ? ticket.point(bytes, view, end, 0) : undefined;
  return (verb === 'join' || verb === 'take') && endOfEdit(bytes, start, end) === end ? ticket : undefined;
}

/** The value after the edits, which is empty if no ticket is left. `unmet` if they change nothing. */
export function editLine(
  value: Span | undefined,
  edits: Span,
  wallMs: number,
): Span | 'unmet' | 'wrong-type' | 'bad-edit' {
  const decoded = decodeEdits(edits);
  if (decoded === undefined) return 'bad-edit';
  const line = value === undefined ? [] : decodeLockLine(value.subarray());
  if (line === undefined) return 'wrong-type';
  const tickets = new Map(line.map((ticket) => [ticket.holder, ticket]));
  let isChanged = false;
  for (const edit of decoded) isChanged = applyEdit(tickets, edit, wallMs) || isChanged;
  if (!isChanged) return 'unmet';
  return new Span().pointToWholeArray(Buffer.from(textOfLine([...tickets.values()])));
}

/** Returns whether it has changed the tickets, whose order is that of the line. */
function applyEdit(tickets: Map<string, LockTicket>, edit: LockEdit, wallMs: number): boolean {
  const { verb, ticket } = edit;
  const known = tickets.get(ticket.holder);
  if (verb === 'leave' || (verb === 'evict' && known?.nonce === ticket.nonce)) return tickets.delete(ticket.holder);
  if (verb === 'insert' && known === undefined) return insert(tickets, edit, wallMs);
  const isStored = known === undefined ? verb === 'join' || (verb === 'take' && tickets.size === 0) : verb === 'renew';
  if (isStored) tickets.set(ticket.holder, { ...ticket, since: known?.since ?? Math.floor(wallMs) });
  return isStored;
}

/** Puts a ticket behind all that arrived before it. It never passes the first, whose client may hold the lock. */
function insert(tickets: Map<string, LockTicket>, { ticket, waitedMs = 0, behind }: LockEdit, wallMs: number): true {
  const since = Math.floor(wallMs) - waitedMs;
  const line = [...tickets.values()];
  const last = line.findLastIndex((one, at) => at === 0 || one.holder === behind || (one.since ?? 0) <= since);
  tickets.clear();
  for (const one of line.toSpliced(last + 1, 0, { ...ticket, since })) tickets.set(one.holder, one);
  return true;
}

function textOfLine([first, ...waiters]: readonly LockTicket[]): string {
  if (first === undefined) return '';
  const { at, nonce, ...rest } = first;
  return JSON.stringify({ at, nonce, ...rest, since: undefined, waiters: waiters.length === 0 ? undefined : waiters });
}

/** Undefined if they are malformed. */
function decodeEdits({ bytes, start, length }: Span): LockEdit[] | undefined {
  const lines = Buffer.from(bytes.buffer, bytes.byteOffset + start, length)
    .toString()
    .split('\n');
  try {
    const edits = lines.map((line) => {
      const { waitedMs, behind, ...ticket } = JSON.parse(line.slice(1));
      return { verb: LOCK_VERBS[line.charCodeAt(0) - ZERO], ticket, waitedMs, behind };
    });
    return edits.every(isEdit) ? edits : undefined;
  } catch {
    return undefined;
  }
}

function isEdit({ verb, ticket, waitedMs = 0 }: LockEdit): boolean {
  if (verb === 'leave' || verb === 'evict') return typeof ticket.holder === 'string';
  return verb !== undefined && isLockTicket(ticket) && Number.isSafeInteger(waitedMs) && waitedMs >= 0;
}

/** Tells the listener the verb and the holder of each edit, without parsing its ticket. Hot path. */
export function listHolders<Context>(
  { bytes, start, length }: Span,
  listener: { onEdit(verb: LockEdit['verb'], holder: string, context: Context): void },
  context: Context,
): void {
  for (let at = start, end = start; at < start + length; at = end + 1) {
    end = endOfEdit(bytes, at, start + length);
    const verb = LOCK_VERBS[bytes[at] - ZERO];
    let matched = 0;
    while (at < end && matched < HOLDER_FIELD.length) {
      const byte = bytes[at++];
      matched = byte === HOLDER_FIELD[matched] ? matched + 1 : Number(byte === HOLDER_FIELD[0]);
    }
    if (verb !== undefined && at + HOLDER_BYTES < end)
      listener.onEdit(verb, latin1Of(bytes, at, at + HOLDER_BYTES), context);
  }
}

function endOfEdit(bytes: Uint8Array, from: number, end: number): number {
  let at = from;
  while (at < end && bytes[at] !== LINE_FEED) at++;
  return at;
}
