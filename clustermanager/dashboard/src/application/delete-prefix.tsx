import { useEffect, useRef, useState } from 'preact/hooks';
import { call, messageOf, withQuery } from '../api.js';
import { ConfirmDialog } from '../components/confirm-dialog.js';
import { LockWarning } from '../components/lock-warning.js';
import { Problem } from '../components/problem.js';
import type { PrefixStep, Usage } from '../documents.js';
import { showBytes, showNumberOf } from '../format.js';
import { showName } from '../key-names.js';
import { useReport } from '../report.js';
import { pathOfPrefix, prefixOptions, type Store, storeName, storeOptions } from './store.js';

interface DeletePrefixProps {
  readonly store: Store;
  readonly prefix: string;
  readonly onClose: () => void;
}

/** Counts the keys with a prefix, asks for confirmation, and deletes them. Closing it stops after the current step. */
export function DeletePrefix({ store, prefix, onClose }: DeletePrefixProps) {
  const [counted, setCounted] = useState(0);
  const [isCounted, setIsCounted] = useState(false);
  const [hasLocks, setHasLocks] = useState(false);
  const [deleted, setDeleted] = useState<number>();
  const [problem, setProblem] = useState('');
  const isClosed = useRef(false);
  const walk = async (method: 'GET' | 'DELETE', onProgress: (keys: number) => void): Promise<void> => {
    let keys = 0;
    let cursor: string | null | undefined;
    while (cursor !== null && !isClosed.current) {
      onProgress(keys);
      const step: PrefixStep = await call(method, withQuery(pathOfPrefix(store, prefix), { cursor }));
      if (step.hasLocks) setHasLocks(true);
      keys += step.keys;
      cursor = step.cursor;
    }
    onProgress(keys);
  };
  useEffect(() => {
    walk('GET', setCounted).then(
      () => setIsCounted(true),
      (error: unknown) => setProblem(messageOf(error)),
    );
    return () => {
      isClosed.current = true;
    };
  }, []);
  const keys = showNumberOf(counted, 'key');
  return (
    <ConfirmDialog
      title="Delete all keys with this prefix?"
      action={isCounted ? `Delete ${keys}` : 'Delete'}
      isReady={isCounted && counted > 0}
      onConfirm={() => walk('DELETE', setDeleted)}
      onClose={onClose}
    >
      <p class="why">
        <code>{showName(prefix)}</code> in {storeName(store)}
      </p>
      {store.space === undefined ? <Size store={store} prefix={prefix} /> : null}
      {hasLocks ? <LockWarning subject="A held lock is among them." /> : null}
      <p role="status">
        {deleted !== undefined
          ? `Deleted ${deleted.toLocaleString('en')} of ${keys}. Cancel keeps the rest.`
          : isCounted
            ? `Found ${keys}. A deletion cannot be undone.`
            : `Counting… ${keys} so far`}
      </p>
      <Problem text={problem} />
    </ConfirmDialog>
  );
}

function Size({ store, prefix }: Omit<DeletePrefixProps, 'onClose'>) {
  const isMain = store.database === undefined;
  const main = store.application === undefined ? { database: 0 } : { store: 'main' };
  const options = { ...storeOptions(store), ...(isMain && main), ...prefixOptions(prefix) };
  const { answer } = useReport<Usage>(withQuery('/usage', options));
  return (
    <p>
      {answer && `They take ${showBytes(answer.bytes)}. `}
      {isMain ? 'A space counts as one key, and is dropped with all the keys in it.' : ''}
    </p>
  );
}
