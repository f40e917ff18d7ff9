import { join } from 'node:path';
import type { Client, ConsistencyLevel } from '@memdb/client';
import { formatUrl, isKeyOfApplication, keyPrefixOf, MemDbError, parseUrl } from '@memdb/protocol';
import { type Command, InvalidArgumentError, Option } from 'commander';
import { parseDurationMs } from '../../config/units.js';
import { CliError, ExitCode } from '../../terminal/cli-error.js';
import type { CliIo } from '../../terminal/cli-io.js';
import type { ClusterOrigin } from '../../terminal/failure.js';
import { asText } from '../../terminal/value-text.js';
import type { CliContext } from '../context/cli-context.js';
import { withPrefixedRelay } from './client-views.js';
import { type ClusterFile, clusterFileName, defaultDataDirectory, parseClusterFile } from './cluster-file.js';

const clusterFile = join(defaultDataDirectory, clusterFileName);

/** Command-line options shared by all commands that connect to a cluster. */
export interface DataOptions {
  /** Set by a command whose success must mean that the data is safe, whatever level the URL names. */
  readonly needsQuorum?: true;
  /** Set by a command that names stored keys, whatever `keyPrefix` the URL has. */
  readonly ignoresKeyPrefix?: true;
  readonly url?: string;
  /** The application whose access key is to be used. */
  readonly app?: string | undefined;
  /** The value of `--timeout`, in milliseconds. */
  readonly timeout?: number;
  readonly consistency?: ConsistencyLevel;
}

export const URL_HELP =
  'memdb://KEYID:SECRET@host:port,... (default: MEMDB_URL, then the cluster in ./.memdb, then /etc/memdb)';

/** Adds `--url` and `--timeout`, and optionally `--consistency`. The values are the defaults that the help names. */
export function addDataOptions(
  command: Command,
  { consistency, timeout = '2s' }: { consistency?: ConsistencyLevel; timeout?: string } = {},
): Command {
  command
    .option('--url <url>', URL_HELP)
    .option('--timeout <time>', `how long the operation may take: 500ms, 2s (default: ${timeout})`, parseTimeout);
  if (!consistency) return command;
  const levels: readonly ConsistencyLevel[] = ['one', 'quorum', 'all', 'serial'];
  return command.addOption(
    new Option('--consistency <level>', `how many replicas to wait for (default: ${consistency})`).choices(levels),
  );
}

/** `timeoutMs` and `consistency` for a client call; absent ones are left to the URL and the client's defaults. */
export function callOptions(options: DataOptions): { timeoutMs?: number; consistency?: ConsistencyLevel } {
  return {
    ...(options.timeout === undefined ? {} : { timeoutMs: options.timeout }),
    ...(options.consistency === undefined ? {} : { consistency: options.consistency }),
  };
}

type Role = 'client' | 'admin';
type ClientTask<Result> = (client: Client) => Promise<Result>;

/**
 * Runs `work` with a connected client and always closes it. The URL does not say whether its key has role client or
 * admin, so both are tried. A development cluster has keys of both roles, of which `devRole` chooses one.
 */
export async function withClient<Result>(
  context: CliContext,
  options: DataOptions,
  work: ClientTask<Result>,
  devRole: Role = 'client',
): Promise<Result> {
  const target = await findCluster(options.url, context.io);
  const [first, second] = target.origin === 'dev' && devRole === 'admin' ? [devRole] : target.roles;
  let client: Client;
  try {
    client = await connectAs(first, target, context, options);
  } catch (error) {
    if (!(error instanceof MemDbError) || error.code !== 'authentication-failed' || second === undefined) throw error;
    // The first refusal is reported: the user did not ask for the second role.
    client = await connectAs(second, target, context, options).catch(() => Promise.reject(error));
  }
  const { app } = options;
  const given = target.urlFor(first);
  if (app === undefined || isUrlOfApplication(given, app)) return await runAndCloseClient(client, context, work);
  const { applicationsAt } = await import('./application-access.js');
  const { clientUrl } = await runAndCloseClient(client, context, () =>
    applicationsAt(given, client, context.io).show(app),
  );
  const url = formatUrl({ ...parseUrl(given), ...parseUrl(clientUrl) });
  return await runAndCloseClient(
    await connectAs('client', { ...target, urlFor: () => url }, context, options),
    context,
    work,
  );
}

function isUrlOfApplication(url: string, name: string): boolean {
  const { keyId, keyPrefix } = parseUrl(url);
  return isKeyOfApplication(keyId, name) && keyPrefix === keyPrefixOf(name);
}

/**
 * The roles (client, admin) to try with the URL's key, the likelier first. The key id is the clue, since `memdb keygen`
 * and `memdb dev` name keys after their roles.
 */
