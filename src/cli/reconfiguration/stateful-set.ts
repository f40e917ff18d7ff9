import type { ClusterTopology } from '@memdb/client';

type Node = ClusterTopology['nodes'][number];

/** A Kubernetes StatefulSet whose pods are nodes of the cluster. */
export interface StatefulSet {
  readonly name: string;
  /** Undefined if the pods advertise short names. */
  readonly namespace: string | undefined;
  /** The nodes, each with the ordinal of its pod. A pod that runs several processes has several nodes. */
  readonly nodes: readonly (Node & { readonly ordinal: number })[];
}

/** The address of a pod: `NAME-ORDINAL.SERVICE.NAMESPACE.svc…:PORT`, or `NAME-ORDINAL.NAME:PORT`. */
const POD_ADDRESS = /^([a-z0-9-]+)-(\d+)\.(?:\1|[a-z0-9-]+\.([a-z0-9-]+)\.svc(?:\.[^:]*)?):\d+$/;

/** Recognizes StatefulSets by the addresses that the nodes advertise. */
export function statefulSetsOf(nodes: readonly Node[]): StatefulSet[] {
  const pods = nodes.flatMap((node) => {
    const match = POD_ADDRESS.exec(node.address);
    return match === null
      ? []
      : [{ name: match[1], namespace: match.at(3), node: { ...node, ordinal: Number(match[2]) } }];
  });
  const sets: { name: string; namespace: string | undefined; nodes: StatefulSet['nodes'][number][] }[] = [];
  for (const { name, namespace, node } of pods) {
    const set = sets.find(
      (other) => other.name === name && (other.namespace ?? namespace) === (namespace ?? other.namespace),
    );
    if (set === undefined) sets.push({ name, namespace, nodes: [node] });
    else {
      set.namespace ??= namespace;
      set.nodes.push(node);
    }
  }
  return sets;
}

/** The number of pods that the StatefulSet needs for all its nodes to run. */
export function podCountOf({ nodes }: StatefulSet): number {
  return Math.max(...nodes.map(({ ordinal }) => ordinal)) + 1;
}

/** The pods from ordinal `first` on, as "memdb-4" or "memdb-3, memdb-4". */
export function podNamesFrom({ name, nodes }: StatefulSet, first: number): string {
  const ordinals = new Set(nodes.map(({ ordinal }) => ordinal).filter((ordinal) => ordinal >= first));
  return [...ordinals]
    .sort((a, b) => a - b)
    .map((ordinal) => `${name}-${ordinal}`)
    .join(', ');
}

/** The command that sets the number of pods. */
export function scaleCommand({ name, namespace }: StatefulSet, pods: number): string {
  return `kubectl scale statefulset ${name} --replicas ${pods}${namespace === undefined ? '' : ` --namespace ${namespace}`}`;
}
