import { useEffect, useLayoutEffect, useRef, useState } from 'preact/hooks';
import { showBytes, showDuration, showIfKnown } from '../format.js';
import { Icon, TypeBadge } from './parts.js';
import { showName } from './store.js';
import { type Level, type ReadPage, type TreeItem, TreeLevels, type TreeRow } from './tree-levels.js';

const ROWS_PER_JUMP = 15;

interface KeyTreeProps {
  readonly label: string;
  /** It keeps the first `root`, `delimiter` and `read` that it is given. */
  readonly root: string;
  readonly delimiter: string;
  readonly read: ReadPage;
  readonly whenEmpty: string;
  readonly selected: string | undefined;
  /** The open levels are read again whenever this number changes. */
  readonly asked: number;
  readonly onSelect: (name: string) => void;
  readonly onDelete: (row: TreeRow) => void;
}

/** Folders and keys. It is one stop for the Tab key, and the arrows move within it. */
export function KeyTree({
  label,
  root,
  delimiter,
  read,
  whenEmpty,
  selected,
  asked,
  onSelect,
  onDelete,
}: KeyTreeProps) {
  const [, setVersion] = useState(0);
  const [levels] = useState(() => new TreeLevels(root, read, () => setVersion((last) => last + 1)));
  const [activeId, setActiveId] = useState('');
  const tree = useRef<HTMLDivElement>(null);
  useEffect(() => levels.refresh(), [asked]);
  useEffect(() => () => levels.close(root), []);
  useEffect(() => {
    if (selected === undefined) return;
    levels.reveal(selected, delimiter);
    setActiveId(`key ${selected}`);
  }, [selected]);

  const items = levels.items();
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
    else if (isOpen === undefined) onSelect(row.name);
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
    ArrowLeft: (item) => (item.isOpen ? activate(item) : setActiveId(`folder ${item.parent}`)),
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
  const onClick = ({ target }: MouseEvent): void => {
    const item = items[Number((target as Element).closest<HTMLElement>('.tree-item')?.dataset.at)];
    tree.current?.focus({ preventScroll: true });
    if (item?.row !== undefined && (target as Element).closest('.tree-delete')) onDelete(item.row);
    else if (item !== undefined) activate(item);
  };
  return (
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
            <Row row={row} hidden={depth === 0 ? 0 : parent.length} />
          )}
        </div>
      ))}
    </div>
  );
}

/** The first `hidden` bytes of its name are shown by the folders above it. */
function Row({ row: { name, type, bytes, expiresAt }, hidden }: { readonly row: TreeRow; readonly hidden: number }) {
  const label = (
    <code class="tree-name" title={showName(name)}>
      {showName(name.slice(hidden) || name) || <i>empty name</i>}
    </code>
  );
  if (type === 'folder')
    return (
      <>
        <span class="twist" />
        <Icon name="folder" />
        {label}
        <span class="tree-delete" title="Delete this folder…" aria-hidden="true">
          <Icon name="delete" />
        </span>
      </>
    );
  return (
    <>
      <TypeBadge type={type} />
      {label}
      {expiresAt == null ? null : (
        <span class="tree-fact">{showDuration(Date.parse(expiresAt) - Date.now())} left</span>
      )}
      <span class="tree-fact">{showIfKnown(bytes, showBytes)}</span>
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
      {prefix === '' ? (
        whenEmpty
      ) : (
        <>
          No key begins with <code>{showName(prefix)}</code>
        </>
      )}
    </span>
  );
}
