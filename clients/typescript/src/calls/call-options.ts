import { nearest } from '@memdb/protocol';
import type { ClientOptions, ConnectOptions, ConsistencyLevel, LockOptions, OperationOptions } from '../options.js';
import { badArgument } from '../request/failures.js';
import { checkedOptions } from './arguments.js';

interface CallRules {
  /** The options that the call takes besides `timeoutMs` and `signal`. */
  readonly names: readonly string[];
  /** If the call has no choice of consistency: the levels that it meets anyway. */
  readonly met?: readonly ConsistencyLevel[];
  /** False if `ADVICE`, which is about calls on keys, would mislead. */
  readonly isOfKeys?: false;
}

const EXPIRY = ['ttlMs', 'expiresAt'] as const;
const UP_TO_QUORUM = ['one', 'quorum'] as const;
const UP_TO_SERIAL = [...UP_TO_QUORUM, 'serial'] as const;

const OF_CONNECT: Readonly<Record<Exclude<keyof ConnectOptions, keyof OperationOptions> | 'ports', true>> = {
  consistency: true,
  keyPrefix: true,
  zone: true,
  connectTimeoutMs: true,
  connectionsPerNode: true,
  maxInFlight: true,
  maxQueued: true,
  repeatWrites: true,
  waitForMajority: true,
  silentAfterMs: true,
  maxRetainedBytes: true,
  token: true,
  tls: true,
  inspects: true,
  role: true,
  seeds: true,
  key: true,
  ports: true,
};

/** A kind of call, under the name that it has in messages. */
export type CallKind =
  | 'connect'
  | 'a read'
  | 'quorumGet'
  | 'a set'
  | 'a deletion'
  | 'a conditional write'
  | 'change'
  | 'a call on a collection'
  | 'a transaction'
  | 'a listing'
  | 'entries'
  | 'a range'
  | 'deleteRange'
  | 'a watch'
  | 'db.counter'
  | 'an add to a counter'
  | 'tryAdd'
  | 'a lock'
  | 'changes'
  | 'a range of rows'
  | 'count'
  | 'prepare'
  | 'enqueue'
  | 'queue'
  | 'a worker'
  | 'this call';

const RULES: Readonly<Record<CallKind, CallRules>> = {
  'a read': { names: ['consistency'] },
  quorumGet: { names: ['replies', 'consistency'], met: UP_TO_QUORUM },
  'a set': { names: ['consistency', ...EXPIRY] },
  'a deletion': { names: ['consistency'] },
  'a conditional write': { names: [...EXPIRY, 'consistency'], met: UP_TO_SERIAL },
  change: { names: ['consistency', 'attempt'], met: UP_TO_SERIAL },
  'a call on a collection': { names: ['consistency'], met: UP_TO_SERIAL },
  'a transaction': { names: ['consistency'], met: UP_TO_SERIAL },
  'a listing': { names: ['prefix', 'snapshot', 'consistency'], met: UP_TO_QUORUM },
  entries: { names: ['prefix', 'cursor', 'skipCollections', 'snapshot', 'consistency'] },
  'a range': {
    names: ['prefix', 'start', 'end', 'reverse', 'limit', 'cursor', 'delimiter', 'values', 'snapshot', 'consistency'],
    met: UP_TO_QUORUM,
  },
  deleteRange: { names: ['prefix', 'start', 'end', 'consistency'] },
  'a watch': { names: ['prefix', 'from', 'counters', 'collections', 'holdCalls', 'consistency'], met: UP_TO_QUORUM },
  'db.counter': { names: ['consistency', ...EXPIRY] },
  'an add to a counter': { names: ['consistency', 'attempt'] },
  tryAdd: { names: ['max', 'consistency', 'attempt'], met: UP_TO_SERIAL },
  'a lock': { names: ['leaseMs', 'consistency'], met: UP_TO_SERIAL },
  changes: { names: ['prefix', 'since', 'live', 'values'], isOfKeys: false },
  'a range of rows': { names: ['start', 'end', 'reverse', 'limit', 'cursor', 'snapshot'], isOfKeys: false },
  count: { names: ['start', 'end'], isOfKeys: false },
  prepare: { names: ['prune', 'rewrite'], isOfKeys: false },
  enqueue: { names: ['delayMs', 'at', 'key', 'ifWaiting'], isOfKeys: false },
  queue: { names: ['attempts', 'backoffMs', 'perSpace'], isOfKeys: false },
  'a worker': { names: ['concurrency', 'leaseMs', 'onError'], isOfKeys: false },
  'this call': { names: [] },
  connect: { names: Object.keys(OF_CONNECT) },
};

/** Only MemDB's own tools pass these, so no message offers them. */
const OF_TOOLS = ['ports', 'attempt'];

const ALL_NAMES: readonly string[] = [
  ...new Set(['timeoutMs', 'signal', ...Object.values(RULES).flatMap(({ names }) => names)]),
];

