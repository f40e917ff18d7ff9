import type { ComponentChildren } from 'preact';
import { useEffect, useRef, useState } from 'preact/hooks';
import { call, messageOf, prefixPath, withQuery } from '../api.js';
import type { PrefixStep } from '../documents.js';
import { showNumberOf, showText } from '../format.js';
import type { KeyFilter } from '../route.js';
import { ConfirmDialog } from './confirm-dialog.js';
import { DatabaseLabel } from './database-label.js';
import { LockWarning } from './lock-warning.js';
import { Problem } from './problem.js';

interface DeletePrefixProps {
  readonly filter: KeyFilter;
  /** With it, `filter` has this application's own prefix and database. */
  readonly application?: string;
  /** Names the keys, if not as the cluster does. */
  readonly subject?: ComponentChildren;
  readonly onClose: () => void;
}

/** Counts the keys with a prefix, asks for confirmation, and deletes them. Closing it stops after the current step. */
export function DeletePrefix({ filter, application, subject, onClose }: DeletePrefixProps) {
  const { prefix, isBase64url, database } = filter;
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
      const step: PrefixStep = await call(
        method,
        withQuery(prefixPath(prefix, isBase64url), { application, database, cursor }),
      );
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
        {subject ?? (
          <>
            <code>{isBase64url ? `base64url:${prefix}` : showText(prefix)}</code> in database{' '}
            <DatabaseLabel database={database ?? 0} />
          </>
        )}
      </p>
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
