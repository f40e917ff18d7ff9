import type { WireRequest } from './change-request.js';
import type { WireTopology } from './topology.js';
import type { WireNode } from './topology-rest.js';

/** Whether a topology already reflects a request, as done or as pending. Such a request need not be sent again. */
export function isTakenUp(topology: WireTopology, request: WireRequest): boolean {
  const { pending } = topology;
  const changes = pending?.changes ?? [];
  switch (request.kind) {
    case 'join':
      return topology.nodes.some(({ uuid }) => uuid === request.record.uuid);
    case 'leave':
    case 'remove':
    case 'replace': {
      const node = nodeOf(topology, request.node);
      if (node === undefined) return topology.removed.some(({ number }) => number === request.node);
      const leaves = changes.some((change) => change.kind === 'leave' && change.node === request.node);
      if (changes.some((change) => change.kind === 'remove' && change.node === request.node)) return true;
      // A leaving node may be found dead before it has handed over, so `leave` does not satisfy a removal.
      return request.kind === 'leave' && (leaves || node.standing === 'departing');
    }
    case 'weigh': {
      const changed = changes.find((change) => change.kind === 'weigh' && change.node === request.node);
      const weight = changed?.kind === 'weigh' ? changed.weight : nodeOf(topology, request.node)?.weight;
      return weight !== undefined && hundredths(weight) === hundredths(request.weight);
    }
    case 'move': {
      const changed = changes.find((change) => change.kind === 'move' && change.node === request.node);
      const place = changed?.kind === 'move' ? changed : nodeOf(topology, request.node);
      return place?.zone === request.zone && place.host === request.host;
    }
    case 'replicate': {
      const changed = changes.find((change) => change.kind === 'replicate');
      const factor = changed?.kind === 'replicate' ? changed.replicationFactor : topology.replicationFactor;
      return factor === request.replicationFactor;
    }
    case 'set':
      return topology.settings.find(({ name }) => name === request.name)?.value === request.value;
    case 'pause':
      return pending?.isPaused !== false;
    case 'resume':
      return pending?.isPaused !== true;
    case 'abort':
      return pending === undefined;
  }
}

function nodeOf(topology: WireTopology, number: number): WireNode | undefined {
  return topology.nodes.find((node) => node.number === number);
}

/** A weight with the precision that it has on the wire. */
function hundredths(weight: number): number {
  return Math.round(weight * 100);
}
