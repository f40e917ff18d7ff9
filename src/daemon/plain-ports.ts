import { join } from 'node:path';
import { type Address, formatAddress, isLoopback } from '../config/address.js';
import type { MemDbConfig } from '../config/config.js';
import { ConfigError } from '../config/config-error.js';
import { extraProcessNumbers } from '../platform/disk/process-directories.js';
import { IDENTITY_FILE } from '../storage/recovery/identity-file.js';
import type { CliIo } from '../terminal/cli-io.js';

/** Data and secrets leave a machine without TLS only if a setting says so (docs/reference/tls.md#without-tls). */

function exposureOf(addresses: readonly (Address | undefined)[]): string | undefined {
  const open = addresses.filter((address) => address !== undefined).filter(({ host }) => !isLoopback(host));
  if (open.length === 0) return undefined;
  return `${open.map(formatAddress).join(' and ')} can be reached from other machines without TLS`;
}

/** Says which of a node's ports for data lack TLS although no setting allows that; undefined if none does. */
export function missingTlsWarning({ node, redis, tls }: MemDbConfig): string | undefined {
  if (tls.certFile !== undefined || tls.plain === 'accepted') return undefined;
  const exposure = exposureOf([node.listen, redis.listen, redis.sentinelListen, redis.clusterListen]);
  return (
    exposure &&
    `${exposure}: set tls.cert and tls.key, which memdb init makes. In a trusted network, set tls.plain = "accepted" instead`
  );
}

/** Throws `ConfigError` if such a node has a new data directory. A node without a disk cannot tell whether it has run before. */
export function requireTlsOfNewNode(config: MemDbConfig, io: CliIo): void {
  const message = missingTlsWarning(config);
  if (message === undefined || config.storage.durability === 'none') return;
  const { dataDir } = config.node;
  if (io.readFileIfExists(join(dataDir, IDENTITY_FILE)) === undefined && extraProcessNumbers(dataDir).length === 0)
    throw new ConfigError([{ source: 'configuration', key: 'tls.cert', message }]);
}

/** Like `missingTlsWarning`, for the ports of a manager. */
export function missingManagerTlsWarning({ manager }: MemDbConfig): string | undefined {
  if (manager.tls !== undefined || manager.plain === 'accepted') return undefined;
  const exposure = exposureOf([manager.listen, manager.grpcListen]);
  return (
    exposure &&
    `${exposure}: set manager.cert_file and manager.key_file. In a trusted network, or behind an ingress with TLS, set manager.plain = "accepted" instead`
  );
}
