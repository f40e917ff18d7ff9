import { useEffect } from 'preact/hooks';
import { withQuery } from '../api.js';
import { ConfirmDialog, whyNotKnown } from '../components/confirm-dialog.js';
import { Problem } from '../components/problem.js';
import type { PrefixStep, Usage } from '../documents.js';
import { showBytes, showKeysAndSpaces, showNumberOf } from '../format.js';
import { showName } from '../key-names.js';
import { useReport } from '../report.js';
import { useLiveCount, useStepwiseDeletion } from '../steps.js';
import { pathOfPrefix, prefixOptions, type Store, storeName, storeOptions } from './store.js';

interface DeletePrefixProps {
  readonly store: Store;
  readonly prefix: string;
  readonly onClose: () => void;
}

type Tally = Pick<PrefixStep, 'keys' | 'spaces' | 'keysInSpaces' | 'jobs' | 'locks'>;

const NOTHING: Tally = { keys: 0, spaces: 0, keysInSpaces: 0, jobs: 0, locks: 0 };

const show = ({ keys, spaces, keysInSpaces, jobs }: Tally): string =>
  showKeysAndSpaces(keys, spaces, keysInSpaces, jobs);

const whatStays = ({ locks }: Tally): string =>
  locks === 0 ? '' : ` ${showNumberOf(locks, 'held lock')} ${locks === 1 ? 'stays' : 'stay'}.`;

/** Keeps counting the keys and spaces with a prefix, asks for confirmation, and deletes them. */
export function DeletePrefix({ store, prefix, onClose }: DeletePrefixProps) {
  const steps = { path: pathOfPrefix(store, prefix), nothing: NOTHING };
  const count = useLiveCount(steps);
  const { progress, work } = useStepwiseDeletion(steps, (tally) => `Deleted ${show(tally)}.${whatStays(tally)}`);
  const { answer } = count;
  return (
    <ConfirmDialog
      title="Delete all keys with this prefix?"
      label={`Delete all of ${showName(prefix)} in ${storeName(store)}`}
      action={answer === undefined ? 'Delete' : `Delete ${show(answer)}`}
      whyNot={whyNotKnown(count) ?? (answer?.keys === 0 ? 'There is nothing to delete.' : undefined)}
      isStoppable
      onConfirm={work}
      onClose={onClose}
    >
      <p class="why">
        <code>{showName(prefix)}</code> in {storeName(store)}
      </p>
      {store.space === undefined && answer ? <Size store={store} prefix={prefix} counted={show(answer)} /> : null}
      <p role="status">
        {progress ??
          (answer === undefined
            ? `Counting… ${show(count.soFar)} so far`
            : `Found ${show(answer)}.${whatStays(answer)} A deletion cannot be undone.`)}
      </p>
      <Problem text={count.problem} />
    </ConfirmDialog>
  );
}

/** It is measured again whenever `counted` changes. */
function Size({ store, prefix, counted }: Omit<DeletePrefixProps, 'onClose'> & { readonly counted: string }) {
  const isMain = store.database === undefined;
  const main = store.application === undefined ? { database: 0 } : { store: 'main' };
  const options = { ...storeOptions(store), ...(isMain && main), ...prefixOptions(prefix) };
  const { answer, isLoading, reload } = useReport<Usage>(withQuery('/usage', options));
  useEffect(() => void (isLoading || reload()), [counted]);
  return <p>{answer && `They take ${showBytes(answer.bytes)}.`}</p>;
}
