import { useEffect, useLayoutEffect, useRef, useState } from 'preact/hooks';
import { ApiFailure, base64urlOf, call, withQuery } from '../api.js';
import { byteTextOf } from '../byte-text.js';
import { ConfirmDialog } from '../components/confirm-dialog.js';
import { DeleteKey } from '../components/delete-key.js';
import { DeletePrefix } from '../components/delete-prefix.js';
import { Segments } from '../components/segments.js';
import type { Application, Databases, KeyList, TreeLevel } from '../documents.js';
import { showNumberOf } from '../format.js';
import { type ApplicationRoute, goTo } from '../route.js';
import { KeyPanel } from './key-panel.js';
import { KeyTree } from './key-tree.js';
import { IconButton, PrefixSearch } from './parts.js';
import { pathOfKey, prefixOptions, type Store, searchedPrefix, showName, storeName } from './store.js';
import type { ReadPage, TreeRow } from './tree-levels.js';

/** A larger store is indexed only if the user asks for it. */
const UNASKED_INDEX_BYTES_MAX = 32 * 2 ** 20;
const DELIMITERS = [':', '/', '.', '-', '_', ''];
const TOO_LARGE = 'To sort a store this large, the nodes index its names, and keep that index in memory for a day.';
/** By the status with which a level was refused. */
const REFUSALS: Readonly<Record<number, string>> = {
  501: 'Sorting needs a cluster whose upgrade is finished.',
  507: 'There is no room for an index of their names. Raise the memory limit, or delete keys.',
};

interface KeysTabProps {
  readonly route: ApplicationRoute;
  readonly application: Application;
  /** Those of its Redis store. */
  readonly databases: Databases['databases'];
}

/** The keys of one store as a tree, beside the key that is selected. */
export function KeysTab(props: KeysTabProps) {
  const { route, application } = props;
  const { database, key, prefix = '', delimiter = ':' } = route;
  const store = { application, database };
  const [isReverse, setIsReverse] = useState(false);
  const [asked, setAsked] = useState(0);
  const [deleting, setDeleting] = useState<Pick<TreeRow, 'name' | 'type'>>();
  // The Back button can change the store under an open dialog.
  useLayoutEffect(() => setDeleting(undefined), [database]);
  const [isNaming, setIsNaming] = useState(false);
  const { whyUnsorted, sort, onRefusal } = useSorting(props);
  const isSorted = whyUnsorted === undefined;
  const refresh = (): void => setAsked((last) => last + 1);
  const select = (name: string | undefined): void => goTo({ ...route, key: name });
  const read: ReadPage = async (below, cursor) => {
    const options = { ...prefixOptions(below), database, cursor };
    const tree = withQuery(`/applications/${application.name}/tree`, {
      ...options,
      delimiter,
      reverse: `${isReverse}`,
    });
    if (isSorted) return call<TreeLevel>('GET', tree).catch(onRefusal);
    const page = await call<KeyList>('GET', withQuery('/keys', { ...options, application: application.name }));
    return { rows: page.keys, cursor: page.cursor, isBuilding: false };
  };
  const panes = usePaneFocus(key);
  const remove = async (name: string): Promise<void> => {
    await call('DELETE', pathOfKey(store, name));
    if (name === key) select(undefined);
  };
  const endDeleting = (): void => {
    setDeleting(undefined);
    refresh();
  };
  return (
    <div ref={panes} class={key === undefined ? 'browser' : 'browser has-key'}>
      <section class="card tree-pane" aria-label="Keys">
        <div class="tool-row">
          <StoreChoice {...props} />
          <button type="button" class="primary apart" onClick={() => setIsNaming(true)}>
            Add key
          </button>
        </div>
        <div class="tool-row">
          <PrefixSearch prefix={prefix} isInstant={isSorted} onSearch={(typed) => goTo({ ...route, prefix: typed })} />
          {isSorted ? (
            <>
              <select
                aria-label="Folders"
                value={delimiter}
                onChange={(event) => goTo({ ...route, delimiter: event.currentTarget.value })}
              >
                {[...new Set([...DELIMITERS, delimiter])].map((one) => (
                  <option key={one} value={one}>
                    {one === '' ? 'No folders' : `Split at ${one}`}
                  </option>
                ))}
              </select>
              <IconButton
                icon="reverse"
                label="Reverse the order"
                isPressed={isReverse}
                onClick={() => setIsReverse(!isReverse)}
              />
            </>
          ) : null}
          <IconButton icon="refresh" label="Refresh" onClick={refresh} />
        </div>
        {isSorted ? null : (
          <div class="notice info" role="status">
            <span class="notice-text">These keys are in no order. {whyUnsorted}</span>
            <button type="button" onClick={sort}>
              Sort them
            </button>
          </div>
        )}
        <KeyTree
          key={JSON.stringify([database, prefix, delimiter, isReverse, isSorted])}
          label={`Keys of ${storeName(store)}`}
          root={byteTextOf(searchedPrefix(route))}
          delimiter={isSorted ? byteTextOf(delimiter) : ''}
          read={read}
          whenEmpty={emptyStoreText(props)}
          selected={key}
          asked={asked}
          onSelect={select}
          onDelete={(row) => row.name !== '' && setDeleting(row)}
        />
      </section>
      {key === undefined ? (
        <NoKey />
      ) : (
        <KeyPanel
          key={`${database} ${key}`}
          store={store}
          name={key}
          asked={asked}
          onChanged={refresh}
          onDelete={(type) => setDeleting({ name: key, type })}
          onClose={() => select(undefined)}
        />
      )}
      {isNaming ? <NameDialog store={store} onName={select} onClose={() => setIsNaming(false)} /> : null}
      {deleting === undefined ? null : deleting.type === 'folder' ? (
        <DeletePrefix
          application={application.name}
          filter={{ prefix: base64urlOf(btoa(deleting.name)), isBase64url: true, database }}
          subject={<Subject store={store} name={deleting.name} />}
          onClose={endDeleting}
        />
      ) : (
        <DeleteKey
          title="Delete this key?"
          contentPath={pathOfKey(store, deleting.name, '/content')}
          onConfirm={() => remove(deleting.name)}
          onClose={endDeleting}
        >
          <p class="why">
            <Subject store={store} name={deleting.name} />
          </p>
        </DeleteKey>
      )}
    </div>
  );
}

