import type { ComponentChildren } from 'preact';
import type { Cluster } from '../documents.js';
import { showBytes, showCount, showRate, showShare } from '../format.js';
import { shownHealth } from '../health.js';
import { LIMIT_TONES, limitName, showUse } from '../limits.js';
import { Bar } from './data-table.js';

const UNTOLD = 'no node has reported it yet';
const SILENT = 'no node answers';

/** What an operator asks first: is the cluster healthy, how full is it, and is it busy or failing? */
export function LeadTiles({ cluster, isUp }: { readonly cluster: Cluster | undefined; readonly isUp: boolean }) {
  if (cluster === undefined) return <section class="tiles" aria-busy="true" />;
  const { nodes, tightestLimit: limit } = cluster;
  const health = shownHealth(cluster, isUp);
  const silence = nodes.up === 0 ? SILENT : undefined;
  const failures = Object.entries(cluster.failuresPerSecond).sort(([, a], [, b]) => b - a);
  const share = limit === undefined ? 0 : limit.used / Math.max(1, limit.max);
  const tone = limit && LIMIT_TONES[limit.state];
  return (
    <section class="tiles" aria-label="Cluster">
      <Tile
        label="Health"
        unknown={undefined}
        value={health.text}
        tone={health.tone}
        note={isUp ? `${nodes.up} of ${nodes.total} nodes are up` : 'the other figures are from before'}
      />
      <Tile
        label="Fullness"
        unknown={silence ?? (limit === undefined ? 'no node reports it' : undefined)}
        value={showShare(share)}
        tone={tone}
        note={
          limit === undefined
            ? ''
            : `${limitName(limit)} of node ${limit.node}: ${showUse(limit)}${limit.evicts ? ', evicts' : ''}`
        }
      >
        <Bar share={Math.min(1, share)} tone={tone} />
      </Tile>
      <Tile label="Operations / s" unknown={silence} value={showRate(cluster.operationsPerSecond)} note="all nodes" />
      <Tile
        label="Failed / s"
        unknown={silence}
        value={showRate(failures.reduce((total, [, rate]) => total + rate, 0))}
        tone={failures.length > 0 ? 'warning' : undefined}
        note={failures.map(([code]) => code).join(', ') || 'last 10 seconds'}
      />
    </section>
  );
}

/** The figures of the nodes and of their data. */
export function DataTiles({ cluster }: { readonly cluster: Cluster | undefined }) {
  if (cluster === undefined) return null;
  const { health, nodes, replicas, replicationFactor, partitions, underReplicated, unavailable } = cluster;
  const wanted = replicas < replicationFactor ? ` (${replicationFactor} wanted)` : '';
  const copies = `${replicas} ${replicas === 1 ? 'replica' : 'replicas'} each${wanted}`;
  const untold = partitions === 0 ? UNTOLD : undefined;
  const silence = nodes.up === 0 ? SILENT : undefined;
  return (
    <section class="tiles" aria-label="Data">
      <Tile
        label="Nodes up"
        unknown={untold}
        value={`${nodes.up} / ${nodes.total}`}
        // A joining node is not up yet, which is no reason for a warning.
        tone={nodes.up === nodes.total || health === 'ok' ? undefined : nodes.up === 0 ? 'critical' : 'warning'}
        note={`epoch ${cluster.epoch}, format ${cluster.format ?? '–'}`}
      />
      <Tile
        label="Partitions with all replicas"
        unknown={untold}
        value={`${partitions - underReplicated} / ${partitions}`}
        tone={unavailable > 0 ? 'critical' : underReplicated > 0 ? 'warning' : undefined}
        note={unavailable > 0 ? `${unavailable} without a quorum` : copies}
      />
      <Tile
        label="Keys"
        unknown={silence}
        value={showCount(cluster.keys)}
        note={`${showBytes(cluster.liveBytes)} live and ${showBytes(cluster.diskBytes)} on disk, all replicas`}
      />
      <Tile
        label="Conflicts"
        unknown={silence}
        value={showCount(cluster.conflicts)}
        note="lost to a concurrent write"
      />
    </section>
  );
}

interface TileProps {
  readonly label: string;
  readonly value: string;
  readonly note: string;
  /** Why the value is not known now. */
  readonly unknown: string | undefined;
  readonly tone?: string | undefined;
  readonly children?: ComponentChildren;
}

export function Tile({ label, value, note, unknown, tone, children }: TileProps) {
  return (
    <div class="card tile">
      <div class="tile-label">{label}</div>
      <div class={`tile-value ${unknown === undefined ? (tone ?? '') : ''}`}>{unknown === undefined ? value : '–'}</div>
      <div class="tile-note">{unknown ?? note}</div>
      {children}
    </div>
  );
}
