import { useEffect, useRef, useState } from 'preact/hooks';
import { call, messageOf } from '../api.js';
import { CollectionElements } from '../components/collection-elements.js';
import { ConfirmDialog } from '../components/confirm-dialog.js';
import { type Expiry, ExpiryChoice, expiryFields, usualExpiry } from '../components/expiry-choice.js';
import { TypeChoice } from '../components/key-entry.js';
import { LockWarning } from '../components/lock-warning.js';
import { Problem } from '../components/problem.js';
import type { KeyContent } from '../documents.js';
import { showBytes, showExpiry } from '../format.js';
import { type ShownString, storeIfUnchanged } from '../store-value.js';
import type { CollectionType } from '../value-types.js';
import { IconButton, TypeBadge } from './parts.js';
import { followInStore, pathOfKey, type Store, showName, storeName } from './store.js';
import { StringValue } from './string-value.js';

interface KeyPanelProps {
  readonly store: Store;
  readonly name: string;
  /** The key is read again whenever this number changes. */
  readonly asked: number;
  readonly onChanged: () => void;
  readonly onDelete: (type: string) => void;
  readonly onClose: () => void;
}

/** Shows a key, follows its changes, and lets the user edit or create it. */
export function KeyPanel({ store, name, asked, onChanged, onDelete, onClose }: KeyPanelProps) {
  const { content, problem, unfollowed, read } = useContent(store, name, asked);
  const [newType, setNewType] = useState<CollectionType | 'string'>('string');
  const [expiry, setExpiry] = useState<Expiry>();
  const changed = (): Promise<void> => read().then(onChanged);
  const storeExpiry = (ttlMs: number | null): Promise<void> =>
    call('PUT', pathOfKey(store, name, '/expiry'), { ttlMs }).then(changed);
  const storeValue = async (value: string, shown: ShownString): Promise<KeyContent | undefined> => {
    const isStored = await storeIfUnchanged(pathOfKey(store, name, '/cas'), shown, value, { keepExpiry: true });
    await changed();
    return isStored ? undefined : call<KeyContent>('GET', pathOfKey(store, name, '/content'));
  };
  const isFound = content !== undefined && content.type !== 'none';
  const type = isFound ? content.type : newType;
  const onKeyDown = ({ key, target }: KeyboardEvent): void => {
    if (key === 'Escape' && !(target as Element).closest('dialog, form')) onClose();
  };
  return (
    <section class="card key-pane" aria-label="Key" onKeyDown={onKeyDown}>
      <div class="key-head">
        {isFound ? <TypeBadge type={type} /> : null}
        <h2 tabIndex={-1}>
          <code>{showName(name)}</code>
        </h2>
        {isFound ? <IconButton icon="delete" label="Delete the key" onClick={() => onDelete(type)} /> : null}
        <IconButton icon="close" label="Close the key" onClick={onClose} />
      </div>
      <Problem text={problem} />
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
          <button type="button" onClick={() => setExpiry(usualExpiry(content.expiresAt))}>
            Expiry…
          </button>
        </div>
      ) : (
        <>
          <p class="muted">There is no such key in {storeName(store)}.</p>
          <TypeChoice chosen={newType} onChoose={setNewType} />
        </>
      )}
      {content === undefined ? null : type === 'string' ? (
        <StringValue content={content} onStore={storeValue} />
      ) : (
        <CollectionElements
          key={type}
          type={type as CollectionType}
          path={pathOfKey(store, name, '/elements')}
          version={isFound ? content : undefined}
          onChanged={changed}
        />
      )}
      {expiry === undefined ? null : (
        <ConfirmDialog
          title="Change the expiry"
          action="Set expiry"
          tone="primary"
          isReady={expiry !== usualExpiry(content?.expiresAt)}
          onConfirm={() => storeExpiry(expiryFields(expiry).ttlMs ?? null)}
          onClose={() => setExpiry(undefined)}
        >
          <ExpiryChoice expiresAt={content?.expiresAt} chosen={expiry} onChoose={setExpiry} />
          {content?.isLock ? <LockWarning /> : null}
        </ConfirmDialog>
      )}
    </section>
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
  return { content, problem, unfollowed, read };
}
