import { byteText, MemDbError } from '@memdb/protocol';
import { ownKey, ownValue } from '../calls/arguments.js';
import type { CallKind } from '../calls/call-options.js';
import { hasTakenEffect } from '../calls/resolve.js';
import { checkedReply, optional, readBytes, replyReader } from '../collections/replies.js';
import type { Reservation } from '../dispatch/reservation.js';
import type { Key, ReadOptions, Value } from '../options.js';
import type { CallContext } from '../request/call-context.js';
import type { ReadBody } from '../request/request.js';
import { CONDITIONAL, expiryWords, NO_KEYS, type RootKey, type Words } from './root-key.js';
import type { ValueStore } from './value-store.js';

export const BYTES: ReadBody<Uint8Array | undefined> = replyReader(optional(readBytes));
export const NOTHING: ReadBody<void> = replyReader((): void => {});

/** The values of a space or an atomic database, as typed values and updates need them. */
export class AtomicValues implements ValueStore {
  protected readonly root: RootKey;

  constructor(root: RootKey) {
    this.root = root;
  }

  context(kind: CallKind, options: object | undefined): CallContext {
    return kind === 'a set' ? atomicContextOf(this.root, kind, options) : this.root.calls.context(kind, options);
  }

  reserve<Result>(
    context: CallContext,
    key: Key | undefined,
    work: (reservation: Reservation, store: string) => Promise<Result>,
  ): Promise<Result> {
    const keys = key === undefined ? NO_KEYS : [key];
    return this.root.reserve(context, keys, (call, stored) => work(call, this.nameOf(stored)));
  }

  read(key: Key, context: CallContext): Promise<Uint8Array | undefined> {
    return this.root.run(['get', key], false, BYTES, context);
  }

  set(key: Key, text: string, context: CallContext): Promise<void> {
    return this.root.run(setCommand(key, text, context), true, NOTHING, context);
  }

  async replace(...words: Parameters<ValueStore['replace']>): Promise<boolean> {
    const [key, , , , context] = words;
    const { replies } = await this.root.execute([replaceCommand(...words)], context, [key], CONDITIONAL);
    return hasTakenEffect(checkedReply(replies[0]));
  }

  /** The name of the store with this stored key; see `ValueStore.reserve`. */
  protected nameOf(stored: Uint8Array): string {
    return `root ${byteText(stored)}`;
  }
}

export function setCommand(key: Key, value: Value, context: CallContext): Words {
  return ['set', ownKey(key), ownValue(value), ...expiryWords(context)];
}

/** The command for `ValueStore.replace`. */
export function replaceCommand(
  ...[key, expected, text, keepsExpiry, context]: Parameters<ValueStore['replace']>
): Words {
  const condition = expected === undefined ? ['nx'] : ['ifeq', expected, ...(keepsExpiry ? ['keepttl'] : [])];
  return [...setCommand(key, text, context), ...condition];
}

/** Parses the options of a call that has a choice of consistency in the main store. Throws MemDbError. */
export function atomicContextOf(
  root: RootKey,
  kind: CallKind,
  options: ReadOptions | undefined,
  call?: string,
  key?: Key,
): CallContext {
  if (options?.consistency === 'all')
    throw refusalOf(root, "decides each call at a majority, and cannot wait for 'all'. Leave consistency out.");
  return root.calls.context(kind, options, call, key);
}

export function refusalOf({ isSpace, store }: RootKey, reason: string): MemDbError {
  return new MemDbError('not-supported', `${isSpace ? 'A space' : `The atomic database ${store}`} ${reason}`);
}
