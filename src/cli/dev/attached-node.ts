import { join } from 'node:path';
import { watchForChange } from '../../platform/disk/file-watch.js';
import { ExitCode } from '../../terminal/cli-error.js';
import { StopRequest } from '../../terminal/stop-request.js';
import { clusterFileName } from '../cluster/cluster-file.js';
import type { CliContext } from '../context/cli-context.js';
import type { DevFiles } from './dev-files.js';
import { DevNode, type ServingNode } from './dev-node.js';
import type { DevNodePlan } from './dev-plan.js';
import { noRedisPortMessage, waitingText } from './dev-text.js';

/**
 * Runs one node of a development cluster in this terminal, until Ctrl-C or until the cluster stops. `onServing` must
 * enter its process id in `cluster.json`, because the node is stopped when the file no longer names it.
 */
export async function runAttachedNode(
  plan: DevNodePlan,
  files: DevFiles,
  context: CliContext,
  onServing: (node: DevNode, serving: ServingNode) => void,
): Promise<void> {
  const { report, io } = context;
  const stop = new StopRequest();
  const node = new DevNode({
    plan,
    environment: io.environment,
    onWaiting: (reason) => report.note(waitingText(plan, reason, files.readCluster())),
    onDeath: (how) => {
      report.note(`memdb: ${plan.name} ended (${how})`);
      context.exitCode = ExitCode.failed;
      stop.request();
    },
    onDeparted: (message, isOrderly) => {
      report.note(`memdb: ${plan.name}: ${message}`);
      if (!isOrderly) context.exitCode = ExitCode.failed;
      stop.request();
    },
  });
  const followCluster = (): void => {
    const noted = files.readCluster()?.nodes[plan.index - 1]?.pid;
    if (noted !== node.pid) stop.request();
  };
  try {
    const serving = await Promise.race([node.ready, stop.requested]);
    if (typeof serving === 'object') {
      onServing(node, serving);
      if (plan.redis === undefined) report.note(noRedisPortMessage(plan));
      const unwatch = watchForChange(join(files.directory, clusterFileName), followCluster);
      await stop.requested;
      unwatch();
    }
  } finally {
    stop.onRepeatedSignal(() => void node.stop(true));
    await node.stop(false);
    files.updateCluster(plan.index, { pid: null });
    stop.close();
  }
}
