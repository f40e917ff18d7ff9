import { useState } from 'preact/hooks';
import { withQuery } from '../api.js';
import type { SlowRequests } from '../documents.js';
import { showMoment, showSeconds } from '../format.js';
import { useReport } from '../report.js';
import { ClientName } from './client-name.js';
import { type Column, DataTable } from './data-table.js';
import { KeyName } from './key-name.js';
import { Card, Pause, ReportState } from './report-card.js';

type SlowRequest = SlowRequests['requests'][0];

const REFRESH_MS = 2000;
const SHOWN = 100;

const COLUMNS: readonly Column<SlowRequest>[] = [
  {
    label: 'Request',
    kind: 'wide',
    cell: (request) => (
      <>
        <strong>{request.operation}</strong> <KeyName named={request} />
        {request.error === undefined ? null : <span class="chip critical">{request.error}</span>}
        {request.stages === '' ? null : <small>{request.stages}</small>}
      </>
    ),
  },
  { label: 'Took', kind: 'number', cell: ({ tookMs }) => showSeconds(tookMs / 1000) },
  { label: 'Began', kind: 'number', cell: ({ atMs }) => showMoment(atMs) },
  { label: 'Node', kind: 'number', cell: ({ node }) => node },
  {
    label: 'Client',
    kind: 'wide',
    cell: ({ clientKey, application, clientName, address }) => (
      <>
        <ClientName clientKey={clientKey} application={application} /> {clientName}
        <small>{address}</small>
      </>
    ),
  },
];

/** The latest slow requests of all nodes, with key, client and stages. */
export function SlowView({ application }: { readonly application?: string }) {
  const [isPaused, setIsPaused] = useState(false);
  const report = useReport<SlowRequests>(
    withQuery('/slow-requests', { application }),
    isPaused ? undefined : REFRESH_MS,
  );
  const { requests = [], thresholdMs } = report.answer ?? {};
  // Nodes and stages are the operator's concern, not an application's.
  const columns = COLUMNS.filter(({ label }) => application === undefined || label !== 'Node');
  const rows = requests.slice(0, SHOWN).map((one) => (application === undefined ? one : { ...one, stages: '' }));
  return (
    <Card title="Slow requests" tools={<Pause isPaused={isPaused} onChange={setIsPaused} />}>
      <ReportState report={report} />
      {thresholdMs === undefined ? null : (
        <p class="muted">
          {requests.length === 0 ? 'No request that a node remembers' : 'The latest requests that'} took {thresholdMs}{' '}
          ms or more. <code>memdb setting log.slow 20ms</code> changes that threshold.
        </p>
      )}
      <DataTable columns={columns} rows={rows} idOf={({ node, id }) => `${node} ${id}`} />
    </Card>
  );
}
