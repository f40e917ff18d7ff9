/** The cluster format from which on nodes may do each thing. Below it, some member may be of a release that would misread it. */
const FIRST_FORMATS = {
  /** Proposals travel on the replication streams, and a key's first one needs no Prepare. */
  streamedProposals: 2,
  serialPurges: 2,
  /** Collections, atomic databases and messages. */
  collections: 3,
  /** All nodes heed the rights of access keys. */
  rights: 3,
  /** A serial key moves to the zone that writes it. */
  zoneMoves: 3,
  /** A string keeps replies for retries, so that every command can run at its proposer. */
  stringsKeepReplies: 4,
  /** Consumer groups, expiries of fields, and libraries of functions. */
  groupsAndFunctions: 4,
  journals: 4,
  /** The transactions of many connections travel as one operation. */
  frames: 4,
  pagedStrings: 4,
  /** RENAME claims its source. */
  claims: 4,
  watchedAbsences: 4,
  /** Blocked clients of different nodes are served in order. */
  turnsOfWaiters: 4,
  /** SINTER and its like read their keys in packed form. */
  packedSources: 4,
  databaseEvents: 4,
  databaseEviction: 4,
  /** A proposer says that it works on a key, and sends a long reply in pieces. */
  longCommands: 4,
  fullDiskPolls: 4,
  /** Rivals for a collection leave it to the first of them among its replicas. */
  agreedBidder: 4,
  connectingEpochs: 4,
  clusterQueries: 4,
  /** A node that stops ends its messages with a last frame. */
  orderlyEnds: 4,
  /** Logs may have records that the tools of release 0.4.0 would misread, so backups get a format that those refuse. */
  newerBackups: 5,
  /** Nodes report whom they reach, pass operations and messages on, and yield to the proposer that has outbid them. */
  relays: 5,
  /** A key keeps the short result of a forwarded `change`, such as the sum of an INCR, for its retries. */
  changesKeepResults: 5,
  /** A node copies large collections before its vote is needed. */
  warmUps: 5,
  /** An atomic database keeps its keys in hashed buckets, and a journal names the pages of long values. */
  buckets: 5,
  /** The proposer of an atomic database answers reads once a majority has said what it has promised. */
  roundlessReads: 5,
  /** A connection may be in several frames at once, which pass a baton to keep their order. */
  batons: 5,
  /** Nodes report the busy atomic databases for which they propose, and hand them over. */
  handOvers: 5,
  /** An atomic database can have a limit, and a topology packs the settings of all of them. */
  databaseLimits: 5,
  /** A node announces its port for clients of Redis Cluster. */
  shardPorts: 5,
  /** The epoch records that partitions are placed in copysets, and move in steps. */
  copysets: 6,
  /** A forwarded operation says whether its sender gives the key up, and which ballots. */
  namedTransfers: 6,
  /** Two nodes prove another access key on an open connection. It is enough that both offer this format. */
  rekeying: 6,
  /** A forwarded operation names its long scripts, whose sources cross each connection once. */
  sharedScripts: 6,
  /** Nodes time the tickets of locks, and pass on which waiters live. */
  timedLocks: 6,
  /** Replicas queue requests for hundreds of partitions, so scans and transfers ask for many small ones at once. */
  queuedPartitions: 6,
  /** Counters expire, are deleted, and are purged. */
  endingCounters: 6,
  /** An epoch can list applications. */
  applications: 6,
  /** An epoch can fence nodes, and nodes take no raised clock from another epoch. */
  promotions: 6,
  /** Replicas list their keys in order. */
  ranges: 7,
  /** Nodes report only what has changed in the use of applications, and the size of each of their databases. */
  usageChanges: 7,
  /** The answer to a ping says how far the stream to its sender lags. It is enough that both offer this format. */
  streamLags: 7,
  /** A serial add can have a maximum. */
  boundedAdds: 7,
  /** Partitions with the same replicas list them in one order, and their chores follow another. */
  oneOrder: 7,
  /** Placement weighs a partition by the applications whose database 0 lies in it. */
  evenApplications: 7,
  /** An application can give databases back, and take further ones. */
  resizedApplications: 7,
  /** A write can have terms, so that it may be repeated, and a key keeps the result of a client's `change`. */
  repeats: 8,
  /** Nodes route around a peer after a short silence, and refuse the probe of a client while they cannot serve. */
  quickSilence: 8,
  /** One record ends the expired entries of a counter. */
  seals: 8,
  /** Nodes tell each other which scopes of atomic databases are in use. */
  standbyOrders: 8,
  /** A serial add names the answered ids of its sender, as the writes of keys do. */
  answeredAdds: 8,
  /** A node that knows this format can be told that a backup is encrypted. */
  notedEncryption: 8,
} as const;

export type Capabilities = Readonly<Record<keyof typeof FIRST_FORMATS, boolean>>;

const BY_FORMAT = Array.from({ length: 1 + Math.max(...Object.values(FIRST_FORMATS)) }, (_, format) =>
  Object.fromEntries(Object.entries(FIRST_FORMATS).map(([name, first]) => [name, format >= first])),
);

/** What a cluster of this format can do. The format 0 is not known yet, and has nothing. Hot path. */
export function capabilitiesOf(format: number): Capabilities {
  return BY_FORMAT[Math.min(format, BY_FORMAT.length - 1)] as Capabilities;
}
