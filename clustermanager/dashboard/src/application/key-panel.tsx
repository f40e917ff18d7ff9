import { useEffect, useRef, useState } from 'preact/hooks';
import { call, messageOf, notApplied } from '../api.js';
import { CollectionElements } from '../components/collection-elements.js';
import { CopyName, StoredName } from '../components/copy-name.js';
import { LockWarning } from '../components/lock-warning.js';
import { Problem } from '../components/problem.js';
import type { Comparison, KeyContent } from '../documents.js';
import { showBytes, showExpiry, showSpaceContent } from '../format.js';
import { showName } from '../key-names.js';
import { useOnExpiry } from '../on-expiry.js';
import { useIsAdmin } from '../role.js';
import { type CollectionType, TYPE_NAMES } from '../value-types.js';
import { ExpiryDialog } from './expiry-dialog.js';
import { KeyExplanation } from './key-explanation.js';
import { IconButton, TypeBadge } from './parts.js';
import { addressIn, followInStore, pathOfKey, type Store, storeName } from './store.js';
import { type StoreValue, StringValue } from './string-value.js';

const EXPIRY_CHECK_MS = 1000;

interface KeyPanelProps {
  readonly store: Store;
  readonly name: string;
  /** The link that opens the key as a space. */
  readonly spaceAddress: string;
  /** The key is read again whenever this number changes. */
  readonly asked: number;
  readonly onRead: (content: KeyContent) => void;
  readonly onChanged: () => void;
  readonly onDelete: (type: string) => void;
  readonly onClose: () => void;
}

/** Shows a key, follows its changes, and lets the user edit or create it. */
export function KeyPanel({ store, name, spaceAddress, asked, onRead, onChanged, onDelete, onClose }: KeyPanelProps) {
  const { content, problem, unfollowed, read } = useContent(store, name, asked);
  useEffect(() => content && onRead(content), [content]);
  const [newType, setNewType] = useState('string');
  const [isExpiring, setIsExpiring] = useState(false);
  const isAdmin = useIsAdmin();
  const changed = (): Promise<void> => read().then(onChanged);
  const storeExpiry = async (ttlMs: number | null): Promise<string> => {
    const { applied } = await call<{ applied: boolean }>('PUT', pathOfKey(store, name, '/expiry'), { ttlMs });
    await changed();
    if (!applied) throw notApplied('The key has expired or was deleted.');
    return `${ttlMs === null ? 'Removed' : 'Set'} the expiry of ${showName(name)}.`;
  };
  const storeValue: StoreValue = async (value, { value: shown, valueBase64 }) => {
    const expected = (shown ?? valueBase64) === undefined ? null : { value: shown, valueBase64 };
    const edit = { expected, next: { value }, keepExpiry: true };
    const { applied } = await call<Comparison>('POST', pathOfKey(store, name, '/cas'), edit);
    await changed();
    const held = applied ? undefined : await call<KeyContent>('GET', pathOfKey(store, name, '/content'));
    // The key has this very value if an earlier attempt has only lost its reply.
    return held?.value === value && held.cut !== true ? undefined : held;
  };
  const isFound = content !== undefined && content.type !== 'none';
  const type = isFound ? content.type : newType;
  const onKeyDown = ({ key, target }: KeyboardEvent): void => {
    if (key === 'Escape' && !(target as Element).closest('dialog, form')) onClose();
  };
  return (
    <section class="card key-pane" aria-label="Key" onKeyDown={onKeyDown}>
      <div class="key-head">
        {isFound ? <TypeBadge type={content.isLock ? 'lock' : type} /> : null}
        <h2 tabIndex={-1}>
          <code>{showName(name)}</code>
        </h2>
        {isSecureContext ? <CopyName name={name} /> : null}
        {isFound && !content.isLock ? (
          <IconButton
            icon="delete"
            label={type === 'space' ? 'Drop the space' : 'Delete the key'}
            onClick={() => onDelete(type)}
          />
        ) : null}
        <IconButton icon="close" label="Close the key" onClick={onClose} />
      </div>
      <StoredName name={name} />
      <Problem text={problem} />
      {problem !== '' && content !== undefined ? <p class="hint">What is shown is from before.</p> : null}
      {content?.isLock ? <LockWarning /> : null}
      {unfollowed === '' ? null : <p class="hint">Changes by others are not shown now. {unfollowed}</p>}
      {content === undefined ? null : isFound ? (
        <div class="tool-row key-facts">
          <span class="muted">
            Size <strong>{showBytes(content.bytes)}</strong>
          </span>
          <span class="muted lead" title={content.expiresAt ?? undefined}>
            Expires <strong>{showExpiry(content.expiresAt)}</strong>
          </span>
          {content.isLock ? null : (
            <button type="button" onClick={() => setIsExpiring(true)}>
              Expiry…
            </button>
          )}
        </div>
      ) : (
        <>
          <p class="muted">There is no such key in {storeName(store)}.</p>
          <TypeChoice store={store} chosen={newType} onChoose={setNewType} />
        </>
      )}
      {content === undefined ? null : type === 'string' ? (
        <StringValue address={addressIn(store, name)} name={name} content={content} onStore={storeValue} />
      ) : type === 'space' ? (
        <p>
          {isFound ? `It has ${showSpaceContent(content)}.` : 'Its first key creates it.'}{' '}
          <a class="link" href={spaceAddress}>
            Open the space
          </a>
        </p>
      ) : (
        <CollectionElements
          key={type}
          type={type as CollectionType}
          path={pathOfKey(store, name, '/elements')}
          version={isFound ? content : undefined}
          onRead={read}
          onChanged={changed}
        />
      )}
      {isAdmin && name !== '' ? <KeyExplanation store={store} name={name} version={content} /> : null}
      {isExpiring && content !== undefined ? (
        <ExpiryDialog
          content={content}
          label={`Change the expiry of ${showName(name)}`}
          onStore={storeExpiry}
          onClose={() => setIsExpiring(false)}
        />
      ) : null}
    </section>
  );
}

