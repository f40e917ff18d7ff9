import { join } from 'node:path';
import { formatUrl, MemDbError, parseUrl } from '@memdb/protocol';
import { type Command, Option } from 'commander';
import { formatAddress, parseAddress } from '../../config/address.js';
import { type KeyRing, parseKeys, type SharedKey } from '../../config/key-ring.js';
import { advertisedRedisPorts } from '../../config/redis-ports.js';
import { savedText } from '../../config/saved-text.js';
import { requireDatabase } from '../../migrate/key-address.js';
import { rangeOf } from '../../model/rights.js';
import { ATOMIC_DATABASE, redisUrl } from '../../provisioning/redis-url.js';
import { redisPassword } from '../../redis/endpoint/password.js';
import { CliError, ExitCode } from '../../terminal/cli-error.js';
import type { CliIo } from '../../terminal/cli-io.js';
import { defaultConfigFile } from '../../terminal/config-sources.js';
import { textTable } from '../../terminal/text-table.js';
import { type RedisAccess, redisOfApplication } from '../cluster/application-redis.js';
import { defaultDataDirectory, keysFileName } from '../cluster/cluster-file.js';
import { runningDevCluster, URL_HELP } from '../cluster/connection.js';
import { type InstalledNode, readInstalledNode, urlOfNode } from '../cluster/installed-node.js';
import type { CliContext } from '../context/cli-context.js';
import { addPlaceOptions } from './database-option.js';

const devKeysFile = join(defaultDataDirectory, keysFileName);

interface RedisUrlOptions {
  readonly app?: string;
  readonly database?: number;
  readonly url?: string;
  readonly config?: string;
  readonly keys?: string;
  readonly address?: string;
  readonly tls?: true;
  readonly key?: string;
  readonly atomic?: true;
  readonly sentinel?: true;
  readonly cluster?: true;
}

/** `memdb redis-url`: prints the connection URL for Redis clients. */
export function registerRedisUrl(program: Command, context: CliContext): void {
  const command = program.command('redis-url');
  addPlaceOptions(command, {
    app: "for this application's Redis store, with its own password and the addresses of all nodes",
    database: 'select this database',
  })
    .option('--url <url>', `the cluster to ask, with --app or --keys: ${URL_HELP}`)
    .description(
      'print the URL for clients of Redis: of the development cluster that runs here, else of an installed node',
    )
    .option(
      '--atomic',
      `select database ${ATOMIC_DATABASE}, where a transaction may use any keys, as in Redis (default, while databases 0 to 15 are unused)`,
    )
    .option('--config <file>', `configuration file of the node (default: ${defaultConfigFile}, if it exists)`)
    .option('--keys <file>', 'auth.keys_file')
    .option('--address <host:port>', 'where clients connect, if that is not redis.listen')
    .option('--tls', 'clients connect with TLS, as they do where the configuration names a certificate')
    .option('--key <id>', 'connect with this client key (default: the first one)')
    .option(
      '--sentinel',
      'print what a client needs to find a live node through Sentinel; --address is then a sentinel',
    )
    .addOption(
      new Option(
        '--cluster',
        'print the URL for clients of Redis Cluster; --address is then that of redis.cluster_listen',
      ).conflicts('sentinel'),
    )
    .action(async (options: RedisUrlOptions) => {
      const { report } = context;
      const { app, cluster, sentinel } = options;
      if (app !== undefined && (options.key ?? options.keys ?? options.config) !== undefined)
        command.error(
          'error: --app asks the cluster, so it takes --url and MEMDB_AUTH_KEYS_FILE in the place of --key, --keys and --config',
        );
      if ((app ?? options.keys) === undefined && options.url !== undefined)
        command.error('error: --url needs --app or --keys');
      if (cluster && options.database) command.error('error: clients of Redis Cluster have only database 0');
      if (options.atomic && options.database !== undefined) command.error('error: give either --atomic or --database');
      const port = sentinel ? 'sentinel' : cluster ? 'cluster' : 'data';
      const access =
        app === undefined ? redisOfKeysFile(options, context) : await redisOfApplication(app, port, options, context);
      const { key, addresses, tls } = access;
      const database = cluster ? undefined : await databaseToSelect(key, options, context);
      if (sentinel) return printSentinels(access, database, context);
      const url = redisUrl(key, addresses[0], tls) + (database === undefined ? '' : `/${database}`);
      const document = {
        url,
        ...addresses[0],
        username: key.id,
        password: redisPassword(key.secret),
        tls,
        ca: tls ? access.caFile : undefined,
      };
      const nodes = cluster && { nodes: addresses.map((one) => ({ ...one })) };
      report.result({ ...document, ...(database !== undefined && { database }), ...nodes }, `${url}\n`);
    });
}

