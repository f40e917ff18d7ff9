import { addressOf } from '../route.js';

/** An access key. That of an application leads to its page. */
export function ClientName({
  clientKey,
  application,
}: {
  readonly clientKey: string;
  readonly application?: string | undefined;
}) {
  if (application === undefined || !clientKey.startsWith(`${application}.`))
    return <strong>{clientKey || 'not logged in'}</strong>;
  return (
    <a href={addressOf({ view: 'application', name: application })}>
      <strong>{application}</strong>
      <span class="muted">{clientKey.slice(application.length)}</span>
    </a>
  );
}
