import type { ConsistencyLevel } from '../options.js';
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
  consistency: 'A range reads a majority, and quorumGet takes replies.',
  from: 'Only watch takes it. Use the cursor of entries, or keysPage.',
  counters: 'Only watch takes it. db.counters() lists counters.',
  signal: 'Pass it to each call that it should end.',
  timeoutMs: 'Pass it to each call that it should limit.',
} as const satisfies Partial<Record<OptionName, string>>;

const NO_OPTIONS = {};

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
  'db.counter': ['prefix', 'timeoutMs', 'signal'],
  'a lock': ['prefix'],
  'db.election': ['prefix', 'timeoutMs', 'signal'],
};

/** These kinds of call have no use for consistency `all`. Others find that out later, when they turn out to be serial. */
const BY_MAJORITY: ReadonlySet<CallKind> = new Set(['quorumGet', 'a transaction', 'a listing', 'a range', 'a lock']);

const ALL_IS_IGNORED =
  "Consistency 'all' has no effect on a call that a majority decides. It holds for get, set, delete, contains, their batches, entries and counters, but not for cas, change, update, tryAdd, collections, transactions, locks, ranges or listings of names. quorumGet takes replies: 'all'.";

/** Warns of options that a call accepts only so that programs can share one object of options, once for each. */
export class IgnoredOptions {
  readonly #warn: (message: string) => void;
  readonly #warned: Set<string> = new Set();
  readonly #consistency: ConsistencyLevel;

  /** `consistency` is the client's default. */
  constructor(warn: (message: string) => void, consistency: ConsistencyLevel) {
    this.#warn = warn;
    this.#consistency = consistency;
  }

  /** Hot path. */
  warnOf(call: CallKind, options: object | undefined): void {
    const misleading: readonly string[] = MISLEADING[call];
    const { consistency }: { readonly consistency?: unknown } = options ?? NO_OPTIONS;
    const isCovered = consistency !== undefined && misleading.includes('consistency');
    if (!isCovered && (consistency ?? this.#consistency) === 'all' && BY_MAJORITY.has(call)) this.#once(ALL_IS_IGNORED);
    for (const name in options) {
      if (!misleading.includes(name) || options[name as never] === undefined) continue;
      this.#once(`The option ${name} has no effect on ${call}. ${ADVICE[name as keyof typeof ADVICE]}`);
    }
  }

  /** Call for what a majority decides, whatever the `consistency` of its options. Hot path. */
  warnOfAll(options: object | undefined): void {
    const { consistency = this.#consistency }: { readonly consistency?: unknown } = options ?? NO_OPTIONS;
    if (consistency === 'all') this.#once(ALL_IS_IGNORED);
  }

  /** A program that asks for three replies must also run against a single node. */
  warnOfReplies(replies: unknown, replicas: number | undefined): void {
    if (typeof replies === 'number' && replicas !== undefined && replies > replicas)
      this.#once(`quorumGet cannot get ${replies} replies from ${replicas} replicas. It waits for all of them.`);
  }

  #once(message: string): void {
    if (!this.#warned.has(message)) this.#warn(message);
    this.#warned.add(message);
  }
}
