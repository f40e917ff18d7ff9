import { formerOwners } from './assignment.js';
import { type FailureDomains, failureDomains } from './failure-domains.js';
import { waterFillShares } from './fair-share.js';
import { checkInput, type PlacementInput, type RingNode } from './topology.js';

/** The input of a placement in the form that its steps work on: a node is its index among the nodes sorted by id. */
export interface Problem {
  readonly nodes: readonly RingNode[];
  /** Each node's index in the caller's order. */
  readonly given: readonly number[];
  readonly partitions: number;
  readonly replicas: number;
  readonly domains: FailureDomains;
  /** For each node, the part of the partitions of which it should hold a replica. */
  readonly shares: Float64Array;
  /** The previous table, with -1 for nodes that are gone; empty if there is none. */
  readonly former: Int32Array;
}

/** @throws RangeError when the input is not a topology. */
export function problemOf(input: PlacementInput): Problem {
  checkInput(input);
  const { partitions, previous } = input;
  const replicas = Math.min(input.replicas, input.nodes.length);
  const given = [...input.nodes.keys()].sort((a, b) => (input.nodes[a].id < input.nodes[b].id ? -1 : 1));
  const nodes = given.map((index) => input.nodes[index]);
  const ids = nodes.map((node) => node.id);
  const domains = failureDomains(nodes, replicas);
  const former = previous === undefined ? new Int32Array(0) : formerOwners(previous, ids);
  return { nodes, given, partitions, replicas, domains, former, shares: waterFillShares(nodes, domains, replicas) };
}
