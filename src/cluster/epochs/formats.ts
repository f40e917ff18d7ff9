import { formatOf, type WireTopology } from '@memdb/protocol';
import { FORMAT_SETTING, formatOfFeatures } from '@memdb/protocol/internal';
import { FORMAT_FIRST } from '../../model/cluster-format.js';
import type { PeerLink } from '../links/peer-link.js';

/** The rules for a cluster's format (docs/design/membership.md#formats). */

/**
 * The highest format that this node and the peers of all these links offer. A disconnected peer counts as offering the
 * first format, whatever it offered before: it may have been stopped for a downgrade.
 */
export function commonFormat(offered: number, links: readonly (PeerLink | undefined)[]): number {
  return links.reduce((lowest, link) => Math.min(lowest, formatOfFeatures(link?.features ?? 0)), offered);
}

/** The topology with that format, in the same epoch. The first format has no setting, as in version 0.1.0. */
export function withFormat(topology: WireTopology, format: number): WireTopology {
  const settings = topology.settings.filter(({ name }) => name !== FORMAT_SETTING);
  if (format > FORMAT_FIRST) settings.push({ name: FORMAT_SETTING, value: String(format) });
  return { ...topology, settings: settings.sort((a, b) => (a.name < b.name ? -1 : 1)) };
}

/** An operator message if a node that offers this format cannot be part of that epoch; otherwise undefined. */
export function formatRefusal(topology: WireTopology, offered: number, node = 'this node'): string | undefined {
  const format = formatOf(topology);
  if (format <= offered) return undefined;
  return `The cluster has format ${format}, and ${node} offers only format ${offered}. A cluster never returns to a lower format. Keep the node's data directory, and start it with the version of MemDB that the other nodes run (memdb nodes), without setting cluster.format.`;
}
