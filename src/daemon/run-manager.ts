import { type ConnectOptions, connect } from '@memdb/client';
import { type Manager, startManager } from '@memdb/clustermanager';
import { formatAddress } from '../config/address.js';
import type { MemDbConfig } from '../config/config.js';
import { ConfigError } from '../config/config-error.js';
import type { LoadedConfig } from '../config/load-config.js';
import { demandsTls } from '../model/tls-mark.js';
import type { TlsCredentials } from '../platform/network/tls-credentials.js';
import { keepGarbageYoung } from '../platform/process/heap-growth.js';
import { openParentChannel, type ParentChannel } from '../platform/process/parent-channel.js';
import { SystemRandom } from '../platform/process/system-random.js';
import { SystemTimers } from '../platform/process/system-time.js';
import { createSystemLuaPort } from '../platform/script-thread.js';
import { feedWatchdog } from '../platform/service-manager.js';
import { JsonTelemetry } from '../platform/telemetry/json-telemetry.js';
import { Applications } from '../provisioning/applications.js';
import { roomRefusalOfRequest } from '../provisioning/reconfiguration-room.js';
import { RedisExecutor } from '../redis/proposer/executor.js';
import { HttpCommands } from '../remote-redis/http-commands.js';
import { ExitCode } from '../terminal/cli-error.js';
import type { ProcessContext } from '../terminal/cli-io.js';
import { describeFailure } from '../terminal/failure.js';
import { StopRequest } from '../terminal/stop-request.js';
import { CertificateWatch } from './certificate-watch.js';
import { ManagerCredentialFiles } from './manager-access.js';
import { registerCertificateExpiry } from './node-tls.js';
import { missingManagerTlsWarning } from './plain-ports.js';
import { isListenFailure, listenError } from './start-error.js';
import { loadTls, type TlsFiles } from './tls-files.js';

const APPLICATION_TIMEOUT_MS = 10_000;

export interface RunManagerOptions {
  readonly load: () => LoadedConfig;
  /** True if `memdb dev` started this process, which then reports its state to that parent and exits with it. */
  readonly withParent: boolean;
  readonly context: ProcessContext;
}

/** Runs the manager until it is asked to stop. Throws if it cannot start. */
export async function runManager({ load, withParent, context }: RunManagerOptions): Promise<ExitCode> {
  const parent = withParent ? openParentChannel() : undefined;
  try {
    const { config, warnings } = load();
    feedWatchdog();
    const telemetry = new JsonTelemetry({ level: config.log.level, format: config.log.format });
    for (const message of warnings) telemetry.log('warn', 'config-warning', { message });
    const files: TlsFiles | undefined = config.manager.tls && {
      section: 'manager',
      hosts: [config.manager.listen.host],
      ...config.manager.tls,
    };
    const credentials = files && loadTls(files, context.io);
    const accessFiles = new ManagerCredentialFiles({ config, load, io: context.io, telemetry });
    const manager = await start(config, accessFiles, credentials, telemetry, context, parent);
    accessFiles.follow((access) => manager.setAccess(access));
    credentials?.onReplaced((renewed) => manager.setTls(renewed));
    const watch = files && credentials && new CertificateWatch(credentials, files, context.io, telemetry);
    if (credentials) registerCertificateExpiry(telemetry, credentials, () => context.io.nowMs());
    telemetry.gauge('reload_failed', '1 while the manager refuses a changed file.', () =>
      Number(accessFiles.isRefused || watch?.refusal !== undefined),
    );
    return await waitUntilManagerStops(manager, telemetry, parent).finally(() => watch?.stop());
  } catch (error) {
    parent?.send({ kind: 'failed', message: describeFailure(error, context).message });
    parent?.close();
    throw error;
  }
}

