import { FORMAT_WHOLE_REDIS } from '../../../model/cluster-format.js';
import { ALL_ARGUMENTS, type Command, command, commandsOf, described } from '../core/command.js';
import type { Group } from '../core/command-facts.js';
import { atomicOf } from '../keys/all-keys.js';

/** The commands about a connection itself. `CommandRunner` implements them. */

function connectionCommands(group: Group, arities: Readonly<Record<string, number>>): Command[] {
  return Object.entries(arities).map(([name, arity]) => command({ name, arity, flags: ['noscript', 'fast'], group }));
}

/** `memdb.versions key…`: the version of each key of an atomic database. WATCH reads them, and EXEC compares. */
const versions: Command['run'] = (keys, names) => {
  const database = atomicOf(keys);
  const draw = (): number => keys.randomBelow(2 ** 24) * 2 ** 24 + keys.randomBelow(2 ** 24);
  return names.map((name) => database.versionToWatch(name, keys.format < FORMAT_WHOLE_REDIS ? undefined : draw));
};

/** `memdb.tracked token` ends a step of a tracking connection. It replies with the keys that scripts have read. */
export const TRACKED = 'memdb.tracked';

const USAGE = `
subscribe ssubscribe; channel ...; Begins to hear channels.
unsubscribe sunsubscribe; [channel ...]; Ceases to hear these channels, or all.
psubscribe; pattern ...; Begins to hear the channels that match.
punsubscribe; [pattern ...]; Gives up these patterns, or all.
multi; ; Queues the following commands for EXEC.
exec; ; Runs what was queued.
discard; ; Forgets what was queued.
watch; key ...; Lets EXEC run only if these keys stay unchanged.
unwatch; ; Ends each WATCH.
auth; [key-id] password; Logs in with a client key.
hello; [version [AUTH key-id password] [SETNAME name]]; Chooses the protocol, and describes the node.
select; database; Chooses a database. Those from 16 on are atomic.
readonly; ; Lets one replica answer plain reads.
readwrite; ; Lets a quorum answer all reads.
reset; ; Makes this connection as new, and logs it out.
quit; ; Hangs up.
monitor; ; Shows the Redis commands that reach any node.
`;

export const CONNECTION_COMMANDS: readonly Command[] = described(USAGE, [
  ...connectionCommands('connection', {
    auth: -2,
    hello: -1,
    quit: -1,
    reset: 1,
    select: 2,
    client: -2,
    readonly: 1,
    readwrite: 1,
  }),
  ...connectionCommands('server', { slowlog: -2 }),
  command({
    name: 'monitor',
    arity: 1,
    flags: ['admin', 'noscript'],
    group: 'server',
    format: FORMAT_WHOLE_REDIS,
    isDangerous: true,
  }),
  ...connectionCommands('transaction', { multi: 1, exec: 1, discard: 1 }),
  command({
    name: 'watch',
    arity: -2,
    flags: ['noscript', 'fast'],
    group: 'transaction',
    usedKeys: (read) => ({ read }),
  }),
  ...connectionCommands('transaction', { unwatch: 1 }),
  ...connectionCommands('pubsub', {
    subscribe: -2,
    psubscribe: -2,
    ssubscribe: -2,
    unsubscribe: -1,
    punsubscribe: -1,
    sunsubscribe: -1,
    pubsub: -2,
  }),
  command({
    name: TRACKED,
    arity: 2,
    flags: [],
    group: 'internal',
    format: FORMAT_WHOLE_REDIS,
    run: ({ scriptReads = [] }) => [...scriptReads],
  }),
  commandsOf('internal').read('memdb.versions', -2, versions, { keys: ALL_ARGUMENTS }),
]);
