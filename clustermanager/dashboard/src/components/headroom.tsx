import type { Limit } from '../documents.js';
import { LIMIT_TONES, limitName, showHeadroom, showUse } from '../limits.js';

/** What is left of a limit, and its name. */
export function Headroom({ limit }: { readonly limit: Limit }) {
  return (
    <>
      <span class={LIMIT_TONES[limit.state]}>{showHeadroom(limit)}</span>
      <small title={showUse(limit)}>{limitName(limit)}</small>
    </>
  );
}

/** All limits of a node, each with how much of it is used, and the remedy if it is near. */
export function LimitList({ limits }: { readonly limits: readonly Limit[] }) {
  return (
    <ul class="limits" aria-label="Limits">
      {limits.map((limit) => (
        <li key={limit.name} class={LIMIT_TONES[limit.state]}>
          <span class="tile-label">{limitName(limit)}</span>
          <progress max={limit.max} value={limit.used} aria-label={`Use of ${limitName(limit)}`} />
          <span class="number">
            {showUse(limit)}
            {limit.evicts ? ', evicts' : ''}
          </span>
          {limit.message === '' ? null : <small>{limit.message}</small>}
        </li>
      ))}
    </ul>
  );
}