function redisOfKeysFile(options: RedisUrlOptions, context: CliContext): RedisAccess {
  const [ofDev, ofInstalled] = options.sentinel
    ? [sentinelsOfDevCluster, sentinelOfInstalledNode]
    : options.cluster
      ? [shardOfDevCluster, shardOfInstalledNode]
      : [redisOfDevCluster, redisOfInstalledNode];
  return (isOfDev(options) ? ofDev(options.key, context.io) : undefined) ?? ofInstalled(options, context);
}

/** All databases of an application, or of a key with `atomic_from`, are atomic, and it has no database 16. */
async function databaseToSelect(
  key: SharedKey,
  options: RedisUrlOptions,
  context: CliContext,
): Promise<number | undefined> {
  const { app, atomic, database } = options;
  const range = rangeOf(key.rights);
  if (database !== undefined) requireDatabase(range, database);
  if (database !== undefined || app !== undefined || !range.isAll) return database;
  const doubt = atomic ? undefined : await doubtAboutAtomic(key, options, context);
  if (doubt === undefined) return ATOMIC_DATABASE;
  // The settings for Sentinel are no URL, and need not name a database.
  if (options.sentinel) return undefined;
  const message = `${doubt}. Say which database you mean: --atomic for ${ATOMIC_DATABASE}, which behaves as a single Redis, or --database 0 for programs that already use that`;
  throw new CliError('usage', ExitCode.usage, message);
}

/** Why programs may expect their data in the databases 0 to 15; undefined if there is none. */
async function doubtAboutAtomic(
  key: SharedKey,
  options: RedisUrlOptions,
  context: CliContext,
): Promise<string | undefined> {
  if (key.rights !== undefined) return `the access key ${key.id} is restricted`;
  const { io } = context;
  const { hasLeaderlessKeys } = await import('../cluster/leaderless-keys.js');
  const dev = runningDevCluster(io);
  // A keys file without a configuration says nothing about where the cluster is.
  const named =
    options.keys !== undefined && options.config === undefined
      ? (options.url ?? io.environment.MEMDB_URL ?? dev?.clientUrl)
      : undefined;
  const given = (isOfDev(options) ? dev?.clientUrl : named) || urlOfNode(requireInstalledNode(options, io).config, key);
  try {
    const { keyPrefix: _, ...place } = parseUrl(given);
    const client = await context.connect(formatUrl({ ...place, keyId: key.id, secret: key.secret }), {});
    const hasKeys = await hasLeaderlessKeys(client, () => io.nowMs()).finally(() => client.close());
    if (hasKeys === undefined) return 'the databases 0 to 15 are too large to tell whether they are in use';
    return hasKeys ? 'the databases 0 to 15 hold keys outside applications' : undefined;
  } catch (error) {
    if (!(error instanceof MemDbError)) throw error;
    return `the cluster does not say whether the databases 0 to 15 are in use (${error.message})`;
  }
}

function isOfDev({ config, keys, address, tls }: RedisUrlOptions): boolean {
  return (config ?? keys ?? address ?? tls) === undefined;
}

