import { type Arguments, optionOf, printableArgument } from './arguments.js';
import { checkArity } from './command-facts.js';
import { otherWayOf } from './other-ways.js';
import { RedisError, type Reply, Status } from './reply.js';

/** An arity counts the names of command and subcommand. A negative one is a minimum. A `token` one refuses most uses. */
type Subcommand = readonly [arity: number, parameters: string, summary: string, extent?: 'token'];

/** The commands that have subcommands. */
type Container =
  | 'client'
  | 'cluster'
  | 'command'
  | 'config'
  | 'function'
  | 'memory'
  | 'latency'
  | 'module'
  | 'object'
  | 'pubsub'
  | 'script'
  | 'sentinel'
  | 'slowlog'
  | 'xgroup'
  | 'xinfo';

const HELP: Subcommand = [2, '', 'Lists the subcommands.'];

/** The subcommands of each command, except HELP, which all of them have. */
const SUBCOMMANDS: Readonly<Record<Container, Readonly<Record<string, Subcommand>>>> = {
  client: {
    ID: [2, '', 'The id of this connection.'],
    GETNAME: [2, '', 'The name of this connection.'],
    SETNAME: [3, '<name>', 'Names this connection.'],
    SETINFO: [4, 'LIB-NAME|LIB-VER <text>', 'Notes which library this connection uses.'],
    'NO-EVICT': [3, 'ON|OFF', 'Changes nothing. The limit on the memory of clients holds for every connection.'],
    'NO-TOUCH': [3, 'ON|OFF', 'Changes nothing. Every read of a key counts as its use.'],
    INFO: [2, '', 'Describes this connection.'],
    TRACKING: [
      -3,
      'ON|OFF [REDIRECT <id>] [BCAST] [PREFIX <prefix> ...] [OPTIN|OPTOUT] [NOLOOP]',
      'Tells this connection when keys change that it may have cached.',
    ],
    CACHING: [3, 'YES|NO', 'With OPTIN or OPTOUT: whether the keys of the next command are tracked.'],
    GETREDIR: [2, '', 'The id of the connection that gets the invalidations: 0 for this one, -1 without tracking.'],
    TRACKINGINFO: [2, '', 'The options of tracking.'],
    LIST: [-2, '[TYPE <type> | ID <id> ...]', 'Describes the Redis connections, one in each line.'],
    REPLY: [3, 'ON|OFF|SKIP', 'Turns the replies to this connection on or off, or leaves out the next.'],
    UNBLOCK: [-3, '<id> [TIMEOUT|ERROR]', 'Ends the blocking command of a connection that uses the same client key.'],
    KILL: [
      -3,
      '<address> | [ID <id>] [ADDR <address>] [TYPE <type>] [USER <key id>] [MAXAGE <seconds>] [SKIPME yes|no]',
      'Closes the matching connections that use the same client key as this one.',
    ],
  },
  cluster: {
    SLOTS: [2, '', 'The one shard, with the addresses of its master and replicas.'],
    SHARDS: [2, '', 'The same as SLOTS, with names for the fields.'],
    NODES: [2, '', 'The same as SLOTS, with a line for each address.'],
    REPLICAS: [3, '<id>', 'The lines of NODES for the replicas of this master.'],
    SLAVES: [3, '<id>', 'The same as REPLICAS.'],
    INFO: [2, '', 'Whether this node serves.'],
    MYID: [2, '', 'The id of this address.'],
    MYSHARDID: [2, '', 'The id of the shard.'],
    KEYSLOT: [3, '<key>', 'The slot that clients compute for a key.'],
  },
  command: {
    DOCS: [-2, '[<command> ...]', 'The arguments and purpose of these commands, or of all.'],
    GETKEYS: [-3, '<command> [<arg> ...]', 'The keys that a command names.'],
    COUNT: [2, '', 'The number of commands.'],
    LIST: [-2, '[FILTERBY PATTERN <pattern> | FILTERBY ACLCAT <category>]', 'The names of the commands.'],
    INFO: [-2, '[<command> ...]', 'The arity, flags and key positions of these commands, or of all.'],
  },
  config: {
    GET: [-3, '<pattern> ...', 'The settings whose names match, with their values.'],
    SET: [
      -4,
      'notify-keyspace-events <flags>',
      'Changes nothing. MemDB is configured by its file and memdb setting.',
      'token',
    ],
  },
  function: {
    LOAD: [-3, '[REPLACE] <code>', 'Stores a library in the cluster, and returns its name.'],
    DELETE: [3, '<library>', 'Deletes a library.'],
    FLUSH: [-2, '[ASYNC|SYNC]', 'Deletes all libraries.'],
    LIST: [-2, '[LIBRARYNAME <pattern>] [WITHCODE]', 'Describes the libraries and their functions.'],
    DUMP: [2, '', 'All libraries, as RESTORE takes them.'],
    RESTORE: [-3, '<payload> [APPEND|REPLACE|FLUSH]', 'Stores all libraries of a DUMP, or none.'],
    STATS: [2, '', 'The function that has been running longest, and the numbers of libraries and functions.'],
    KILL: [2, '', 'Stops the slow functions at all nodes, without effect.'],
  },
  memory: {
    USAGE: [-3, '<key> [SAMPLES <count>]', 'The bytes that a key takes at one replica.'],
  },
  latency: {
    LATEST: [2, '', 'Nothing, as in a Redis whose latency monitor is off. SLOWLOG has the slow commands.'],
    HISTOGRAM: [-2, '[<command> ...]', 'Nothing, as in a Redis without latency-tracking.'],
  },
  module: {
    LIST: [2, '', 'An empty list, since MemDB loads no modules.'],
  },
  object: {
    ENCODING: [3, '<key>', 'raw for a string, and btree for a collection.'],
    IDLETIME: [3, '<key>', 'In an atomic database: the seconds for which a key has not been used, at least.'],
    REFCOUNT: [3, '<key>', '1 for a key that exists.'],
    FREQ: [3, '<key>', 'An error, since no eviction policy counts uses.', 'token'],
  },
  pubsub: {
    CHANNELS: [-2, '[<pattern>]', 'The channels that have a subscriber at any node.'],
    NUMSUB: [-2, '[<channel> ...]', 'The number of subscribers of each channel.'],
    NUMPAT: [2, '', 'The number of patterns that have a subscriber.'],
    SHARDCHANNELS: [-2, '[<pattern>]', 'The sharded channels that have a subscriber at any node.'],
    SHARDNUMSUB: [-2, '[<channel> ...]', 'The number of subscribers of each sharded channel.'],
  },
  script: {
    LOAD: [3, '<script>', 'Caches a script for EVALSHA, and returns its SHA-1.'],
    EXISTS: [-3, '<sha1> ...', 'Whether each script is cached.'],
    FLUSH: [-2, '[ASYNC|SYNC]', 'Empties the cache of scripts.'],
    SHOW: [3, '<sha1>', 'The source of a cached script.'],
    KILL: [2, '', 'Stops the slow scripts at all nodes, without effect.'],
  },
  sentinel: {
    'GET-MASTER-ADDR-BY-NAME': [3, '<name>', 'The address of the node that this client should use.'],
    MASTERS: [2, '', 'Describes that node under each name of the cluster.'],
    MASTER: [3, '<name>', 'Describes that node.'],
    SENTINELS: [3, '<name>', 'Describes the other sentinels.'],
    REPLICAS: [3, '<name>', 'An empty list, since every node takes writes.'],
    SLAVES: [3, '<name>', 'The same as REPLICAS.'],
  },
  slowlog: {
    GET: [-2, '[<count>]', 'The latest slow requests that this client key may see: 10 by default, all for -1.'],
    LEN: [2, '', 'The number of those requests.'],
    RESET: [2, '', 'Empties the log for this client key.'],
  },
  xgroup: {
    CREATE: [-5, '<key> <group> <id>|$ [MKSTREAM] [ENTRIESREAD <count>]', 'Adds a group that reads on after this id.'],
    SETID: [-5, '<key> <group> <id>|$ [ENTRIESREAD <count>]', 'Lets a group read on after this id.'],
    DESTROY: [4, '<key> <group>', 'Removes a group with its consumers and pending entries.'],
    CREATECONSUMER: [5, '<key> <group> <consumer>', 'Adds a consumer, as its first read would.'],
    DELCONSUMER: [5, '<key> <group> <consumer>', 'Removes a consumer, and counts the pending entries that go with it.'],
  },
  xinfo: {
    STREAM: [-3, '<key> [FULL [COUNT <count>]]', 'Describes a stream; with FULL also its entries and groups.'],
    GROUPS: [3, '<key>', 'How far each group has read.'],
    CONSUMERS: [4, '<key> <group>', 'How many entries each consumer has pending, and how long it has been idle.'],
  },
};

