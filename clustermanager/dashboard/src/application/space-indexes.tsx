import { useState } from 'preact/hooks';
import { byteTextOf } from '../byte-text.js';
import { Bar, type Column, DataTable } from '../components/data-table.js';
import { Problem } from '../components/problem.js';
import type { IndexList } from '../documents.js';
import { showBytes, showShare, showText } from '../format.js';
import { showName } from '../key-names.js';
import { useReport } from '../report.js';
import type { DataRoute } from '../route.js';
import { type Index, IndexQuery } from './index-query.js';
import { pathOfSpace, type SpaceStore } from './store.js';

const REFRESH_MS = 2000;

const COLUMNS: readonly Column<Index>[] = [
  { label: 'Table', cell: ({ prefix }) => <code>{showName(byteTextOf(prefix))}</code> },
  {
    label: 'Fields',
    kind: 'wide',
    cell: ({ fields, unique }) => (
      <>
        <code>{showText(fields.join(', '))}</code>
        {unique ? <span class="chip info">unique</span> : null}
      </>
    ),
  },
  { label: 'Entries', kind: 'number', cell: ({ entries }) => entries.toLocaleString('en') },
  { label: 'Size', kind: 'number', cell: ({ bytes }) => showBytes(bytes) },
  { label: 'Built', kind: 'number', cell: (index) => <Progress {...index} /> },
];

const idOf = ({ prefix, unique, fields }: Index): string => JSON.stringify([prefix, unique, fields]);

interface SpaceIndexesProps {
  readonly route: DataRoute;
  readonly store: SpaceStore;
  readonly isHidden: boolean;
}

/** The indexes of the open space, and a query of one of them. */
export function SpaceIndexes({ route, store, isHidden }: SpaceIndexesProps) {
  const pathOf = (action: string): string => pathOfSpace({ ...store, space: undefined }, store.space, action);
  const { answer, problem } = useReport<IndexList>(pathOf('/indexes'), isHidden ? undefined : REFRESH_MS);
  const [chosenId, setChosenId] = useState('');
  const chosen = answer?.indexes.find((index) => idOf(index) === chosenId);
  const actions: Column<Index> = {
    label: 'Actions',
    kind: 'row-actions',
    cell: (index) =>
      index.keysLeft > 0 ? null : (
        <button type="button" onClick={() => setChosenId(idOf(index))}>
          Query
        </button>
      ),
  };
  return (
    <>
      <h3>Indexes</h3>
      <Problem text={problem} />
      {answer?.indexes.length === 0 ? (
        <p class="muted">It has none. The tables of a program bring theirs along.</p>
      ) : null}
      <DataTable columns={[...COLUMNS, actions]} rows={answer?.indexes ?? []} idOf={idOf} />
      {answer?.indexes.some(({ keysLeft }) => keysLeft > 0) ? (
        <p class="hint">An index answers once it is complete. The programs that use it build it.</p>
      ) : null}
      {chosen && <IndexQuery key={chosenId} route={route} path={pathOf('/query')} index={chosen} />}
    </>
  );
}

function Progress({ keysDone, keysLeft }: Index) {
  if (keysLeft === 0) return <>complete</>;
  const share = keysDone / (keysDone + keysLeft);
  return (
    <>
      {showShare(share)}
      <small>{keysLeft.toLocaleString('en')} left</small>
      <Bar share={share} />
    </>
  );
}