/** Undefined if no development cluster runs. */
function shardOfDevCluster(keyId: string | undefined, io: CliIo): RedisAccess | undefined {
  const cluster = runningDevCluster(io);
  if (cluster === undefined) return undefined;
  const addresses = (cluster.redisCluster ?? []).flatMap((text) => parseAddress(text) ?? []);
  if (addresses.length === 0) {
    const message =
      'the development cluster that runs here has no port for clients of Redis Cluster, since those ports were in use or an earlier version started it: stop it, and start it again with memdb dev, on another --port if they are still in use';
    throw new CliError('no-redis', ExitCode.failed, message);
  }
  return { key: devKey(keyId, io), addresses, tls: false };
}

function shardOfInstalledNode(options: RedisUrlOptions, { io, report }: CliContext): RedisAccess {
  const { address: given, ...others } = options;
  const { config, keys } = requireInstalledNode(others, io);
  const address = given === undefined ? advertisedRedisPorts(config).cluster : parseAddress(given);
  if (address === undefined && given !== undefined)
    throw new CliError('usage', ExitCode.usage, '--address must be "host:port", as in 10.0.0.1:7000');
  if (address === undefined) {
    const message =
      'redis.cluster_listen of the installed node is "off". Set it on every node, as in "0.0.0.0:7000", and restart them; or pass --address if the node has that setting from elsewhere';
    throw new CliError('no-redis', ExitCode.failed, message);
  }
  if (config.redis.clusterAdvertise === undefined)
    report.note("memdb: give clients the other nodes' addresses too, so that they can start while this one is down");
  return {
    key: findKey(keys, options.key),
    addresses: [address],
    tls: options.tls ?? config.tls.certFile !== undefined,
  };
}

/** Undefined if no development cluster runs. */
function redisOfDevCluster(keyId: string | undefined, io: CliIo): RedisAccess | undefined {
  const url = runningDevCluster(io)?.redisUrl;
  if (url === null) {
    const message =
      'clients of Redis cannot connect to the development cluster that runs here, since its ports for them were in use or an earlier version started it: stop it, and start it again with memdb dev, on another --port if they are still in use';
    throw new CliError('no-redis', ExitCode.failed, message);
  }
  if (url === undefined) return undefined;
  // The stored URL has the key from when the cluster started, which may have been rotated since.
  const { hostname: host, port } = new URL(url);
  return { key: devKey(keyId, io), addresses: [{ host, port: Number(port) }], tls: false };
}

function devKey(keyId: string | undefined, io: CliIo): SharedKey {
  return findKey(parseKeys(devKeysFile, savedText(io.readFile(devKeysFile))), keyId);
}

/** The sentinels of the running development cluster; undefined if none runs. */
function sentinelsOfDevCluster(keyId: string | undefined, io: CliIo): RedisAccess | undefined {
  const cluster = runningDevCluster(io);
  if (cluster === undefined) return undefined;
  if (cluster.sentinel === undefined) {
    const message =
      'the development cluster that runs here has no Sentinel, since its ports were in use or an earlier version started it: stop it, and start it again with memdb dev, on another --port if they are still in use';
    throw new CliError('no-redis', ExitCode.failed, message);
  }
  const { name, addresses } = cluster.sentinel;
  return { name, addresses: addresses.flatMap((text) => parseAddress(text) ?? []), key: devKey(keyId, io), tls: false };
}

