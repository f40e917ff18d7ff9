import { collectionTypeName, RANGE_ROWS_MAX, SpaceCommand, type WatchedVersion } from '@memdb/protocol';
import {
  checkedReply,
  fieldsOf,
  groupsOf,
  optional,
  pairsOf,
  readBoolean,
  readBytes,
  readNumber,
  readText,
} from '../../collections/replies.js';
import type { CallContext } from '../../request/call-context.js';
import { keepRest, Moment } from '../moments/moment.js';
import type { RootKey } from '../root-key.js';

/** The names on both sides of a cleared range. Undefined is an edge of the prefix. */
export type Bounds = readonly [after: Uint8Array | undefined, before: Uint8Array | undefined];

/** One reply to `memdb.changes` (PROTOCOL.md, "Changes, guards and pins"). */
export interface ChangesPage {
  readonly token: string;
  readonly isWhole: boolean;
  /** Whether no key has the prefix. */
  readonly isEmpty: boolean;
  /** Whether the token of the request was empty, or did not fit the space's history. */
  readonly isAnew: boolean;
  /** Of the space; 0 for none. */
  readonly expiresAtMs: number;
  readonly cleared: readonly Bounds[];
  /** Each has its own expiry. */
  readonly puts: readonly WatchedVersion[];
  readonly stampCounter: number;
}

const KEEP_ALL = keepRest(Number.POSITIVE_INFINITY);
const readOptionalBytes = optional(readBytes);
const readPuts = groupsOf(
  5,
  ([key, type, value, version, expiry]): WatchedVersion => ({
    key: readBytes(key),
    value: readOptionalBytes(value),
    collection: collectionTypeName(readNumber(type)),
    stamp: { counter: readNumber(version), node: 0 },
    expiresAtMs: readNumber(expiry),
  }),
);
const readCleared = pairsOf((after, before): Bounds => [readOptionalBytes(after), readOptionalBytes(before)]);

/** Reads the pages of the changes under one prefix. Those of one pass come from a pinned root, so it ends beside busy writers. */
export class ChangesReader {
  readonly #prefix: Uint8Array;
  readonly #moment: Moment;

  constructor(root: RootKey, prefix: Uint8Array) {
    this.#prefix = prefix;
    this.#moment = new Moment(root, false);
  }

  /** With `wantsAll`, the token only tells whether the history is the same. */
  async read(token: string, wantsValues: boolean, context: CallContext, wantsAll = false): Promise<ChangesPage> {
    const command = [SpaceCommand.changes, this.#prefix, token, `${RANGE_ROWS_MAX}`, wantsValues ? '1' : '0'];
    const sent = [wantsAll ? [...command, 'all'] : command];
    const { replies, stamp } = await this.#moment.read(sent, KEEP_ALL, context.with({ needsMarks: true }));
    const [next, isWhole, isEmpty, expiry, cleared, puts, isAnew] = fieldsOf(checkedReply(replies[0]), 7);
    return {
      token: readText(next),
      isWhole: readBoolean(isWhole),
      isEmpty: readBoolean(isEmpty),
      isAnew: readBoolean(isAnew),
      expiresAtMs: readNumber(expiry),
      cleared: readCleared(cleared),
      puts: readPuts(puts),
      stampCounter: stamp.counter,
    };
  }

  release(): void {
    this.#moment.release();
  }
}
