import { useState } from 'preact/hooks';
import { call, messageOf, withQuery } from '../api.js';
import { byteTextOfKey } from '../byte-text.js';
import { ConfirmDialog } from '../components/confirm-dialog.js';
import { Name, StoredName } from '../components/copy-name.js';
import { type Column, DataTable } from '../components/data-table.js';
import { Problem } from '../components/problem.js';
import { Card, Pause } from '../components/report-card.js';
import { TextInput } from '../components/text-input.js';
import type { CounterList } from '../documents.js';
import { showExpiry, showMoment, showNumberOf } from '../format.js';
import { nameOfTyped, showName } from '../key-names.js';
import { useRepeatablePost } from '../repeatable-call.js';
import { type DataRoute, goTo } from '../route.js';
import { useSearchReport } from '../search.js';
import { readInteger } from '../typed-numbers.js';
import { PrefixSearch } from './parts.js';
import { pathOfCounter, pathOfListing } from './store.js';

type Counter = CounterList['counters'][0];

const REFRESH_MS = 1000;

const COLUMNS: readonly Column<Counter>[] = [
  { label: 'Counter', kind: 'wide', cell: (counter) => <Name name={byteTextOfKey(counter)} /> },
  { label: 'Value', kind: 'number', cell: ({ value }) => <strong>{BigInt(value).toLocaleString('en')}</strong> },
  { label: 'Expires', kind: 'number', cell: ({ expiresAt }) => showExpiry(expiresAt) },
];

export function CountersTab({ route }: { readonly route: DataRoute }) {
  const [isPaused, setIsPaused] = useState(false);
  const [searchProblem, setSearchProblem] = useState('');
  /** The name that the open dialog begins with. */
  const [adding, setAdding] = useState<string>();
  const { answer, problem, reload, paths } = useSearchReport<CounterList>(
    route.prefix ?? '',
    (prefix) => pathOfListing(route.name, 'counters', prefix),
    ({ counters, searchedAtMs }) => counters.length === 0 && searchedAtMs !== null,
    isPaused ? undefined : REFRESH_MS,
  );
  const actions: Column<Counter> = {
    label: 'Actions',
    kind: 'row-actions',
    cell: (counter) => (
      <button type="button" onClick={() => setAdding(byteTextOfKey(counter))}>
        Add…
      </button>
    ),
  };
  const search = (): void => {
    setSearchProblem('');
    setIsPaused(false);
    Promise.all(paths.map((path) => call('GET', withQuery(path, { fresh: 'true' })))).then(reload, (error: unknown) =>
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
        <button type="button" onClick={() => setAdding('')}>
          Add to a counter
        </button>
      </div>
      <Problem text={problem || searchProblem} />
      <p class="muted">{answer && summaryOf(answer)}</p>
      <DataTable columns={[...COLUMNS, actions]} rows={answer?.counters ?? []} idOf={byteTextOfKey} />
      {adding === undefined ? null : (
        <AddDialog
          application={route.name}
          listed={adding}
          onAdded={adding === '' ? search : reload}
          onClose={() => setAdding(undefined)}
        />
      )}
    </Card>
  );
}

interface AddDialogProps {
  readonly application: string | undefined;
  /** Empty if the user names the counter. */
  readonly listed: string;
  readonly onAdded: () => void;
  readonly onClose: () => void;
}

function AddDialog({ application, listed, onAdded, onClose }: AddDialogProps) {
  const [typed, setTyped] = useState('');
  const [typedAmount, setAmount] = useState('1');
  const post = useRepeatablePost();
  const name = listed || nameOfTyped(typed);
  const { value: amount, problem } = readInteger(typedAmount);
  const add = async (): Promise<string> => {
    await post(pathOfCounter(application, name, '/add'), { amount: `${amount}` });
    onAdded();
    return `Added ${amount?.toLocaleString('en')} to ${showName(name)}.`;
  };
  return (
    <ConfirmDialog
      title="Add to a counter"
      label={`Add ${amount} to ${showName(name)}`}
      action="Add"
      tone="primary"
      whyNot={
        name === '' ? 'Name the counter.' : amount === undefined ? (problem ?? 'Say how much to add.') : undefined
      }
      onConfirm={add}
      onClose={onClose}
    >
      {listed === '' ? (
        <>
          <TextInput label="Name" value={typed} onInput={setTyped} />
          <StoredName name={name} />
        </>
      ) : (
        <p class="why">
          <code>{showName(listed)}</code>
        </p>
      )}
      <TextInput label="Amount, negative to subtract" value={typedAmount} onInput={setAmount} />
    </ConfirmDialog>
  );
}

function summaryOf({ counters, found, hasMore, isSearching, searchedAtMs }: CounterList): string {
  const count = showNumberOf(hasMore ? found : counters.length, 'counter');
  if (searchedAtMs === null) return `Searching… ${count} so far.`;
  const shown = hasMore ? `The first ${counters.length} of ${count}; type how the others begin.` : `${count}.`;
  return `${shown} ${isSearching ? 'Searching for new ones…' : `Last searched for new ones at ${showMoment(searchedAtMs)}.`}`;
}
