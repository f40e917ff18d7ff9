import { FORMAT_OLDEST } from '../../../model/cluster-format.js';
import { formatAddress } from '../../../ports/address.js';
import type { PeerLink } from '../../links/peer-link.js';

/** Why a new node cannot join through this peer, if the peer runs a release whose format is no longer served. */
export function oldContactRefusal({ address, format }: PeerLink): string | undefined {
  if (format >= FORMAT_OLDEST) return undefined;
  return `${formatAddress(address)} offers only cluster format ${format}: upgrade that cluster first`;
}