/** The page opens with the main store, which a program that uses only Redis leaves empty. */
function emptyStoreText({ route, databases }: KeysTabProps): string {
  const inRedis = databases.reduce((sum, { keys }) => sum + (keys ?? 0), 0);
  if (route.database !== undefined || inRedis === 0) return 'No keys yet.';
  return `No keys here. The Redis store has ${showNumberOf(inRedis, 'key')}.`;
}

/** Whether the store is shown in order, which takes an index. The browser remembers that the user has agreed to one. */
function useSorting({ route: { name, database }, application, databases }: KeysTabProps) {
  const id = `memdb-sorted ${name} ${database ?? 'main'}`;
  const [, setVersion] = useState(0);
  const reasons = useRef(new Map<string, string | undefined>()).current;
  if (!reasons.has(id)) {
    const bytes =
      database === undefined
        ? databases.reduce((left, { memoryBytes }) => left - (memoryBytes ?? 0), application.usedBytes)
        : (databases.find(({ storeDatabase }) => storeDatabase === database)?.memoryBytes ?? 0);
    reasons.set(id, bytes > UNASKED_INDEX_BYTES_MAX && localStorage.getItem(id) === null ? TOO_LARGE : undefined);
  }
  const setReason = (reason: string | undefined): void => {
    reasons.set(id, reason);
    setVersion((last) => last + 1);
  };
  const sort = (): void => {
    localStorage.setItem(id, 'true');
    setReason(undefined);
  };
  const onRefusal = (error: unknown): never => {
    if (error instanceof ApiFailure && error.status in REFUSALS) setReason(REFUSALS[error.status]);
    throw error;
  };
  return { whyUnsorted: reasons.get(id), sort, onRefusal };
}

/** Moves the focus out of a pane that has gone: that of a closed key, or on a phone that of the tree. */
function usePaneFocus(key: string | undefined) {
  const panes = useRef<HTMLDivElement>(null);
  const lastKey = useRef(key);
  useEffect(() => {
    const isLost = (document.activeElement as HTMLElement | null)?.offsetParent == null;
    if (isLost && key !== lastKey.current)
      panes.current?.querySelector<HTMLElement>(key === undefined ? '.tree' : '.key-pane h2')?.focus();
    lastKey.current = key;
  }, [key]);
  return panes;
}

function StoreChoice({ route, application, databases }: KeysTabProps) {
  const choose = (database: number | undefined): void => goTo({ ...route, database, key: undefined });
  const keysOf = (database: number): number =>
    databases.find(({ storeDatabase }) => storeDatabase === database)?.keys ?? 0;
  const numbers = Array.from({ length: application.databases }, (_, at) => at);
  return (
    <>
      <Segments
        label="Store"
        choices={['Main store', 'Redis store']}
        chosen={route.database === undefined ? 'Main store' : 'Redis store'}
        onChoose={(store) => choose(store === 'Main store' ? undefined : (route.database ?? numbers.find(keysOf) ?? 0))}
      />
      {route.database === undefined ? null : (
        <select
          class="database-choice"
          aria-label="Database"
          value={route.database}
          onChange={(event) => choose(Number(event.currentTarget.value))}
        >
          {numbers.map((number) => (
            <option key={number} value={number}>{`Database ${number} (${showNumberOf(keysOf(number), 'key')})`}</option>
          ))}
        </select>
      )}
    </>
  );
}

function Subject({ store, name }: { readonly store: Store; readonly name: string }) {
  return (
    <>
      <code>{showName(name)}</code> in {storeName(store)}
    </>
  );
}

function NoKey() {
  return (
    <div class="card key-pane no-key muted">
      <p>Select a key to see its value.</p>
      <p class="hint">
        <kbd>↑</kbd> <kbd>↓</kbd> move · <kbd>→</kbd> open · <kbd>←</kbd> close · <kbd>Del</kbd> delete · <kbd>/</kbd>{' '}
        search
      </p>
    </div>
  );
}

interface NameDialogProps {
  readonly store: Store;
  readonly onName: (name: string) => void;
  readonly onClose: () => void;
}

function NameDialog({ store, onName, onClose }: NameDialogProps) {
  const [name, setName] = useState('');
  return (
    <ConfirmDialog
      title="Add a key"
      action="Continue"
      tone="primary"
      isReady={name !== ''}
      onConfirm={async () => onName(byteTextOf(name))}
      onClose={onClose}
    >
      <label class="field">
        Its name in {storeName(store)}
        <input
          autocapitalize="none"
          spellcheck={false}
          value={name}
          onInput={(event) => setName(event.currentTarget.value)}
        />
      </label>
    </ConfirmDialog>
  );
}