interface TypeChoiceProps {
  readonly store: Store;
  readonly chosen: string;
  readonly onChoose: (type: string) => void;
}

function TypeChoice({ store, chosen, onChoose }: TypeChoiceProps) {
  const isMainStore = store.database === undefined && store.space === undefined;
  return (
    <label class="tool-row">
      Create as
      <select value={chosen} onChange={(event) => onChoose(event.currentTarget.value)}>
        {Object.entries(TYPE_NAMES).map(([type, label]) =>
          type === 'space' && !isMainStore ? null : (
            <option key={type} value={type}>
              {label}
            </option>
          ),
        )}
      </select>
    </label>
  );
}

function useContent(store: Store, name: string, asked: number) {
  const [content, setContent] = useState<KeyContent>();
  const [problem, setProblem] = useState('');
  const [unfollowed, setUnfollowed] = useState('');
  const lastRead = useRef(Promise.resolve());
  const readNow = async (): Promise<void> => {
    if (name === '') return setProblem('The dashboard cannot open a key whose name is empty.');
    try {
      setContent(await call<KeyContent>('GET', pathOfKey(store, name, '/content')));
      setProblem('');
    } catch (error) {
      setProblem(messageOf(error));
    }
  };
  // Reads take turns, so that a late answer cannot replace a newer one.
  const read = (): Promise<void> => {
    lastRead.current = lastRead.current.then(readNow);
    return lastRead.current;
  };
  useEffect(() => void read(), [asked]);
  useEffect(() => followInStore(store, name, { onChange: read, onProblem: setUnfollowed }), []);
  useOnExpiry([content?.expiresAt], EXPIRY_CHECK_MS, () => void read());
  return { content, problem, unfollowed, read };
}
