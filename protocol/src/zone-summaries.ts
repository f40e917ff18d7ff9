import type { LagReport } from './promotion.js';
import { serversOf } from './servers.js';
import type { WireTopology } from './topology.js';

/** A zone as operators see it. */
export type ZoneSummary = {
  readonly zone: string;
  readonly nodes: number[];
  /** The largest lag that a node reports for it; null if none does. */
  readonly lagSeconds: number | null;
  /** Whether the other zones lack a majority of some partition's replicas. */
  readonly lossStopsCluster: boolean;
  /** Whether it has a replica of every partition, so that it could be promoted alone. */
  readonly holdsAllData: boolean;
};

/** The zones of the members, by name. Empty for a cluster of one zone. */
export function summarizeZones(topology: WireTopology, lags: readonly (LagReport | undefined)[]): ZoneSummary[] {
  const { owners, replicas, partitions } = topology;
  const members = topology.nodes.filter(({ standing }) => standing === 'member');
  const names = [...new Set(members.map(({ zone }) => zone))].sort();
  if (names.length < 2) return [];
  const reported = lags.flatMap((lag) => lag?.zones ?? []);
  return names.map((zone) => {
    const own = members.filter((node) => node.zone === zone);
    const nodes = own.map(({ number }) => number);
    const held = new Uint8Array(partitions);
    for (const [at, node] of owners.entries()) if (nodes.includes(node)) held[Math.floor(at / replicas)]++;
    const seconds = reported.filter((lag) => lag.zone === zone).map((lag) => lag.seconds);
    return {
      zone,
      nodes,
      lagSeconds: seconds.length === 0 ? null : Math.max(...seconds),
      lossStopsCluster: held.some((count) => 2 * count >= replicas),
      holdsAllData: !held.includes(0),
    };
  });
}

/** A warning if the cluster has two zones and needs both, or else if one zone has half of the votes. */
export function zoneWarnings(topology: WireTopology, zones: readonly ZoneSummary[]): string[] {
  if (zones.length === 0) return [];
  if (zones.length === 2 && zones.every(({ lossStopsCluster }) => lossStopsCluster)) {
    const [one, other] = zones.map(({ zone }) => `"${zone}"`);
    return [
      `the loss of either zone, ${one} or ${other}, is an outage: add a third site, or give one site most servers and two zones (memdb move), so that the other is its standby`,
    ];
  }
  const servers = serversOf(topology.nodes.filter(({ standing }) => standing === 'member'));
  return zones.flatMap(({ zone, lossStopsCluster }) => {
    const votes = servers.filter(([first]) => first.zone === zone).length;
    if (2 * votes < servers.length) return [];
    const effect = lossStopsCluster
      ? 'its loss is an outage'
      : 'without it all keys serve on, but no node can restart or join, and no setting or application can change';
    return `zone "${zone}" has ${votes} of the ${servers.length} servers, and so of the votes: ${effect}. Add servers in other zones`;
  });
}
