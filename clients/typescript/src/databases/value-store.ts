import type { CallKind } from '../calls/call-options.js';
import type { Reservation } from '../dispatch/reservation.js';
import type { Key } from '../options.js';
import type { CallContext } from '../request/call-context.js';

/** What typed values and updates need of a space or a database. Nobody may change the bytes that it gets. */
export interface ValueStore {
  /** False if each update must have a write of its own. */
  readonly sharesRounds?: boolean;
  /** Parses the options of a call. Throws MemDbError. */
  context(kind: CallKind, options: object | undefined): CallContext;
  /**
   * Runs a call that sends its writes later, as steps. The later calls on `keys` wait until it has released its reservation. `work`
   * also gets a name of the store, which is the same for all its handles.
   */
  reserve<Result>(
    context: CallContext,
    key: Key | undefined,
    work: (reservation: Reservation, store: string) => Promise<Result>,
  ): Promise<Result>;
  read(key: Key, context: CallContext): Promise<Uint8Array | undefined>;
  set(key: Key, text: string, context: CallContext): Promise<void>;
  /** Like `cas`. With `keepsExpiry`, a key that has the `expected` value keeps the expiry that it has at that moment. */
  replace(
    key: Key,
    expected: Uint8Array | undefined,
    text: string,
    keepsExpiry: boolean,
    context: CallContext,
  ): Promise<boolean>;
}
