import {
  Consistency,
  FEATURES_KNOWN,
  Feature,
  isUnixSeconds,
  parseSecret,
  parseSeed,
  parseUrl,
  SECRET_BYTES,
  TTL_MS_MAX,
} from '@memdb/protocol';
import { IN_FLIGHT_MAX } from '../connection/pending-replies.js';
import { parseToken } from '../connection/session.js';
import type {
  ClientOptions,
  ConnectOptions,
  ConsistencyLevel,
  CounterOptions,
  Duration,
  Settings,
} from '../options.js';
import type { Address } from '../ports.js';
import { badArgument, shownArgument } from '../request/failures.js';
import { epochMsOf, lengthMsOf } from '../request/time.js';
import { checkedName } from './arguments.js';
import { checkOptions } from './call-options.js';

const URL_SYNTAX = 'memdb://KEYID:SECRET@host:port';
const DEFAULT_TIMEOUT_MS = 2000;
const DEFAULT_CONNECT_TIMEOUT_MS = 5000;
const DEFAULT_SILENT_AFTER_MS = 60;
const CONNECTIONS_PER_NODE_MAX = 16;
const DEFAULT_MAX_IN_FLIGHT = 4096;
/** Default limit on queued operations: 64 MiB at about 250 bytes each, not counting keys and values. */
const DEFAULT_MAX_QUEUED = 262_144;
const DEFAULT_MAX_RETAINED_BYTES = 1_048_576;
/** Lower bound of option `maxRetainedBytes`. Below the socket's high-water mark, `drain` would never fire. */
const RETAINED_BYTES_MIN = 65_536;
/** The longest delay that a timer supports. */
export const TIMER_DELAY_MS_MAX: number = 2 ** 31 - 1;
const INTEGER_OPTION_MAX = 2 ** 31 - 1;

/** Checks the options and fills in defaults. Throws MemDbError `bad-request`. */
export function settingsOf(options: ClientOptions): Settings {
  checkOptions('connect', options);
  const token = options.token === undefined ? 0 : parseToken(options.token);
  if (token === undefined) throw badArgument('token must be what session.token gave, a number below 2^53.');
  const { role = 'client' } = options;
  if (role !== 'client' && role !== 'admin') throw badArgument(`role must be 'client' or 'admin', not ${role}.`);
  const consistency = options.consistency ?? 'quorum';
  encodeConsistency(consistency);
  const { zone, keyPrefix = '', repeatWrites = true, waitForMajority = true } = options;
  if (typeof repeatWrites !== 'boolean') throw badArgument('repeatWrites is true or false.');
  if (typeof waitForMajority !== 'boolean') throw badArgument('waitForMajority is true or false.');
  if (typeof keyPrefix !== 'string') throw badArgument("keyPrefix is text, such as 'shop:'.");
  if (zone !== undefined && (typeof zone !== 'string' || zone === '')) {
    throw badArgument(`zone must be the name of a zone, as in node.zone, not ${JSON.stringify(zone)}.`);
  }
  return {
    features: FEATURES_KNOWN | (options.inspects === true ? Feature.inspects : 0),
    zone,
    keyPrefix: checkedName(keyPrefix),
    timeoutMs: millisecondsInRange('timeoutMs', options.timeoutMs, DEFAULT_TIMEOUT_MS, 1, TIMER_DELAY_MS_MAX),
    consistency,
    connectTimeoutMs: millisecondsInRange(
      'connectTimeoutMs',
      options.connectTimeoutMs,
      DEFAULT_CONNECT_TIMEOUT_MS,
      1,
      TIMER_DELAY_MS_MAX,
    ),
    connectionsPerNode: integerOptionInRange(
      'connectionsPerNode',
      options.connectionsPerNode,
      1,
      1,
      CONNECTIONS_PER_NODE_MAX,
    ),
    maxInFlight: integerOptionInRange('maxInFlight', options.maxInFlight, DEFAULT_MAX_IN_FLIGHT, 1, IN_FLIGHT_MAX),
    maxQueued: integerOptionInRange('maxQueued', options.maxQueued, DEFAULT_MAX_QUEUED, 0, INTEGER_OPTION_MAX),
    maxRetainedBytes: integerOptionInRange(
      'maxRetainedBytes',
      options.maxRetainedBytes,
      DEFAULT_MAX_RETAINED_BYTES,
      RETAINED_BYTES_MIN,
      INTEGER_OPTION_MAX,
    ),
    repeatWrites,
    waitForMajority,
    silentAfterMs: millisecondsInRange('silentAfterMs', options.silentAfterMs, DEFAULT_SILENT_AFTER_MS, 6, 60_000),
    token,
  };
}

/** Converts the name of a consistency level to its wire code. Throws MemDbError for an unknown name. */
export function encodeConsistency(consistency: ConsistencyLevel): number {
  switch (consistency as string) {
    case 'one':
      return Consistency.one;
    case 'quorum':
      return Consistency.quorum;
    case 'all':
      return Consistency.all;
    case 'serial':
      return Consistency.serial;
    default:
      throw badArgument(`consistency must be 'one', 'quorum', 'all' or 'serial', not ${JSON.stringify(consistency)}.`);
  }
}

