import { OutgoingBuffer } from '@memdb/protocol';

/** Request numbers must fit into the 32-bit correlation of a frame, so they wrap around. */
const NUMBER_MASK: number = 2 ** 30 - 1;

/**
 * Puts replies into the order of their requests, since quorums answer in any order. The reply that is next goes
 * straight into `out`; an early one is kept until its turn.
 */
export class ReplyOrder {
  /** The replies that are ready to be sent. */
  readonly out: OutgoingBuffer = new OutgoingBuffer();
  readonly #early: Map<number, Uint8Array> = new Map();
  readonly #scratch: OutgoingBuffer = new OutgoingBuffer();
  /** The number of the request whose reply is next. */
  #due: number;
  #begun: number;
  #earlyBytes = 0;

  /** `begun` requests count as answered already, which lets a test start near the wrap-around. */
  constructor(begun = 0) {
    this.#begun = begun;
    this.#due = begun & NUMBER_MASK;
  }

  /** Requests received so far. */
  get begun(): number {
    return this.#begun;
  }

  /** Requests that were not answered. */
  get pending(): number {
    return (this.#begun - this.#due) & NUMBER_MASK;
  }

  /** Bytes of replies that wait for earlier ones. */
  get earlyBytes(): number {
    return this.#earlyBytes;
  }

  /** The number of the next request. Hot. */
  begin(): number {
    return this.#begun++ & NUMBER_MASK;
  }

  /** The buffer for this request's reply. Write the whole reply at once, then call `done`. Hot. */
  outOf(number: number): OutgoingBuffer {
    return number === this.#due ? this.out : this.#scratch;
  }

  /** Marks the reply as written, and releases the early replies that waited for it. Hot. */
  done(number: number): void {
    if (number !== this.#due) {
      const reply = this.#scratch.bytes.slice(0, this.#scratch.end);
      this.#scratch.clearAndShrink();
      this.#earlyBytes += reply.length;
      this.#early.set(number, reply);
      return;
    }
    this.#due = (number + 1) & NUMBER_MASK;
    if (this.#early.size === 0) return;
    for (let reply = this.#early.get(this.#due); reply !== undefined; reply = this.#early.get(this.#due)) {
      this.out.append(reply);
      this.#earlyBytes -= reply.length;
      this.#early.delete(this.#due);
      this.#due = (this.#due + 1) & NUMBER_MASK;
    }
  }
}
