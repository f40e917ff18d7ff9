import { call } from '../api.js';
import { ConfirmDialog } from '../components/confirm-dialog.js';
import { LockWarning } from '../components/lock-warning.js';
import { Problem } from '../components/problem.js';
import type { KeyContent } from '../documents.js';
import { showBytes, showNumberOf } from '../format.js';
import { showName } from '../key-names.js';
import { useReport } from '../report.js';
import { pathOfKey, pathOfSpace, type Store, storeName } from './store.js';

interface DeleteKeyProps {
  readonly store: Store;
  readonly name: string;
  readonly isSpace: boolean;
  readonly onDeleted: () => void;
  readonly onClose: () => void;
}

/** Asks whether to delete a key or drop a space, once it has looked at its size, and whether it is a held lock. */
export function DeleteKey({ store, name, isSpace, onDeleted, onClose }: DeleteKeyProps) {
  const { answer, problem, isLoading } = useReport<KeyContent>(pathOfKey(store, name, '/content'));
  return (
    <ConfirmDialog
      title={isSpace ? 'Drop this space?' : 'Delete this key?'}
      action={isSpace ? 'Drop' : 'Delete'}
      isReady={!isLoading}
      onConfirm={() => call('DELETE', (isSpace ? pathOfSpace : pathOfKey)(store, name)).then(onDeleted)}
      onClose={onClose}
    >
      <p class="why">
        <code>{showName(name)}</code> in {storeName(store)}
      </p>
      {answer && <p role="status">{lossText(answer)}</p>}
      {answer?.isLock ? <LockWarning /> : null}
      <Problem text={problem} />
    </ConfirmDialog>
  );
}

function lossText({ type, bytes, elements }: KeyContent): string {
  if (type === 'none') return 'It has expired or was deleted.';
  const count = elements === undefined ? '' : ` in ${showNumberOf(elements, type === 'space' ? 'key' : 'element')}`;
  return `It has ${showBytes(bytes)}${count}. A deletion cannot be undone.`;
}
