import { useState } from 'preact/hooks';
import { call, messageOf, withQuery } from '../api.js';
import { byteTextOfKey } from '../byte-text.js';
import { type Column, DataTable } from '../components/data-table.js';
import { Problem } from '../components/problem.js';
import { Card, Pause } from '../components/report-card.js';
import type { CounterList } from '../documents.js';
import { showExpiry, showMoment, showNumberOf } from '../format.js';
import { useReport } from '../report.js';
import { type ApplicationRoute, goTo } from '../route.js';
import { PrefixSearch } from './parts.js';
import { searchedPrefix, showName } from './store.js';

const REFRESH_MS = 1000;

const COLUMNS: readonly Column<CounterList['counters'][0]>[] = [
  { label: 'Counter', kind: 'wide', cell: (counter) => <code>{showName(byteTextOfKey(counter))}</code> },
  { label: 'Value', kind: 'number', cell: ({ value }) => <strong>{BigInt(value).toLocaleString('en')}</strong> },
  { label: 'Expires', kind: 'number', cell: ({ expiresAt }) => showExpiry(expiresAt) },
];

export function CountersTab({ route }: { readonly route: ApplicationRoute }) {
  const [isPaused, setIsPaused] = useState(false);
  const [searchProblem, setSearchProblem] = useState('');
  const path = withQuery(`/applications/${route.name}/counters`, { prefix: searchedPrefix(route) });
  const { answer, problem, reload } = useReport<CounterList>(path, isPaused ? undefined : REFRESH_MS);
  const search = (): void => {
    setSearchProblem('');
    setIsPaused(false);
    call('GET', withQuery(path, { fresh: 'true' })).then(reload, (error: unknown) =>
      setSearchProblem(messageOf(error)),
    );
  };
  return (
    <Card title="Counters" tools={<Pause isPaused={isPaused} onChange={setIsPaused} />}>
      <div class="tool-row">
        <PrefixSearch prefix={route.prefix ?? ''} isInstant={false} onSearch={(prefix) => goTo({ ...route, prefix })} />
        <button type="button" onClick={search}>
          Find new counters
        </button>
      </div>
      <Problem text={problem || searchProblem} />
      <p class="muted">{answer && summaryOf(answer)}</p>
      <DataTable columns={COLUMNS} rows={answer?.counters ?? []} idOf={byteTextOfKey} />
    </Card>
  );
}

function summaryOf({ counters, found, hasMore, isSearching, searchedAtMs }: CounterList): string {
  const count = showNumberOf(hasMore ? found : counters.length, 'counter');
  if (searchedAtMs === null) return `Searching… ${count} so far.`;
  const shown = hasMore ? `The first ${counters.length} of ${count}; type how the others begin.` : `${count}.`;
  return `${shown} ${isSearching ? 'Searching for new ones…' : `Last searched for new ones at ${showMoment(searchedAtMs)}.`}`;
}