function sentinelOfInstalledNode(options: RedisUrlOptions, { io, report }: CliContext): RedisAccess {
  const { address: given, ...others } = options;
  const { config, keys } = requireInstalledNode(others, io);
  const address = given === undefined ? advertisedRedisPorts(config).sentinel : parseAddress(given);
  if (address === undefined && given !== undefined)
    throw new CliError('usage', ExitCode.usage, '--address must be "host:port", as in 10.0.0.1:26379');
  if (address === undefined) {
    const message =
      'redis.sentinel_listen of the installed node is "off". Set it on every node, as in "0.0.0.0:26379", and restart them; or pass --address if the node has that setting from elsewhere';
    throw new CliError('no-redis', ExitCode.failed, message);
  }
  report.note("memdb: give clients the other nodes' sentinels too, so that they can start while this one is down");
  const tls = options.tls ?? config.tls.certFile !== undefined;
  const key = findKey(keys, options.key);
  if (options.key === undefined && key.rights === undefined)
    report.note('memdb: this password reaches all data of the cluster. For that of one application, add --app NAME');
  return { name: config.cluster.name, addresses: [address], key, tls, caFile: config.tls.caFile };
}

function printSentinels(
  { name = '', addresses: sentinels, key, tls, caFile }: RedisAccess,
  database: number | undefined,
  { report }: CliContext,
): void {
  const password = redisPassword(key.secret);
  const ca = tls ? caFile : undefined;
  if (tls && !report.json)
    report.note('memdb: the sentinels need TLS too, which most clients set apart from that of the nodes');
  const rows = [
    ['name', name],
    ['sentinels', sentinels.map(formatAddress).join(',')],
    ['username', key.id],
    ['password', password],
    ['sentinel-password', password],
    ['tls', `${tls}`],
    ...(ca === undefined ? [] : [['ca', ca]]),
    ...(database === undefined ? [] : [['database', `${database}`]]),
  ];
  const document = {
    name,
    sentinels: sentinels.map((one) => ({ ...one })),
    username: key.id,
    password,
    sentinelPassword: password,
    tls,
    ca,
    ...(database !== undefined && { database }),
  };
  report.result(document, textTable(rows));
}

function requireInstalledNode(options: RedisUrlOptions, io: CliIo): InstalledNode {
  const named = [
    { option: 'keys', key: 'auth.keys_file', value: options.keys },
    { option: 'address', key: 'redis.listen', value: options.address },
  ];
  const otherwise = 'name a keys file and an address with --keys and --address';
  const installed = readInstalledNode(io, otherwise, options.config, named);
  if (installed === undefined) {
    const dev =
      runningDevCluster(io) === undefined
        ? 'no development cluster runs here (memdb dev starts one)'
        : `the development cluster takes no option but --key (its keys are in ${devKeysFile})`;
    throw new CliError('no-redis', ExitCode.failed, `there is no node in /etc/memdb, and ${dev}; or ${otherwise}`);
  }
  return installed;
}

function redisOfInstalledNode(options: RedisUrlOptions, { io }: CliContext): RedisAccess {
  const installed = requireInstalledNode(options, io);
  const { redis, tls } = installed.config;
  // `--address` has become `redis.listen`, and overrides both.
  const { advertise, loadBalancer }: Partial<typeof redis> = options.address === undefined ? redis : {};
  const address = loadBalancer ?? advertisedRedisPorts({ ...installed.config, redis: { ...redis, advertise } }).data;
  if (address === undefined) {
    const message =
      'clients of Redis cannot connect: redis.listen of the installed node is "off". Set it, as in "127.0.0.1:6379", and restart the node; or pass --address if the node has that setting from elsewhere';
    throw new CliError('no-redis', ExitCode.failed, message);
  }
  return {
    key: findKey(installed.keys, options.key),
    addresses: [address],
    tls: options.tls ?? tls.certFile !== undefined,
  };
}

function findKey(ring: KeyRing, id: string | undefined): SharedKey {
  const keys = ring.all('client');
  if (keys.length === 0) {
    const message =
      'the keys file holds no key of role "client": append the output of `memdb keygen --role client` to that of every node';
    throw new CliError('config-invalid', ExitCode.failed, message);
  }
  const key = id === undefined ? keys[0] : keys.find((each) => each.id === id);
  if (key !== undefined) return key;
  const known = keys.map((each) => each.id).join(', ');
  throw new CliError('no-such-key', ExitCode.usage, `there is no client key "${id}"; the keys file has ${known}`);
}
