import { type Attempt, dismiss, useAttempts } from '../attempts.js';

const LOOKS = {
  sent: ['info', 'The request was sent, and may still run.'],
  done: ['good', ''],
  'not-applied': ['critical', 'Nothing was changed.'],
  unknown: ['warning', 'This may have happened, or may still happen.'],
} as const;

/** Says whether an action has happened, has not, or may yet. */
export function Outcome({ attempt }: { readonly attempt: Attempt | undefined }) {
  if (attempt === undefined) return null;
  const [tone, verdict] = LOOKS[attempt.state];
  return (
    <p class={tone} role={tone === 'info' || tone === 'good' ? 'status' : 'alert'}>
      {`${verdict} ${attempt.detail}`.trim()}
    </p>
  );
}

/** The outcomes of the actions whose dialogs have closed, on every page. Those that are not done stay until they are dismissed. */
export function Outcomes() {
  const shown = useAttempts().filter(({ isShownInPlace }) => !isShownInPlace);
  return (
    <section class="outcomes" aria-label="Your actions" aria-live="polite">
      {shown.map((attempt) => (
        <div key={attempt.id} class={`card outcome ${attempt.state}`}>
          {attempt.state === 'done' ? null : <strong>{attempt.label}</strong>}
          <Outcome attempt={attempt} />
          {attempt.state === 'done' || attempt.state === 'sent' ? null : (
            <button type="button" onClick={() => dismiss(attempt.id)}>
              Dismiss
            </button>
          )}
        </div>
      ))}
    </section>
  );
}
