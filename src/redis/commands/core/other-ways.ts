/** What MemDB has in the place of the Redis commands that it lacks on purpose. A subcommand follows a `|`. */
const WAYS: readonly (readonly [names: string, way: string])[] = [
  [
    'replicaof slaveof',
    'MemDB replicates by itself, and every node takes writes. To copy a Redis, use memdb import --follow',
  ],
  ['sync psync replconf migrate', 'to copy keys out of MemDB, use memdb export'],
  ['failover', 'MemDB has no primary. To retire a node, use memdb leave'],
  [
    'save bgsave bgrewriteaof lastsave',
    'MemDB logs each write as storage.durability says, and compacts by itself. For a snapshot, use memdb backup',
  ],
  ['waitaof', 'MemDB acknowledges a write once a majority has it, by default on disk (storage.durability)'],
  ['swapdb', 'MemDB cannot swap databases. Give clients the other number, or use memdb export and memdb import'],
  ['acl', "MemDB's users are the client keys in its keys file, each with its rights. To make one, use memdb keygen"],
  [
    'cluster asking',
    'every MemDB node serves all keys, so connect here as to a single Redis. Clients of Redis Cluster have a port of their own; see memdb redis-url --cluster',
  ],
  [
    [
      'addslots',
      'addslotsrange',
      'delslots',
      'delslotsrange',
      'flushslots',
      'setslot',
      'meet',
      'forget',
      'replicate',
      'failover',
      'reset',
      'bumpepoch',
      'set-config-epoch',
      'saveconfig',
    ]
      .map((name) => `cluster|${name}`)
      .join(' '),
    'MemDB places its one shard by itself. To retire a node, use memdb leave',
  ],
  [
    'cluster|countkeysinslot cluster|getkeysinslot cluster|slot-stats',
    'MemDB keeps no keys by slot; use SCAN or DBSIZE',
  ],
  ['sentinel', 'MemDB answers it on a port of its own; see memdb redis-url --sentinel'],
  ['shutdown', 'a MemDB node stops on SIGTERM. To retire one, use memdb leave'],
  ['debug', 'to see where and how MemDB stores a key, use memdb explain'],
  ['commandlog latency|doctor latency|graph latency|history latency|reset', 'use SLOWLOG, memdb slow or memdb top'],
  ['client|pause client|unpause', 'MemDB has no failover to pause for. To retire a node, use memdb leave'],
  ['config|rewrite', 'MemDB is configured in /etc/memdb, and settings of the cluster by memdb setting'],
  ['config|resetstat', "MemDB's counters only grow; memdb top shows rates"],
  ['memory|doctor memory|stats memory|malloc-stats memory|purge', 'use INFO memory, memdb status or memdb usage'],
  ['module|load module|loadex module|unload', 'MemDB loads no modules; use Lua scripts'],
];

const WAY_BY_NAME: ReadonlyMap<string, string> = new Map(
  WAYS.flatMap(([names, way]) => names.split(' ').map((name) => [name, way] as const)),
);

export function otherWayOf(name: string): string | undefined {
  return WAY_BY_NAME.get(name.slice(0, 32).toLowerCase());
}
