import type { Host, Party, Plan } from './plan.js';
import { randomId, type Ticket } from './tickets.js';

/** By so much the wall clock may seem ahead, since it is read in whole milliseconds. */
const WALL_RESOLUTION_MS = 1;

/**
 * A ticket of this client, and the moment from which its lease counts.
 *
 * Invariant: **that moment precedes the first request with the ticket's nonce**, so nobody has begun to outwait it earlier.
 */
export class Lease {
  ticket: Ticket;
  readonly #host: Host;
  #fromMs: number;

  constructor(host: Host, leaseMs: number, value: string | undefined) {
    const { clock, random } = host.ports;
    this.#host = host;
    this.#fromMs = clock.monotonicMs();
    this.ticket = this.#dated({ holder: randomId(random, 3), nonce: '', leaseMs, value, tag: host.tag });
  }

  /**
   * When this share of the lease has passed, on the monotonic clock. That stands still while the machine is suspended, so the wall
   * clock counts if it has run further.
   */
  msAt(share: number): number {
    const { clock } = this.#host.ports;
    const { leaseMs, at = 0 } = this.ticket;
    const wallPassedMs = Math.floor(clock.wallMs?.() ?? 0) - at - WALL_RESOLUTION_MS;
    return Math.min(this.#fromMs, clock.monotonicMs() - wallPassedMs) + share * leaseMs;
  }

  /**
   * Plans a renewal of the first ticket. After its reply `done` may call `extend`, which begins the lease anew if the line
   * begins with that renewal, and says whether it does.
   */
  renew(plan: Plan, party: Party, done: (extend: () => boolean) => void): void {
    const ticket = this.#dated(this.ticket);
    plan.send(party, { verb: 'renew', ticket }, () =>
      done(() => {
        if (!this.#host.view.beginsWith(ticket)) return false;
        this.ticket = ticket;
        this.#fromMs = plan.nowMs;
        return true;
      }),
    );
  }

  #dated({ holder, leaseMs, value, tag }: Ticket): Ticket {
    const { clock, random } = this.#host.ports;
    return { holder, leaseMs, value, tag, nonce: randomId(random, 2), at: Math.floor(clock.wallMs?.() ?? 0) };
  }
}
