import { OutgoingBuffer } from '@memdb/protocol';

/** The number of a request travels in 32 bits, so numbers begin anew on a connection that lives long. */
const NUMBER_MASK: number = 2 ** 30 - 1;

/**
 * Replies leave in the order of their requests, while quorums answer in any order. A reply that is due is written behind the
 * others at once; one that is early is kept.
 */
export class ReplyOrder {
  /** What is due, to be sent. */
  readonly out: OutgoingBuffer = new OutgoingBuffer();
  readonly #early: Map<number, Uint8Array> = new Map();
  readonly #scratch: OutgoingBuffer = new OutgoingBuffer();
  /** The number of the request whose reply is next. */
  #due: number;
  #begun: number;
  #earlyBytes = 0;

  /** `begun`: requests that count as answered already. */
  constructor(begun = 0) {
    this.#begun = begun;
    this.#due = begun & NUMBER_MASK;
  }

  /** Requests that ever came. */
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

  /** Where its reply is to be written, at once, and as a whole; `done` follows. Hot. */
  outOf(number: number): OutgoingBuffer {
    return number === this.#due ? this.out : this.#scratch;
  }

  /** Its reply was written. Hot. */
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
