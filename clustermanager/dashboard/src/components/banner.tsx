import type { ComponentChildren } from 'preact';
import type { Cluster } from '../documents.js';
import { showMoment } from '../format.js';
import { HEALTH } from '../health.js';

const STILL_SERVES = 'Reads and writes still work, since every key has a quorum.';

/** Shows the problems of the cluster. */
export function Banner({ cluster: { health, reasons, warnings } }: { readonly cluster: Cluster }) {
  return (
    <>
      {health === 'ok' ? null : (
        <Notice kind={health === 'degraded' ? 'warning' : 'critical'} title={HEALTH[health].text}>
          <Sentences sentences={health === 'degraded' ? [STILL_SERVES, ...reasons] : reasons} />
        </Notice>
      )}
      {warnings.length === 0 ? null : (
        <Notice kind="warning" title="Needs attention">
          <Sentences sentences={warnings} />
        </Notice>
      )}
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
