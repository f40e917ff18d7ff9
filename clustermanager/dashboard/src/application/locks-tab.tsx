import { useState } from 'preact/hooks';
import { byteTextOfKey } from '../byte-text.js';
import { Name } from '../components/copy-name.js';
import { type Column, DataTable } from '../components/data-table.js';
import { Card, Pause, ReportState } from '../components/report-card.js';
import type { LockList } from '../documents.js';
import { showDuration, showMoment, showNumberOf, showSeconds, showText } from '../format.js';
import { type DataRoute, goTo } from '../route.js';
import { useSearchReport } from '../search.js';
import { PrefixSearch } from './parts.js';
import { pathOfListing } from './store.js';

type Lock = LockList['locks'][0];

const REFRESH_MS = 2000;

const COLUMNS: readonly Column<Lock>[] = [
  {
    label: 'Lock',
    kind: 'wide',
    cell: (lock) => (
      <>
        <Name name={byteTextOfKey(lock)} />
        {lock.kind === 'lock' ? null : <span class="chip info">{lock.kind}</span>}
      </>
    ),
  },
  {
    label: 'Holder',
    cell: ({ kind, holder }) =>
      kind === 'period' ? <Claim ticket={holder} /> : <Ticket ticket={holder} verb="renewed" />,
  },
  {
    label: 'Waiters',
    cell: ({ waiters, waiting }) =>
      waiting === 0 ? (
        <span class="muted">none</span>
      ) : (
        <>
          <ol class="waiters">
            {waiters.map((waiter) => (
              <li key={waiter.id}>
                <Ticket ticket={waiter} verb="joined" />
              </li>
            ))}
          </ol>
          {waiting > waiters.length ? <span class="muted">and {waiting - waiters.length} more</span> : null}
        </>
      ),
  },
];

export function LocksTab({ route }: { readonly route: DataRoute }) {
  const [isPaused, setIsPaused] = useState(false);
  const report = useSearchReport<LockList>(
    route.prefix ?? '',
    (prefix) => pathOfListing(route.name, 'locks', prefix),
    ({ locks }) => locks.length === 0,
    isPaused ? undefined : REFRESH_MS,
  );
  const { locks = [], hasMore } = report.answer ?? {};
  const count = showNumberOf(locks.length, 'held lock');
  return (
    <Card title="Locks" tools={<Pause isPaused={isPaused} onChange={setIsPaused} />}>
      <div class="tool-row">
        <PrefixSearch prefix={route.prefix ?? ''} isInstant onSearch={(prefix) => goTo({ ...route, prefix })} />
      </div>
      <ReportState report={report} />
      {report.answer && <p class="muted">{hasMore ? `The first ${count}; type how the others begin.` : `${count}.`}</p>}
      <div class="locks">
        <DataTable columns={COLUMNS} rows={locks} idOf={byteTextOfKey} />
      </div>
    </Card>
  );
}

function Claim({ ticket: { id, address, value, writtenAtMs } }: { readonly ticket: Lock['holder'] }) {
  return (
    <>
      <strong title={`ticket ${id}`}>{address ?? 'an unknown address'}</strong>
      <small>
        claimed the period from {showMoment(Number(value))}
        {writtenAtMs === undefined ? '' : `, ${showDuration(Date.now() - writtenAtMs)} ago`}
      </small>
    </>
  );
}

function Ticket({
  ticket: { id, address, value, leaseMs, writtenAtMs },
  verb,
}: {
  readonly ticket: Lock['holder'];
  readonly verb: string;
}) {
  return (
    <>
      {value === undefined ? null : (
        <>
          <code>{showText(value)}</code> at{' '}
        </>
      )}
      <strong title={`ticket ${id}`}>{address ?? 'an unknown address'}</strong>
      <small>
        {writtenAtMs === undefined ? '' : `${verb} ${showDuration(Date.now() - writtenAtMs)} ago, `}lease{' '}
        {showSeconds(leaseMs / 1000)}
      </small>
    </>
  );
}
