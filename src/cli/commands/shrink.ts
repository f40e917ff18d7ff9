import type { ClusterChange, ClusterTopology } from '@memdb/client';
import { serversOf } from '@memdb/protocol';
import { type Command, InvalidArgumentError } from 'commander';
import { formatNodeList } from '../../model/away-text.js';
import { CliError, ExitCode } from '../../terminal/cli-error.js';
import { formatBytesCompact } from '../../terminal/text-table.js';
import { fetchNodeReports, type NodeReports, unreachableNodes } from '../cluster/nodes.js';
import type { CliContext } from '../context/cli-context.js';
import { absenceAdvice } from '../reconfiguration/absence-advice.js';
import {
  addReconfigurationOptions,
  type ReconfigurationOptions,
  type ReconfigurationPlan,
  runReconfiguration,
} from '../reconfiguration/run-reconfiguration.js';
import { podNamesFrom, type StatefulSet, scaleCommand, statefulSetsOf } from '../reconfiguration/stateful-set.js';

type Nodes = ClusterTopology['nodes'];

/** `memdb shrink PODS`: the pods that Kubernetes deletes in a scale-down to PODS leave, in one reconfiguration. */
export function registerShrink(program: Command, context: CliContext): void {
  const command = program
    .command('shrink')
    .description('before a StatefulSet is scaled down, let its last pods hand over all they have (needs the admin key)')
    .argument('<pods>', 'how many pods stay', parsePodCount);
  addReconfigurationOptions(command).action((pods: number, options: ReconfigurationOptions) =>
    runReconfiguration(context, options, async (client, topology): Promise<ReconfigurationPlan | undefined> => {
      const set = onlyStatefulSetOf(topology);
      const going = set.nodes.filter(({ ordinal }) => ordinal >= pods);
      const isDone = ({ nodes }: ClusterTopology): boolean => nodes.every((node) => !isAmong(going, node));
      const [request, ...alongside] = going.map(({ number }): ClusterChange => ({ kind: 'leave', node: number }));
      if (request === undefined) {
        const text = `no pod after the first ${pods} is a member; it is safe to scale down: ${scaleCommand(set, pods)}\n`;
        context.report.result({ change: 'leave', epoch: topology.epoch, done: true }, text);
        return undefined;
      }
      const reports = await fetchNodeReports(client, topology, options.timeout);
      checkAllCanTakePart(topology, reports, going);
      checkDataFits(topology, reports, going);
      const names = podNamesFrom(set, pods);
      return {
        request,
        alongside,
        question: `Let ${names} hand over all data, and leave the cluster?`,
        isDone,
        done: `${names} left the cluster; it is safe to scale down: ${scaleCommand(set, pods)}`,
        begun: `the handover of ${names} has begun; do not scale down before memdb shrink ${pods} says that it is safe`,
      };
    }),
  );
}

function parsePodCount(text: string): number {
  if (!/^[1-9]\d{0,3}$/.test(text)) throw new InvalidArgumentError('Give the number of pods that stay, at least 1.');
  return Number(text);
}

function onlyStatefulSetOf({ nodes }: ClusterTopology): StatefulSet {
  const sets = statefulSetsOf(nodes);
  if (sets.length === 1) return sets[0];
  const problem =
    sets.length === 0
      ? 'no node advertises the name of a pod of a StatefulSet (NAME-0.SERVICE.NAMESPACE.svc)'
      : `the nodes are pods of ${sets.length} StatefulSets`;
  throw new CliError('no-such-node', ExitCode.failed, `${problem}: take nodes out with memdb leave NODE`);
}

/** Refuses a handover that would wait for an operator, and then go on when nobody expects it. */
function checkAllCanTakePart(topology: ClusterTopology, reports: NodeReports, going: Nodes): void {
  const away = unreachableNodes(topology, reports);
  if (away.length > 0) {
    const problem = `the handover needs every node, and ${formatNodeList(away)} cannot be reached`;
    throw new CliError('node-away', ExitCode.failed, [problem, ...absenceAdvice(topology, reports)].join('. '));
  }
  const joining = going.filter(({ standing }) => standing === 'joining');
  if (joining.length === 0) return;
  const message = `the join of ${formatNodeList(joining)} is not finished: wait for it, or undo it with memdb change abort`;
  throw new CliError('change-waits', ExitCode.failed, message);
}

/** A node takes over partitions even beyond `storage.max_memory`, until the kernel ends it at the pod's limit. */
function checkDataFits({ nodes, replicas }: ClusterTopology, reports: NodeReports, going: Nodes): void {
  const limitOf = ({ number }: Nodes[number]) => reports.get(number)?.limits.find(({ name }) => name === 'max_memory');
  const staying = nodes.filter((node) => !isAmong(going, node));
  if (staying.some((node) => limitOf(node)?.evicts !== false)) return;
  const replicasKept = Math.min(1, serversOf(staying).length / replicas);
  const needed = replicasKept * nodes.reduce((sum, node) => sum + (limitOf(node)?.used ?? 0), 0);
  const available = staying.reduce((sum, node) => sum + (limitOf(node)?.max ?? 0), 0);
  if (needed <= available) return;
  const message = `the data needs ${formatBytesCompact(Math.round(needed))}, and storage.max_memory of the pods that stay adds up to ${formatBytesCompact(available)}: first raise their memory limit, or delete keys`;
  throw new CliError('memory-full', ExitCode.failed, message);
}

function isAmong(nodes: Nodes, { number }: Nodes[number]): boolean {
  return nodes.some((node) => node.number === number);
}
