/** The injectable faults. Each is counted when it takes effect, so that a run can prove that its faults happened. */
export type SimFault =
  | 'dial-refused'
  | 'dial-timed-out'
  | 'connection-reset'
  | 'bytes-held-by-cut'
  | 'bytes-lost'
  | 'bytes-clogged'
  | 'bytes-delayed'
  | 'half-open'
  | 'write-retained'
  | 'chunk-split'
  | 'chunks-joined'
  | 'latency-spike'
  | 'pause'
  | 'crash'
  | 'sector-lost'
  | 'sector-torn'
  | 'name-lost'
  | 'orderly-stop'
  | 'write-failed'
  | 'sync-failed'
  | 'sync-slow'
  | 'sync-hung'
  | 'packet-lost'
  | 'disk-full'
  | 'bit-flipped'
  | 'disk-restored'
  | 'disk-wiped'
  | 'clock-jump'
  | 'clock-drift'
  | 'epoch-late'
  | 'key-changed'
  | 'conversion-cut'
  | 'older-member';

/** What goes on all the time, or follows from a dead node, a cut link or a hung disk that stays so. */
const STEADY: ReadonlySet<SimFault> = new Set([
  'dial-refused',
  'dial-timed-out',
  'bytes-held-by-cut',
  'bytes-lost',
  'sync-hung',
  'write-retained',
  'chunk-split',
  'chunks-joined',
  'older-member',
]);

export class SimFaultCounters {
  /** Called when a fault begins or ends, and whenever one that comes and goes has its effect. */
  onChange: () => void = () => {};
  readonly #counts: Map<SimFault, number> = new Map();

  bump(fault: SimFault, by: number = 1): void {
    this.#counts.set(fault, this.count(fault) + by);
    if (!STEADY.has(fault)) this.onChange();
  }

  count(fault: SimFault): number {
    return this.#counts.get(fault) ?? 0;
  }

  /** All counts, sorted by name, for reports. */
  toJSON(): Record<string, number> {
    return Object.fromEntries([...this.#counts].sort(([left], [right]) => (left < right ? -1 : 1)));
  }
}
