import { encodeTopology, isFenced, Opcode, survivorsOf, type WireTopology } from '@memdb/protocol';
import { parseAddress } from '../../ports/address.js';
import { PeerLink, type PeerLinkContext } from '../links/peer-link.js';
import { votersOf } from './epoch-roles.js';

/** The meta record by which a node remembers that a promotion has given it up. Its own last epoch stays, for a salvage. */
export const FENCED_META = 'fenced';

/** So many voters dial the fenced nodes. */
const DIALING_VOTERS = 3;

/** Whether a node that is in `epoch` belongs to a side which this cluster has given up. It may have joined that side later. */
export function isOfOldSide(topology: WireTopology, uuid: string, epoch: number): boolean {
  const { promotion, nodes } = topology;
  if (promotion === undefined || epoch === 0) return false;
  return isFenced(topology, uuid) || (epoch < promotion.epoch && nodes.every((node) => node.uuid !== uuid));
}

/**
 * Keeps dialing the nodes that a promotion has given up, and sends the epoch to each that returns, which ends it. The old
 * side may have removed the survivors, and would then never dial them.
 */
export class Fence {
  readonly #context: PeerLinkContext;
  readonly #self: number;
  #links: PeerLink[] = [];

  constructor(context: PeerLinkContext, self: number) {
    this.#context = context;
    this.#self = self;
  }

  onEpoch(topology: WireTopology): void {
    this.stop();
    if (topology.promotion === undefined || !votersOf(topology).slice(0, DIALING_VOTERS).includes(this.#self)) return;
    const addresses = new Set(topology.promotion.fenced.map(({ address }) => address));
    for (const { address } of survivorsOf(topology)) addresses.delete(address);
    this.#links = [...addresses].map(
      (address) =>
        new PeerLink(0, () => parseAddress(address), this.#context, {
          // An empty node at that address gets no epoch, which would make it join this cluster.
          onUp: (link, { nodeNumber }) =>
            nodeNumber === 0 ? undefined : link.send(Opcode.announceEpoch, encodeTopology(topology)),
          onDown: () => {},
          onFrame: () => {},
        }),
    );
    for (const link of this.#links) link.open();
  }

  stop(): void {
    for (const link of this.#links.splice(0)) link.close();
  }
}
