import { RdbError } from './values.js';

/** The numbers of the RDB format. Redis and Valkey share it up to version 11, and give later numbers their own meanings. */

export const RdbType = {
  string: 0,
  list: 1,
  set: 2,
  zsetWithText: 3,
  hash: 4,
  zset: 5,
  module: 7,
  hashZipmap: 9,
  listZiplist: 10,
  setIntset: 11,
  zsetZiplist: 12,
  hashZiplist: 13,
  listOfZiplists: 14,
  stream1: 15,
  hashListpack: 16,
  zsetListpack: 17,
  listOfListpacks: 18,
  stream2: 19,
  setListpack: 20,
  stream3: 21,
  /** Valkey's hash with expiries, and that of the release candidates of Redis 7.4. */
  hashWithExpiries: 22,
  hashListpackWithExpiries: 23,
  hashWithLeastExpiry: 24,
  hashListpackWithLeastExpiry: 25,
  stream4: 26,
  stream5: 27,
  array: 28,
} as const;

export const RdbOpcode = {
  /** Of Redis Enterprise. */
  ramIdle: 107,
  /** In Redis what modules attach to a key; in Valkey a slot that is being imported. */
  keyMetadata: 243,
  slotInfo: 244,
  library: 245,
  moduleData: 247,
  idle: 248,
  frequency: 249,
  auxiliary: 250,
  sizeHint: 251,
  expiryMs: 252,
  expirySeconds: 253,
  select: 254,
  end: 255,
} as const;

export const VERSION_REDIS_7 = 10;
/** The first version in which a hash's fields may expire. */
export const VERSION_REDIS_7_4 = 12;
export const VERSION_VALKEY_9 = 80;
/** Those of Redis 8.12 and Valkey 9.2. A version only adds types, and the types that are not listed here are refused. */
const VERSION_REDIS_MAX = 17;
const VERSION_VALKEY_MAX = 81;
export const VERSION_WITH_CHECKSUM = 5;
export const HEADER_BYTES = 9;

export function headerOf(version: number): string {
  const [name, digits] = version >= VERSION_VALKEY_9 ? ['VALKEY', 3] : ['REDIS', 4];
  return name + `${version}`.padStart(digits, '0');
}

/** The version that a file's first bytes name; undefined if they are no RDB header. */
export function versionOfHeader(start: string): number | undefined {
  const [, ofRedis, ofValkey] = /^(?:REDIS(\d{4})|VALKEY(\d{3}))/.exec(start) ?? [];
  return (ofRedis ?? ofValkey) === undefined ? undefined : Number(ofRedis ?? ofValkey);
}

export function requireKnownVersion(version: number): void {
  if ((version >= 1 && version <= VERSION_REDIS_MAX) || (version >= VERSION_VALKEY_9 && version <= VERSION_VALKEY_MAX))
    return;
  throw new RdbError(
    `has the unknown RDB version ${version}; MemDB reads 1 to ${VERSION_REDIS_MAX} of Redis, and ${VERSION_VALKEY_9} to ${VERSION_VALKEY_MAX} of Valkey`,
  );
}
