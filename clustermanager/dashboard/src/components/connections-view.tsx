import { useState } from 'preact/hooks';
import { call, withQuery } from '../api.js';
import type { Connections } from '../documents.js';
import { showBytes, showCount, showDuration, showNumberOf } from '../format.js';
import { useReport } from '../report.js';
import { useIsAdmin } from '../role.js';
import { ClientName } from './client-name.js';
import { ConfirmDialog } from './confirm-dialog.js';
import { type Column, DataTable } from './data-table.js';
import { DatabaseLabel } from './database-label.js';
import { Card, Pause, ReportState } from './report-card.js';

type Connection = Connections['connections'][0];

const REFRESH_MS = 2000;
const SHOWN = 200;

const COLUMNS: readonly Column<Connection>[] = [
  {
    label: 'Client',
    kind: 'wide',
    cell: ({ clientKey, application, clientName, address, library = '', state }) => (
      <>
        <ClientName clientKey={clientKey} application={application} /> {clientName}
        {state === undefined ? null : <span class="chip info">{state}</span>}
        <small>{library === '' ? address : `${address}, ${library}`}</small>
      </>
    ),
  },
  { label: 'Node', kind: 'number', cell: ({ node }) => node },
  {
    label: 'Protocol',
    cell: ({ protocol, database }) =>
      protocol === 'redis' ? (
        <>
          Redis, db <DatabaseLabel database={database ?? 0} />
        </>
      ) : (
        'MemDB'
      ),
  },
  { label: 'Age', kind: 'number', cell: ({ ageMs }) => showDuration(ageMs) },
  { label: 'Idle', kind: 'number', cell: ({ idleMs }) => showDuration(idleMs) },
  { label: 'Requests', kind: 'number', cell: ({ requests }) => showCount(requests) },
  { label: 'Last', cell: ({ lastOperation }) => lastOperation || '–' },
  { label: 'Unread', kind: 'number', cell: ({ unsentBytes }) => showBytes(unsentBytes) },
];

/** Who is connected to the nodes, with a button that closes a connection. */
export function ConnectionsView({ application }: { readonly application?: string }) {
  const [isPaused, setIsPaused] = useState(false);
  const [search, setSearch] = useState('');
  const [closing, setClosing] = useState<Connection>();
  const report = useReport<Connections>(withQuery('/connections', { application }), isPaused ? undefined : REFRESH_MS);
  const all = report.answer?.connections ?? [];
  const matching = all.filter(({ clientKey, clientName, address, library }) =>
    [clientKey, clientName, address, library].join(' ').toLowerCase().includes(search.trim().toLowerCase()),
  );
  const actions: Column<Connection> = {
    label: 'Actions',
    kind: 'row-actions',
    cell: (connection) => (
      <button
        type="button"
        class="danger-quiet"
        aria-label={`Disconnect ${connection.address}`}
        onClick={() => setClosing(connection)}
      >
        Disconnect
      </button>
    ),
  };
  const facts = COLUMNS.filter(({ label }) => application === undefined || label !== 'Node');
  const columns = useIsAdmin() ? [...facts, actions] : facts;
  const close = async ({ node, address }: Connection): Promise<string> => {
    await call('DELETE', `/nodes/${node}/connections/${encodeURIComponent(address)}`);
    report.reload();
    return `Closed the connection from ${address}.`;
  };
  const shown = matching.slice(0, SHOWN);
  return (
    <Card title="Connections" tools={<Pause isPaused={isPaused} onChange={setIsPaused} />}>
      <input
        type="search"
        aria-label="Filter"
        placeholder="Filter by access key, name or address"
        value={search}
        onInput={(event) => setSearch(event.currentTarget.value)}
      />
      <ReportState report={report} />
      {report.answer === undefined ? null : (
        <p class="muted">
          {shown.length < all.length ? `${shown.length} of ` : ''}
          {showNumberOf(all.length, 'connection')}. HTTP and gRPC clients share those of their manager.
        </p>
      )}
      <DataTable
        columns={columns}
        rows={shown}
        idOf={({ node, protocol, address }) => `${node} ${protocol} ${address}`}
      />
      {closing === undefined ? null : (
        <ConfirmDialog
          title={`Disconnect ${closing.address}?`}
          action="Disconnect"
          onConfirm={() => close(closing)}
          onClose={() => setClosing(undefined)}
        >
          <p>
            The connection is closed at once, and requests in flight get no reply. Most clients connect again; to keep
            one out, remove its key.
          </p>
        </ConfirmDialog>
      )}
    </Card>
  );
}
