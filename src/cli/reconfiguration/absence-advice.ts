import type { ClusterTopology } from '@memdb/client';
import { impossibleRemovalText } from '../../cluster/reconfiguration/impossible-removal.js';
import { contentsText } from '../../cluster/reconfiguration/partition-contents.js';
import { lossOf } from '../../cluster/reconfiguration/promotion.js';
import { formatNodeList, lostMajorityText } from '../../model/away-text.js';
import { withApplications } from '../../provisioning/reconfiguration-room.js';
import type { NodeReports } from '../cluster/nodes.js';
import { isReachedByOthers, unfencedNodes } from '../cluster/nodes.js';
import { podCountOf, podNamesFrom, type StatefulSet, scaleCommand, statefulSetsOf } from './stateful-set.js';

type Node = ClusterTopology['nodes'][number];

/**
 * What happened to the nodes that do not answer, and how to undo it. Empty if there is nothing to say. At the addresses of
 * the nodes in `emptied`, a node answers that is in no cluster.
 */
export function absenceAdvice(
  topology: ClusterTopology,
  reports: NodeReports,
  emptied: readonly number[] = [],
): string[] {
  const nodes = unfencedNodes(topology, reports);
  const isAway = (node: number): boolean => reports.get(node) === undefined && !isReachedByOthers(node, reports);
  const isGone = (node: number): boolean => isAway(node) && !emptied.includes(node);
  const scaledDown = statefulSetsOf(nodes).flatMap((set) => scaledDownText(set, isGone) ?? []);
  const stopped = nodes.filter(
    ({ number }) => isGone(number) && [...reports.values()].some((report) => report?.stopped.includes(number)),
  );
  const dead = nodes.find(({ number }) => isAway(number) && topology.owners.includes(number));
  const isUnexplained = dead !== undefined && scaledDown.length + stopped.length === 0;
  const lost =
    lostMajorityText(nodes, isAway) ??
    (isUnexplained ? impossibleRemovalText({ ...topology, nodes }, dead.number, (node) => !isAway(node)) : undefined);
  const { stranded } = lossOf(topology, topology.nodes.map(({ number }) => number).filter(isAway));
  const isReplaceable = (node: Node): boolean =>
    node.standing === 'member' &&
    impossibleRemovalText({ ...topology, nodes }, node.number, (other) => !isAway(other)) === undefined;
  return [
    ...nodes.filter(({ number }) => emptied.includes(number)).map((node) => emptiedText(node, isReplaceable(node))),
    ...(scaledDown.length > 0 || stopped.length === 0 ? scaledDown : [stoppedText(stopped)]),
    ...(lost === undefined ? [] : [lost]),
    ...(stranded.length === 0 || stranded.length === topology.partitions
      ? []
      : [
          `${stranded.length} partitions have no quorum. ${contentsText(withApplications(topology, reports), stranded)}`,
        ]),
  ];
}

function emptiedText(node: Node, isReplaceable: boolean): string {
  const found = `At the address of ${formatNodeList([node])} runs a node without its data, as after a lost volume or disk`;
  return isReplaceable
    ? `${found}. Put the data directory back, or fill the new node from the replicas: memdb replace ${node.number}`
    : found;
}

/** Kubernetes scales a StatefulSet down by deleting its last pods. The cluster cannot tell that from their restart. */
function scaledDownText(set: StatefulSet, isAway: (node: number) => boolean): string | undefined {
  const running = set.nodes.filter(({ number }) => !isAway(number));
  if (running.length === 0) return undefined;
  const [before, now] = [podCountOf(set), podCountOf({ ...set, nodes: running })];
  if (now === before) return undefined;
  const [isGone, its] = before - now === 1 ? ['is gone without having', 'its'] : ['are gone without having', 'their'];
  return (
    `${podNamesFrom(set, now)} ${isGone} handed over ${its} data. Unless this is a restart, the StatefulSet ${set.name} was scaled down from ${before} pods to ${now}. ` +
    `Keep the volumes, and undo it: ${scaleCommand(set, before)}. ` +
    `Then shrink with helm upgrade, or run memdb shrink ${now} before you scale down`
  );
}

function stoppedText(nodes: readonly Node[]): string {
  const [was, its, again] =
    nodes.length === 1
      ? ['was', 'its', 'it again, with its data directory']
      : ['were', 'their', 'them again, with their data directories'];
  return `${formatNodeList(nodes)} ${was} stopped without having handed over ${its} data: start ${again}. To take a node out for good, run memdb leave NODE while it runs`;
}
