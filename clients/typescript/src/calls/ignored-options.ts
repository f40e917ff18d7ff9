import type { OptionName } from './arguments.js';

const EXPIRY = 'Only set, setMany, cas, compareAndSet, expire and db.counter take it; a change has the field expiry.';

/** The options that can mislead in another call, each with what to do instead. */
const ADVICE = {
  ttlMs: EXPIRY,
  expiresAt: EXPIRY,
  prefix: 'It only selects the keys of a listing or a watch. Pass keyPrefix to connect.',
  keyPrefix: 'Only connect takes it.',
  cursor: 'Only entries and range take it.',
  leaseMs: 'Only locks and elections have a lease. A value expires by ttlMs.',
  token: 'It continues a session in connect. No write checks a fencing token.',
  replies: 'Only quorumGet takes it. Pass consistency.',
  consistency: 'Pass replies to quorumGet, and consistency to each call of a counter.',
  from: 'Only watch takes it. Use the cursor of entries, or keysPage.',
  counters: 'Only watch takes it. db.counters() lists counters.',
  signal: 'Pass it to each call that it should end.',
  timeoutMs: 'Pass it to each call that it should limit.',
} as const satisfies Partial<Record<OptionName, string>>;

const OF_WRITES = ['prefix', 'keyPrefix', 'leaseMs', 'token'] as const;
const OF_LASTING_WRITES = [...OF_WRITES, 'ttlMs', 'expiresAt'] as const;

type CallKind =
  | 'connect'
  | 'a read'
  | 'quorumGet'
  | 'a write'
  | 'change'
  | 'an add to a counter'
  | 'a transaction'
  | 'a listing'
  | 'entries'
  | 'a range'
  | 'db.counter'
  | 'a lock'
  | 'db.election';

/** For each kind of call, the options of other calls that a reader would expect it to obey. */
const MISLEADING: Readonly<Record<CallKind, readonly (keyof typeof ADVICE)[]>> = {
  connect: ['prefix', 'ttlMs', 'expiresAt', 'leaseMs', 'signal'],
  'a read': ['prefix', 'keyPrefix', 'replies'],
  quorumGet: ['prefix', 'consistency'],
  'a write': OF_WRITES,
  change: OF_LASTING_WRITES,
  'an add to a counter': OF_LASTING_WRITES,
  'a transaction': OF_LASTING_WRITES,
  'a listing': ['from', 'counters', 'cursor'],
  entries: ['from', 'counters'],
  'a range': ['counters', 'keyPrefix', 'consistency'],
  'db.counter': ['prefix', 'consistency', 'timeoutMs', 'signal'],
  'a lock': ['prefix'],
  'db.election': ['prefix', 'timeoutMs', 'signal'],
};

/** Warns of options that a call accepts only so that programs can share one object of options, once for each. */
export class IgnoredOptions {
  readonly #warn: (message: string) => void;
  readonly #warned: Set<string> = new Set();

  constructor(warn: (message: string) => void) {
    this.#warn = warn;
  }

  /** Hot path. */
  warnOf(call: CallKind, options: object | undefined): void {
    if (options === undefined) return;
    const misleading: readonly string[] = MISLEADING[call];
    for (const name in options) {
      if (!misleading.includes(name) || options[name as never] === undefined || this.#warned.has(call + name)) continue;
      this.#warned.add(call + name);
      this.#warn(`The option ${name} has no effect on ${call}. ${ADVICE[name as keyof typeof ADVICE]}`);
    }
  }
}