/**
 * Throws MemDbError `bad-request` for an option that the call would not honour. One whose value is undefined is allowed. A client's
 * default consistency is not checked, since it is meant for the calls that have a choice. Hot path.
 */
export function checkOptions(call: CallKind, options: object | undefined): void {
  if (options === undefined) return;
  const { names, met } = RULES[call];
  for (const name in checkedOptions(options)) {
    if (name !== 'timeoutMs' && name !== 'signal' && !names.includes(name) && options[name as never] !== undefined)
      throw badArgument(refusalOf(call, name));
  }
  const { consistency, snapshot }: ClientOptions & { snapshot?: unknown } = options;
  // A space has taken the option out.
  if (snapshot !== undefined && snapshot !== false)
    throw badArgument('only the keys of a space can be read from one moment, so snapshot must be false or left out.');
  if (consistency !== undefined && met?.includes(consistency) === false)
    throw badArgument(`${call} cannot give the consistency '${consistency}'. ${CONSISTENCY_ADVICE}`);
}

/** The options of a call, with the `timeoutMs` and `signal` of its handle unless it has its own. */
export function withLimitsOf<Options extends object | undefined>(
  handle: Pick<LockOptions, 'timeoutMs' | 'signal'> | undefined,
  options: Options,
): Options {
  if (handle?.timeoutMs === undefined && handle?.signal === undefined) return options;
  const { timeoutMs = handle.timeoutMs, signal = handle.signal }: OperationOptions = checkedOptions(options ?? {});
  return { ...options, timeoutMs, signal };
}

const CONSISTENCY_ADVICE =
  "A majority decides it, so leave consistency out. Only get, set, delete, contains, their batches, entries and counters have a choice, and quorumGet takes replies: 'all'.";
const EXPIRY_ADVICE =
  'Only set, setMany, cas, compareAndSet, update, expire and db.counter take it; a change has the field expiry.';

/** What to do instead of passing an option of another call. */
const ADVICE: ReadonlyMap<string, string> = new Map([
  ['ttlMs', EXPIRY_ADVICE],
  ['expiresAt', EXPIRY_ADVICE],
  ['prefix', 'It only selects the keys of a listing, a range or a watch. Pass keyPrefix to connect.'],
  ['keyPrefix', 'Only connect takes it. A listing takes prefix.'],
  ['key', 'Keys are selected by prefix, not by key: pass { prefix }, and skip the longer keys.'],
  ['cursor', 'Only entries and range take it.'],
  ['leaseMs', 'Only locks, elections and workers have a lease. A value expires by ttlMs.'],
  ['token', 'It continues a session in connect. No write checks a fencing token.'],
  ['replies', 'Only quorumGet takes it. Pass consistency.'],
  ['from', 'Only watch takes it. Use the cursor of entries, or the start of a range.'],
  ['counters', 'Only watch takes it. db.counters() lists counters.'],
]);

/** The options of other stores' clients, each with what to write instead. */
const FOREIGN_OPTIONS: readonly (readonly [names: RegExp, advice: string])[] = [
  [
    /^(ex|px|expire|expiration|expires?In)$/i,
    'an expiry is ttlMs, in milliseconds: set(key, value, { ttlMs: 10_000 })',
  ],
  [/^(exat|pxat)$/i, 'a time of expiry is expiresAt: set(key, value, { expiresAt: date })'],
  [/^(nx|ifNotExists|ifAbsent)$/i, 'to create a key, call cas(key, undefined, value), or setIfAbsent of typed values'],
  [/^xx$/i, "to replace only a value that exists, call change(key, { if: 'present', then: { set: value } })"],
  [
    /^keepttl$/i,
    "to keep the expiry, call change(key, { then: { set: value }, expiry: 'keep' }), or update of typed values",
  ],
];

function refusalOf(call: CallKind, name: string): string {
  const taken = [...RULES[call].names.filter((one) => !OF_TOOLS.includes(one)), 'timeoutMs', 'signal'].join(', ');
  const adviceOnName = RULES[call].isOfKeys === false ? undefined : ADVICE.get(name);
  if (ALL_NAMES.includes(name))
    return `${call} does not take the option ${name}. ${adviceOnName ?? `It takes ${taken}.`}`;
  const [, advice] = FOREIGN_OPTIONS.find(([foreign]) => foreign.test(name)) ?? [];
  if (advice !== undefined) return `there is no option ${name}; ${advice}.`;
  const meant = nearest(name, [...RULES[call].names, ...ALL_NAMES]);
  return `there is no option ${name}; ${meant === undefined ? `known are ${taken}` : `did you mean ${meant}?`}`;
}

/** Throws MemDbError. */
export function flagOf(option: string, given: boolean | undefined, byDefault: boolean): boolean {
  if (given === undefined || typeof given === 'boolean') return given ?? byDefault;
  throw badArgument(`${option} is true or false, not ${JSON.stringify(String(given))}.`);
}
