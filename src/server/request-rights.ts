import { Namespace, Opcode } from '@memdb/protocol';
import { databaseAt, isAtomicDatabase } from '../model/database-prefix.js';
import type { KeyValue } from '../model/key-value.js';
import type { Access, Rights } from '../model/rights.js';
import type { Span } from '../model/span.js';
import { type ReplyError, refusal } from '../requests/replies.js';
import type { SerialOperation } from '../serial/operation.js';

/** Which right each request of a restricted key needs (docs/design/rights.md). Each function returns the refusal. */

/** Checks the Redis commands of a `query` or `execute`, which this layer cannot parse. */
export interface CommandsScreen {
  /**
   * Returns the message of a refusal. Otherwise it may point `commands` at a copy that carries the rights to the
   * proposer, and that is valid until the next call.
   */
  admit(rights: Rights, key: Span, commands: Span): string | undefined;
  /** The same for the commands in a space to whose key the sender has the right. */
  admitInSpace(rights: Rights, commands: Span): string | undefined;
}

/** All that a key of role `viewer` may ask a node. No reply has a stored key or value. */
export const VIEWER_OPCODES: ReadonlySet<number> = new Set([
  Opcode.ping,
  Opcode.topology,
  Opcode.status,
  Opcode.metrics,
]);

/** Hot path. */
export function notPermitted(message: string | undefined): ReplyError | undefined {
  return message === undefined ? undefined : refusal('not-permitted', message);
}

export function refusalOfViewer({ keyId }: Rights, operation: string): ReplyError {
  const message = `the viewer key "${keyId}" has no right to the operation ${operation}; it opens status and metrics`;
  return refusal('not-permitted', message);
}

/** For a get, set, delete, contains or quorumGet. Hot path. */
export function refusalOfKeyRequest(rights: Rights, opcode: number, key: KeyValue): ReplyError | undefined {
  const access = opcode === Opcode.set || opcode === Opcode.delete ? 'write' : 'read';
  return notPermitted(rights.missingKey(access, key.bytes, key.keyStart, key.keyLength));
}

/** For a key or a counter, as `namespace` says. Hot path. */
export function refusalOfName(
  rights: Rights,
  access: Access,
  namespace: number,
  bytes: Uint8Array,
  start = 0,
  length: number = bytes.length,
): ReplyError | undefined {
  return notPermitted(
    namespace === Namespace.key
      ? rights.missingKey(access, bytes, start, length)
      : rights.missingCounter(access, bytes, start, length),
  );
}

/** Hot path. */
export function refusalOfSerialOperation(
  rights: Rights,
  { task, namespace, key, change, isInSpace }: SerialOperation,
  screen: CommandsScreen,
): ReplyError | undefined {
  if (isInSpace) {
    const { bytes, start, length } = key;
    const missing = rights.missingKey(task === 'query' ? 'read' : 'write', bytes, start, length);
    return notPermitted(missing ?? screen.admitInSpace(rights, change.value));
  }
  if (task === 'query' || task === 'execute') return notPermitted(screen.admit(rights, key, change.value));
  if (task === 'resolve' && namespace === Namespace.key && rights.prefixes('write').length !== 0) {
    // Whoever writes some keys of an atomic database has operations on its root key to ask about.
    const database = databaseAt(key.view, key.start, key.length);
    if (isAtomicDatabase(database)) return notPermitted(rights.missingDatabase(database));
  }
  // A resolve may cancel a write.
  return refusalOfName(rights, task === 'read' ? 'read' : 'write', namespace, key.bytes, key.start, key.length);
}
