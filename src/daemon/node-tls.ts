import { formatAddress, isLoopback } from '../config/address.js';
import type { MemDbConfig } from '../config/config.js';
import { ConfigError } from '../config/config-error.js';
import { isReadableByOthers } from '../platform/disk/file-watch.js';
import type { TlsCredentials } from '../platform/network/tls-credentials.js';
import type { Telemetry } from '../ports/telemetry.js';
import type { CliIo } from '../terminal/cli-io.js';
import { shellWord } from '../terminal/text-table.js';
import { loadTls, type TlsFiles } from './tls-files.js';

export interface NodeTls {
  readonly files: TlsFiles;
  readonly credentials: TlsCredentials;
  /** Connections without TLS are accepted too. */
  readonly acceptsPlain: boolean;
  readonly warnings: readonly string[];
}

/** Reads and checks the files of `[tls]`; undefined if none are configured. Throws `ConfigError`. */
export function loadNodeTls({ tls }: MemDbConfig, io: CliIo): NodeTls | undefined {
  const { certFile, keyFile, caFile } = tls;
  if (certFile === undefined || keyFile === undefined) {
    if (caFile === undefined) return undefined;
    const message =
      'tls.ca alone is for `memdb manager`: a node that speaks TLS needs a certificate of its own, tls.cert and tls.key';
    throw new ConfigError([{ source: caFile, key: 'tls.cert', message }]);
  }
  const files: TlsFiles = { section: 'tls', certFile, keyFile, caFile };
  const credentials = loadTls(files, io);
  const warnings: string[] = [];
  if (isReadableByOthers(keyFile)) {
    warnings.push(`${keyFile} can be read by other users of this machine; run: chmod 600 ${shellWord(keyFile)}`);
  }
  if (credentials.expiresMs < io.nowMs()) {
    const expired = new Date(credentials.expiresMs).toISOString();
    warnings.push(
      `the certificate in ${certFile} expired at ${expired}: nobody will connect until the file is renewed`,
    );
  }
  return { files, credentials, acceptsPlain: tls.plain === 'accepted', warnings };
}

/** Registers metrics that show when the certificate must be renewed, and whether TLS connections fail. */
export function registerTlsMetrics(
  telemetry: Telemetry,
  credentials: Pick<TlsCredentials, 'expiresMs'>,
  nowMs: () => number,
): { readonly failures: { value: number } } {
  telemetry.gauge('tls_certificate_expires_seconds', 'Time until the certificate of the node expires.', () =>
    Math.round((credentials.expiresMs - nowMs()) / 1000),
  );
  return {
    failures: telemetry.counter('tls_failures_total', 'Connections that ended before their TLS handshake was done.'),
  };
}

/** A warning about addresses that other machines can reach without encryption, if there are any. */
export function unencryptedWarning(
  { node, redis }: Pick<MemDbConfig, 'node' | 'redis'>,
  tls: { readonly acceptsPlain: boolean } | undefined,
): string | undefined {
  if (tls?.acceptsPlain === false) return undefined;
  const open = [node.listen, node.http, redis.listen, redis.sentinelListen, redis.clusterListen]
    .filter((address) => address !== undefined)
    .filter(({ host }) => !isLoopback(host));
  if (open.length === 0) return undefined;
  const advice = tls === undefined ? 'set tls.cert and tls.key' : 'set tls.plain to "refused"';
  return `${open.map(formatAddress).join(' and ')} can be reached from other machines, and what is sent is not encrypted: ${advice}, or keep it inside a trusted network`;
}
