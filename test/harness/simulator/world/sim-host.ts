import type { SimEvent } from './sim-event.js';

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
}
