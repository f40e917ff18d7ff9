import { useEffect, useMemo, useRef, useState } from 'preact/hooks';
import { notApplied } from '../api.js';
import { useAction } from '../attempts.js';
import { byteTextOf, hexDump } from '../byte-text.js';
import { CopyButton } from '../components/copy-button.js';
import { EditConflict, type ShownString, storeLabel } from '../components/edit-conflict.js';
import { JsonView } from '../components/json-view.js';
import { Outcome } from '../components/outcome.js';
import { Segments } from '../components/segments.js';
import { TextField } from '../components/text-field.js';
import type { KeyContent } from '../documents.js';
import { showText } from '../format.js';
import { isJsonContainer } from '../json-lines.js';
import { showName } from '../key-names.js';
import { drafts } from './drafts.js';

type Format = 'JSON' | 'Text' | 'Hex';

const CONFLICT = 'The key has changed.';
const HEX_BYTES_MAX = 64 * 1024;

/** Stores the value if the key still is as `shown`. Otherwise it returns what the key holds now. */
export type StoreValue = (value: string, shown: ShownString) => Promise<KeyContent | undefined>;

interface StringValueProps {
  /** The link to the key. */
  readonly address: string;
  readonly name: string;
  readonly content: KeyContent;
  readonly onStore: StoreValue;
}

/** A string as JSON, text or bytes, or its editor. An absent key has only the editor. */
export function StringValue(props: StringValueProps) {
  const { value, valueBase64 = '', bytes, cut, type } = props.content;
  const [chosen, setChosen] = useState<Format>();
  /** Undefined before the first edit. */
  const [isEditing, setIsEditing] = useState<boolean | undefined>(drafts().has(props.address) || undefined);
  const editButton = useRef<HTMLButtonElement>(null);
  useEffect(() => void (isEditing === false && editButton.current?.focus()), [isEditing]);
  const formats = useMemo(
    (): [Format, ...Format[]] =>
      value === undefined ? ['Hex'] : isJsonContainer(value) ? ['JSON', 'Text', 'Hex'] : ['Text', 'Hex'],
    [value],
  );
  const format = formats.find((one) => one === chosen) ?? formats[0];
  const shown = useMemo(() => {
    if (format === 'JSON') return <JsonView json={value ?? ''} />;
    if (format === 'Text') return <code>{showText(value ?? '')}</code>;
    return (
      <code class="hex">
        {hexDump((value === undefined ? atob(valueBase64) : byteTextOf(value)).slice(0, HEX_BYTES_MAX))}
      </code>
    );
  }, [format, value, valueBase64]);
  if (isEditing || type === 'none') return <Editor {...props} onEditing={setIsEditing} />;
  // A text field would alter bytes that are no text.
  const isEditable = cut !== true && value !== undefined;
  return (
    <>
      <div class="tool-row">
        <Segments label="Format" choices={formats} chosen={format} onChoose={setChosen} />
        <span class="hint lead">
          {cut || (format === 'Hex' && bytes > HEX_BYTES_MAX) ? 'Only its beginning is shown.' : ''}
        </span>
        {value === undefined || cut ? null : <CopyButton text={value} subject="the value" />}
        {props.content.isLock ? null : (
          <button
            ref={editButton}
            type="button"
            disabled={!isEditable}
            title={isEditable ? undefined : 'A text field would alter this value.'}
            onClick={() => setIsEditing(true)}
          >
            Edit
          </button>
        )}
      </div>
      <section class="value" aria-label="Value">
        {shown}
      </section>
    </>
  );
}

function Editor({
  address,
  name,
  content: { value, type },
  onStore,
  onEditing,
}: StringValueProps & { readonly onEditing: (isEditing: boolean) => void }) {
  const [{ before, text }, setDraft] = useState(drafts().get(address) ?? { name, before: value, text: value ?? '' });
  const [held, setHeld] = useState<KeyContent>();
  const { attempt, isBusy, mayHaveRun, run } = useAction();
  const field = useRef<HTMLTextAreaElement>(null);
  useEffect(() => void (before !== undefined && field.current?.focus()), []);
  const end = (): void => {
    drafts().delete(address);
    onEditing(false);
  };
  const submit = async (event: Event): Promise<void> => {
    event.preventDefault();
    const store = async (): Promise<string> => {
      const other = await onStore(text, held ?? { value: before });
      setHeld(other);
      if (other !== undefined) throw notApplied(CONFLICT);
      return `Stored ${showName(name)}.`;
    };
    if (await run(`Store ${showName(name)}`, store)) end();
  };
  const edit = (typed: string): void => {
    const draft = { name, before, text: typed };
    if (typed === (before ?? '')) drafts().delete(address);
    else drafts().set(address, draft);
    setDraft(draft);
    onEditing(true);
  };
  const onKeyDown = (event: KeyboardEvent): void => {
    if (event.key === 'Enter' && (event.ctrlKey || event.metaKey)) void submit(event);
  };
  // The second click of a double-click must not press Overwrite, which takes the place of Store.
  const ignoreRepeat = (event: MouseEvent): void => void (event.detail > 1 && event.preventDefault());
  return (
    <form class="editor" onSubmit={submit} onKeyDown={onKeyDown}>
      <TextField field={field} label="New value" rows={8} value={text} isBusy={isBusy} onEdit={edit} />
      {held !== undefined ? (
        <EditConflict held={held} />
      ) : value === before || value === text ? null : (
        <p class="warning" role="status">
          The key has changed since you began to edit it.
        </p>
      )}
      {isJsonContainer(before ?? '') && !isJsonContainer(text) ? (
        <p class="warning">This is no longer a valid JSON object or array.</p>
      ) : null}
      {held === undefined || attempt?.detail !== CONFLICT ? <Outcome attempt={attempt} /> : null}
      <div class="actions">
        {type === 'none' ? null : (
          <button type="button" onClick={end}>
            {mayHaveRun ? 'Close' : 'Cancel'}
          </button>
        )}
        <button type="submit" class="primary" aria-busy={isBusy} onClick={ignoreRepeat}>
          {storeLabel(held)}
        </button>
      </div>
    </form>
  );
}
