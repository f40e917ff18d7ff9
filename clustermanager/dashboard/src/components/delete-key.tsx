import type { ComponentChildren } from 'preact';
import type { KeyContent } from '../documents.js';
import { useReport } from '../report.js';
import { ConfirmDialog } from './confirm-dialog.js';
import { LockWarning } from './lock-warning.js';
import { Problem } from './problem.js';

interface DeleteKeyProps {
  readonly title: string;
  /** The API's path of the key's content. */
  readonly contentPath: string;
  readonly children: ComponentChildren;
  readonly onConfirm: () => Promise<void>;
  readonly onClose: () => void;
}

/** Asks whether to delete a key, once it has looked whether that is a held lock. */
export function DeleteKey({ contentPath, children, ...dialog }: DeleteKeyProps) {
  const { answer, problem, isLoading } = useReport<KeyContent>(contentPath);
  return (
    <ConfirmDialog {...dialog} action="Delete" isReady={!isLoading}>
      {children}
      {answer?.isLock ? <LockWarning /> : null}
      <Problem text={problem} />
    </ConfirmDialog>
  );
}
