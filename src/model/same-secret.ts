/** Whether the keys file still has the secret that a connection proved. Both are known, so the time need not be constant. */
export function isSameSecret(current: Uint8Array | undefined, proved: Uint8Array | undefined): boolean {
  return current !== undefined && proved !== undefined && (current === proved || Buffer.compare(current, proved) === 0);
}