function rolesToTry(url: string): readonly Role[] {
  return /^["'\s]*memdb:\/\/(dev-admin|admin-[0-9a-f]{4}):/i.test(url.trim())
    ? ['admin', 'client']
    : ['client', 'admin'];
}

/** Like `withClient`, for commands that need a key of role admin. */
export async function withAdmin<Result>(
  context: CliContext,
  options: DataOptions,
  work: ClientTask<Result>,
): Promise<Result> {
  context.needsAdmin = true;
  const target = await findCluster(options.url, context.io);
  const client = await connectAs('admin', target, context, options).catch(async (error: unknown) => {
    throw (await clientKeyError(error, target, context, options)) ?? error;
  });
  return await runAndCloseClient(client, context, work);
}

/** The nodes refuse a key in another role as they do a wrong one. This tells the two apart, and says so if the URL has a client key. */
async function clientKeyError(
  refusal: unknown,
  target: TargetCluster,
  context: CliContext,
  options: DataOptions,
): Promise<MemDbError | undefined> {
  if (target.origin !== 'url' || !(refusal instanceof MemDbError) || refusal.code !== 'authentication-failed') return;
  const client = await connectAs('client', target, context, options).catch(() => undefined);
  if (client === undefined) return;
  await client.close();
  const { keyId } = parseUrl(target.urlFor('client'));
  const [name] = keyId.split('.');
  const what = isKeyOfApplication(keyId, name) ? `that of the application ${name}` : 'a client key';
  return new MemDbError('authentication-failed', `The access key ${keyId} is ${what}, and no admin key.`);
}

async function connectAs(
  role: Role,
  target: TargetCluster,
  context: CliContext,
  options: DataOptions,
): Promise<Client> {
  const url = target.urlFor(role);
  context.origin = target.origin;
  checkUrl(url);
  const { timeout, needsQuorum } = options;
  const connectOptions = {
    ...(timeout !== undefined && { connectTimeoutMs: timeout, timeoutMs: timeout }),
    ...(needsQuorum && parseUrl(url).consistency === 'one' && { consistency: 'quorum' as const }),
  };
  const connect = (to: string): Promise<Client> =>
    context.connect(to, role === 'client' ? connectOptions : { ...connectOptions, role });
  const { keyPrefix, ...unprefixed } = parseUrl(url);
  if (!keyPrefix) return await connect(url);
  return options.ignoresKeyPrefix
    ? await connect(formatUrl(unprefixed))
    : withPrefixedRelay(await connect(url), keyPrefix);
}

async function runAndCloseClient<Result>(
  client: Client,
  context: CliContext,
  work: ClientTask<Result>,
): Promise<Result> {
  context.connected = true;
  try {
    return await work(client);
  } catch (error) {
    // Imported lazily, so that commands start without the code of the cluster.
    if (error instanceof MemDbError && (error.code === 'unavailable' || error.code === 'timeout'))
      context.awayAdvice = (await (await import('../../provisioning/away-nodes.js')).findAwayNodes(client)).advice;
    throw error;
  } finally {
    await client.close();
  }
}

/** Reports a malformed URL as a usage error, not as a failure of the cluster. */
function checkUrl(url: string): void {
  try {
    parseUrl(url);
  } catch (error) {
    if (!(error instanceof MemDbError)) throw error;
    throw new CliError('bad-url', ExitCode.usage, `${error.message} (from --url or MEMDB_URL)`, error);
  }
}

/** Parses `--timeout` into milliseconds: "2s", "500ms", or a bare number of milliseconds as in the connection URL. */
function parseTimeout(text: string): number {
  const milliseconds = /^\d+$/.test(text) ? Number(text) : parseDurationMs(text);
  if (milliseconds === undefined || milliseconds < 1 || milliseconds > 3_600_000) {
    throw new InvalidArgumentError('Give a time from 1ms to 1h, such as 500ms or 2s.');
  }
  return milliseconds;
}

/** The cluster that a command talks to. */
interface TargetCluster {
  readonly origin: ClusterOrigin;
  readonly urlFor: (role: Role) => string;
  /** The roles (client, admin) that the access key may have, in the order in which to try them. */
  readonly roles: readonly Role[];
}

/**
 * Which cluster a command talks to: `--url`, else `MEMDB_URL`, else the development cluster that runs from `./.memdb`,
 * else that of the node which is installed on this machine.
 *
 * @throws CliError if there is none, or if the files of the node cannot be read.
 */
export async function findCluster(option: string | undefined, io: CliIo): Promise<TargetCluster> {
  const given = option ?? io.environment.MEMDB_URL;
  if (given !== undefined && given !== '') return { origin: 'url', urlFor: () => given, roles: rolesToTry(given) };
  const dev = runningDevCluster(io);
  if (dev !== undefined) {
    return {
      origin: 'dev',
      urlFor: (role) => (role === 'admin' ? dev.adminUrl : dev.clientUrl),
      roles: ['client', 'admin'],
    };
  }
  // Imported lazily, so that other commands start without loading the configuration parser.
  const installed = (await import('./installed-node.js')).installedCluster(io);
  if (installed !== undefined) return { origin: 'node', urlFor: () => installed.url, roles: [installed.role] };
  throw new CliError(
    'no-cluster',
    ExitCode.usage,
    `which cluster? Pass --url memdb://KEYID:SECRET@host:port, set MEMDB_URL, or start a development cluster here with \`memdb dev\` (there is no ${clusterFile}, and no node in /etc/memdb)`,
  );
}

/** Reads `cluster.json` of the development cluster in `./.memdb`; undefined if none is running. */
export function runningDevCluster(io: CliIo): ClusterFile | undefined {
  const bytes = io.readFileIfExists(clusterFile);
  return bytes === undefined ? undefined : parseClusterFile(asText(bytes) ?? '');
}
