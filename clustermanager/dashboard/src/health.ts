import type { Cluster } from './documents.js';
import type { ClusterSummary } from './live.js';

/** As much of the cluster as the session may know. */
export type KnownCluster = ClusterSummary & Partial<Cluster>;

/** How each state of health is shown. */
export const HEALTH: Readonly<Record<Cluster['health'], { readonly text: string; readonly tone: string }>> = {
  ok: { text: 'Healthy', tone: 'good' },
  degraded: { text: 'Degraded', tone: 'warning' },
  critical: { text: 'Critical', tone: 'critical' },
  unknown: { text: 'Unknown', tone: 'critical' },
};

export function shownHealth(cluster: KnownCluster | undefined, isUp: boolean): (typeof HEALTH)['ok'] {
  // Without a connection the last known health may be out of date.
  if (!isUp) return { text: 'No connection', tone: 'critical' };
  if (cluster === undefined) return { text: 'Connecting', tone: '' };
  const failures = Object.values(cluster.failuresPerSecond ?? {}).reduce((sum, rate) => sum + rate, 0);
  // The cluster is sound, but an application is not served: it lacks a right, or its database is full.
  return cluster.health === 'ok' && failures >= 1 ? { text: 'Requests fail', tone: 'warning' } : HEALTH[cluster.health];
}
