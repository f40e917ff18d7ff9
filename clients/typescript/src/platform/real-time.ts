import { performance } from 'node:perf_hooks';
import { clearTimeout, setImmediate, setTimeout } from 'node:timers';

export interface RealTime {
  readonly monotonicMs: () => number;
  readonly wallMs: () => number;
  readonly setTimeout: typeof setTimeout;
  readonly clearTimeout: typeof clearTimeout;
  readonly setImmediate: (callback: () => void) => void;
}

/**
 * Node's own clocks and timers. A test that fakes its timers still talks to a real cluster, and jsdom has no `setImmediate`. So they
 * come from Node's modules, and are taken at load, since some fakes replace those exports too.
 */
export const REAL_TIME: RealTime = {
  monotonicMs: performance.now.bind(performance),
  wallMs: Date.now,
  setTimeout,
  clearTimeout,
  setImmediate,
};
