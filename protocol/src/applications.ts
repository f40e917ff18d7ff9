import type { BodyReader } from './body-reader.js';
import type { BodyWriter } from './body-writer.js';
import { DATABASES, PARTITIONED_DATABASES } from './database-prefix.js';
import { EVICTION_POLICIES, type EvictionPolicy } from './database-settings.js';

/** A name has no colon, so no application's prefix begins with that of another. */
export const APPLICATION_NAME: RegExp = /^[A-Za-z0-9][\w-]{0,47}$/;
export const APPLICATION_NAME_BYTES_MAX = 48;

/** The stages of a removal (docs/design/applications.md#removal). */
export const Removal = { none: 0, revoked: 1, deleting: 2, empty: 3 } as const;

export interface WireApplication {
  readonly name: string;
  /** Its atomic databases. */
  readonly first: number;
  readonly count: number;
  readonly limitBytes: number;
  readonly eviction: EvictionPolicy;
  /** A unique UUID for each valid secret, the newest last. There are two during a rotation, and none during a removal. */
  readonly salts: readonly string[];
  readonly removal: number;
  /** Set while it gives back the databases after its first `count`. */
  readonly shrinking?: { readonly count: number; readonly stage: 'closing' | 'checking' };
}

/** By their numbers on the wire (docs/design/applications.md#giving-databases-back). */
const SHRINKING_STAGES = [undefined, 'closing', 'checking'] as const;

/** How many databases its programs reach. */
export function openCountOf({ count, shrinking }: WireApplication): number {
  return shrinking?.count ?? count;
}

export function withoutShrinking({ shrinking: _, ...rest }: WireApplication): WireApplication {
  return rest;
}

/** The only salt of an application whose data a restore is still writing. No secret is derived from it. */
export const RESTORING_SALT = '00000000-0000-0000-0000-000000000000';

export function isRestoring({ salts }: WireApplication): boolean {
  return salts.includes(RESTORING_SALT);
}

export interface WireApplications {
  /** Grows with each change. */
  readonly revision: number;
  readonly all: readonly WireApplication[];
}

export const NO_APPLICATIONS: WireApplications = { revision: 0, all: [] };

/** An access key of the keys file with `atomic_from`. */
export interface KeyWithRange {
  readonly id: string;
  readonly first: number;
  readonly count: number;
  /** Whether it lacks some right within those databases. */
  readonly isLimited: boolean;
}

/** The field `applications` of a node's status. */
export interface ApplicationsReport extends WireApplications {
  /** By name: the bytes that count against the limit. */
  readonly usedBytes: Readonly<Record<string, number>>;
  /** By name, for those near their limit or at it: the share of that which no eviction frees. */
  readonly nearLimit?: Readonly<Record<string, number>> | undefined;
  /** The applications under removal of which this node holds no value. */
  readonly emptied: readonly string[];
  /** Tells the node's key of role `apps` from others; absent if it has none. */
  readonly rootDigest?: string | undefined;
  /** The databases and the names that the keys file has given out. */
  readonly granted: {
    readonly databases: readonly number[];
    readonly names: readonly string[];
    /** The names are those of the access keys without a range. */
    readonly ranges: readonly KeyWithRange[];
    readonly leaderlessNames: readonly string[];
  };
  /** Where Redis clients reach this node. */
  readonly redis?: { readonly host: string; readonly port: number; readonly isEncrypted: boolean } | undefined;
  /** Its other ports for Redis clients, as "host:port", and the name that sentinels are asked for. */
  readonly redisPorts?:
    | {
        readonly name: string;
        readonly sentinel?: string | undefined;
        readonly cluster?: string | undefined;
        /** What leads to the Redis port of any ready node. */
        readonly loadBalancer?: string | undefined;
        readonly isEncrypted: boolean;
      }
    | undefined;
  /** The live data for which this node would still have room with all applications at their limits. Absent if it evicts, or has no limit. */
  readonly spareBytes?: number | undefined;
  /** Set if the limits do not fit this node. */
  readonly warning?: string | undefined;
}

/** An application as operators see it. */
export type ApplicationSummary = {
  readonly name: string;
  readonly state: 'active' | 'rotating' | 'restoring' | 'removing';
  readonly keyPrefix: string;
  readonly databases: number;
  /** How many further ones it is giving back; absent if none. */
  readonly returningDatabases?: number;
  readonly usedBytes: number;
  readonly limitBytes: number;
  /** Absent while it is far from its limit, or evicts to stay within it. */
  readonly limitState?: 'near' | 'reached';
  readonly eviction: EvictionPolicy;
};

