/** Kinds of frames. Numbers are part of the wire format (PROTOCOL.md) and are never reused. */
export const Opcode = {
  ping: 0x01,
  topology: 0x02,
  status: 0x03,

  get: 0x10,
  set: 0x11,
  delete: 0x12,
  contains: 0x13,
  quorumGet: 0x14,
  getMany: 0x15,
  setMany: 0x16,
  scan: 0x17,
  backupOpen: 0x18,
  backupRead: 0x19,
  backupClose: 0x1a,
  watch: 0x1b,

  heartbeat: 0x20,
  streamOpen: 0x21,
  streamRun: 0x22,
  streamAck: 0x23,
  readVersion: 0x24,
  repair: 0x25,
  pledge: 0x26,
  announceEpoch: 0x27,
  auditRoots: 0x28,
  auditTable: 0x29,
  auditList: 0x2a,
  auditFetch: 0x2b,
  memoryPressure: 0x2e,
  trace: 0x2f,
  epochPrepare: 0x30,
  epochAccept: 0x31,
  epochChange: 0x32,
  transferProgress: 0x33,
  transferList: 0x34,
  transferPage: 0x35,
  holdings: 0x36,
  epochPreview: 0x37,
  gossipPing: 0x38,
  gossipRelay: 0x39,
  gossipExchange: 0x3a,
  introduce: 0x3b,
  logNames: 0x3c,
  purgeSurvey: 0x3d,
  purgeCommit: 0x3e,
  purgeWanted: 0x3f,

  cas: 0x40,
  resolve: 0x41,
  serialRead: 0x42,
  serialPrepare: 0x43,
  serialAccept: 0x44,
  change: 0x45,
  counterAdd: 0x50,
  counterGet: 0x51,
  counterEntries: 0x52,
  counterMerge: 0x53,
  counterScan: 0x54,

  kill: 0x60,
  metrics: 0x61,
  conflicts: 0x62,

  hello: 0x70,
  welcome: 0x71,
  proof: 0x72,
  ready: 0x73,
  goodbye: 0x74,
} as const;
export type Opcode = (typeof Opcode)[keyof typeof Opcode];

/** Bits of a frame's `flags` field. */
export const Flag = {
  /** The frame answers the request with the same correlation id; `opcode` is the request's. */
  reply: 1,
  /** With `reply`: the body is an error. */
  error: 2,
  /** With `reply`: there is no value (never written, or deleted). */
  absent: 4,
  /** Another node forwarded the request. Only serial requests are forwarded again, after a reconfiguration. */
  forwarded: 8,
  /** With `reply`, if option `deadline` asked for it: the body ends with the value's expiry, a u64. */
  expires: 16,
} as const;

/** How many replicas an operation waits for. */
export const Consistency = { one: 1, quorum: 2, all: 3, serial: 4 } as const;
export type Consistency = (typeof Consistency)[keyof typeof Consistency];

/** Bits of the options byte of a request about keys. */
export const RequestOption = {
  /** set and setMany: a time to live follows. */
  ttl: 1,
  /** Serial operations: an operation id follows. */
  operation: 2,
  /** An earlier attempt of the operation may have arrived. */
  repeated: 4,
  /** cas: the key must exist, with the value that follows. */
  expected: 8,
  /** cas: the key is deleted. */
  deletes: 16,
  /** resolve: the operation was a serial add, and the key field holds the counter's name. */
  counter: 32,
  /** get and quorumGet, with feature `deadline`: the reply includes the value's expiry. */
  deadline: 64,
  /** Serial writes, with feature `answered`: the id is followed by a range of the sender's answered operations. */
  answered: 64,
  /** With feature `expiresAt`: an expiry in Unix milliseconds follows instead of a time to live. */
  expiresAt: 128,
} as const;

/**
 * Features added since the first release. The hello carries the dialer's bits, the welcome the bits that both sides
 * have. A feature's messages are sent only if its bit was agreed on. Bits are never reused.
 */
export const Feature = {
  /** Option `deadline` of get and quorumGet, which returns the value's expiry. */
  deadline: 512,
  /** Operation `change`. */
  change: 1024,
  /** Operation `counterScan`. */
  counterScan: 2048,
  /** Operations `watch` and `logNames`. */
  watch: 4096,
  /** Nodes that share a server hold one replica and have one vote between them. */
  servers: 8192,
  /** A client can switch to a cluster that was bootstrapped again. Only a diskless node agrees to this. */
  diskless: 16384,
  /** A transferPage may request only the Paxos promises of serial keys. */
  promises: 32768,
  /** Option `expiresAt` of writes. */
  expiresAt: 65536,
  /** Option `answered` of serial writes. */
  answered: 131072,
} as const;
/** The nine feature bits of the first release, which refuses requests from peers that do not announce them. */
const FIRST_RELEASE = 511;
/** What this version announces. */
export const FEATURES_KNOWN: number =
  FIRST_RELEASE |
  Feature.deadline |
  Feature.change |
  Feature.counterScan |
  Feature.watch |
  Feature.servers |
  Feature.diskless |
  Feature.promises |
  Feature.expiresAt |
  Feature.answered;

/** Between nodes, this feature bit and the higher ones encode the cluster formats 2 to 9. */
const FORMAT_BIT = 24;

/** The feature bits of a node that offers all cluster formats up to this one. */
export function featuresOfFormat(format: number): number {
  return (2 ** (format - 1) - 1) * 2 ** FORMAT_BIT;
}

/** The highest cluster format that these feature bits offer. */
export function formatOfFeatures(features: number): number {
  let format = 1;
  for (let bits = features >>> FORMAT_BIT; (bits & 1) !== 0; bits >>>= 1) format++;
  return format;
}

/** The feature that an operation requires; 0 if the first release has the operation. Hot path. */
export function featureOf(opcode: number): number {
  if (opcode === Opcode.change) return Feature.change;
  if (opcode === Opcode.watch || opcode === Opcode.logNames) return Feature.watch;
  return opcode === Opcode.counterScan ? Feature.counterScan : 0;
}

/** The role of the dialing side of a connection. Each role has its own keys. */
export const Role = { client: 1, node: 2, admin: 3 } as const;
export type Role = (typeof Role)[keyof typeof Role];
