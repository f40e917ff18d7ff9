import type { Application, ApplicationAccess, Connections } from '../documents.js';
import { showNumberOf } from '../format.js';
import { type Report, useReport } from '../report.js';
import { Dialog } from './confirm-dialog.js';
import { CopyButton } from './copy-button.js';
import { type Column, DataTable } from './data-table.js';
import { Problem } from './problem.js';
import { ReportState } from './report-card.js';

const CONNECTION_COLUMNS: readonly Column<Connections['connections'][number]>[] = [
  { label: 'Address', cell: ({ address }) => address },
  { label: 'Protocol', cell: ({ protocol }) => protocol },
  { label: 'Client', kind: 'wide', cell: ({ clientName }) => clientName },
];

const REFRESH_MS = 1000;

interface AccessDialogProps {
  readonly name: string;
  /** Undefined until the list has a new application. */
  readonly application: Application | undefined;
  readonly onClose: () => void;
}

/** Shows the URLs with which programs connect to an application. */
export function AccessDialog({ name, application, onClose }: AccessDialogProps) {
  const { answer, problem } = useReport<ApplicationAccess>(`/applications/${name}`);
  return (
    <Dialog title={`The URLs of ${name}`} onClose={onClose}>
      {(close) => (
        <>
          <p>They contain its secret.</p>
          <Problem text={problem} />
          {answer && (
            <>
              <Url label="MEMDB_URL" url={answer.clientUrl} />
              {answer.redisUrl === null ? (
                <p class="hint">There is no REDIS_URL, since redis.listen is off.</p>
              ) : (
                <Url label="REDIS_URL" url={answer.redisUrl} />
              )}
              {application?.earlierKeyId && <LiveOldConnections application={application} />}
            </>
          )}
          <div class="actions">
            <button type="button" onClick={close}>
              Close
            </button>
          </div>
        </>
      )}
    </Dialog>
  );
}

function Url({ label, url }: { readonly label: string; readonly url: string }) {
  return (
    <div class="field-row">
      <label class="field">
        {label}
        <input readOnly value={url} onFocus={(event) => event.currentTarget.select()} />
      </label>
      <CopyButton text={url} subject={`the ${label.startsWith('REDIS') ? 'Redis' : 'MemDB'} URL`} />
    </div>
  );
}

function LiveOldConnections({ application }: { readonly application: Application }) {
  const report = useReport<Connections>(`/connections?application=${application.name}`, REFRESH_MS);
  return <OldConnections application={application} report={report} />;
}

/** During a rotation, the connections that use the earlier secret. */
export function OldConnections({
  application,
  report,
}: {
  readonly application: Application;
  readonly report: Report<Connections>;
}) {
  const rows = report.answer?.connections.filter(({ clientKey }) => clientKey === application.earlierKeyId);
  return (
    <>
      <ReportState report={report} />
      {rows && (
        <p class={rows.length === 0 ? 'muted' : 'warning'}>
          The earlier secret is used by {showNumberOf(rows.length, 'connection')}.
        </p>
      )}
      <DataTable columns={CONNECTION_COLUMNS} rows={rows ?? []} idOf={({ node, address }) => `${node} ${address}`} />
    </>
  );
}
