import { useEffect, useMemo, useRef, useState } from 'preact/hooks';
import { messageOf } from '../api.js';
import { byteTextOf, hexDump } from '../byte-text.js';
import { EditConflict, storeLabel } from '../components/edit-conflict.js';
import { JsonView } from '../components/json-view.js';
import { Problem } from '../components/problem.js';
import { Segments } from '../components/segments.js';
import type { KeyContent } from '../documents.js';
import { showText } from '../format.js';
import { isJsonContainer } from '../json-lines.js';
import type { ShownString } from '../store-value.js';

type Format = 'JSON' | 'Text' | 'Hex';

const HEX_BYTES_MAX = 64 * 1024;

interface StringValueProps {
  readonly content: KeyContent;
  /** Stores the value if the key still is as `shown`. Otherwise it returns what the key holds now. */
  readonly onStore: (value: string, shown: ShownString) => Promise<KeyContent | undefined>;
}

/** A string as JSON, text or bytes, or its editor. An absent key has only the editor. */
export function StringValue({ content, onStore }: StringValueProps) {
  const { value, valueBase64 = '', bytes, cut, type } = content;
  const [chosen, setChosen] = useState<Format>();
  /** Undefined before the first edit. */
  const [isEditing, setIsEditing] = useState<boolean>();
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
  if (isEditing || type === 'none') return <Editor content={content} onStore={onStore} onEditing={setIsEditing} />;
  // A text field would alter bytes that are no text, and carriage returns.
  const isEditable = cut !== true && value?.includes('\r') === false;
  return (
    <>
      <div class="tool-row">
        <Segments label="Format" choices={formats} chosen={format} onChoose={setChosen} />
        <span class="hint lead">
          {cut || (format === 'Hex' && bytes > HEX_BYTES_MAX) ? 'Only its beginning is shown.' : ''}
        </span>
        {value === undefined || cut || !isSecureContext ? null : <CopyButton text={value} />}
        <button
          ref={editButton}
          type="button"
          disabled={!isEditable}
          title={isEditable ? undefined : 'A text field would alter this value.'}
          onClick={() => setIsEditing(true)}
        >
          Edit
        </button>
      </div>
      <section class="value" aria-label="Value">
        {shown}
      </section>
    </>
  );
}

function CopyButton({ text }: { readonly text: string }) {
  const [label, setLabel] = useState('Copy');
  useEffect(() => setLabel('Copy'), [text]);
  const copy = (): Promise<void> =>
    navigator.clipboard.writeText(text).then(
      () => setLabel('Copied'),
      () => setLabel('Not copied'),
    );
  return (
    <button type="button" onClick={copy}>
      {label}
    </button>
  );
}

function Editor({
  content: { value },
  onStore,
  onEditing,
}: StringValueProps & { readonly onEditing: (isEditing: boolean) => void }) {
  /** What the key held when the edit began. */
  const [before] = useState(value);
  const [held, setHeld] = useState<KeyContent>();
  const [text, setText] = useState(value ?? '');
  const [problem, setProblem] = useState('');
  const field = useRef<HTMLTextAreaElement>(null);
  useEffect(() => void (before !== undefined && field.current?.focus()), []);
  const submit = (event: Event): void => {
    event.preventDefault();
    setProblem('');
    onStore(text, held ?? { value: before }).then(
      (other) => (other === undefined ? onEditing(false) : setHeld(other)),
      (error: unknown) => setProblem(messageOf(error)),
    );
  };
  const type = (typed: string): void => {
    setText(typed);
    onEditing(true);
  };
  return (
    <form class="editor" onSubmit={submit}>
      <textarea
        ref={field}
        aria-label="New value"
        rows={8}
        spellcheck={false}
        value={text}
        onInput={(event) => type(event.currentTarget.value)}
        onKeyDown={(event) => event.key === 'Enter' && (event.ctrlKey || event.metaKey) && submit(event)}
      />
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
      <Problem text={problem} />
      <div class="actions">
        {value === undefined ? null : (
          <button type="button" onClick={() => onEditing(false)}>
            Cancel
          </button>
        )}
        <button type="submit" class="primary">
          {storeLabel(held)}
        </button>
      </div>
    </form>
  );
}
