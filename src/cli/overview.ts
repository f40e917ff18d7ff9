import type { Command } from 'commander';

/** What each command is for, by task. */
const TASKS: Readonly<Record<string, Readonly<Record<string, string>>>> = {
  'Set up and run': {
    dev: 'run a development cluster on this machine',
    init: 'write the configuration, keys and certificates of a cluster',
    install: "install this machine's part of those in /etc/memdb",
    server: 'run a node',
    manager: 'run the REST API and the dashboard',
  },
  'Give programs access': {
    app: 'create, list, change or remove applications',
    'redis-url': 'print what a Redis client needs to connect',
    keygen: 'make an access key for the keys file',
  },
  'Read and write data (that of an application: --app NAME)': {
    get: 'print the value of a key',
    set: 'store a value',
    delete: 'delete a key, or all keys with a prefix',
    cas: 'store a value if the key has the expected one',
    contains: 'say whether a key has a value',
    keys: 'list keys',
    watch: 'print each change of keys',
    counter: 'read, add to or delete a counter',
    lock: 'run a command under a lock',
    redis: 'run a Redis command',
    shell: 'take commands line by line',
  },
  'Copy, back up and restore': {
    export: 'print data as JSON Lines or an RDB file',
    import: 'store the data of a file or a running Redis',
    compare: 'compare data with a file or a running Redis',
    backup: 'back the cluster up, into a directory or to S3',
    backups: 'list, verify or prune restore points',
    restore: 'bring back a backup, an application or a database',
  },
  'See what is going on': {
    status: 'say whether all is well',
    nodes: 'list the nodes',
    databases: 'list the Redis databases',
    usage: 'show what takes the memory',
    top: 'show the hottest keys and the busiest clients',
    slow: 'list the latest slow requests',
    connections: 'list who is connected',
    conflicts: 'list the writes that lost to a concurrent one',
    explain: 'say where a key is, and why one version wins',
    'quorum-get': 'print what each replica has of a key',
    ring: 'list the replicas of each partition',
  },
  'Change the cluster': {
    setting: 'show or change a setting of all nodes',
    rebalance: 'move the data to where it is best placed',
    leave: 'let a node hand over its data and exit',
    shrink: 'do that for the last pods of a StatefulSet',
    weigh: 'give a node another share of the data',
    move: 'assign a node to another zone or host',
    replicate: 'set the number of replicas',
    change: 'preview, pause, resume or abort a reconfiguration',
  },
  'Deal with a failure': {
    disconnect: 'close the connection of a client',
    kill: 'end the process of a node',
    remove: 'forget dead nodes',
    replace: 'give the place of a dead node to a new one',
    promote: 'go on with the nodes that are left, after most are lost',
    salvage: 'make a backup from the disks of stopped nodes',
    log: "read or verify a file of a node's log",
  },
};

const NAME_WIDTH = 13;

/** The text of `memdb --help`. Scripts take each word behind "Commands:" that is indented by two blanks for a command. */
export function overviewOf(program: Command): string {
  const line = ([name, summary]: readonly string[]): string => `  ${name.padEnd(NAME_WIDTH)}${summary}\n`;
  const options = program
    .createHelp()
    .visibleOptions(program)
    .map(({ flags, description }) => line([flags, description]));
  const tasks = Object.entries(TASKS).map(
    ([task, commands]) => ` ${task}\n${Object.entries(commands).map(line).join('')}`,
  );
  return [
    `Usage: memdb [options] [command]\n\n${program.description()}\n`,
    `Options:\n${options.join('')}`,
    `Commands:\n${tasks.join('\n')}`,
  ].join('\n');
}
