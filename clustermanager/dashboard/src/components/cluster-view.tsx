import { useMemo } from 'preact/hooks';
import type { Cluster, ClusterEvent, NodeDocument, Ring, Sample } from '../documents.js';
import { useIsAdmin } from '../role.js';
import type { Theme } from '../theme.js';
import { ApplicationsCard } from './applications-card.js';
import { LatencyChart, MemoryChart, OperationsChart } from './charts.js';
import { ConflictList } from './conflict-list.js';
import { BusiestDatabases } from './databases.js';
import { EventFeed } from './event-feed.js';
import { LastBackup } from './last-backup.js';
import { NodeTable } from './node-table.js';
import { RingCard } from './ring-card.js';
import { DataTiles, LeadTiles } from './tiles.js';
import { ZonesCard } from './zones-card.js';

interface ClusterViewProps {
  readonly cluster: Cluster | undefined;
  readonly isUp: boolean;
  readonly nodes: readonly NodeDocument[];
  readonly ring: Ring | undefined;
  readonly samples: readonly Sample[];
  readonly events: readonly ClusterEvent[];
  readonly theme: Theme;
}

/** The first page. It leads with health, fullness and the applications, and then goes into nodes and partitions. */
export function ClusterView({ cluster, isUp, nodes, ring, samples, events, theme }: ClusterViewProps) {
  const states = useMemo(() => new Map(nodes.map(({ number, state }) => [number, state])), [nodes]);
  const isAdmin = useIsAdmin();
  return (
    <>
      <LeadTiles cluster={cluster} isUp={isUp} />
      <ApplicationsCard />
      <div class="columns">
        <MemoryChart samples={samples} theme={theme} />
        <OperationsChart samples={samples} theme={theme} />
      </div>
      <NodeTable nodes={nodes} />
      <DataTiles cluster={cluster} />
      <ZonesCard zones={cluster?.zones ?? []} />
      <BusiestDatabases />
      <div class="columns wide-right">
        <RingCard ring={ring} states={states} />
        <div class="stack">
          <LastBackup cluster={cluster} />
          <LatencyChart samples={samples} theme={theme} />
        </div>
      </div>
      <div class={isAdmin ? 'columns' : 'stack'}>
        <EventFeed events={events} />
        {isAdmin ? <ConflictList cluster={cluster} /> : null}
      </div>
    </>
  );
}
