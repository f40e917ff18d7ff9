import type { Command } from 'commander';

/** The paragraphs that end the `--help` of a command. The manual leaves them out. */
export const FINE_POINTS: Readonly<Record<string, string>> = {
  dev: `
    The data directory has the access keys in keys.toml, URLs and tokens in cluster.json, and the log of node 1 in
    node1/memdb.log. The nodes inherit the variables MEMDB_STORAGE_…, MEMDB_LIMITS_… and MEMDB_LOG_….`,
  init: `
    A machine that is given by its IP address must itself have that address, and a link-local one is refused. A name
    also works behind address translation. The folder of fd00::1 is fd00__1.

    The machines form the cluster once all of them run. They first look for a running cluster, so nodes that later
    lose their disks form no second one while they can reach a survivor.

    With --add, a machine gets the keys.toml of the folder, and the first --memory unless you give another. It
    also gets the settings that you have added alike to the memdb.toml of all other machines. With --replace, it gets
    all settings and further files of the old one, and its zone, unless you write OLD=NEW=ZONE. With --renew, each
    certificate keeps its names. --remove leaves files that you have put into a folder.

    When a founder has lost its folder, another machine takes its place in all folders, so that they can always form
    the cluster again. --add, --replace, --remove and --renew all see to that.`,
  install: `
    The configuration and access keys of the package are replaced, because all nodes need the same access keys.
    Replaced files are kept under names such as keys.toml.~1~.

    A machine that already has the ca.pem of this cluster gets only the certificate and any missing files, so your
    changes to its settings and access keys stay. If it has no data, it also gets the folder's seeds and founders.

    Nothing is installed on a machine that lacks the IP address of the folder, or that holds the data of another
    cluster.`,
  probe: `
    It is the HEALTHCHECK of the image. It takes the address and the use of TLS from the settings, including those in
    the command line of the container's first process. It asks /livez, and does not check the certificate.`,
  'app create': `
    The name shop is refused if keys or counters begin with shop:, or if an access key with rights is named so or is
    given that prefix to write. The command chooses only databases that have no keys and no settings, and that the
    keys file gives to nobody.`,
  'app set': `
    With fewer --databases, those that go must be empty. If a program writes to one just then, the application keeps
    them all. They close at once, and are free after a few seconds. While a node is away, they wait until it is back
    or removed.

    A larger number works while the following databases are free. A running TypeScript client learns of them when it
    has refused a call. Each change of the number closes the Redis connections of the application, so that its clients
    connect again.`,
  'app rotate': `
    Both secrets work until --finish, which names and closes the connections that use the earlier one. Programs on
    HTTP or gRPC appear as their manager. While a rotation is open, another is refused.`,
  'redis-url': `
    Without --app or --key, the password is that of the first client key, which may reach all data. If the
    databases 0 to 15 hold keys outside applications, or the cluster does not say, give --atomic or --database.`,
  delete: `
    Deleting by --prefix is not atomic. A key that is written meanwhile may stay, or may be deleted without being
    counted. It deletes no counters, and refuses an empty prefix.`,
  redis: `
    It runs the commands that need no connection of their own. An error reply exits with 1.`,
  shell: `
    Each line gets the --app and --database of the shell. Piped input runs to its end, and the first line that fails
    sets the exit code.`,
  lock: `
    If the lock is lost, the command and the processes that it has started get SIGTERM. SIGKILL follows a tenth of the
    lease later, which is before a waiter takes over. The exit code is then 1. If memdb is paused, the lock may be
    lost unnoticed, and only the fencing token protects your resource.

    With --once-per, a run counts even if it fails, and the next may begin up to a quarter of the period early. The
    last run is kept in the key NAME:period, so deleting that lets the job run again.

    SIGINT, SIGTERM, SIGHUP and SIGQUIT are passed on to all those processes, and the lock is then kept until the last
    has ended. Those that outlive the command get SIGTERM, and SIGKILL after a lease or 10 s, whichever is longer. A
    command that ends without a signal may leave processes in the background, which run without the lock.

    If memdb is killed, a shell named memdb-watchdog kills the processes, unless it was killed too. If that shell dies
    before the command starts, nothing runs, and the exit code is 126.

    The processes are found by their session, and by a variable UNDER_MEMDB_LOCK_… that they inherit. One that sheds
    both, or belongs to another user, is missed. Without /proc, as on macOS, only the process group is found.

    The command has a session of its own, so it cannot ask for a password on the terminal. It is sure to get only
    standard input, output and error. With --json its output goes to standard error.`,
  conflicts: `
    Each node keeps its latest 256 conflicts for 24 hours, and notes at most 32 in a second. Some are missed, because
    a client that has seen any newer stamp counts as having seen the write. The writes of one connection keep their
    order, and never conflict. Nor do those that one node has forwarded.`,
  usage: `
    Keys whose names are equal up to the first : or / form a group. The report reads the size of every key, in short
    slices between other work. The total and the largest keys are always exact.

    Sizes are those of MEMORY USAGE, for one replica, while keys --long shows the size of a string alone. A node also
    holds its index and replaced versions; memdb nodes shows its total.`,
  top: `
    The figures cover the last five to ten seconds, and an operation counts at the node that received it. MGET and
    batches count once for each key. In an atomic database, a script or transaction counts under its first key.`,
  slow: `
    A request is slow if it takes longer than the setting log.slow. The time for which a blocking pop waits does not
    count. Each node keeps its latest 256, and notes at most ten in a second. It keeps the first 256 bytes of the key,
    and never a value.`,
  connections: `
    Clients of HTTP and gRPC appear as their manager.`,
  disconnect: `
    The writes that are under way there get an unknown outcome. To keep a client out, rotate or remove its access key.`,
  nodes: `
    A whole atomic database counts as one key here.`,
  databases: `
    The memory is what counts against the limit. memdb status shows less, without the 32 bytes for each key. The rate
    is the mean of three seconds, in which each command of a transaction counts, and a script counts as one.

    The databases 0 to 15 of the cluster have neither a limit nor a proposer. Their keys are estimated, and memdb
    usage measures their memory.`,
  rebalance: `
    It refuses if a node that does not evict would exceed a limit, unless you add --skip-size-check.`,
  promote: `
    With --zone, all nodes of that zone must answer. Read docs/reference/promotion.md first.`,
  export: `
    Each space and atomic database is exported from one moment, but the other keys are not. A collection of 1,000
    elements or more among those takes several requests. If it is deleted meanwhile, or the elements of a list shift,
    the export names the key and exits with 1. Counters at 0 are left out.
    Without --app or --database, --prefix matches only keys of database 0.

    An RDB file holds one store of an application. Without --store, the export exits with 1 if the main store has
    keys. Without --app, the databases 16 to 31 are written as 0 to 15, and nothing is written if one above 31 has
    keys, or if two would get the same number. With --database, that one is written as 0.

    Hash fields with expiries need --for redis-7.4 or valkey-9, and functions that use "server" need valkey-9. A
    stream with a value of exactly 16,378 or 2,097,146 bytes needs the exact version, since Redis 8.8 and Valkey 9.1
    pack it differently, and a server crashes on the other form.`,
  import: `
    --from takes redis://user:password@host:6379/1, also with valkey:// or tcp://, or a host alone. TLS is rediss://,
    valkeys:// or tls://. It also takes unix:///run/redis.sock?db=1, and host:6380,password=secret,ssl=True as Azure
    prints it. For the address of a Sentinel, it prints the URLs of the primaries.

    The URL may have the parameters db, username, password and ssl; the files ca, cert and key; servername; and
    insecure, which accepts any certificate. The spellings of redis-py work too. The certificates of further servers
    that the source names may have the host name of your URL.

    The import refuses a Redis Cluster that lacks a master or is moving slots, and a replica that is not in sync. It
    waits for a server that is loading.

    With --follow, or if the cluster has any limit, it first measures the source, and refuses what does not fit.
    Without --follow, it also stops before the first keys that do not fit. It exits with 1 if the nodes have evicted
    keys meanwhile.

    --mirror removes keys only within the chosen databases and prefix, and only after it has read the whole source. It
    never removes counters, libraries or the locks of an application. With --app it leaves a store alone if the source
    has nothing of that store. With --follow it copies all keys. It refuses empty input, but cannot see that a pipe was
    cut between two lines, so mirror a finished file.

    An RDB file is read twice, and nothing of a damaged one is stored. In a pipe, damage is noticed only at the end,
    when keys have been stored. Some JSON lines are stored only when the input ends, and counters are slow to import.

    A space that has keys, jobs, receipts, indexes or an expiry which the file lacks is refused, unless --merge-spaces,
    --replace-spaces or --mirror says what becomes of those. --if-absent adds to an existing space only with
    --merge-spaces. Imported jobs are held, unless they have failed.

    --if-absent never replaces a value, and is slower for that. With --database, all keys must come
    from one database. With --app, --atomic has no effect.`,
  compare: `
    It names each key that exists on one side only, or differs in its type, value, expiry or consumer groups, and each
    library that MemDB lacks. Expiries may be two seconds apart. Idle consumers and the counts of deliveries are
    ignored, because Redis does not send those to its replicas.

    It can run beside import --follow, because a key that differs is looked at again for up to eight seconds. One that
    never stands still counts as a difference, and is marked "keeps changing".`,
  backup: `
    In --keep, 6m means six minutes. With --keep 14d, the first backup after a long pause keeps the restore points of
    the last seven days before that pause. Use --full when memdb backups --verify has found a changed object.

    The backup of memdb salvage, or one that a release up to 0.8.0 took without --keep, becomes restore point 1. The
    next backup removes what an interrupted one has left behind.

    A backup cannot hold a database that is LOADING, because a restore has not finished it. It stores all else, names
    that database, and exits with 1. It then displaces no whole backup, and the nodes do not count it as their last
    one.`,
  backups: `
    The list needs neither the cluster nor an identity. SIZE is all that a restore point needs, and NEW is the part
    that no earlier one has. KEYS is what the nodes counted during the backup, with the keys inside spaces. In the
    databases 1 to 15 that is an estimate if keys expire, or if the replicas differ.

    --space needs the identity of an encrypted backup. It exits with 3 if no restore point has the space, and with 1
    if one cannot be read.

    --verify counts the keys exactly. Without --identity, it only compares the objects of an encrypted backup with
    their checksums.`,
  restore: `
    A time in --at chooses the newest restore point that was complete then. Without --database, --prefix takes keys
    from all databases. Counters belong to database 0 of the cluster, and --as leaves them out.

    With an admin key, a whole restore sets what memdb setting had set, after the data. With a client key it prints
    the commands. A setting that the cluster has already stays, unless you give --overwrite. Those of an atomic
    database that keeps its own keys are only printed, since they could make it evict.

    A value that the cluster refuses is named, and stops no other. The restore of a salvage exits with 1 if some
    partition had no copy left, or only damaged ones. With --json, "shortfalls" has each reason for the exit code 1,
    and "missing", "differing" and "countersDiffering" have the numbers. All numbers of keys include those inside
    spaces. "removed" counts the newer keys of spaces that --overwrite has removed. If there are any, "jobs" are those
    of the backup, beside "jobsWritten", "jobsHeld", "jobsMissing", "jobsRemoved" and "jobsLeftOut". Receipts and
    indexes have such members too.

    A restore keeps its restore point from being pruned, for up to a day. It warns if it cannot, because it may not
    write to the target.`,
};

const WIDTH = 80;

/** Extends the help of all commands below `parent`. Commander's `addHelpText` would print a second document with `--json`. */
export function addFinePoints(parent: Command, prefix = ''): void {
  for (const command of parent.commands) {
    const name = prefix + command.name();
    addFinePoints(command, `${name} `);
    const text = FINE_POINTS[name];
    if (text === undefined) continue;
    const usual = command.helpInformation.bind(command);
    const wrap = (paragraph: string): string =>
      command.createHelp().boxWrap(paragraph.trim().replace(/\s+/g, ' '), WIDTH);
    command.helpInformation = (context): string => `${usual(context)}\n${text.split('\n\n').map(wrap).join('\n\n')}\n`;
  }
}
