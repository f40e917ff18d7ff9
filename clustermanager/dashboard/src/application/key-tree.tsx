import { useEffect, useLayoutEffect, useRef, useState } from 'preact/hooks';
import { storedFormOf } from '../components/copy-name.js';
import { showBytes, showExpiry, showIfKnown, showKeysAndSpaces, showMoment, showSpaceContent } from '../format.js';
import { showName } from '../key-names.js';
import { useOnExpiry } from '../on-expiry.js';
import { Icon, TypeBadge } from './parts.js';
import {
  foldersOf,
  type Level,
  type ReadPage,
  TOP,
  type TreeItem,
  TreeLevels,
  type TreeRow,
  withRoots,
} from './tree-levels.js';

const ROWS_PER_JUMP = 15;
const EXPIRY_CHECK_MS = 5000;

interface KeyTreeProps {
  readonly label: string;
  /** It keeps the first `roots`, `delimiter` and `read` that it is given. */
  readonly roots: readonly string[];
  readonly delimiter: string;
  readonly read: ReadPage;
  readonly whenEmpty: string;
  readonly selected: string | undefined;
  /** The selected key, once it has been read. */
  readonly selectedRow: TreeRow | undefined;
  /** The open levels are read again whenever this number changes. */
  readonly asked: number;
  readonly onSelect: (row: TreeRow) => void;
  /** The left arrow at the top level. */
  readonly onLeave: () => void;
  readonly onDelete: (row: TreeRow) => void;
}

/** Folders and keys. It is one stop for the Tab key, and the arrows move within it. */
export function KeyTree({
  label,
  roots,
  delimiter,
  read,
  whenEmpty,
  selected,
  selectedRow,
  asked,
  onSelect,
  onLeave,
  onDelete,
}: KeyTreeProps) {
  const [, setVersion] = useState(0);
  const [levels] = useState(() => new TreeLevels(withRoots(roots, read), () => setVersion((last) => last + 1)));
  const [activeId, setActiveId] = useState('');
  const tree = useRef<HTMLDivElement>(null);
  useEffect(() => levels.refresh(), [asked]);
  useEffect(() => () => levels.close(TOP), []);
  const folders = selected === undefined ? undefined : foldersOf(selected, roots, delimiter);
  useEffect(() => {
    if (selected === undefined) return;
    for (const folder of folders ?? []) levels.open(folder);
    setActiveId(`key ${selected}`);
  }, [selected]);

  const items = levels.items(folders && selectedRow && { folders, row: selectedRow });
  useOnExpiry(
    items.map(({ row }) => row?.expiresAt),
    EXPIRY_CHECK_MS,
    () => levels.refresh(),
  );
  const found = items.findIndex(({ id }) => id === activeId);
  // When the active line goes, the one that takes its place is active.
  const lastActive = useRef(0);
  if (found !== -1) lastActive.current = found;
  const active = Math.min(lastActive.current, items.length - 1);
  useLayoutEffect(() => tree.current?.children[found]?.scrollIntoView({ block: 'nearest' }), [activeId, found === -1]);

  const moveTo = (at: number): void => setActiveId(items[Math.max(0, Math.min(at, items.length - 1))]?.id ?? '');
  const activate = ({ id, row, parent, isOpen }: TreeItem): void => {
    setActiveId(id);
    if (row === undefined) levels.extend(parent);
    else if (isOpen === undefined) onSelect(row);
    else if (isOpen) levels.close(row.name);
    else levels.open(row.name);
  };
  const moves: Readonly<Record<string, (item: TreeItem) => unknown>> = {
    ArrowDown: () => moveTo(active + 1),
    ArrowUp: () => moveTo(active - 1),
    PageDown: () => moveTo(active + ROWS_PER_JUMP),
    PageUp: () => moveTo(active - ROWS_PER_JUMP),
    Home: () => moveTo(0),
    End: () => moveTo(items.length),
    ArrowRight: (item) => (item.isOpen ? moveTo(active + 1) : activate(item)),
    ArrowLeft: (item) =>
      item.isOpen ? activate(item) : item.depth === 0 ? onLeave() : setActiveId(`folder ${item.parent}`),
    Enter: activate,
    ' ': activate,
    Backspace: ({ row }) => row && onDelete(row),
    Delete: ({ row }) => row && onDelete(row),
  };
  const onKeyDown = (event: KeyboardEvent): void => {
    const [move, item] = [moves[event.key], items[active]];
    if (move === undefined || item === undefined || event.altKey || event.ctrlKey || event.metaKey) return;
    event.preventDefault();
    move(item);
  };
  const activeName = items[active]?.row?.name;
  useEffect(() => {
    // Without a selection, the event does not come to the tree.
    const onCopy = (event: ClipboardEvent): void => {
      if (activeName === undefined || document.activeElement !== tree.current || `${getSelection()}` !== '') return;
      event.preventDefault();
      event.clipboardData?.setData('text/plain', storedFormOf(activeName));
    };
    addEventListener('copy', onCopy);
    return () => removeEventListener('copy', onCopy);
  }, [activeName]);
  const onClick = ({ target }: MouseEvent): void => {
    const item = items[Number((target as Element).closest<HTMLElement>('.tree-item')?.dataset.at)];
    tree.current?.focus({ preventScroll: true });
    if (item?.row !== undefined && (target as Element).closest('.tree-delete')) onDelete(item.row);
    else if (item !== undefined) activate(item);
  };
  return (
    <>
      <div
        ref={tree}
        class="tree"
        role="tree"
        tabIndex={0}
        aria-label={label}
        aria-activedescendant={`tree-item-${active}`}
        onKeyDown={onKeyDown}
        onClick={onClick}
      >
        {items.map(({ id, depth, parent, level, row, isOpen }, at) => (
          <div
            key={id}
            id={`tree-item-${at}`}
            data-at={at}
            class={at === active ? 'tree-item active' : 'tree-item'}
            style={{ '--depth': depth }}
            role="treeitem"
            tabIndex={-1}
            aria-level={depth + 1}
            aria-expanded={isOpen}
            aria-selected={selected !== undefined && id === `key ${selected}`}
          >
            {row === undefined ? (
              <LevelEnd level={level} prefix={parent} whenEmpty={whenEmpty} />
            ) : (
              <Row row={row} hidden={parent.length} />
            )}
          </div>
        ))}
      </div>
      <p class="hint tree-time">Listed at {showMoment(levels.refreshedAtMs)}</p>
    </>
  );
}

