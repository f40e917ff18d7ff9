import { type ErrorCodeName, errorDefaults, type Outcome } from './error-codes.js';

export interface MemDbErrorOptions {
  /** Whether the failed operation may have taken effect. The default depends on the error code. */
  readonly outcome?: Outcome | undefined;
  /** Whether the same request may succeed later or at another node. The default depends on the error code. */
  readonly retryable?: boolean | undefined;
  /** The node that failed: its number, or its address where the number is unknown. */
  readonly node?: string | number | undefined;
  readonly cause?: unknown;
  readonly isLasting?: boolean | undefined;
  /** Id of the failed serial (linearizable) operation. Pass it to `resolve` to learn whether it was applied. */
  readonly operationId?: string | undefined;
  readonly results?: readonly KeyResult[] | undefined;
  readonly index?: string | undefined;
  readonly ids?: DuplicateIds | undefined;
}

type RowId = string | number | bigint | Date;
type DuplicateIds = readonly [refused: RowId, existing: RowId];

/** What has become of one key of a batch. */
interface KeyResult {
  readonly key: string | Uint8Array;
  readonly value: unknown;
  readonly error: MemDbError | undefined;
}

/** A bundler may give a process several copies of this class, which share one client. */
const BRAND = Symbol.for('memdb.error');

/**
 * The error of every failed operation. Branch on `code`, which is stable, and on `outcome`. The message is for people
 * and may change; never match on it.
 *
 * @example
 * try { await db.set(key, value) } catch (error) {
 *   if (error instanceof MemDbError && error.outcome === 'not-applied' && error.retryable) again();
 * }
 */
export class MemDbError extends Error {
  readonly code: ErrorCodeName;
  /**
   * Whether the failed operation took effect. `not-applied`: it did not and never will. `unknown`: it may have, or may
   * later.
   */
  readonly outcome: Outcome;
  /** True if the same request may succeed later or at another node. Check `outcome` to see whether a retry is safe. */
  readonly retryable: boolean;
  /** The node that failed: its number, or its address if the number is not known. */
  readonly node: string | number | undefined;
  /** Set when a serial operation failed. Pass it to `db.resolve` to learn whether the operation was applied. */
  readonly operationId: string | undefined;
  /** True at a limit that waiting does not lift: somebody must delete data, or raise the limit. */
  declare readonly isLasting?: true;
  /** The client's method that has failed, such as `get` or `counter.add`. */
  declare readonly call?: string;
  /** The key, or the name of the counter or lock, of that call. */
  declare readonly key?: string | Uint8Array;
  /** Set when a key of a `getMany`, `setMany` or `deleteMany` has failed: a value or an error for each of its keys, in their order. */
  declare readonly results?: readonly KeyResult[];
  /** With `duplicate` and `index-building`: the name of the index. If the call has used no table that names it, its fields. */
  declare readonly index?: string;
  /** With `duplicate`: the id of the row that was refused, and that of the row which has its values. */
  declare readonly ids?: DuplicateIds;

  static {
    Object.defineProperty(MemDbError.prototype, BRAND, { value: true });
    Object.defineProperty(MemDbError, Symbol.hasInstance, {
      value(this: unknown, given: unknown): boolean {
        if (this !== MemDbError) return Function.prototype[Symbol.hasInstance].call(this, given);
        return typeof given === 'object' && given !== null && BRAND in given;
      },
    });
  }

  constructor(code: ErrorCodeName, message: string, options: MemDbErrorOptions = {}) {
    super(message, options.cause === undefined ? undefined : { cause: options.cause });
    this.name = 'MemDbError';
    this.code = code;
    const defaults = errorDefaults(code);
    this.outcome = options.outcome ?? defaults.outcome;
    this.retryable = options.retryable ?? defaults.retryable;
    this.node = options.node;
    this.operationId = options.operationId;
    if (options.isLasting === true) this.isLasting = true;
    if (options.index !== undefined) this.index = options.index;
    if (options.ids !== undefined) this.ids = options.ids;
    // Not enumerable, so that a logged error shows no values.
    if (options.results !== undefined) Object.defineProperty(this, 'results', { value: options.results });
  }
}

/** Error codes for a malformed frame. */
export type ProtocolErrorCode = 'bad-request' | 'frame-too-large' | 'unsupported-version';

/**
 * Received bytes violate the protocol. The connection must be closed, because the start of the next frame is unknown
 * or the peer cannot be trusted.
 */
export class ProtocolError extends Error {
  readonly code: ProtocolErrorCode;
  /** Offset of the problem from the start of the buffer that was read. */
  readonly offset: number;

  constructor(code: ProtocolErrorCode, offset: number, message: string) {
    super(`${message} (at byte ${offset})`);
    this.name = 'ProtocolError';
    this.code = code;
    this.offset = offset;
  }
}

/** A clause that says what has become of an operation, or advises a retry, and all that follows it. */
const OUTCOME_CLAUSE = /(^|[;:,.] )[^;:,.]*(applied|no effect|nothing was|try again|read the key).*/is;

/** The cause that a message names, for an error that gets another outcome: a refusal of a retry says nothing about its earlier
 * attempts, and a read has no effect whatever became of the writes beside it.
 */
export function withoutOutcome(message: string): string {
  return message.replace(OUTCOME_CLAUSE, '').replace(/\.$/, '') || 'it failed';
}
