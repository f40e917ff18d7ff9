import { useEffect, useState } from 'preact/hooks';
import { call, messageOf, notApplied, withQuery } from '../api.js';
import type { ElementPage } from '../documents.js';
import { showExpiry, showNumberOf, showText } from '../format.js';
import { isJsonContainer } from '../json-lines.js';
import { useOnExpiry } from '../on-expiry.js';
import { useRepeatablePost } from '../repeatable-call.js';
import { withDecimalPoint } from '../typed-numbers.js';
import type { CollectionType, Part } from '../value-types.js';
import { PARTS, TYPE_NAMES } from '../value-types.js';
import { ConfirmDialog } from './confirm-dialog.js';
import { type Column, DataTable } from './data-table.js';
import { JsonView } from './json-view.js';
import { Problem } from './problem.js';
import { Segments } from './segments.js';
import { TextField } from './text-field.js';

type Element = ElementPage['elements'][0];
type Bytes = Element['value'];

const GROUP_COLUMNS: Column<NonNullable<ElementPage['groups']>[0]>[] = [
  { label: 'Consumer group', kind: 'wide', cell: ({ name }) => <code>{elementText(name)}</code> },
  { label: 'Last delivered', kind: 'wide', cell: ({ lastDeliveredId }) => <code>{lastDeliveredId}</code> },
  { label: 'Consumers', kind: 'number', cell: ({ consumers }) => consumers },
  { label: 'Pending', kind: 'number', cell: ({ pending }) => pending },
  { label: 'Unread', kind: 'number', cell: ({ lag }) => lag ?? 'unknown' },
];
const EXPIRY_CHECK_MS = 1000;

export interface CollectionElementsProps {
  readonly type: CollectionType;
  /** The API's path of the elements. */
  readonly path: string;
  /** The elements are read again whenever this object changes. Undefined while the key is absent. */
  readonly version: object | undefined;
  /** Reads the key again. */
  readonly onRead: () => Promise<void>;
  readonly onChanged: () => Promise<void>;
}

/** Pages through the elements of a collection, and lets the user add, edit and remove one. */
export function CollectionElements({ type, path, version, onRead, onChanged }: CollectionElementsProps) {
  const [page, setPage] = useState<ElementPage>();
  /** The cursors of the pages that led to this one. */
  const [cursors, setCursors] = useState<readonly string[]>([]);
  const [isFormatted, setIsFormatted] = useState(true);
  const [problem, setProblem] = useState('');
  const [dialog, setDialog] = useState<{ readonly before?: Element; readonly isRemoval?: true }>();
  useEffect(() => {
    if (version === undefined) return setPage(undefined);
    let isLatest = true;
    call<ElementPage>('GET', withQuery(path, { cursor: cursors.at(-1) })).then(
      (read) => {
        if (!isLatest) return;
        // The elements of the last page are gone.
        if (read.elements.length === 0 && read.cursor === null && cursors.length > 0)
          return setCursors(cursors.slice(0, -1));
        setPage(read);
        setProblem('');
      },
      (error: unknown) => isLatest && setProblem(messageOf(error)),
    );
    return () => {
      isLatest = false;
    };
  }, [version, cursors]);
  useOnExpiry(page?.elements.map(({ expiresAt }) => expiresAt) ?? [], EXPIRY_CHECK_MS, () => void onRead());
  const post = useRepeatablePost();
  const send = async (before: Element | undefined, after: object | undefined): Promise<string> => {
    const edit = { type, before: before && shownElement(type, before), after, ifUnchanged: true };
    const { applied } = await post<{ applied: boolean }>(path, edit);
    await onChanged();
    if (!applied) throw notApplied(`${conflictText(before, after)}. Cancel shows what is there now.`);
    return after === undefined ? 'Removed the element.' : 'Stored the element.';
  };
  const columns: Column<Element>[] = PARTS[type].map(([part, label]) => ({
    label,
    kind: part === 'score' ? 'number' : 'wide',
    cell: (element) =>
      part === 'score' ? (
        element.score
      ) : isFormatted && isJson(element[part]) ? (
        <JsonView json={element[part]?.value ?? ''} />
      ) : (
        <code>{elementText(element[part])}</code>
      ),
  }));
  if (type === 'list') columns.unshift({ label: 'Index', kind: 'number', cell: ({ index }) => index });
  if (page?.elements.some(({ expiresAt }) => expiresAt !== undefined))
    columns.push({ label: 'Expires', kind: 'number', cell: ({ expiresAt }) => showExpiry(expiresAt ?? null) });
  columns.push({
    label: 'Actions',
    kind: 'row-actions',
    cell: (before) => (
      <>
        {type === 'stream' ? null : (
          <button type="button" disabled={!isEditable(before)} onClick={() => setDialog({ before })}>
            Edit
          </button>
        )}
        <button
          type="button"
          class="danger-quiet"
          disabled={nameOf(before).cut === true}
          onClick={() => setDialog({ before, isRemoval: true })}
        >
          Remove
        </button>
      </>
    ),
  });
  const next = page?.cursor;
  const close = (): void => setDialog(undefined);
  return (
    <div class="elements stack">
      <div class="actions">
        <strong class="lead">
          {TYPE_NAMES[type]}
          {page === undefined ? '' : ` of ${showNumberOf(page.size, 'element')}`}
        </strong>
        {page?.elements.some(({ value }) => isJson(value)) ? (
          <Segments
            label="Format"
            choices={['JSON', 'Text']}
            chosen={isFormatted ? 'JSON' : 'Text'}
            onChoose={(format) => setIsFormatted(format === 'JSON')}
          />
        ) : null}
        {cursors.length === 0 && next == null ? null : (
          <>
            <button type="button" disabled={cursors.length === 0} onClick={() => setCursors(cursors.slice(0, -1))}>
              Previous
            </button>
            <button type="button" disabled={next == null} onClick={() => setCursors([...cursors, next ?? ''])}>
              Next
            </button>
          </>
        )}
        <button type="button" onClick={() => setDialog({})}>
          Add element
        </button>
      </div>
      <Problem text={problem} />
      {page?.groups?.length ? (
        <DataTable columns={GROUP_COLUMNS} rows={page.groups} idOf={({ name }) => JSON.stringify(name)} />
      ) : null}
      <DataTable
        columns={columns}
        rows={page?.elements ?? []}
        idOf={(one) => JSON.stringify([one.index, nameOf(one)])}
      />
      {dialog === undefined ? null : dialog.before !== undefined && dialog.isRemoval ? (
        <ConfirmDialog
          title="Remove this element?"
          action="Remove"
          onConfirm={() => send(dialog.before, undefined)}
          onClose={close}
        >
          <p class="why">
            <code>{elementText(nameOf(dialog.before)).slice(0, 200)}</code>
          </p>
        </ConfirmDialog>
      ) : (
        <ElementDialog
          type={type}
          before={dialog.before}
          onStore={(after) => send(dialog.before, after)}
          onClose={close}
        />
      )}
    </div>
  );
}

