import { type ApplicationsReport, parseUrl } from '@memdb/protocol';
import { type Address, formatAddress, parseAddress } from '../../config/address.js';
import type { SharedKey } from '../../config/key-ring.js';
import { requireDatabase } from '../../migrate/key-address.js';
import { DatabaseRange } from '../../model/database-range.js';
import { loadBalancerOf } from '../../provisioning/redis-url.js';
import { CliError, ExitCode } from '../../terminal/cli-error.js';
import type { CliContext } from '../context/cli-context.js';
import { applicationsAt } from './application-access.js';
import { type DataOptions, findCluster, withClient } from './connection.js';

/** What a Redis client needs to connect. A URL names the first address. */
export interface RedisAccess {
  readonly key: SharedKey;
  readonly addresses: readonly Address[];
  readonly tls: boolean;
  /** The certificate of the authority, on this machine. */
  readonly caFile?: string | undefined;
  /** What sentinels are asked for. */
  readonly name?: string | undefined;
}

interface AccessOptions extends DataOptions {
  readonly address?: string;
  readonly tls?: true;
  readonly database?: number;
}

const SETTINGS = { data: 'redis.listen', sentinel: 'redis.sentinel_listen', cluster: 'redis.cluster_listen' } as const;

/** Asks the nodes how an application reaches one kind of their ports. */
export async function redisOfApplication(
  name: string,
  port: keyof typeof SETTINGS,
  options: AccessOptions,
  context: CliContext,
): Promise<RedisAccess> {
  const { io, report } = context;
  const url = (await findCluster(options.url, io)).urlFor('client');
  const [shown, { byNode, absent }] = await withClient(context, { ...options, app: undefined }, (client) => {
    const applications = applicationsAt(url, client, io);
    return Promise.all([applications.show(name), applications.registry.read()]);
  });
  requireDatabase(new DatabaseRange(0, shown.databases), options.database ?? 0, '', name);
  const addressOf = ({ redis, redisPorts }: ApplicationsReport): string | undefined =>
    port === 'data' ? redis && formatAddress(redis) : redisPorts?.[port];
  const serving = [...byNode.values()].filter(addressOf);
  if (serving.length === 0) {
    const message = `no node that answers has such a port. Set ${SETTINGS[port]} on every node, and restart them; if they have it, upgrade them`;
    throw new CliError('no-redis', ExitCode.failed, message);
  }
  const only = options.address ?? (port === 'data' ? loadBalancerOf(serving) : undefined);
  const texts = only === undefined ? new Set(serving.map(addressOf)) : [only];
  const addresses = [...texts].flatMap((text = '') => parseAddress(text) ?? []);
  if (addresses.length === 0)
    throw new CliError('usage', ExitCode.usage, '--address must be "host:port", as in 10.0.0.1:6379');
  if (port !== 'data' && absent.length > 0 && options.address === undefined)
    report.note(`memdb: node ${absent.join(' and node ')} does not answer, so add its address yourself`);
  const { keyId, secret, caFile } = parseUrl(shown.clientUrl);
  const [{ redis, redisPorts }] = serving;
  const tls = options.tls ?? (redis ?? redisPorts)?.isEncrypted === true;
  return { key: { id: keyId, role: 'client', secret }, addresses, tls, caFile, name: redisPorts?.name };
}
