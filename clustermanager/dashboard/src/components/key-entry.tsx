import { useEffect, useRef, useState } from 'preact/hooks';
import { call, keyPath, messageOf, withQuery } from '../api.js';
import type { Explanation } from '../documents.js';
import { followKey } from '../follow-key.js';
import { showText } from '../format.js';
import { storeIfUnchanged } from '../store-value.js';
import type { CollectionType } from '../value-types.js';
import { TYPE_NAMES } from '../value-types.js';
import { COLLECTION_TYPES, CollectionElements } from './collection-elements.js';
import { DeleteKey } from './delete-key.js';
import { EditConflict, storeLabel } from './edit-conflict.js';
import { type Expiry, ExpiryChoice, expiryFields, usualExpiry } from './expiry-choice.js';
import { KeyReplicas } from './key-replicas.js';
import { LockWarning } from './lock-warning.js';
import { Problem } from './problem.js';

export interface KeyEntryProps {
  /** The key as text, or in base64url if it is not valid text. */
  readonly name: string;
  readonly isBase64url: boolean;
  readonly database: number;
  /** The key is read again whenever this number changes. */
  readonly asked: number;
}

/** Shows one key with its replicas, lets the user edit it, and follows changes by other clients. */
export function KeyEntry({ name, isBase64url, database, asked }: KeyEntryProps) {
  const [value, setValue] = useState('');
  const [found, setFound] = useState<Explanation>();
  const [problem, setProblem] = useState('');
  const [isDeleting, setIsDeleting] = useState(false);
  const [expiry, setExpiry] = useState<Expiry>('never');
  /** Why changes are not being followed; empty while they are. */
  const [unfollowed, setUnfollowed] = useState('');
  const [isOutdated, setIsOutdated] = useState(false);
  /** What the last Store has found instead of the shown value. */
  const [held, setHeld] = useState<Explanation>();
  /** What an absent key is to become. */
  const [newType, setNewType] = useState<CollectionType | 'string'>('string');
  const isEdited = useRef(false);
  const shown = useRef<Explanation>(undefined);

  const path = (action?: string): string =>
    withQuery(keyPath(name, isBase64url, action), { database: database || undefined });
  const run = async (act: () => Promise<void>): Promise<void> => {
    try {
      setProblem('');
      await act();
    } catch (error) {
      setProblem(messageOf(error));
    }
  };
  const show = (explanation: Explanation): void => {
    shown.current = explanation;
    isEdited.current = false;
    setIsOutdated(false);
    setHeld(undefined);
    setFound(explanation);
    setValue(explanation.value ?? '');
    setExpiry(usualExpiry(explanation.expiresAt));
  };
  const look = async (): Promise<void> => show(await call<Explanation>('GET', path()));
  useEffect(() => void run(look), [asked]);
  // During an edit, keep the typed text and the value that Store compares with.
  const onChange = async (): Promise<void> => {
    try {
      const now = await call<Explanation>('GET', path());
      if (!isEdited.current) show(now);
      else setIsOutdated(now.found !== shown.current?.found || now.value !== shown.current.value);
    } catch (error) {
      setProblem(messageOf(error));
    }
  };
  useEffect(() => followKey(name, isBase64url, database, { onChange, onProblem: setUnfollowed }), []);
  const edit = <Value,>(set: (value: Value) => void, value: Value): void => {
    isEdited.current = true;
    set(value);
  };
  const store = (): Promise<void> =>
    run(async () => {
      const isStored = await storeIfUnchanged(path('/cas'), found ?? {}, value, expiryFields(expiry));
      await look();
      if (isStored) return;
      edit(setValue, value);
      setExpiry(expiry);
      setHeld(shown.current);
    });
  const remove = async (): Promise<void> => {
    await call('DELETE', path());
    await look();
  };
  const storeExpiry = (): Promise<void> =>
    run(async () => {
      await call('PUT', path('/expiry'), { ttlMs: expiryFields(expiry).ttlMs ?? null });
      await look();
    });
  const type = found?.found === true ? (found.collection ?? 'string') : newType;
  const isEditable = found?.valueBase64 === undefined && found?.cut !== true;
  return (
    <>
      <Problem text={problem} />
      {found === undefined ? (
        problem === '' && <p class="muted">Asking its replicas…</p>
      ) : (
        <>
          {isBase64url ? <p class="hint">This key is no text: it is shown in base64url.</p> : null}
          {found.found ? null : <TypeChoice chosen={newType} onChoose={setNewType} />}
          {type === 'database' ? (
            <p>This key stores an atomic database. The tab Keys lists its keys.</p>
          ) : type !== 'string' ? (
            <CollectionElements
              key={type}
              type={type}
              path={path('/elements')}
              version={found.found ? found : undefined}
              onChanged={look}
            />
          ) : (
            <>
              <label for="value">
                {found.found ? `Value, ${found.bytes} bytes` : 'No value'}
                {found.cut === true ? ' (its beginning)' : ''}
              </label>
              {found.valueBase64 === undefined ? (
                <textarea
                  id="value"
                  rows={3}
                  value={value}
                  onInput={(event) => edit(setValue, event.currentTarget.value)}
                />
              ) : (
                <textarea id="value" rows={3} readOnly value={`base64: ${found.valueBase64}`} />
              )}
            </>
          )}
          {found.isLock ? <LockWarning /> : null}
          {held === undefined ? null : <EditConflict held={held} />}
          {isOutdated ? (
            <p class="hint" role="status">
              The key has changed since you began to edit it. Explain shows what it holds now.
            </p>
          ) : null}
          {unfollowed === '' ? null : <p class="hint">Changes by others are not shown now. {unfollowed}</p>}
          <div class="actions">
            <ExpiryChoice expiresAt={found.expiresAt} chosen={expiry} onChoose={(chosen) => edit(setExpiry, chosen)} />
            <button type="button" class="danger-quiet" disabled={!found.found} onClick={() => setIsDeleting(true)}>
              Delete
            </button>
            {type !== 'string' ? (
              <button
                type="button"
                disabled={!found.found || type === 'database' || expiry === usualExpiry(found.expiresAt)}
                onClick={storeExpiry}
              >
                Set expiry
              </button>
            ) : (
              <button type="button" disabled={!isEditable} onClick={store}>
                {storeLabel(held)}
              </button>
            )}
          </div>
          <p class="why">{found.why}</p>
          <KeyReplicas found={found} />
        </>
      )}
      {isDeleting ? (
        <DeleteKey
          title={`Delete ${showText(name)}?`}
          contentPath={path('/content')}
          onConfirm={remove}
          onClose={() => setIsDeleting(false)}
        >
          <p>It is deleted on all of its replicas.</p>
        </DeleteKey>
      ) : null}
    </>
  );
}

interface TypeChoiceProps {
  readonly chosen: CollectionType | 'string';
  readonly onChoose: (chosen: CollectionType | 'string') => void;
}

export function TypeChoice({ chosen, onChoose }: TypeChoiceProps) {
  return (
    <div class="expiry">
      <label for="type">Create as</label>
      <select id="type" value={chosen} onChange={(event) => onChoose(event.currentTarget.value as typeof chosen)}>
        {['string', ...COLLECTION_TYPES].map((type) => (
          <option key={type} value={type}>
            {TYPE_NAMES[type]}
          </option>
        ))}
      </select>
    </div>
  );
}