function subcommandsOf(command: Container): Readonly<Record<string, Subcommand>> {
  return { ...SUBCOMMANDS[command], HELP };
}

export function findSubcommands(command: string): Readonly<Record<string, Subcommand>> | undefined {
  return Object.hasOwn(SUBCOMMANDS, command) ? subcommandsOf(command as Container) : undefined;
}

/** Whether a subcommand does here what programs expect of it. */
export function servesSubcommand(command: string, subcommand: string): boolean {
  const found = findSubcommands(command)?.[subcommand.toUpperCase()];
  return found !== undefined && found[3] !== 'token';
}

/** Returns the subcommand (the first argument) in upper case. Throws RedisError if it or its arity is wrong. */
export function subcommandOf(command: Container, args: Arguments): string {
  const name = optionOf(args[0]);
  const known = subcommandsOf(command);
  if (!Object.hasOwn(known, name)) {
    const way = otherWayOf(`${command}|${name}`);
    if (way !== undefined) throw new RedisError(`ERR unknown subcommand '${args[0]}': ${way}`);
    throw new RedisError(`ERR unknown subcommand '${printableArgument(args[0])}'. Try ${command.toUpperCase()} HELP.`);
  }
  checkArity({ name: `${command}|${name.toLowerCase()}`, arity: known[name][0] }, args);
  return name;
}

export function subcommandSyntaxError(command: Container, [name]: Arguments): never {
  const advice = `Try ${command.toUpperCase()} HELP.`;
  throw new RedisError(
    `ERR unknown subcommand or wrong number of arguments for '${printableArgument(name)}'. ${advice}`,
  );
}

/** The reply to the subcommand HELP. */
export function helpOf(command: Container): Reply {
  const lines = Object.entries(subcommandsOf(command)).flatMap(([name, [, parameters, summary]]) => [
    `${name} ${parameters}`.trim(),
    `    ${summary}`,
  ]);
  return [`${command.toUpperCase()} <subcommand> takes one of these:`, ...lines].map((line) => new Status(line));
}