/** Validates the first argument of `connect`. Throws MemDbError if it is undefined or lacks seeds or a key. */
export function checkTarget(target: ConnectOptions | undefined): ConnectOptions {
  if (target === undefined || target === null) {
    throw badArgument(
      `connect takes the URL of a cluster, ${URL_SYNTAX}, not ${target}: is the variable set that holds it?`,
    );
  }
  if (!Array.isArray(target.seeds) || target.key?.id === undefined || target.key.secret === undefined) {
    throw badArgument(`connect takes a URL as text, ${URL_SYNTAX}, or { seeds: ['host:port'], key: { id, secret } }.`);
  }
  return target;
}

export function seedsOf(options: ConnectOptions): Address[] {
  if (options.seeds.length === 0) throw badArgument('seeds must name at least one node, host:port.');
  return options.seeds.map((seed) => {
    if (typeof seed === 'string') return parseSeed(seed);
    if (typeof seed?.host === 'string' && Number.isInteger(seed.port)) return { host: seed.host, port: seed.port };
    throw badArgument(`a seed is 'host:port' or { host, port }, not ${JSON.stringify(seed)}.`);
  });
}

/** The argument of `useKey`. Throws MemDbError. */
export function accessKeyOf(given: string | ConnectOptions['key']): ConnectOptions['key'] {
  if (typeof given === 'string') {
    const { keyId, secret } = parseUrl(given);
    return { id: keyId, secret };
  }
  if (typeof given?.id === 'string' && given.secret !== undefined) return given;
  throw badArgument(`useKey takes a URL as text, ${URL_SYNTAX}, or { id, secret }.`);
}

export function secretOf(options: Pick<ConnectOptions, 'key'>): Uint8Array {
  const { secret } = options.key;
  if (typeof secret === 'string') return parseSecret(secret);
  if (secret.length !== SECRET_BYTES) {
    throw badArgument(`The secret of a key has ${SECRET_BYTES} bytes, this one ${secret.length}.`);
  }
  return Uint8Array.from(secret);
}

/** Checks an operation's time limit. Throws MemDbError `bad-request`. */
export function checkTimeoutMs(timeoutMs: number | Duration): number {
  return millisecondsInRange('timeoutMs', timeoutMs, DEFAULT_TIMEOUT_MS, 1, TIMER_DELAY_MS_MAX);
}

/** Checks a time to live, and returns 0 for none. Throws MemDbError `bad-request`. */
export function checkTtlMs(ttlMs: number | Duration | undefined): number {
  return millisecondsInRange('ttlMs', ttlMs, 0, 1, TTL_MS_MAX);
}

/** Checks option `expiresAt`, and returns it in Unix milliseconds, or 0 for none. Throws MemDbError `bad-request`. */
export function checkExpiresAt({ ttlMs, expiresAt }: CounterOptions): number {
  if (expiresAt === undefined) return 0;
  if (ttlMs !== undefined) throw badArgument('a value expires after ttlMs or at expiresAt: give one of them.');
  const ms = epochMsOf(expiresAt);
  if (ms >= 1) return checkExpiryMs(ms);
  throw badArgument(
    `expiresAt must be a Date or a Temporal.Instant after 1970, such as new Date('2027-01-31T12:00Z'), not ${expiresAt}.`,
  );
}

/** Throws MemDbError for Unix seconds that were taken for milliseconds, with which a value would vanish at once. */
export function checkExpiryMs(ms: number): number {
  if (!isUnixSeconds(ms)) return ms;
  throw badArgument(
    `the expiry ${new Date(ms).toISOString()} is Unix seconds taken for milliseconds: write new Date(seconds * 1000).`,
  );
}

/** Validates the options `ttlMs` and `expiresAt`, and returns both in milliseconds, with 0 for an absent one. */
export function expiryOf(options: CounterOptions | undefined): {
  readonly ttlMs: number;
  readonly expiresAtMs: number;
} {
  return { ttlMs: checkTtlMs(options?.ttlMs), expiresAtMs: options ? checkExpiresAt(options) : 0 };
}

/** Like `integerOptionInRange`, but takes a `Temporal.Duration` too. Hot path. */
export function millisecondsInRange(
  name: string,
  value: number | Duration | undefined,
  otherwise: number,
  least: number,
  most: number,
): number {
  if (typeof value !== 'object') return integerOptionInRange(name, value, otherwise, least, most);
  const ms = lengthMsOf(value);
  if (ms >= least && ms <= most) return ms;
  throw badArgument(
    `${name} must be ${least} to ${most} milliseconds, as a number or a Temporal.Duration without weeks, months and years, not ${shownArgument(value)}.`,
  );
}

export function integerOptionInRange(
  name: string,
  value: number | undefined,
  otherwise: number,
  least: number,
  most: number,
): number {
  if (value === undefined) return otherwise;
  if (!Number.isInteger(value) || value < least || value > most) {
    throw badArgument(`${name} must be a whole number from ${least} to ${most}, not ${shownArgument(value)}.`);
  }
  return value;
}
