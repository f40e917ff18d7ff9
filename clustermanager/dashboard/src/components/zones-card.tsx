import type { Cluster } from '../documents.js';
import { type Column, DataTable } from './data-table.js';
import { Card } from './report-card.js';

const COLUMNS: readonly Column<Cluster['zones'][number]>[] = [
  { label: 'Zone', cell: ({ zone }) => zone || '(none)' },
  { label: 'Nodes', cell: ({ nodes }) => nodes.join(', ') },
  {
    label: 'Lag',
    kind: 'number',
    cell: ({ lagSeconds }) => (lagSeconds === null ? '–' : `${lagSeconds.toFixed(2)} s`),
  },
  {
    label: 'If it is lost',
    cell: ({ lossStopsCluster }) => (lossStopsCluster ? 'the cluster stops' : 'the cluster serves on'),
  },
  { label: 'Has', cell: ({ holdsAllData }) => (holdsAllData ? 'every partition' : 'only some partitions') },
];

/** Shows nothing for a cluster of one zone. */
export function ZonesCard({ zones }: Pick<Cluster, 'zones'>) {
  if (zones.length === 0) return null;
  return (
    <Card title="Zones">
      <DataTable columns={COLUMNS} rows={zones} idOf={({ zone }) => zone} />
    </Card>
  );
}