export function summarizeApplication(
  application: WireApplication,
  report: Pick<ApplicationsReport, 'usedBytes' | 'nearLimit'>,
): ApplicationSummary {
  const { name, count, limitBytes, eviction, salts, removal, shrinking } = application;
  const inUse = salts.length > 1 ? 'rotating' : 'active';
  const state = removal !== Removal.none ? 'removing' : isRestoring(application) ? 'restoring' : inUse;
  const share = new Map(Object.entries(report.nearLimit ?? {})).get(name);
  return {
    name,
    state,
    keyPrefix: keyPrefixOf(name),
    databases: openCountOf(application),
    ...(shrinking && { returningDatabases: count - shrinking.count }),
    usedBytes: report.usedBytes[name],
    limitBytes,
    ...(share !== undefined && { limitState: share < 1 ? 'near' : 'reached' }),
    eviction,
  };
}

/** A warning for each application that refuses writes at its limit, or soon will. The node that sees it fullest decides. */
export function applicationLimitWarnings(
  reports: readonly Pick<ApplicationsReport, 'nearLimit'>[],
): Map<string, string> {
  const shares = reports.flatMap(({ nearLimit = {} }) => Object.entries(nearLimit));
  return new Map(
    shares
      .sort(([, one], [, other]) => one - other)
      .map(([name, share]) => {
        const part = share < 1 ? `${Math.floor(100 * share)} % of ` : '';
        const remedy = `delete data, or raise the limit with memdb app set ${name} --memory SIZE`;
        return [
          name,
          `application ${name} has reached ${part}its limit, and refuses writes that do not fit: ${remedy}`,
        ];
      }),
  );
}

export function keyPrefixOf(application: string): string {
  return `${application}:`;
}

/** The id of an application's key has so many digits of its salt. */
export const KEY_ID_DIGITS = 8;

export function keyIdOfApplication(name: string, salt: string): string {
  return `${name}.${salt.slice(0, KEY_ID_DIGITS)}`;
}

/** The application of whose access keys an id has the form, also of those that have ended. It need not exist. */
export function applicationOfKeyId(keyId: string): string | undefined {
  const name = /^(.*)\.[0-9a-f]{8}$/.exec(keyId)?.[1];
  return name !== undefined && APPLICATION_NAME.test(name) ? name : undefined;
}

export function isKeyOfApplication(keyId: string, name: string): boolean {
  return applicationOfKeyId(keyId) === name;
}

export function ownerOfDatabase(all: readonly WireApplication[], database: number): WireApplication | undefined {
  return all.find(({ first, count }) => database >= first && database < first + count);
}

export function writeApplications(body: BodyWriter, { revision, all }: WireApplications): void {
  body.u32(revision).u8(all.length);
  for (const { name, first, count, limitBytes, eviction, salts, removal, shrinking } of all) {
    body
      .string(name)
      .u8(first)
      .u8(count)
      .u64(limitBytes)
      .u8(EVICTION_POLICIES.indexOf(eviction))
      .u8(removal | (SHRINKING_STAGES.indexOf(shrinking?.stage) << 2) | ((shrinking?.count ?? 0) << 4))
      .u8(salts.length);
    for (const salt of salts) body.uuid(salt);
  }
}

/** Throws ProtocolError. */
export function readApplications(reader: BodyReader): WireApplications {
  const revision = reader.u32('revision of the applications');
  return { revision, all: Array.from({ length: reader.u8('number of applications') }, () => readApplication(reader)) };
}

function readApplication(reader: BodyReader): WireApplication {
  const name = reader.string(APPLICATION_NAME_BYTES_MAX, 'name of an application');
  const [first, count, limitBytes] = [reader.u8('first database'), reader.u8('databases'), reader.u64('limit')];
  const [eviction, stages] = [EVICTION_POLICIES[reader.u8('eviction')], reader.u8('stages')];
  const [removal, stage, kept] = [stages & 3, SHRINKING_STAGES[(stages >> 2) & 3], stages >> 4];
  const salts = Array.from({ length: reader.u8('number of salts') }, () => reader.uuid('salt'));
  const hasRange =
    first >= PARTITIONED_DATABASES && count >= 1 && count <= PARTITIONED_DATABASES && first + count <= DATABASES;
  const hasStage = stage === undefined ? stages === removal : removal === Removal.none && kept >= 1 && kept < count;
  const hasState = hasStage && salts.length <= 2 && (removal === Removal.none) === salts.length > 0;
  if (!APPLICATION_NAME.test(name) || !hasRange || !hasState || eviction === undefined)
    reader.fail('an invalid application');
  return {
    name,
    first,
    count,
    limitBytes,
    eviction,
    salts,
    removal,
    ...(stage && { shrinking: { count: kept, stage } }),
  };
}