/** The first `hidden` bytes of its name are shown by the folders above it. */
function Row({ row, hidden }: { readonly row: TreeRow; readonly hidden: number }) {
  const { name, type, bytes, elements, expiresAt, keys, spaces, hasMoreKeys } = row;
  const label = (
    <code class="tree-name" title={showName(name)}>
      {showName(name, hidden < name.length ? hidden : 0) || <i>empty name</i>}
    </code>
  );
  if (type === 'folder')
    return (
      <>
        <span class="twist" />
        <Icon name="folder" />
        {label}
        {keys === undefined ? null : (
          <span class="tree-fact">
            {hasMoreKeys ? 'over ' : ''}
            {showKeysAndSpaces(keys, spaces)}
          </span>
        )}
        <span class="tree-delete" title="Delete this folder…" aria-hidden="true">
          <Icon name="delete" />
        </span>
      </>
    );
  return (
    <>
      <TypeBadge type={row.isLock ? 'lock' : type} />
      {label}
      {expiresAt == null ? null : <span class="tree-fact">expires {showExpiry(expiresAt)}</span>}
      {type === 'space' && elements !== undefined ? <span class="tree-fact">{showSpaceContent(row)}</span> : null}
      <span class="tree-fact">{showIfKnown(bytes, showBytes)}</span>
      {type === 'space' ? <span class="twist" /> : null}
    </>
  );
}

interface LevelEndProps {
  readonly level: Level;
  readonly prefix: string;
  readonly whenEmpty: string;
}

function LevelEnd({ level: { state, problem, cursor }, prefix, whenEmpty }: LevelEndProps) {
  if (problem !== '')
    return (
      <span class="problem" role="alert">
        {problem} <span class="link">Try again</span>
      </span>
    );
  if (state === 'building') return <span class="muted">Indexing the names…</span>;
  if (state === 'loading') return <span class="muted">Loading…</span>;
  if (cursor !== null) return <span class="link">Show more</span>;
  return (
    <span class="muted">
      {prefix === TOP ? (
        whenEmpty
      ) : (
        <>
          No key begins with <code>{showName(prefix)}</code>
        </>
      )}
    </span>
  );
}
