import { type CommandWords, MemDbError } from '@memdb/protocol';
import type { Random } from '../ports.js';
import { bytesOf, textOf } from '../request/text.js';

// The value of a lock's key, and the script that edits it (docs/design/transactions-and-locks.md#locks).

/** A place in the line of a lock. The first ticket is the holder's. */
export interface Ticket {
  /** Names the call that waits, or holds the lock. */
  readonly holder: string;
  /** Each renewal changes it. */
  readonly nonce: string;
  readonly leaseMs: number;
  /** When it was written, by its holder's wall clock. Only a hint whether it is worth outwaiting; it ends no lease. */
  readonly at?: number | undefined;
  /** What a candidate of an election publishes. */
  readonly value?: string | undefined;
}

/**
 * `join` adds a ticket at the end, and `take` adds it only to an empty line; both leave it alone if it is there. `renew`
 * replaces the ticket of its holder. `leave` removes that, and `evict` removes it unless it has another nonce by now.
 */
export interface Edit {
  readonly verb: 'join' | 'take' | 'renew' | 'leave' | 'evict';
  readonly ticket: Ticket;
}

/** Returns the key's value after the edits. It leaves a value alone that is no lock. */
const EDIT_SCRIPT = `local text, line = redis.call('get', KEYS[1]), {}
if text then
  local isJson, first = pcall(cjson.decode, text)
  if not (isJson and type(first) == 'table' and first.holder and first.nonce and first.leaseMs) then return text end
  line, first.waiters = first.waiters or {}, nil
  table.insert(line, 1, first)
end
local places, count, isChanged = {}, #line, false
for at, ticket in ipairs(line) do places[ticket.holder] = at end
for _, edit in ipairs(cjson.decode(ARGV[1])) do
  local verb, ticket = edit.verb, edit.ticket
  local at = places[ticket.holder]
  if not at then
    if verb == 'join' or (verb == 'take' and count == 0) then
      line[#line + 1], places[ticket.holder], count, isChanged = ticket, #line + 1, count + 1, true
    end
  elseif verb == 'renew' then line[at], isChanged = ticket, true
  elseif verb == 'leave' or (verb == 'evict' and line[at].nonce == ticket.nonce) then
    line[at], places[ticket.holder], count, isChanged = false, nil, count - 1, true
  end
end
if not isChanged then return text end
local first, waiters = nil, {}
for _, ticket in ipairs(line) do
  if ticket and first then waiters[#waiters + 1] = ticket elseif ticket then first = ticket end
end
if not first then redis.call('del', KEYS[1]) return false end
if #waiters > 0 then first.waiters = waiters end
text = cjson.encode(first)
redis.call('set', KEYS[1], text)
return text`;
const [EVAL, SCRIPT, ONE] = [bytesOf('eval'), bytesOf(EDIT_SCRIPT), bytesOf('1')];

export function editCommand(key: Uint8Array, edits: readonly Edit[]): CommandWords {
  // A ticket that was refused for its value must still be able to leave.
  const sent = edits.map((edit) =>
    edit.verb === 'leave' || edit.verb === 'evict' ? { ...edit, ticket: { ...edit.ticket, value: undefined } } : edit,
  );
  return [EVAL, SCRIPT, ONE, key, bytesOf(JSON.stringify(sent))];
}

/** The line that a key's value holds; undefined if the value is no lock. */
export function ticketsOf(value: Uint8Array): Ticket[] | undefined {
  try {
    const { waiters = [], ...first } = JSON.parse(textOf(value));
    const tickets = [first, ...waiters];
    return tickets.every(isTicket) ? tickets : undefined;
  } catch {
    return undefined;
  }
}

function isTicket({ holder, nonce, leaseMs }: Partial<Ticket>): boolean {
  return typeof holder === 'string' && typeof nonce === 'string' && typeof leaseMs === 'number';
}

export function noLockError(key: Uint8Array): MemDbError {
  const name = JSON.stringify(textOf(key));
  return new MemDbError('wrong-type', `The key ${name} holds something else than a lock; choose another name.`);
}

/** Its length is fixed, since a node whose memory is full takes only writes that grow no value. */
export function randomId(random: Random, words: number): string {
  return Array.from({ length: words }, () => random.uint32().toString(36).padStart(7, '0')).join('');
}
