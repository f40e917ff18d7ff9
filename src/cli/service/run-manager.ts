import { type Manager, type SharedKey, startManager } from '@memdb/clustermanager';
import { formatAddress, isLoopback } from '../../config/address.js';
import type { MemDbConfig } from '../../config/config.js';
import type { LoadedConfig } from '../../config/load-config.js';
import type { TlsCredentials } from '../../platform/network/tls-credentials.js';
import { openParentChannel, type ParentChannel } from '../../platform/process/parent-channel.js';
import { SystemRandom } from '../../platform/process/system-random.js';
import { SystemTimers } from '../../platform/process/system-time.js';
import { startScriptThread } from '../../platform/script-thread.js';
import { JsonTelemetry } from '../../platform/telemetry/json-telemetry.js';
import { ScriptLibrary } from '../../redis/lua/script-library.js';
import { ScriptQueue } from '../../redis/lua/script-queue.js';
import type { CliContext } from '../context/cli-context.js';
import { CliError, ExitCode } from '../context/cli-error.js';
import type { CliIo } from '../context/cli-io.js';
import { describeFailure } from '../context/failure.js';
import { StopRequest } from '../context/stop-request.js';
import { asText } from '../context/value-text.js';
import { HttpCommands } from './http-commands.js';
import { loadKeys } from './load-keys.js';
import { isListenFailure, listenError } from './start-error.js';
import { followTls, loadTls, type TlsFiles } from './tls-files.js';

export interface RunManagerOptions {
  readonly load: () => LoadedConfig;
  /** Started by `memdb dev`: report to it, and end when it ends. */
  readonly withParent: boolean;
  readonly context: CliContext;
}

/** Long enough that a token cannot be guessed. */
const TOKEN_CHARACTERS_MIN = 32;

/** Runs the manager until it is asked to stop. Throws if it cannot start. */
export async function runManager({ load, withParent, context }: RunManagerOptions): Promise<ExitCode> {
  const parent = withParent ? openParentChannel() : undefined;
  try {
    const { config, warnings } = load();
    const telemetry = new JsonTelemetry({ level: config.log.level, format: config.log.format });
    for (const message of warnings) telemetry.log('warn', 'config-warning', { message });
    const files: TlsFiles | undefined = config.manager.tls && { section: 'manager', ...config.manager.tls };
    const credentials = files && loadTls(files, context.io);
    const manager = await start(config, credentials, telemetry, context, parent);
    credentials?.onReplaced((renewed) => manager.setTls(renewed));
    if (files && credentials) followTls(credentials, files, context.io, telemetry);
    return await untilStopped(manager, telemetry, parent);
  } catch (error) {
    parent?.send({ kind: 'failed', message: describeFailure(error, context).message });
    parent?.close();
    throw error;
  }
}

async function start(
  config: MemDbConfig,
  credentials: TlsCredentials | undefined,
  telemetry: JsonTelemetry,
  { io, version }: CliContext,
  parent: ParentChannel | undefined,
): Promise<Manager> {
  const { manager, cluster, node, auth, tls, limits } = config;
  const { ring, warnings } = loadKeys(auth.keysFile, io, 'admin');
  for (const message of warnings) telemetry.log('warn', 'config-warning', { message });
  for (const address of [manager.listen, manager.grpcListen]) {
    if (address === undefined || credentials !== undefined || isLoopback(address.host)) continue;
    const secret = address === manager.listen ? 'the admin key' : 'tokens and data';
    telemetry.log('warn', 'not-encrypted', {
      message: `${formatAddress(address)} is reachable from other machines and ${secret} would cross the network in clear: set manager.cert_file and manager.key_file`,
    });
  }
  const scripts = new ScriptLibrary(
    new ScriptQueue(startScriptThread, new SystemTimers()),
    telemetry,
    new SystemRandom(),
  );
  try {
    const started = await startManager({
      clusterName: cluster.name,
      version,
      seeds: cluster.seeds.length > 0 ? cluster.seeds : [node.advertise],
      // `loadKeys` made sure that there is one.
      adminKeys: ring.all('admin') as unknown as [SharedKey, ...SharedKey[]],
      clientKeys: ring.all('client'),
      listen: manager.listen,
      grpcListen: manager.grpcListen,
      token: readToken('token_file', manager.tokenFile, io),
      dataToken: readToken('data_token_file', manager.dataTokenFile, io),
      valueBytesMax: limits.valueBytesMax,
      commands: (db, keyCount) => new HttpCommands(db, { nowMs: () => io.nowMs(), scripts, keyCount }),
      sessionMs: manager.sessionMs,
      corsOrigins: manager.corsOrigins,
      tls: credentials?.server,
      nodeTls: nodesSpeakTls(config) ? { caFile: tls.caFile } : undefined,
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

/** True if the configuration names a certificate or a CA, and plain connections are refused. */
function nodesSpeakTls({ tls }: MemDbConfig): boolean {
  return (tls.certFile !== undefined || tls.caFile !== undefined) && tls.plain === 'refused';
}

async function untilStopped(
  manager: Manager,
  telemetry: JsonTelemetry,
  parent: ParentChannel | undefined,
): Promise<ExitCode> {
  const stop = new StopRequest();
  parent?.onGone(() => stop.request());
  const cause = await stop.requested;
  telemetry.log('info', 'stopping', { message: cause });
  await manager.close();
  stop.close();
  telemetry.flush();
  return ExitCode.done;
}

function readToken(setting: string, path: string | undefined, io: CliIo): string | undefined {
  if (path === undefined) return undefined;
  const token = (asText(io.readFile(path)) ?? '').trim();
  if (token.length >= TOKEN_CHARACTERS_MIN) return token;
  throw new CliError(
    'config-invalid',
    ExitCode.failed,
    `${path} (manager.${setting}) must hold a token of at least ${TOKEN_CHARACTERS_MIN} characters, such as: openssl rand -hex 32`,
  );
}
