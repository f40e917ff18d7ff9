import { CHANGE_COMMAND, encodeChangeReply, ProtocolError, SerialContent, textBytes, viewOf } from '@memdb/protocol';
import { SerialHead } from '@memdb/protocol/internal';
import { STRING_TYPE } from '../../../collections/entry.js';
import { applyChangeInPlace } from '../../../model/apply-change.js';
import { Change, Effect, Expiry, Returns } from '../../../model/change.js';
import { latin1Of } from '../../../model/page.js';
import { isValidExpiry } from '../../../model/record.js';
import { Span } from '../../../model/span.js';
import { type Arguments, NOT_AN_INTEGER, syntaxError } from '../core/arguments.js';
import { type Command, commandsOf } from '../core/command.js';
import type { KeySpace } from '../core/key-space.js';
import { RedisError, type Reply, WRONG_TYPE_ERROR } from '../core/reply.js';
import { atomicOf } from './all-keys.js';
import { MILLISECONDS, parsePositiveExpiryMs } from './expiry.js';

/** The keyspace event of each `Effect`. */
const EVENTS = ['expire', 'del', 'set', 'append', 'incrby'];

function changeOf(word: string, ttl: string | undefined, nowMs: number): Change {
  const [change, bytes] = [new Change(), textBytes(word)];
  try {
    change.read(bytes, viewOf(bytes), 0, bytes.length);
  } catch (error) {
    throw error instanceof ProtocolError ? new RedisError(`ERR ${error.message}`) : error;
  }
  if (change.expiry !== Expiry.at) return change;
  if (ttl !== undefined && ttl !== '0')
    change.expiresAtMs = parsePositiveExpiryMs(ttl, MILLISECONDS, nowMs, CHANGE_COMMAND);
  if (change.expiresAtMs !== 0 && !isValidExpiry(change.expiresAtMs))
    throw new RedisError(`ERR invalid expire time in '${CHANGE_COMMAND}' command`);
  return change;
}

/** `memdb.change key change [ttl]`: the operation `change` on a key of a space or an atomic database, whose stamp is its version. */
function run(keys: KeySpace, [name, word, ttl, ...rest]: Arguments): Reply {
  if (rest.length !== 0) syntaxError();
  const database = atomicOf(keys);
  const change = changeOf(word, ttl, keys.nowMs);
  const entry = database.get(name);
  const before = entry?.type === STRING_TYPE ? textBytes(keys.string(name) as string) : undefined;
  const value = before === undefined ? new Span() : new Span().pointToWholeArray(before);
  const head = new SerialHead();
  head.content = entry === undefined ? SerialContent.tombstone : SerialContent.value;
  head.hasRoot = entry !== undefined && before === undefined;
  head.expiresAtMs = entry?.expiresAtMs ?? 0;
  head.stampCounter = entry?.version ?? 0;
  // `setString` checks the length.
  const outcome = applyChangeInPlace(head, value, change, Number.POSITIVE_INFINITY);
  if (outcome === 'wrong-type') throw new RedisError(WRONG_TYPE_ERROR);
  if (outcome === 'no-number') throw new RedisError(NOT_AN_INTEGER);
  const applied = outcome === 'applied';
  if (applied) keys.notifyIfChanged(EVENTS[change.effect], name, () => store(keys, name, change, head, value));
  const isAfter = change.returns === Returns.after && head.content === SerialContent.value;
  return encodeChangeReply({
    applied,
    stamp: { counter: database.get(name)?.version ?? 0, node: 0 },
    expiresAtMs: change.returns === Returns.before ? (entry?.expiresAtMs ?? 0) : head.expiresAtMs,
    value: change.returns === Returns.before ? before : isAfter ? value.subarray() : undefined,
  });
}

function store(keys: KeySpace, name: string, { effect }: Change, head: SerialHead, value: Span): void {
  const { content, expiresAtMs } = head;
  if (content !== SerialContent.value || (expiresAtMs !== 0 && expiresAtMs <= keys.expiryMs)) keys.delete(name);
  else if (effect !== Effect.keep)
    keys.setString(name, latin1Of(value.bytes, value.start, value.start + value.length), expiresAtMs);
  else if (expiresAtMs !== keys.get(name)?.expiresAtMs) keys.setExpiry(name, expiresAtMs);
}

export const CHANGE: Command = commandsOf('internal').write(CHANGE_COMMAND, -3, run);
