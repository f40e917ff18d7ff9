import type { WireTopology } from '@memdb/protocol';

/** The topology fields, besides nodes and replicas, of a cluster with no reconfiguration pending. */
export const SETTLED: Pick<WireTopology, 'pending' | 'replicationFactor' | 'settings' | 'removed' | 'former'> = {
  pending: undefined,
  replicationFactor: 3,
  settings: [],
  removed: [],
  former: [],
};
