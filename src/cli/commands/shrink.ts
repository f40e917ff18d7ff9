import type { ClusterTopology } from '@memdb/client';
import { type Command, InvalidArgumentError } from 'commander';
import { formatNodeList } from '../../model/away-text.js';
import { CliError, ExitCode } from '../../terminal/cli-error.js';
import { fetchNodeReports, type NodeReports, unreachableNodes } from '../cluster/nodes.js';
import type { CliContext } from '../context/cli-context.js';
import { absenceAdvice } from '../reconfiguration/absence-advice.js';
import { addRoomOption, type RoomOptions, requireRoomFor } from '../reconfiguration/room-check.js';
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
  addRoomOption(addReconfigurationOptions(command)).action(
    (pods: number, options: ReconfigurationOptions & RoomOptions) =>
      runReconfiguration(context, options, async (client, topology): Promise<ReconfigurationPlan | undefined> => {
        const set = onlyStatefulSetOf(topology);
        const going = set.nodes.filter(({ ordinal }) => ordinal >= pods);
        const isDone = ({ nodes }: ClusterTopology): boolean => nodes.every((node) => !isAmong(going, node));
        const [request, ...alongside] = going.map(({ number }) => ({ kind: 'leave', node: number }) as const);
        if (request === undefined) {
          const text = `no pod after the first ${pods} is a member; it is safe to scale down: ${scaleCommand(set, pods)}\n`;
          context.report.result({ change: 'leave', epoch: topology.epoch, done: true }, text);
          return undefined;
        }
        const reports = await fetchNodeReports(client, topology, options.timeout);
        checkAllCanTakePart(topology, reports, going);
        const names = podNamesFrom(set, pods);
        return {
          request,
          alongside,
          check: () => requireRoomFor(client, [request, ...alongside], options),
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

function isAmong(nodes: Nodes, { number }: Nodes[number]): boolean {
  return nodes.some((node) => node.number === number);
}
