import { useEffect, useRef, useState } from 'preact/hooks';
import { call, messageOf, withQuery } from '../api.js';
import { ConfirmDialog } from '../components/confirm-dialog.js';
import { LockWarning } from '../components/lock-warning.js';
import { Problem } from '../components/problem.js';
import type { PrefixStep, Usage } from '../documents.js';
import { showBytes, showKeysAndSpaces } from '../format.js';
import { showName } from '../key-names.js';
import { useReport } from '../report.js';
import { pathOfPrefix, prefixOptions, type Store, storeName, storeOptions } from './store.js';

interface DeletePrefixProps {
  readonly store: Store;
  readonly prefix: string;
  readonly onClose: () => void;
}

type Tally = Pick<PrefixStep, 'keys' | 'spaces' | 'keysInSpaces'>;

const NOTHING: Tally = { keys: 0, spaces: 0, keysInSpaces: 0 };

const show = ({ keys, spaces, keysInSpaces }: Tally): string => showKeysAndSpaces(keys, spaces, keysInSpaces);

/** Counts the keys and spaces with a prefix, asks for confirmation, and deletes them. Closing it stops after the current step. */
export function DeletePrefix({ store, prefix, onClose }: DeletePrefixProps) {
  const [counted, setCounted] = useState(NOTHING);
  const [isCounted, setIsCounted] = useState(false);
  const [hasLocks, setHasLocks] = useState(false);
  const [deleted, setDeleted] = useState<Tally>();
  const [problem, setProblem] = useState('');
  const isClosed = useRef(false);
  const walk = async (method: 'GET' | 'DELETE', onProgress: (tally: Tally) => void): Promise<void> => {
    let tally = NOTHING;
    let cursor: string | null | undefined;
    while (cursor !== null && !isClosed.current) {
      onProgress(tally);
      const step: PrefixStep = await call(method, withQuery(pathOfPrefix(store, prefix), { cursor }));
      if (step.hasLocks) setHasLocks(true);
      tally = {
        keys: tally.keys + step.keys,
        spaces: tally.spaces + step.spaces,
        keysInSpaces: tally.keysInSpaces + step.keysInSpaces,
      };
      cursor = step.cursor;
    }
    onProgress(tally);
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
  const keys = show(counted);
  return (
    <ConfirmDialog
      title="Delete all keys with this prefix?"
      action={isCounted ? `Delete ${keys}` : 'Delete'}
      isReady={isCounted && counted.keys > 0}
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
          ? `Deleted ${show(deleted)}, of ${keys}. Cancel keeps the rest.`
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
  return <p>{answer && `They take ${showBytes(answer.bytes)}.`}</p>;
}
