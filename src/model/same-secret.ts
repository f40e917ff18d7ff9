/**
 * Whether the secret with which a connection authenticated still equals the one in the keys file. Both values are
 * already local, so the comparison need not be constant-time.
 */
export function isSameSecret(current: Uint8Array | undefined, proved: Uint8Array | undefined): boolean {
  return current !== undefined && proved !== undefined && (current === proved || Buffer.compare(current, proved) === 0);
}
