import type { Command } from 'commander';
import { CliError, ExitCode } from '../../terminal/cli-error.js';
import type { ClusterFileNode } from '../cluster/cluster-file.js';
import type { CliContext } from '../context/cli-context.js';
import { runAttachedNode } from '../dev/attached-node.js';
import { DevFiles } from '../dev/dev-files.js';
import { planFromClusterFile, planNodes } from '../dev/dev-plan.js';
import { dataOption } from '../dev/dev-text.js';
import { withFreeRedisPort } from '../dev/free-port.js';

/** `memdb dev start NODE` and `memdb dev add`: run one node of the running development cluster in this terminal. */
export function registerDevNodes(dev: Command, context: CliContext): void {
  const directory = (): string => dev.opts<{ readonly data: string }>().data;
  dev
    .command('start')
    .description('start a stopped node of the running development cluster again, until Ctrl-C')
    .argument('<node>', 'its place in the list: 1, or node1')
    .action((name: string) => startNode(name, directory(), context));
  dev
    .command('add')
    .description('let one more node join the running development cluster, until Ctrl-C')
    .action(() => addNode(directory(), context));
}

async function startNode(name: string, directory: string, context: CliContext): Promise<void> {
  const files = new DevFiles(directory);
  const nodes = requireNodes(files, directory);
  const index = Number(/^(?:node)?([1-9]\d*)$/.exec(name)?.[1] ?? 0);
  const entry = nodes[index - 1];
  if (entry === undefined) {
    const known = nodes.map((_, offset) => `node${offset + 1}`).join(', ');
    throw new CliError('no-such-node', ExitCode.usage, `there is no node "${name}"; the cluster has ${known}`);
  }
  if (entry.pid !== null) {
    throw new CliError('already-running', ExitCode.failed, `node${index} runs already (process ${entry.pid})`);
  }
  const plans = nodes.map((node, offset) => planFromClusterFile(offset + 1, node));
  const plan = await withFreeRedisPort(plans[index - 1]);
  files.writeNodeConfig(plan, plans);
  await runAttachedNode(plan, files, context, (node, serving) => {
    files.updateCluster(index, { pid: node.pid });
    const text = `${plan.name} serves again at ${entry.address} (process ${node.pid}); Ctrl-C stops it\n`;
    context.report.result({ ...serving, name: plan.name, address: entry.address, pid: node.pid }, text);
  });
}

async function addNode(directory: string, context: CliContext): Promise<void> {
  const files = new DevFiles(directory);
  const nodes = requireNodes(files, directory);
  const { port } = planFromClusterFile(1, nodes[0]).address;
  const plans = planNodes({ nodes: nodes.length + 1, port, directory: files.directory });
  const plan = await withFreeRedisPort(plans[nodes.length]);
  files.writeNodeConfig(plan, plans);
  await runAttachedNode(plan, files, context, (node, serving) => {
    const entry = node.describe(serving);
    files.addToCluster(entry, plan);
    const url = dataOption(directory) && ` --url '${files.readCluster()?.adminUrl}'`;
    const text = `${plan.name} has joined at ${entry.address} (process ${node.pid}); Ctrl-C stops it, memdb leave ${serving.number}${url} lets it go\n`;
    context.report.result({ ...serving, name: plan.name, address: entry.address, pid: node.pid }, text);
  });
}

function requireNodes(files: DevFiles, directory: string): readonly ClusterFileNode[] {
  const nodes = files.readCluster()?.nodes ?? [];
  if (nodes.length > 0) return nodes;
  const message = `no development cluster runs from ${directory}; start one with: memdb dev${dataOption(directory)}`;
  throw new CliError('no-cluster', ExitCode.failed, message);
}
