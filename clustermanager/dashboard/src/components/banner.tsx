import type { ComponentChildren } from 'preact';
import { useState } from 'preact/hooks';
import { call, messageOf } from '../api.js';
import type { Cluster } from '../documents.js';
import { showBytes, showMoment } from '../format.js';
import { HEALTH } from '../health.js';
import { useIsAdmin } from '../role.js';
import { ConfirmDialog } from './confirm-dialog.js';
import { Problem } from './problem.js';

type Pending = NonNullable<Cluster['pending']>;

/** Shows the problems of the cluster, and the pending reconfiguration. */
export function Banner({ cluster, isUp }: { readonly cluster: Cluster | undefined; readonly isUp: boolean }) {
  if (!isUp) return <StaleNotice atMs={cluster?.atMs} />;
  if (cluster === undefined) return null;
  const { health, reasons, warnings, pending } = cluster;
  return (
    <>
      {health === 'ok' ? null : (
        <Notice kind={health === 'degraded' ? 'warning' : 'critical'} title={HEALTH[health].text}>
          <Sentences sentences={reasons} />
        </Notice>
      )}
      {warnings.length === 0 ? null : (
        <Notice kind="warning" title="Needs attention">
          <Sentences sentences={warnings} />
        </Notice>
      )}
      {pending === null ? null : <Change pending={pending} />}
    </>
  );
}

/** Says that the page is no longer updated. The style sheet greys out all that follows it. */
export function StaleNotice({ atMs }: { readonly atMs: number | undefined }) {
  return (
    <section class="notice critical stale" role="alert">
      <strong>The manager does not answer</strong>
      <div class="notice-text">
        {atMs === undefined ? '' : `What is shown is stale: it is from ${showMoment(atMs)}. `}This page keeps trying.
      </div>
    </section>
  );
}

function Sentences({ sentences }: { readonly sentences: readonly string[] }) {
  return (
    <ul>
      {sentences.map((sentence) => (
        <li key={sentence}>{sentence}</li>
      ))}
    </ul>
  );
}

/** The pending reconfiguration, with its progress and buttons to pause or abort it. */
function Change({ pending }: { readonly pending: Pending }) {
  const { isPaused, changes, partitionsMoving, copies, copiesDone, bytesTaken } = pending;
  const [problem, setProblem] = useState('');
  const [isAborting, setIsAborting] = useState(false);
  const isAdmin = useIsAdmin();
  const ask = (verb: 'pause' | 'resume'): void => {
    call('POST', `/topology/${verb}`).then(
      () => setProblem(''),
      (error: unknown) => setProblem(messageOf(error)),
    );
  };
  const abort = async (): Promise<void> => {
    await call('POST', '/topology/abort');
  };
  const progress =
    copies === 0 ? 'beginning' : `${copiesDone} of ${copies} replicas are complete, ${showBytes(bytesTaken)} moved`;
  return (
    <section class="notice change info" aria-label="Pending change">
      <strong>{isPaused ? 'A reconfiguration is paused' : 'A reconfiguration is in progress'}</strong>
      <div class="notice-text">
        {changes.join(', ')}: {partitionsMoving} partitions get another replica
      </div>
      {isAdmin ? (
        <div class="actions">
          <button type="button" onClick={() => ask(isPaused ? 'resume' : 'pause')}>
            {isPaused ? 'Resume' : 'Pause'}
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
      <Problem text={problem} />
      {isAborting ? (
        <ConfirmDialog
          title="Abort the reconfiguration?"
          action="Abort the change"
          onConfirm={abort}
          onClose={() => setIsAborting(false)}
        >
          <p>{changes.join(', ')}</p>
          <p>Who owns what stays as it was. Nodes that are joining have to start anew.</p>
        </ConfirmDialog>
      ) : null}
    </section>
  );
}

interface NoticeProps {
  readonly kind: 'warning' | 'critical';
  readonly title: string;
  readonly children: ComponentChildren;
}

function Notice({ kind, title, children }: NoticeProps) {
  return (
    <section class={`notice ${kind}`} role="status">
      <strong>{title}</strong>
      <div class="notice-text">{children}</div>
    </section>
  );
}
