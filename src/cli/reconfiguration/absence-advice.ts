import type { ClusterTopology } from '@memdb/client';
import { impossibleRemovalText } from '../../cluster/reconfiguration/impossible-removal.js';
import { contentsText } from '../../cluster/reconfiguration/partition-contents.js';
import { lossOf } from '../../cluster/reconfiguration/promotion.js';
import { formatNodeList, lostMajorityText } from '../../model/away-text.js';
import { withApplications } from '../../provisioning/reconfiguration-room.js';
import type { NodeReports } from '../cluster/nodes.js';
import { unfencedNodes } from '../cluster/nodes.js';
import { podCountOf, podNamesFrom, type StatefulSet, scaleCommand, statefulSetsOf } from './stateful-set.js';

/** What happened to the nodes that do not answer, and how to undo it. Empty if there is nothing to say. */
export function absenceAdvice(topology: ClusterTopology, reports: NodeReports): string[] {
  const nodes = unfencedNodes(topology, reports);
  const isAway = (node: number): boolean => reports.get(node) === undefined;
  const scaledDown = statefulSetsOf(nodes).flatMap((set) => scaledDownText(set, isAway) ?? []);
  const stopped = nodes.filter(
    ({ number }) => isAway(number) && [...reports.values()].some((report) => report?.stopped.includes(number)),
  );
  const dead = nodes.find(({ number }) => isAway(number) && topology.owners.includes(number));
  const isUnexplained = dead !== undefined && scaledDown.length + stopped.length === 0;
  const lost =
    lostMajorityText(nodes, isAway) ??
    (isUnexplained ? impossibleRemovalText({ ...topology, nodes }, dead.number, (node) => !isAway(node)) : undefined);
  const { stranded } = lossOf(topology, topology.nodes.map(({ number }) => number).filter(isAway));
  return [
    ...(scaledDown.length > 0 || stopped.length === 0 ? scaledDown : [stoppedText(stopped)]),
    ...(lost === undefined ? [] : [lost]),
    ...(stranded.length === 0 || stranded.length === topology.partitions
      ? []
      : [
          `${stranded.length} partitions have no quorum. ${contentsText(withApplications(topology, reports), stranded)}`,
        ]),
  ];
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

function stoppedText(nodes: ClusterTopology['nodes']): string {
  const [was, its, again] =
    nodes.length === 1
      ? ['was', 'its', 'it again, with its data directory']
      : ['were', 'their', 'them again, with their data directories'];
  return `${formatNodeList(nodes)} ${was} stopped without having handed over ${its} data: start ${again}. To take a node out for good, run memdb leave NODE while it runs`;
}
