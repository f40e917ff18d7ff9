import { join } from 'node:path';
import type { Command } from 'commander';
import { isWildcard } from '../../config/address.js';
import { type KeyRing, parseKeys, type SharedKey } from '../../config/key-ring.js';
import { CliError, ExitCode } from '../../terminal/cli-error.js';
import type { CliIo } from '../../terminal/cli-io.js';
import { defaultConfigFile } from '../../terminal/config-sources.js';
import { asText } from '../../terminal/value-text.js';
import { defaultDataDirectory, keysFileName } from '../cluster/cluster-file.js';
import { runningDevCluster } from '../cluster/connection.js';
import { readInstalledNode } from '../cluster/installed-node.js';
import { redisUrl } from '../cluster/redis-url.js';
import type { CliContext } from '../context/cli-context.js';

const devKeysFile = join(defaultDataDirectory, keysFileName);

interface RedisUrlOptions {
  readonly config?: string;
  readonly keys?: string;
  readonly address?: string;
  readonly tls?: true;
  readonly key?: string;
}

/** `memdb redis-url`: prints the connection URL for Redis clients. */
export function registerRedisUrl(program: Command, context: CliContext): void {
  program
    .command('redis-url')
    .description(
      'print the URL for clients of Redis: of the development cluster that runs here, else of an installed node',
    )
    .option('--config <file>', `configuration file of the node (default: ${defaultConfigFile}, if it exists)`)
    .option('--keys <file>', 'auth.keys_file')
    .option('--address <host:port>', 'where clients connect, if that is not redis.listen')
    .option('--tls', 'clients connect with TLS, as they do where the configuration names a certificate')
    .option('--key <id>', 'connect with this client key (default: the first one)')
    .action((options: RedisUrlOptions) => {
      const isOfDev = Object.keys(options).every((option) => option === 'key');
      const url =
        (isOfDev ? redisUrlOfDevCluster(options.key, context.io) : undefined) ??
        redisUrlOfInstalledNode(options, context.io);
      const { protocol, username, password, hostname, port } = new URL(url);
      const host = hostname.replace(/^\[(.*)\]$/, '$1');
      const document = { url, host, port: Number(port), username, password, tls: protocol === 'rediss:' };
      context.report.result(document, `${url}\n`);
    });
}

/** The Redis URL of the running development cluster; undefined if none runs. */
function redisUrlOfDevCluster(keyId: string | undefined, io: CliIo): string | undefined {
  const url = runningDevCluster(io)?.redisUrl;
  if (url === null) {
    const message =
      'clients of Redis cannot connect to the development cluster that runs here, since its ports for them were in use or an earlier version started it: stop it, and start it again with memdb dev, on another --port if they are still in use';
    throw new CliError('no-redis', ExitCode.failed, message);
  }
  if (url === undefined) return undefined;
  // The stored URL has the key from when the cluster started, which may have been rotated since.
  const { hostname: host, port } = new URL(url);
  const keys = parseKeys(devKeysFile, asText(io.readFile(devKeysFile)) ?? '');
  return redisUrl(findKey(keys, keyId), { host, port: Number(port) }, false);
}

function redisUrlOfInstalledNode(options: RedisUrlOptions, io: CliIo): string {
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
  const { redis, node, tls } = installed.config;
  if (redis.listen === undefined) {
    const message =
      'clients of Redis cannot connect: redis.listen of the installed node is "off". Set it, as in "127.0.0.1:6379", and restart the node; or pass --address if the node has that setting from elsewhere';
    throw new CliError('no-redis', ExitCode.failed, message);
  }
  const address = isWildcard(redis.listen.host) ? { ...redis.listen, host: node.advertise.host } : redis.listen;
  return redisUrl(findKey(installed.keys, options.key), address, options.tls ?? tls.certFile !== undefined);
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
