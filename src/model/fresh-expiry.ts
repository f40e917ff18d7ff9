/** The most by which the corrected clocks of two nodes differ: each may be two seconds off, and a reading may be a second old. */
export const CLOCKS_APART_MS_MAX = 5000;

/**
 * Whether a value has expired at `wallMs`, but perhaps not yet by another node's clock. A majority must then store the expiry before a
 * read reports it (docs/design/quorum.md#an-expired-value-stays-so). Hot path.
 */
export function hasJustExpired(expiresAtMs: number, wallMs: number): boolean {
  return expiresAtMs <= wallMs && expiresAtMs > wallMs - CLOCKS_APART_MS_MAX && expiresAtMs !== 0;
}
