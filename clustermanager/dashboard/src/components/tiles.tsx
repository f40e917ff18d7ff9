import type { ComponentChildren } from 'preact';
import type { Cluster } from '../documents.js';
import { showBytes, showCount, showRate } from '../format.js';
import { LIMIT_TONES, limitName, showHeadroom } from '../limits.js';

/** The key figures of the cluster. */
export function Tiles({ cluster }: { readonly cluster: Cluster | undefined }) {
  if (cluster === undefined) return <section class="tiles" aria-busy="true" />;
  const { health, nodes, replicas, replicationFactor, partitions, underReplicated, unavailable } = cluster;
  const wanted = replicas < replicationFactor ? ` (${replicationFactor} wanted)` : '';
  const copies = `${replicas} ${replicas === 1 ? 'replica' : 'replicas'} each${wanted}`;
  const untold = partitions === 0 ? 'no node has reported it yet' : undefined;
  const silence = nodes.up === 0 ? 'no node answers' : undefined;
  const failures = Object.entries(cluster.failuresPerSecond).sort(([, a], [, b]) => b - a);
  const limit = cluster.tightestLimit;
  return (
    <section class="tiles" aria-label="Cluster">
      <Tile
        label="Partitions with all replicas"
        unknown={untold}
        value={`${partitions - underReplicated} / ${partitions}`}
        tone={unavailable > 0 ? 'critical' : underReplicated > 0 ? 'warning' : undefined}
        note={unavailable > 0 ? `${unavailable} without a quorum` : copies}
      />
      <Tile
        label="Nodes up"
        unknown={untold}
        value={`${nodes.up} / ${nodes.total}`}
        // A joining node is not up yet, which is no reason for a warning.
        tone={nodes.up === nodes.total || health === 'ok' ? undefined : nodes.up === 0 ? 'critical' : 'warning'}
        note={`epoch ${cluster.epoch}, format ${cluster.format ?? '–'}`}
      />
      <Tile label="Operations / s" unknown={silence} value={showRate(cluster.operationsPerSecond)} note="all nodes" />
      <Tile
        label="Failed / s"
        unknown={silence}
        value={showRate(failures.reduce((total, [, rate]) => total + rate, 0))}
        tone={failures.length > 0 ? 'warning' : undefined}
        note={failures.map(([code]) => code).join(', ') || 'last 10 seconds'}
      />
      <Tile
        label="Keys"
        unknown={silence}
        value={showCount(cluster.keys)}
        note={`${showBytes(cluster.liveBytes)} live, all replicas`}
      />
      <Tile
        label="Memory"
        unknown={silence}
        value={showBytes(cluster.residentBytes)}
        note={`${showBytes(cluster.diskBytes)} on disk`}
      />
      <Tile
        label="Headroom"
        unknown={silence ?? (limit === undefined ? 'no node reports it' : undefined)}
        value={limit === undefined ? '' : showHeadroom(limit)}
        tone={limit && LIMIT_TONES[limit.state]}
        note={limit === undefined ? '' : `${limitName(limit)} of node ${limit.node}`}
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
  readonly tone?: 'good' | 'warning' | 'critical' | undefined;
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
