import type { Command } from 'commander';

/** What each command is for, by task. */
export const TASKS: Readonly<Record<string, Readonly<Record<string, string>>>> = {
  'Set up and run': {
    dev: 'run a development cluster',
    init: "write a cluster's files",
    install: 'put those in /etc/memdb',
    server: 'run a node',
    manager: 'run REST API and dashboard',
    compact: 'erase what was deleted',
  },
  'Give programs access': {
    app: 'manage applications',
    'redis-url': "print a Redis client's URL",
    keygen: 'make a key',
  },
  'Read and write data (that of an application: --app NAME)': {
    get: 'print the value of a key',
    set: 'store a value',
    delete: 'delete one key or many',
    cas: 'compare and set a value',
    contains: 'say whether a key exists',
    keys: 'list keys',
    watch: 'print each change of keys',
    space: 'list, query or drop spaces',
    counter: 'read or change a counter',
    lock: 'run a command under a lock',
    redis: 'run a Redis command',
    shell: 'take commands line by line',
  },
  'Copy, back up and restore': {
    export: 'print data as JSON or RDB',
    import: 'copy from a file or Redis',
    compare: 'compare with file or Redis',
    backup: 'back up to disk or S3',
    backups: 'list, verify or prune them',
    restore: 'restore all or a part',
  },
  'See what is going on': {
    status: 'say whether all is well',
    probe: "check a container's health",
    nodes: 'list the nodes',
    databases: 'list the Redis databases',
    usage: 'show what takes the memory',
    top: 'show hot keys and clients',
    slow: 'list slow requests',
    connections: 'list who is connected',
    conflicts: 'list writes that lost',
    explain: 'say why a version wins',
    'quorum-get': 'read each replica of a key',
    ring: 'show where partitions are',
  },
  'Change the cluster': {
    setting: 'show or change a setting',
    rebalance: 'spread the data evenly',
    leave: 'retire a running node',
    shrink: 'retire the last pods',
    weigh: "set a node's share of data",
    move: "set a node's zone or host",
    replicate: 'set the number of replicas',
    change: 'steer a reconfiguration',
  },
  'Deal with a failure': {
    jobs: 'show, retry or resume jobs',
    disconnect: 'close a connection',
    kill: 'end the process of a node',
    remove: 'forget dead nodes',
    replace: 'replace a dead node',
    promote: 'go on without a majority',
    salvage: 'back up stopped nodes',
    log: 'read or verify a log file',
  },
};

const NAME_WIDTH = 12;
const COLUMN_WIDTH = 40;

/**
 * The text of `memdb --help`. Like `ls`, it has columns only on a terminal, since scripts take the first word of each
 * line behind "Commands:" that is indented by two blanks for a command.
 */
export function overviewOf(program: Command, isTerminal: boolean): string {
  const cell = ([name, summary]: readonly string[]): string => `  ${name.padEnd(NAME_WIDTH)}${summary}`;
  const options = program
    .createHelp()
    .visibleOptions(program)
    .map(({ flags, description }) => cell([flags, description]));
  const tasks = Object.entries(TASKS).map(([task, commands]) => {
    const cells = Object.entries(commands).map(cell);
    const right = isTerminal ? cells.splice(Math.ceil(cells.length / 2)) : [];
    return [` ${task}`, ...cells.map((left, at) => (left.padEnd(COLUMN_WIDTH) + (right[at] ?? '')).trimEnd())].join(
      '\n',
    );
  });
  return [
    'Usage: memdb [options] [command]',
    program.description(),
    'Options:',
    ...options,
    'Commands:',
    `${tasks.join('\n\n')}\n`,
  ].join('\n');
}
