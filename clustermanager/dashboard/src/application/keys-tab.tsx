import { useEffect, useLayoutEffect, useRef, useState } from 'preact/hooks';
import { ApiFailure, call, withQuery } from '../api.js';
import { byteTextOf } from '../byte-text.js';
import { ConfirmDialog } from '../components/confirm-dialog.js';
import { StoredName } from '../components/copy-name.js';
import { TextInput } from '../components/text-input.js';
import type { Application, Databases, KeyList, TreeLevel } from '../documents.js';
import { showNumberOf } from '../format.js';
import { nameOfTyped, showName, spellingsOf } from '../key-names.js';
import { addressOf, type DataRoute, goTo, intoSpace, outOfSpace } from '../route.js';
import { DeleteKey } from './delete-key.js';
import { DeletePrefix } from './delete-prefix.js';
import { drafts } from './drafts.js';
import { KeyPanel } from './key-panel.js';
import { KeyTree } from './key-tree.js';
import { IconButton, PrefixSearch } from './parts.js';
import { SpacePane } from './space-pane.js';
import { addressIn, pathOfListing, prefixOptions, type Store, storeName, storeOptions } from './store.js';
import { StoreChoice } from './store-choice.js';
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
  readonly route: DataRoute;
  /** Undefined for the whole cluster. */
  readonly application: Application | undefined;
  readonly databases: Databases['databases'];
  /** By all of its stores together. */
  readonly usedBytes: number;
}

/** The keys of one store as a tree, beside the key that is selected. */
export function KeysTab(props: KeysTabProps) {
  const { route, application, databases } = props;
  const { database, space, key, prefix = '', delimiter = ':' } = route;
  const store = { application, database, space };
  const [storeAddress, keyAddress] = [addressIn(store), addressIn(store, key)];
  const [isReverse, setIsReverse] = useState(false);
  const [asked, setAsked] = useState(0);
  const [deleting, setDeleting] = useState<Pick<TreeRow, 'name' | 'type'>>();
  // The Back button can change the store under an open dialog.
  useLayoutEffect(() => setDeleting(undefined), [storeAddress]);
  const [isNaming, setIsNaming] = useState(false);
  const [selectedRow, setSelectedRow] = useState<TreeRow & { readonly address: string }>();
  const { whyUnsorted, sort, onRefusal } = useSorting(props);
  const isSorted = whyUnsorted === undefined;
  const refresh = (): void => setAsked((last) => last + 1);
  const select = (name: string | undefined): void => goTo({ ...route, key: name });
  const open = ({ name, type }: TreeRow): void => (type === 'space' ? goTo(intoSpace(route, name)) : select(name));
  const read: ReadPage = async (below, cursor) => {
    const options = { ...storeOptions(store), cursor };
    const order = { application: undefined, delimiter, reverse: `${isReverse}`, counts: 'true' };
    const tree = withQuery(pathOfListing(route.name, 'tree', below), { ...options, ...order });
    if (isSorted) return call<TreeLevel>('GET', tree).catch(onRefusal);
    const page = await call<KeyList>('GET', withQuery('/keys', { ...options, ...prefixOptions(below) }));
    return { rows: page.keys, cursor: page.cursor, isBuilding: false };
  };
  const panes = usePaneFocus(keyAddress, key !== undefined);
  const endDeleting = (): void => {
    setDeleting(undefined);
    refresh();
  };
  return (
    <>
      <Drafts shown={keyAddress} />
      <div ref={panes} class={key === undefined ? 'browser' : 'browser has-key'}>
        <section class="card tree-pane" aria-label="Keys">
          <div class="tool-row">
            <StoreChoice route={route} store={store} databases={databases} />
            <button type="button" class="primary apart" onClick={() => setIsNaming(true)}>
              Add key
            </button>
          </div>
          <div class="tool-row">
            <PrefixSearch
              prefix={prefix}
              isInstant={isSorted}
              onSearch={(typed) => goTo({ ...route, prefix: typed })}
            />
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
            key={JSON.stringify([storeAddress, prefix, delimiter, isReverse, isSorted])}
            label={`Keys of ${storeName(store)}`}
            roots={spellingsOf(prefix)}
            delimiter={isSorted ? byteTextOf(delimiter) : ''}
            read={read}
            whenEmpty={emptyText(props)}
            selected={key}
            selectedRow={selectedRow?.address === keyAddress ? selectedRow : undefined}
            asked={asked}
            onSelect={open}
            onLeave={() => space !== undefined && goTo(outOfSpace(route))}
            onDelete={(row) => row.name !== '' && !row.isLock && setDeleting(row)}
          />
        </section>
        {space === undefined ? null : (
          <SpacePane key={storeAddress} route={route} store={{ ...store, space }} isHidden={key !== undefined} />
        )}
        {key === undefined ? (
          space === undefined && <NoKey />
        ) : (
          <KeyPanel
            key={keyAddress}
            store={store}
            name={key}
            spaceAddress={addressOf(intoSpace(route, key))}
            asked={asked}
            onRead={(content) => setSelectedRow({ ...content, name: key, address: keyAddress })}
            onChanged={refresh}
            onDelete={(type) => setDeleting({ name: key, type })}
            onClose={() => select(undefined)}
          />
        )}
        {isNaming ? <NameDialog store={store} onName={select} onClose={() => setIsNaming(false)} /> : null}
        {deleting === undefined ? null : deleting.type === 'folder' ? (
          <DeletePrefix store={store} prefix={deleting.name} onClose={endDeleting} />
        ) : (
          <DeleteKey
            store={store}
            name={deleting.name}
            isSpace={deleting.type === 'space'}
            onDeleted={() => deleting.name === key && select(undefined)}
            onClose={endDeleting}
          />
        )}
      </div>
    </>
  );
}

