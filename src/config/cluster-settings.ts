import { capabilitiesOf, formatOf, nearest, SETTINGS_MAX, type WireTopology } from '@memdb/protocol';
import { FORMAT_WHOLE_REDIS } from '../model/cluster-format.js';
import { databaseOfEvictionSetting, EVICTION_POLICIES } from '../model/eviction-policy.js';
import type { ConfiguredLogLevel } from './config.js';
import type { SettingKind } from './setting-kind.js';
import * as kind from './setting-kind.js';

const KiB = 2 ** 10;
const GiB = 2 ** 30;

/** Cluster-wide settings that can change at run time. For an undefined one each node uses its own configuration. */
export interface ClusterSettings {
  readonly requestTimeoutMs: number | undefined;
  readonly inflightMax: number | undefined;
  readonly connectionsMax: number | undefined;
  readonly logLevel: ConfiguredLogLevel | undefined;
  /** One operation in this many is traced through the cluster. */
  readonly tracedEvery: number | undefined;
  /** Traced operations that take longer than this are logged. */
  readonly slowOperationMs: number | undefined;
  /** Rate limit for the partition transfers into each node, in bytes per second; 0: no limit. */
  readonly transferBytesPerSecond: number | undefined;
}

interface ClusterSetting<T> {
  readonly name: string;
  readonly kind: SettingKind<T>;
  readonly help: string;
}

/** Definitions of the cluster-wide settings. One that also exists in the configuration file has the same name there. */
const schema = {
  requestTimeoutMs: setting('limits.request_timeout', kind.durationMs(1, 600_000), 'for requests without a deadline'),
  inflightMax: setting('limits.max_inflight', kind.integer(1, 65_536), 'unanswered requests of one connection'),
  connectionsMax: setting(
    'limits.max_connections',
    kind.integer(1, 1_000_000),
    'open connections of clients to a node',
  ),
  logLevel: setting<ConfiguredLogLevel>(
    'log.level',
    kind.oneOf('debug', 'info', 'warn', 'error'),
    'lowest level that is logged',
  ),
  tracedEvery: setting('log.sample', kind.integer(1, 1_000_000), 'one operation in this many is traced'),
  slowOperationMs: setting('log.slow', kind.durationMs(1, 60_000), 'traced operations that take longer are logged'),
  transferBytesPerSecond: setting(
    'transfer.rate',
    kind.bytes(64 * KiB, 64 * GiB, 'no bound'),
    'limit on the partition data that each node receives, in bytes per second',
  ),
};

function setting<T>(name: string, settingKind: SettingKind<T>, help: string): ClusterSetting<T> {
  return { name, kind: settingKind, help };
}

const allClusterSettings: readonly ClusterSetting<unknown>[] = Object.values(schema);

function evictionSetting(name: string): ClusterSetting<unknown> {
  return setting(name, kind.oneOf(...EVICTION_POLICIES), 'what this atomic database (16 to 255) may evict');
}

const isEviction = (name: string): boolean => databaseOfEvictionSetting(name) !== undefined;

function findSetting(name: string): ClusterSetting<unknown> | undefined {
  return isEviction(name) ? evictionSetting(name) : allClusterSettings.find((candidate) => candidate.name === name);
}

/** Name and description of every cluster-wide setting. Of the atomic databases it has the first, and those in `set`. */
export function clusterSettingNames(
  set: readonly { readonly name: string }[] = [],
): readonly { readonly name: string; readonly help: string }[] {
  const evictions = new Set(['database.16.eviction', ...set.map(({ name }) => name).filter(isEviction)]);
  return [...allClusterSettings, ...[...evictions].map(evictionSetting)];
}

/** Like `clusterSettingError`, for a cluster as it is now. */
export function settingErrorIn(topology: WireTopology, name: string, value: string | undefined): string | undefined {
  if (value === undefined || !isEviction(name)) return clusterSettingError(name, value);
  if (!capabilitiesOf(formatOf(topology)).databaseEviction)
    return `${name} needs cluster format ${FORMAT_WHOLE_REDIS}; upgrade all nodes (memdb nodes), and leave cluster.format at "auto"`;
  const others = topology.settings.filter((one) => one.name !== name && isEviction(one.name));
  if (others.length >= SETTINGS_MAX / 2)
    return `at most ${SETTINGS_MAX / 2} databases have an eviction setting; unset one`;
  return clusterSettingError(name, value);
}

/**
 * A sentence that says why a cluster-wide setting is invalid; undefined if it is valid. An undefined `value` unsets it.
 *
 * @example clusterSettingRefusal('log.level', 'loud') = 'log.level is "loud" and must be one of "debug", …'
 */
export function clusterSettingError(name: string, value: string | undefined): string | undefined {
  const found = findSetting(name);
  if (found === undefined) {
    const names = clusterSettingNames().map((candidate) => candidate.name);
    const close = nearest(name, names);
    const hint = close === undefined ? `there are ${names.join(', ')}` : `did you mean ${close}?`;
    return `${name} is no setting of a whole cluster; ${hint}`;
  }
  if (value === undefined || found.kind.parse(value) !== undefined) return undefined;
  return `${name} is "${value}" and must be ${found.kind.allowed}`;
}

/** A valid value in the canonical form that every release can read: "32mb" becomes "32000000B". */
export function canonicalSettingValue(name: string, value: string): string {
  const found = findSetting(name)?.kind;
  const parsed = found?.parse(value);
  if (found === undefined || parsed === undefined) return value;
  return String(JSON.parse(found.format(parsed)));
}

/**
 * Parses the cluster-wide settings stored in a topology. Unknown ones, which a newer release may have set, are ignored.
 */
export function clusterSettings(
  settings: readonly { readonly name: string; readonly value: string }[],
): ClusterSettings {
  const find = <T>(wanted: ClusterSetting<T>): T | undefined => {
    const given = settings.find(({ name }) => name === wanted.name);
    return given === undefined ? undefined : wanted.kind.parse(given.value);
  };
  return {
    requestTimeoutMs: find(schema.requestTimeoutMs),
    inflightMax: find(schema.inflightMax),
    connectionsMax: find(schema.connectionsMax),
    logLevel: find(schema.logLevel),
    tracedEvery: find(schema.tracedEvery),
    slowOperationMs: find(schema.slowOperationMs),
    transferBytesPerSecond: find(schema.transferBytesPerSecond),
  };
}
