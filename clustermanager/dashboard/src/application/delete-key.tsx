import { call, notApplied } from '../api.js';
import { ConfirmDialog, whyNotKnown } from '../components/confirm-dialog.js';
import { LockWarning } from '../components/lock-warning.js';
import { Problem } from '../components/problem.js';
import type { KeyContent } from '../documents.js';
import { showBytes, showNumberOf, showSpaceContent } from '../format.js';
import { showName } from '../key-names.js';
import { useReport } from '../report.js';
import { pathOfKey, pathOfSpace, type Store, storeName } from './store.js';

const REFRESH_MS = 1000;

interface DeleteKeyProps {
  readonly store: Store;
  readonly name: string;
  readonly isSpace: boolean;
  readonly onDeleted: () => void;
  readonly onClose: () => void;
}

/** Asks whether to delete a key or drop a space, and shows what that holds meanwhile. */
export function DeleteKey({ store, name, isSpace, onDeleted, onClose }: DeleteKeyProps) {
  const report = useReport<KeyContent>(pathOfKey(store, name, '/content'), REFRESH_MS);
  const { answer, problem } = report;
  const verb = isSpace ? 'Drop' : 'Delete';
  const send = async (): Promise<string> => {
    const { applied } = await call<{ applied?: boolean }>('DELETE', (isSpace ? pathOfSpace : pathOfKey)(store, name));
    if (applied === false) throw notApplied('The space has expired or was dropped before.');
    return `${isSpace ? 'Dropped' : 'Deleted'} ${showName(name)}.`;
  };
  return (
    <ConfirmDialog
      title={isSpace ? 'Drop this space?' : 'Delete this key?'}
      label={`${verb} ${showName(name)} in ${storeName(store)}`}
      action={verb}
      whyNot={answer?.isLock ? 'A held lock stays.' : whyNotKnown(report)}
      onConfirm={send}
      onDone={onDeleted}
      onClose={onClose}
    >
      <p class="why">
        <code>{showName(name)}</code> in {storeName(store)}
      </p>
      {answer?.isLock ? <LockWarning /> : answer && <p role="status">{lossText(answer)}</p>}
      <Problem text={problem} />
    </ConfirmDialog>
  );
}

function lossText(content: KeyContent): string {
  const { type, bytes, elements } = content;
  if (type === 'none') return 'It has expired or was deleted.';
  const held =
    type === 'space' ? showSpaceContent(content) : elements !== undefined && showNumberOf(elements, 'element');
  return `It has ${showBytes(bytes)}${held ? ` in ${held}` : ''}. A deletion cannot be undone.`;
}
