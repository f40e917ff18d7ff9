import type { SimEvent } from './sim-event.js';

const [MS_PER_TURN, MS_PER_BYTE, MS_PER_FUEL] = [0.02, 5e-6, 5e-6];

/** One run of one process: a node that is started again gets a new one. */
export class SimHost {
  readonly name: string;
  readonly number: number;
  alive = true;
  paused = false;
  /** The process uses promises, so `SimWorld.play` drains the microtask queue after each of its events. */
  awaits = false;
  /** The process computes until this time. Its incoming events and outgoing bytes wait until then. */
  busyUntilMs = 0;
  /** How many times longer its work takes than on a core of today; 0 if work takes no time. */
  slowness = 0;
  /** The bytes that it has received and sent in this turn. */
  movedBytes = 0;
  /** The fuel that its commands have taken so far. */
  fuel: () => number = () => 0;
  #paidFuel = 0;
  /** Handles uncaught exceptions of the process. The default fails the test. */
  onUncaught: (error: unknown) => void = (error) => {
    throw error;
  };
  /** Events that came due while the process was paused or busy, in order. */
  readonly postponed: SimEvent[] = [];

  constructor(name: string, number: number) {
    this.name = name;
    this.number = number;
  }

  /** The time of the turn that has just ended. */
  takeCostMs(): number {
    const [bytes, fuel] = [this.movedBytes, this.fuel() - this.#paidFuel];
    this.movedBytes = 0;
    this.#paidFuel += fuel;
    return this.slowness * ((bytes === 0 ? 0 : MS_PER_TURN) + bytes * MS_PER_BYTE + fuel * MS_PER_FUEL);
  }
}
