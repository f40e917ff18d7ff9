import { formatUrl } from '@memdb/protocol';
import { formatAddress, isWildcard } from '../../config/address.js';
import type { MemDbConfig } from '../../config/config.js';
import { ConfigError } from '../../config/config-error.js';
import { type KeyRing, parseKeys, parseValidKeys, type SharedKey } from '../../config/key-ring.js';
import { loadConfig } from '../../config/load-config.js';
import { savedText } from '../../config/saved-text.js';
import { systemErrorCode } from '../../platform/disk/disk-error.js';
import { CliError, ExitCode } from '../../terminal/cli-error.js';
import type { CliIo } from '../../terminal/cli-io.js';
import { configSources, type NamedFlag } from '../../terminal/config-sources.js';

/** The configuration and access keys of the node installed on this machine, as `memdb server` would load them. */
export interface InstalledNode {
  readonly config: MemDbConfig;
  readonly keys: KeyRing;
}

/**
 * Reads the node's configuration and keys; undefined if this machine has no node. Throws `CliError` with advice if a file
 * cannot be read, and `ConfigError` if one is invalid. `otherwise` suggests an alternative that needs neither file.
 */
export function readInstalledNode(
  io: CliIo,
  otherwise: string,
  configFile?: string,
  flags: readonly NamedFlag[] = [],
  parse: typeof parseKeys = parseKeys,
): InstalledNode | undefined {
  try {
    const sources = configSources(configFile, [], flags, io);
    const { config, origins } = loadConfig(sources);
    const { keysFile } = config.auth;
    const isNamed = sources.file !== undefined || origins.has('auth.keys_file');
    const bytes = io.readFileIfExists(keysFile);
    if (bytes !== undefined) return { config, keys: parse(keysFile, savedText(bytes)) };
    if (!isNamed) return undefined;
    const message = `there is no ${keysFile} (auth.keys_file): copy the keys file of a node there, or ${otherwise}`;
    throw new CliError('config-invalid', ExitCode.failed, message);
  } catch (error) {
    if (!(error instanceof CliError) || systemErrorCode(error.cause) !== 'EACCES') throw error;
    const message = `${error.message}; run this with sudo or as the user of the node, or ${otherwise}`;
    throw new CliError(error.code, error.exitCode, message, error.cause);
  }
}

/**
 * The URL of the cluster of this machine's node; undefined if there is no node. It has the admin key if there is one,
 * since a node admits administrators even at `limits.max_connections`.
 */
export function installedCluster(io: CliIo): { readonly url: string; readonly role: 'client' | 'admin' } | undefined {
  const otherwise = 'name the cluster with --url or MEMDB_URL';
  const installed = readInstalledNode(io, otherwise, undefined, [], (file, text) => parseKeysToConnect(file, text, io));
  if (installed === undefined) return undefined;
  const { auth } = installed.config;
  const role = installed.keys.preferred('admin') === undefined ? 'client' : 'admin';
  const key = installed.keys.preferred(role);
  if (key === undefined) {
    const message = `${auth.keysFile} has no key of role admin or client: append the output of \`memdb keygen --role admin\` to the keys file of every node, or ${otherwise}`;
    throw new CliError('no-such-key', ExitCode.failed, message);
  }
  return { url: urlOfNode(installed.config, key), role };
}

/** The URL at which the programs on a node's machine reach its cluster. */
export function urlOfNode({ node, cluster, tls }: MemDbConfig, key: SharedKey): string {
  // While plain connections are accepted, other nodes may have no certificate yet.
  const isEncrypted = (tls.certFile ?? tls.caFile) !== undefined && tls.plain === 'refused';
  // The advertised address may not work from here, but it is the one that the certificate names.
  const local = isWildcard(node.listen.host) ? { ...node.listen, host: '127.0.0.1' } : node.listen;
  const addresses = [...(isEncrypted ? [] : [local]), node.advertise, ...cluster.seeds];
  const seeds = [...new Map(addresses.map((address) => [formatAddress(address), address])).values()];
  const security = isEncrypted && { tls: true, ...(tls.caFile !== undefined && { caFile: tls.caFile }) };
  return formatUrl({ keyId: key.id, secret: key.secret, seeds, ...security });
}

/** A running node ignores a mistake in its keys file, and the operator then needs the commands most. */
function parseKeysToConnect(file: string, text: string, io: CliIo): KeyRing {
  try {
    return parseKeys(file, text);
  } catch (error) {
    const valid = parseValidKeys(text);
    if (!(error instanceof ConfigError) || (valid.preferred('admin') ?? valid.preferred('client')) === undefined)
      throw error;
    io.writeError(`memdb: warning: ${error.message}\n`);
    return valid;
  }
}
