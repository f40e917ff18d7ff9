import { useEffect, useState } from 'preact/hooks';
import { call } from '../api.js';
import type { Cluster, Conflicts } from '../documents.js';
import { showCount, showDay, showText, showTime } from '../format.js';
import { KeyName } from './key-name.js';

const SHOWN = 50;

/** Lists writes that lost to a concurrent one, and counts repairs. */
export function ConflictList({ cluster }: { readonly cluster: Cluster | undefined }) {
  // The list is fetched again whenever this total changes, and in a new epoch, which may have removed an application.
  const total = cluster?.conflicts ?? 0;
  const isTold = cluster !== undefined && cluster.nodes.up > 0;
  const repairs = isTold ? cluster.repairs : undefined;
  const [found, setFound] = useState<Conflicts>();
  useEffect(() => {
    call<Conflicts>('GET', '/conflicts').then(setFound, () => {});
  }, [total, cluster?.epoch]);
  const conflicts = found?.conflicts.slice(0, SHOWN) ?? [];
  return (
    <section class="card" aria-labelledby="conflicts-title">
      <h2 id="conflicts-title">Conflicts and repairs</h2>
      {repairs === undefined ? null : (
        <dl class="facts">
          <Fact name="Repaired by reads" value={repairs.byReads} />
          <Fact name="Repaired by comparison" value={repairs.byAudit} />
          <Fact name="Damage repaired" value={repairs.ofDamage} />
        </dl>
      )}
      {conflicts.length === 0 ? (
        <p class="muted">
          {isTold ? 'No write that a node remembers has lost to one that had not seen it.' : 'No node answers.'}
        </p>
      ) : (
        <ol class="events conflicts">
          {conflicts.map(({ atMs, key, keyBase64, winner, loser }) => (
            <li key={`${keyBase64 ?? key}-${winner.stamp.counter}`} class="warning">
              <time dateTime={new Date(atMs).toISOString()}>{showTime(atMs)}</time>
              <span class="dot" aria-hidden="true" />
              <span>
                <KeyName named={{ database: 0, key, keyBase64 }} />: <Version version={winner} /> replaced{' '}
                <Version version={loser} />
                <small>{waysText(winner.stamp.node, loser.stamp.node)}</small>
              </span>
            </li>
          ))}
        </ol>
      )}
      {found?.sinceMs == null ? null : (
        <p class="hint">
          Complete since {showDay(found.sinceMs)}; each node remembers its latest 256 of the last 24 hours.
        </p>
      )}
    </section>
  );
}

/** Names the nodes that coordinated the two writes. */
function waysText(winner: number, loser: number): string {
  return winner === loser ? `both by way of node ${winner}` : `by way of node ${winner}; the other by node ${loser}`;
}

function Fact({ name, value }: { readonly name: string; readonly value: number }) {
  return (
    <div>
      <dt>{name}</dt>
      <dd>{showCount(value)}</dd>
    </div>
  );
}

function Version({
  version: { found, value, valueBase64, cut },
}: {
  readonly version: Conflicts['conflicts'][0]['winner'];
}) {
  if (!found) return <em>a deletion</em>;
  return (
    <code>
      {value === undefined ? `base64:${valueBase64}` : showText(value)}
      {cut === true ? '…' : ''}
    </code>
  );
}
