import { useState } from 'preact/hooks';
import { call } from '../api.js';
import { useAction } from '../attempts.js';
import type { Cluster } from '../documents.js';
import { showBytes } from '../format.js';
import { useIsAdmin } from '../role.js';
import { ConfirmDialog } from './confirm-dialog.js';

type Pending = NonNullable<Cluster['pending']>;

/** What waits or is in progress, with its reason. Every page has it. */
export function UnderWay({ cluster: { pending, underWay } }: { readonly cluster: Cluster }) {
  return (
    <>
      {pending === null ? null : <Change pending={pending} />}
      {underWay.length === 0 ? null : <Waiting items={underWay} />}
    </>
  );
}

function Waiting({ items }: { readonly items: Cluster['underWay'] }) {
  const [isAborting, setIsAborting] = useState(false);
  const abortable = items.filter(({ canAbort }) => canAbort);
  return (
    <section class="notice change info" aria-label="Under way">
      <strong>Under way</strong>
      <ul class="notice-text">
        {items.map(({ text, reason }) => (
          <li key={text}>
            {text} {reason}
          </li>
        ))}
      </ul>
      {useIsAdmin() && abortable.length > 0 ? (
        <button type="button" onClick={() => setIsAborting(true)}>
          Abort
        </button>
      ) : null}
      {isAborting ? (
        <ConfirmDialog
          title="Abort what has not begun?"
          action="Abort"
          whyNot={abortable.length === 0 ? 'It no longer waits.' : undefined}
          onConfirm={() => call('POST', '/topology/abort').then(() => 'The cluster has taken the abort.')}
          onClose={() => setIsAborting(false)}
        >
          {abortable.map(({ text }) => (
            <p key={text}>{text}</p>
          ))}
          <p>Nothing has moved, and nothing is lost.</p>
        </ConfirmDialog>
      ) : null}
    </section>
  );
}

/** The pending reconfiguration, with its progress and buttons to pause or abort it. */
function Change({ pending }: { readonly pending: Pending }) {
  const { isPaused, reason, changes, partitionsMoving, copies, copiesDone, bytesTaken } = pending;
  const { isBusy, run } = useAction(false);
  const [isAborting, setIsAborting] = useState(false);
  const verb = isPaused ? 'Resume' : 'Pause';
  const ask = async (what: string): Promise<string> => {
    await call('POST', `/topology/${what}`);
    return `The cluster was asked to ${what} the reconfiguration.`;
  };
  const progress =
    copies === 0 ? 'beginning' : `${copiesDone} of ${copies} replicas are complete, ${showBytes(bytesTaken)} moved`;
  return (
    <section class="notice change info" aria-label="Pending change">
      <strong>{isPaused ? 'A reconfiguration is paused' : 'A reconfiguration is in progress'}</strong>
      <div class="notice-text">
        {changes.join(', ')}: {partitionsMoving} partitions get another replica. {reason}
      </div>
      {useIsAdmin() ? (
        <div class="actions">
          <button
            type="button"
            aria-busy={isBusy}
            onClick={() => run(`${verb} the reconfiguration`, () => ask(verb.toLowerCase()))}
          >
            {verb}
          </button>
          <button type="button" onClick={() => setIsAborting(true)}>
            Abort
          </button>
        </div>
      ) : null}
      <div class="change-progress">
        <progress max={Math.max(1, copies)} value={copiesDone} aria-label="Copies complete" />
        <span class="number">{progress}</span>
      </div>
      {isAborting ? (
        <ConfirmDialog
          title="Abort the reconfiguration?"
          action="Abort the change"
          onConfirm={() => ask('abort')}
          onClose={() => setIsAborting(false)}
        >
          <p>
            {changes.join(', ')}: {progress}.
          </p>
          <p>Who owns what stays as it was. Nodes that are joining have to start anew.</p>
        </ConfirmDialog>
      ) : null}
    </section>
  );
}
