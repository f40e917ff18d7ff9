import type { Clock } from '../ports.js';
import type { Lane } from '../request/call-context.js';
import type { Link, LinkOwner } from './link.js';

/** Requests take the main connection for this long after their lane's has ended or was refused. */
const REDIAL_MS = 1000;

/**
 * Further connections to a node, for requests that must not wait behind the program's data. Passing the queue would not be
 * enough, since megabytes of requests and replies may be under way. A lane's connection is opened when it is first needed,
 * and ends with the main one. So it follows changes of addresses and access keys.
 */
export class Lanes {
  readonly #clock: Clock;
  readonly #pump: (link: Link) => void;
  /** For each main connection and lane, the lane's connection, or the time before which none is dialled. */
  readonly #byMain: WeakMap<Link, Map<Lane, Link | number>> = new WeakMap();

  constructor(clock: Clock, pump: (link: Link) => void) {
    this.#clock = clock;
    this.#pump = pump;
  }

  /**
   * The connection for a request of this lane to the node of `main`. While `main` is nearly idle, no request waits for a
   * dial, and only one that `isWrite` begins one. So a lock's connection is there before its first renewal.
   */
  pick(main: Link, lane: Lane, isWrite: boolean): Link {
    const isBusy = !main.isNearlyIdle;
    let side = this.#byMain.get(main)?.get(lane) ?? Number.NEGATIVE_INFINITY;
    if (typeof side === 'number') {
      if (!main.isReady || !(isBusy || isWrite) || this.#clock.monotonicMs() < side) return main;
      side = this.#open(main, lane);
    }
    return isBusy || (side.isReady && !side.isSilent) ? side : main;
  }

  #open(main: Link, lane: Lane): Link {
    const lanes = this.#byMain.get(main) ?? new Map<Lane, Link | number>();
    const owner: LinkOwner = {
      onReady: this.#pump,
      onDraining: (link) => {
        if (lanes.get(lane) === link) lanes.set(lane, this.#clock.monotonicMs() + REDIAL_MS);
      },
      onClosed: () => {},
    };
    const side = main.openSide(owner);
    this.#byMain.set(main, lanes.set(lane, side));
    return side;
  }
}
