import { encodeTopology, isFenced, Opcode, survivorsOf, type WireTopology } from '@memdb/protocol';
import { formatAddress, parseAddress } from '../../ports/address.js';
import type { Address } from '../../ports/transport.js';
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
 *
 * An empty node at such an address dials back, and joins. So the first seed is dialed too while it is no member, since it would
 * lead the bootstrap of a second cluster.
 */
export class Fence {
  readonly #context: PeerLinkContext;
  readonly #self: number;
  readonly #firstSeed: string | undefined;
  #links: PeerLink[] = [];

  constructor(context: PeerLinkContext, self: number, firstSeed: Address | undefined) {
    this.#context = context;
    this.#self = self;
    this.#firstSeed = firstSeed && formatAddress(firstSeed);
  }

  onEpoch(topology: WireTopology): void {
    this.stop();
    if (!votersOf(topology).slice(0, DIALING_VOTERS).includes(this.#self)) return;
    const survivors = survivorsOf(topology);
    const fenced = topology.promotion?.fenced.map(({ address }) => address) ?? [];
    const addresses = new Set(fenced.concat(this.#firstSeed ?? []));
    for (const { address } of survivors) addresses.delete(address);
    this.#links = [...addresses].map(
      (address) =>
        new PeerLink(0, () => parseAddress(address), this.#context, {
          onUp: (link, { nodeNumber, identity }) => {
            if (!fenced.includes(address)) {
              // The seed may be another name of a member.
              if (survivors.some(({ uuid }) => uuid === identity)) link.close();
            } else if (nodeNumber !== 0) link.send(Opcode.announceEpoch, encodeTopology(topology));
          },
          onRefused: (link, { code }) => code === 'same-node' && link.close(),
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
