import { REDIS_READ_BYTES } from '../../model/limits.js';
import type { PeriodicChecks } from '../../server/admission/periodic-checks.js';

/** A connection, as far as its unread replies are concerned. */
export interface Reader {
  readonly input: { readonly receivedBytes: number; readonly bufferedBytes: number };
  /** All that has left for the client. */
  readonly takenBytes: number;
  resume(): void;
}

/** The client has stalled if it has taken nothing for 0.3 s, and is stuck after 5 s. */
const [STALLED_CHECKS, STUCK_CHECKS] = [6, 100];
/** The commands of a stalled client run while its unread replies are at most this many times what it has sent. */
const UNREAD_PER_SENT_BYTE = 4;
const UNREAD_BYTES_MAX: number = 256 * 1024 * 1024;

/** Decides whether a connection's commands wait until its client reads (docs/design/overload.md#unread-replies). Hot path. */
export class UnreadOutput {
  readonly #checks: PeriodicChecks;
  readonly #reader: Reader;
  /** The unread replies; 0 while they are few. */
  #bytes = 0;
  #takenBytes = 0;
  #idleChecks = 0;
  /** How much of the input had begun when the client last read. */
  #begunBytes = 0;

  constructor(checks: PeriodicChecks, reader: Reader) {
    this.#checks = checks;
    this.#reader = reader;
  }

  get isStalled(): boolean {
    return this.#idleChecks >= STALLED_CHECKS;
  }

  get isStuck(): boolean {
    return this.#idleChecks >= STUCK_CHECKS;
  }

  /** Returns whether more than a few replies are unread. */
  update(unreadBytes: number): boolean {
    const isBehind = unreadBytes > REDIS_READ_BYTES;
    if (!isBehind) this.#idleChecks = 0;
    else if (this.#bytes === 0) this.#checks.add(this.#check);
    this.#bytes = isBehind ? unreadBytes : 0;
    return isBehind;
  }

  /** Whether commands should run all the same. `isMemoryTight`: the node has little room to keep them instead. */
  mayRunAhead(isMemoryTight: boolean): boolean {
    const sentBytes = this.isStalled ? this.#reader.input.receivedBytes - this.#begunBytes : 0;
    return this.#bytes < UNREAD_BYTES_MAX && (isMemoryTight || this.#bytes < UNREAD_PER_SENT_BYTE * sentBytes);
  }

  readonly #check = (): boolean => {
    const { takenBytes, input } = this.#reader;
    if (!this.isStalled) this.#begunBytes = input.receivedBytes - input.bufferedBytes;
    this.#idleChecks = this.#bytes !== 0 && takenBytes === this.#takenBytes ? this.#idleChecks + 1 : 0;
    this.#takenBytes = takenBytes;
    if (this.#idleChecks === STALLED_CHECKS || this.#idleChecks === STUCK_CHECKS) this.#reader.resume();
    return this.#bytes !== 0;
  };
}
