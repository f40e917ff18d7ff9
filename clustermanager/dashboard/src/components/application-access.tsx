import type { ApplicationAccess } from '../documents.js';
import { showNumberOf } from '../format.js';
import { useReport } from '../report.js';
import { Dialog } from './confirm-dialog.js';
import { CopyButton } from './copy-button.js';
import { type Column, DataTable } from './data-table.js';
import { Problem } from './problem.js';

const CONNECTION_COLUMNS: readonly Column<NonNullable<ApplicationAccess['oldConnections']>[number]>[] = [
  { label: 'Address', cell: ({ address }) => address },
  { label: 'Protocol', cell: ({ protocol }) => protocol },
  { label: 'Client', kind: 'wide', cell: ({ clientName }) => clientName },
];

/** Shows the URLs with which programs connect to an application. */
export function AccessDialog({ name, onClose }: { readonly name: string; readonly onClose: () => void }) {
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
              <OldConnections access={answer} />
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

/** During a rotation, the connections that use the earlier secret. */
export function OldConnections({ access: { oldConnections } }: { readonly access: ApplicationAccess }) {
  if (oldConnections === undefined) return null;
  return (
    <>
      <p class={oldConnections.length === 0 ? 'muted' : 'warning'}>
        The earlier secret is used by {showNumberOf(oldConnections.length, 'connection')}.
      </p>
      <DataTable
        columns={CONNECTION_COLUMNS}
        rows={oldConnections}
        idOf={({ node, address }) => `${node} ${address}`}
      />
    </>
  );
}