interface ElementDialogProps {
  readonly type: CollectionType;
  readonly before: Element | undefined;
  readonly onStore: (after: object) => Promise<string>;
  readonly onClose: () => void;
}

function ElementDialog({ type, before, onStore, onClose }: ElementDialogProps) {
  const [texts, setTexts] = useState<Readonly<Record<Part, string>>>({
    field: before?.field?.value ?? '',
    value: before?.value.value ?? '',
    score: before?.score ?? '0',
  });
  // A new entry of a stream gets its id from the node, and has one field.
  const parts = PARTS[type === 'stream' ? 'hash' : type];
  const score = withDecimalPoint(texts.score);
  const after = Object.fromEntries(
    parts.map(([part]) => [part, part === 'score' ? score.value : { value: texts[part] }]),
  );
  return (
    <ConfirmDialog
      title={before === undefined ? 'Add an element' : 'Edit the element'}
      action="Store"
      tone="primary"
      whyNot={score.problem && `Score: ${score.problem}`}
      onConfirm={() => onStore(after)}
      onClose={onClose}
    >
      {parts.map(([part, label]) => (
        <div key={part} class="field">
          <span aria-hidden="true">{label}</span>
          <TextField
            label={label}
            rows={(part === 'value' && label !== 'Member') || texts[part].includes('\n') ? 4 : 1}
            value={texts[part]}
            onEdit={(text) => setTexts({ ...texts, [part]: text })}
          />
        </div>
      ))}
    </ConfirmDialog>
  );
}

/** What tells an element from the others. */
function nameOf({ field, value }: Element): Bytes {
  return field ?? value;
}

/** The element as the node must still find it. A value that is shown only in part cannot be compared. */
function shownElement(type: CollectionType, { field, value, score, index }: Element): object {
  const bytesOf = ({ value: text, valueBase64 }: Bytes): object => ({ value: text, valueBase64 });
  const isCompared = type !== 'stream' && value.cut !== true;
  return { field: field && bytesOf(field), value: isCompared ? bytesOf(value) : undefined, score, index };
}

function conflictText(before: Element | undefined, after: object | undefined): string {
  if (before === undefined) return 'There is such an element already';
  return `The element has changed since it was shown${after === undefined ? '' : ', or another one has its new name'}`;
}

/** A text field would alter bytes that are no text. */
function isEditable({ field, value }: Element): boolean {
  return [field ?? value, value].every((bytes) => bytes.cut !== true && bytes.value !== undefined);
}

function isJson({ value = '', cut }: Bytes = {}): boolean {
  return cut !== true && isJsonContainer(value);
}

function elementText({ value, valueBase64, bytes, cut }: Bytes = {}): string {
  const text = value === undefined ? `base64: ${valueBase64}` : showText(value);
  return cut === true ? `${text}… (${bytes} bytes)` : text;
}