/** An application's page opens with the main store, which a program that uses only Redis leaves empty. */
function emptyText({ route: { name, database, space, prefix }, databases }: KeysTabProps): string {
  if (prefix) return `No key begins with ${showName(prefix)}`;
  const inRedis = databases.reduce((sum, { keys }) => sum + (keys ?? 0), 0);
  if (name === undefined || (database ?? space) !== undefined || inRedis === 0) return 'No keys yet.';
  return `No keys here. The Redis store has ${showNumberOf(inRedis, 'key')}.`;
}

/** Whether the store is shown in order, which takes an index. The browser remembers that the user has agreed to one. */
function useSorting({ route: { name = '', database, space }, databases, usedBytes }: KeysTabProps) {
  const id = `memdb-sorted ${name} ${database ?? (space === undefined ? 'main' : 'space')}`;
  const [, setVersion] = useState(0);
  const reasons = useRef(new Map<string, string | undefined>()).current;
  if (!reasons.has(id)) {
    const plainBytes = databases.reduce((left, { memoryBytes }) => left - (memoryBytes ?? 0), usedBytes);
    const listed = databases.find((one) => (name === '' ? one.database : one.storeDatabase) === database);
    const bytes = database === undefined ? plainBytes : listed === undefined ? 0 : (listed.memoryBytes ?? plainBytes);
    // A space is in order without an index.
    const isLarge = space === undefined && bytes > UNASKED_INDEX_BYTES_MAX;
    reasons.set(id, isLarge && localStorage.getItem(id) === null ? TOO_LARGE : undefined);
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

/** Moves the focus out of a pane that has gone: that of a closed key, the tree of another store, or on a phone the tree. */
function usePaneFocus(address: string, hasKey: boolean) {
  const panes = useRef<HTMLDivElement>(null);
  const lastAddress = useRef(address);
  useEffect(() => {
    const focused = document.activeElement as HTMLElement | null;
    const isLost = focused?.offsetParent == null || focused.matches('.browser, .tree-pane, .tool-row');
    if (isLost && address !== lastAddress.current)
      panes.current?.querySelector<HTMLElement>(hasKey ? '.key-pane h2' : '.tree')?.focus();
    lastAddress.current = address;
  }, [address]);
  return panes;
}

/** Leads back to the edits that the user has left without storing them. */
function Drafts({ shown }: { readonly shown: string }) {
  const [, setVersion] = useState(0);
  const discard = (address: string): void => {
    drafts().delete(address);
    setVersion((last) => last + 1);
  };
  return [...drafts()].map(([address, { name }]) =>
    address === shown ? null : (
      <div key={address} class="notice warning draft" role="status">
        <span class="notice-text">
          Your edit of{' '}
          <a class="link" href={address}>
            <code>{showName(name)}</code>
          </a>{' '}
          is not stored yet.
        </span>
        <button type="button" onClick={() => discard(address)}>
          Discard
        </button>
      </div>
    ),
  );
}

function NoKey() {
  return (
    <div class="card key-pane no-key muted">
      <p>Select a key to see its value.</p>
      <p class="hint">
        <kbd>↑</kbd> <kbd>↓</kbd> move · <kbd>→</kbd> open · <kbd>←</kbd> close · <kbd>Del</kbd> delete ·{' '}
        <kbd>Ctrl</kbd>+<kbd>C</kbd> copy the name · <kbd>/</kbd> search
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
      whyNot={nameOfTyped(name) === '' ? 'Name the key.' : undefined}
      onConfirm={async () => void onName(nameOfTyped(name))}
      onClose={onClose}
    >
      <TextInput label={`Its name in ${storeName(store)}`} value={name} onInput={setName} />
      <StoredName name={nameOfTyped(name)} />
      <p class="hint">
        For a key with parts, write <code>user › 42</code>. If the key exists, it is opened.
      </p>
    </ConfirmDialog>
  );
}
