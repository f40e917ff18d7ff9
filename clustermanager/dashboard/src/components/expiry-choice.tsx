import { showDay, showDuration } from '../format.js';

/** The expiry of a new value: that of the current value, never, or a TTL in milliseconds. */
export type Expiry = 'keep' | 'never' | `${number}`;

const TIMES = [
  ['60000', 'in a minute'],
  ['3600000', 'in an hour'],
  ['86400000', 'in a day'],
  ['604800000', 'in a week'],
] as const;

export interface ExpiryChoiceProps {
  /** The expiry of the current value, as an ISO date. */
  readonly expiresAt: string | null | undefined;
  readonly chosen: Expiry;
  readonly onChoose: (chosen: Expiry) => void;
}

/** Shows when the value expires, and lets the user choose the expiry of the next one. */
export function ExpiryChoice({ expiresAt, chosen, onChoose }: ExpiryChoiceProps) {
  return (
    <div class="expiry">
      <label for="expiry">Expires</label>
      <select id="expiry" value={chosen} onChange={(event) => onChoose(event.currentTarget.value as Expiry)}>
        {expiresAt == null ? null : <option value="keep">{expiryText(Date.parse(expiresAt))}</option>}
        <option value="never">never</option>
        {TIMES.map(([ttlMs, text]) => (
          <option key={ttlMs} value={ttlMs}>
            {text}
          </option>
        ))}
      </select>
    </div>
  );
}

/** The default choice: editing a value keeps its expiry. */
export function usualExpiry(expiresAt: string | null | undefined): Expiry {
  return expiresAt == null ? 'never' : 'keep';
}

/** The choice as fields of a request body. */
export function expiryFields(chosen: Expiry): { readonly keepExpiry?: true; readonly ttlMs?: number } {
  if (chosen === 'keep') return { keepExpiry: true };
  return chosen === 'never' ? {} : { ttlMs: Number(chosen) };
}

function expiryText(atMs: number): string {
  const leftMs = atMs - Date.now();
  return leftMs <= 0 ? `${showDay(atMs)}: it is over` : `${showDay(atMs)}, in ${showDuration(leftMs)}`;
}
