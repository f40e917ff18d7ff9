import { type Command, InvalidArgumentError } from 'commander';
import { SystemRandom } from '../../platform/process/system-random.js';
import { ATOMIC_DATABASE } from '../../provisioning/redis-url.js';
import { CliError, ExitCode } from '../../terminal/cli-error.js';
import type { JsonValue } from '../../terminal/json-value.js';
import { StopRequest } from '../../terminal/stop-request.js';
import { defaultDataDirectory } from '../cluster/cluster-file.js';
import type { CliContext } from '../context/cli-context.js';
import { DevCluster } from '../dev/dev-cluster.js';
import { DevFiles } from '../dev/dev-files.js';
import { type DevNodePlan, devNodesMax, planManager, planNodes } from '../dev/dev-plan.js';
import { clusterReadyMessage, commandName, noGrpcPortMessage, noRedisPortMessage } from '../dev/dev-text.js';
import { withFreeGrpcPort, withFreeRedisPort } from '../dev/free-port.js';
import { registerDevNodes } from './dev-nodes.js';

const nodesDefault = 3;
const portDefault = 10_000;
const managerPortDefault = 8080;

interface DevOptions {
  readonly nodes?: number;
  readonly data: string;
  readonly port: number;
  /** Undefined means the default port, and no manager if that port is in use. */
  readonly managerPort?: number;
  readonly fresh?: boolean;
}

/** `memdb dev`: a cluster of processes on this machine, to develop against and to watch. */
export function registerDev(program: Command, context: CliContext): void {
  const dev = program
    .command('dev')
    .description('run a development cluster on this machine until Ctrl-C')
    .option(
      '--nodes <n>',
      `how many nodes (default: as many as the data directory holds, else ${nodesDefault})`,
      (text) => parseIntegerInRange(text, 1, devNodesMax),
    )
    .option('--data <dir>', 'where everything is kept', defaultDataDirectory)
    .option(
      '--port <port>',
      'of node 1; node i takes port + i − 1, its http port is 100 above, that for clients of Redis 200, that of Sentinel 300, that for Redis Cluster 450',
      (text) => parseIntegerInRange(text, 1, 65_535),
      portDefault,
    )
    .option(
      '--manager-port <port>',
      `of the dashboard and HTTP; clients of gRPC have the next one (default: ${managerPortDefault})`,
      (text) => parseIntegerInRange(text, 1, 65_535),
    )
    .option('--fresh', 'remove the data of earlier runs first')
    .action((options: DevOptions) => runDev(options, context));
  registerDevNodes(dev, context);
}

async function runDev(options: DevOptions, context: CliContext): Promise<void> {
  const files = new DevFiles(options.data);
  files.lock();
  try {
    if (options.fresh === true) files.removeData();
    files.removeClusterFile();
    const nodes = resolveNodeCount(options, files.countNodes());
    const managerPort = options.managerPort ?? managerPortDefault;
    const planned = planNodes({ nodes, port: options.port, directory: files.directory });
    const plans = await Promise.all(planned.map((plan) => withFreeRedisPort(plan, managerPort)));
    const cluster = new DevCluster({
      context,
      files,
      directory: options.data,
      plans,
      keys: files.keys(new SystemRandom()),
      manager: await withFreeGrpcPort(planManager(managerPort, files.directory), plans),
      managerIsOptional: options.managerPort === undefined,
    });
    await runUntilStopped(cluster, plans, options, context);
  } finally {
    files.unlock();
  }
}

async function runUntilStopped(
  cluster: DevCluster,
  plans: readonly DevNodePlan[],
  options: DevOptions,
  context: CliContext,
): Promise<void> {
  const { report } = context;
  const stop = new StopRequest();
  try {
    const running = await Promise.race([cluster.start(), stop.requested]);
    if (typeof running !== 'string') {
      report.result(
        { ...running, redisUrl: running.redisUrl && `${running.redisUrl}/${ATOMIC_DATABASE}` } as unknown as JsonValue,
        clusterReadyMessage(running, options.data, commandName(context.io)),
      );
      for (const plan of plans)
        if (plan.sentinel === undefined || plan.cluster === undefined) report.note(noRedisPortMessage(plan));
      if (running.manager !== null && running.grpc === undefined) {
        report.note(noGrpcPortMessage(options.managerPort ?? managerPortDefault));
      }
      await stop.requested;
    }
    report.note('memdb: stopping; the data stays');
  } finally {
    stop.onRepeatedSignal(() => void cluster.stop(true));
    await cluster.stop(false);
    stop.close();
  }
}

/** The size of an existing cluster is fixed by its bootstrap and by `memdb dev add`; `--nodes` cannot change it. */
function resolveNodeCount(options: DevOptions, existing: number): number {
  if (existing === 0) return options.nodes ?? nodesDefault;
  if (options.nodes !== undefined && options.nodes !== existing) {
    throw new CliError(
      'nodes-differ',
      ExitCode.failed,
      `${options.data} holds a cluster of ${existing} nodes: leave --nodes out, add --fresh to start over, or give another --data`,
    );
  }
  return existing;
}

function parseIntegerInRange(text: string, minimum: number, maximum: number): number {
  const value = Number(text);
  if (!/^\d+$/.test(text) || value < minimum || value > maximum) {
    throw new InvalidArgumentError(`Give a whole number from ${minimum} to ${maximum}.`);
  }
  return value;
}
