import type { MemDbConfig } from '../config/config.js';
import { ConfigError } from '../config/config-error.js';
import { advertisedRedisPorts } from '../config/redis-ports.js';
import { isReadableByOthers } from '../platform/disk/file-watch.js';
import { certificateFaults } from '../platform/network/certificate-checks.js';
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
export function loadNodeTls({ tls, node, redis }: MemDbConfig, io: CliIo): NodeTls | undefined {
  const { certFile, keyFile, caFile } = tls;
  if (certFile === undefined || keyFile === undefined) {
    if (caFile === undefined) return undefined;
    const message =
      'tls.ca alone is for `memdb manager`: a node that speaks TLS needs a certificate of its own, tls.cert and tls.key';
    throw new ConfigError([{ source: caFile, key: 'tls.cert', message }]);
  }
  const addresses = [node.advertise, ...Object.values(advertisedRedisPorts({ node, redis }))];
  const hosts = [...new Set(addresses.flatMap((address) => address?.host ?? []))];
  const files: TlsFiles = { section: 'tls', certFile, keyFile, caFile, hosts };
  const credentials = loadTls(files, io);
  const warnings: string[] = [];
  if (isReadableByOthers(keyFile)) {
    warnings.push(`${keyFile} can be read by other users of this machine; run: chmod 600 ${shellWord(keyFile)}`);
  }
  return { files, credentials, acceptsPlain: tls.plain === 'accepted', warnings };
}

/** Why other nodes and MemDB's clients would refuse this node's certificate, one sentence for each reason. */
export async function faultsOfNodeCertificate(
  { node }: MemDbConfig,
  tls: NodeTls | undefined,
  io: CliIo,
): Promise<string[]> {
  if (tls === undefined) return [];
  const faults = await certificateFaults(tls.credentials, [node.advertise.host], io.nowMs());
  return faults.map(({ message }) => `the certificate in ${tls.files.certFile} ${message}`);
}

export function registerCertificateExpiry(
  telemetry: Telemetry,
  credentials: Pick<TlsCredentials, 'expiresMs'>,
  nowMs: () => number,
): void {
  telemetry.gauge(
    'tls_certificate_expires_seconds',
    'Time until the certificate, or one of its issuers, expires.',
    () => Math.round((credentials.expiresMs - nowMs()) / 1000),
  );
}

/** Registers metrics that show when the certificate must be renewed, and whether TLS connections fail. */
export function registerTlsMetrics(
  telemetry: Telemetry,
  credentials: Pick<TlsCredentials, 'expiresMs'>,
  nowMs: () => number,
): { readonly failures: { value: number } } {
  registerCertificateExpiry(telemetry, credentials, nowMs);
  return {
    failures: telemetry.counter('tls_failures_total', 'Connections that ended before their TLS handshake was done.'),
  };
}
