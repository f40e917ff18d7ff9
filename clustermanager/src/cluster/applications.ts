import type { ApplicationsReport } from '@memdb/protocol';
import { isServing } from './health.js';
import type { NodeView } from './node-view.js';

/** The latest report of any node; of equally new ones, that of a node which serves. */
export function newestApplications(nodes: readonly NodeView[]): ApplicationsReport | undefined {
  const reports = [...nodes.filter(isServing), ...nodes].flatMap(({ status }) => status?.applications ?? []);
  return reports.sort((one, other) => other.revision - one.revision)[0];
}
