/** The largest Lamport counter. It is below 2^53, so that a JavaScript number holds it exactly. */
const COUNTER_MAX: number = Number.MAX_SAFE_INTEGER;

/**
 * The highest Lamport counter that this client has seen. Every request carries it, so each write is stamped newer than
 * everything that the client has read or written before.
 */
export class Session {
  /** The highest Lamport counter that the client has seen. It returns to 0 when the cluster is reset. */
  counter: number;
  /** Epoch of the topology that requests are routed by; 0 until a topology is known. */
  epoch = 0;

  constructor(token: number) {
    this.counter = token;
  }

  /** Advances the client's Lamport clock to at least `counter`. Called for every received frame. Hot path. */
  observe(counter: number): void {
    if (counter > this.counter) this.counter = counter;
  }

  /**
   * Carries the session to another process: a client made with `connect(url, { token })` stamps its writes newer than
   * everything that this one has seen. The token only grows until a `reset` event, and is safe to send as text or JSON.
   */
  get token(): number {
    return this.counter;
  }
}

/** Parses the `token` option; undefined if it is invalid. */
export function parseToken(token: number | string): number | undefined {
  if (typeof token === 'string' && !/^[0-9]{1,16}$/.test(token)) return undefined;
  const counter = Number(token);
  return Number.isInteger(counter) && counter >= 0 && counter <= COUNTER_MAX ? counter : undefined;
}