async function start(
  config: MemDbConfig,
  accessFiles: ManagerCredentialFiles,
  credentials: TlsCredentials | undefined,
  telemetry: JsonTelemetry,
  { io, version }: ProcessContext,
  parent: ParentChannel | undefined,
): Promise<Manager> {
  const { manager, cluster, node, tls, limits } = config;
  const seeds = cluster.seeds.length > 0 ? cluster.seeds : [node.advertise];
  const nodeTls = nodesSpeakTls(config) ? { caFile: tls.caFile } : undefined;
  const message = missingManagerTlsWarning(config);
  if (message !== undefined) {
    if (!(await mayGoWithoutTls({ seeds, key: accessFiles.access.adminKeys[0], tls: nodeTls ?? false })))
      throw new ConfigError([{ source: 'configuration', key: 'manager.cert_file', message }]);
    telemetry.log('warn', 'not-encrypted', { message });
  }
  const local = new RedisExecutor({
    scriptTimeoutMs: () => limits.scriptTimeoutMs,
    lua: createSystemLuaPort(),
    timers: new SystemTimers(),
    random: new SystemRandom(),
    telemetry,
  });
  keepGarbageYoung();
  try {
    const started = await startManager({
      clusterName: cluster.name,
      version,
      seeds,
      ...accessFiles.access,
      listen: manager.listen,
      grpcListen: manager.grpcListen,
      valueBytesMax: limits.valueBytesMax,
      commands: (db, keyCount, database, keyId) => {
        const rights = () => (keyId === undefined ? undefined : accessFiles.rightsOf(keyId));
        return new HttpCommands(db, { nowMs: () => io.nowMs(), local, keyCount, database, rights });
      },
      applications: {
        onChange: (all) => accessFiles.setApplications(all),
        actionsOf: (client) =>
          new Applications({
            client,
            timeoutMs: APPLICATION_TIMEOUT_MS,
            root: () => accessFiles.root,
            security: nodesSpeakTls(config)
              ? { tls: true, ...(tls.caFile !== undefined && { caFile: tls.caFile }) }
              : {},
            random: new SystemRandom(),
            nowMs: () => io.nowMs(),
            pause: (ms) => io.pause(ms),
          }),
      },
      roomRefusal: roomRefusalOfRequest,
      sessionMs: manager.sessionMs,
      corsOrigins: manager.corsOrigins,
      tls: credentials?.server,
      nodeTls,
      telemetry,
    });
    const url = `${credentials === undefined ? 'http' : 'https'}://${formatAddress(started.address)}`;
    const grpc = started.grpcAddress && formatAddress(started.grpcAddress);
    telemetry.log('info', 'listening', { url, grpc });
    parent?.send({ kind: 'listening', url });
    void started.connected.then(() => parent?.send({ kind: 'connected' }));
    return started;
  } catch (error) {
    if (!isListenFailure(error)) throw error;
    const { grpcListen } = manager;
    const isGrpc = grpcListen !== undefined && (error as { readonly port?: number }).port === grpcListen.port;
    const flag = parent !== undefined ? 'memdb dev --manager-port' : isGrpc ? 'manager.grpc_listen' : '--listen';
    throw listenError(isGrpc ? grpcListen : manager.listen, flag, error);
  }
}

/** Whether the cluster answers, and is one whose manager has never needed TLS. */
async function mayGoWithoutTls(options: ConnectOptions): Promise<boolean> {
  const client = await connect({ ...options, role: 'admin' }).catch(() => undefined);
  const id = client?.topology?.clusterId;
  await client?.close();
  return id !== undefined && !demandsTls(id);
}

/** True if the configuration names a certificate or a CA, and plain connections are refused. */
function nodesSpeakTls({ tls }: MemDbConfig): boolean {
  return (tls.certFile !== undefined || tls.caFile !== undefined) && tls.plain === 'refused';
}

async function waitUntilManagerStops(
  manager: Manager,
  telemetry: JsonTelemetry,
  parent: ParentChannel | undefined,
): Promise<ExitCode> {
  const stop = new StopRequest(['SIGTERM', 'SIGINT']);
  stop.onRepeatedSignal(() => {
    telemetry.log('warn', 'stopped-at-once', { message: 'second stop signal: exiting without waiting' });
    telemetry.flush();
    process.exit(ExitCode.failed);
  });
  parent?.onGone(() => stop.request());
  const cause = await stop.requested;
  telemetry.log('info', 'stopping', { message: cause });
  await manager.close();
  stop.close();
  telemetry.flush();
  return ExitCode.done;
}
