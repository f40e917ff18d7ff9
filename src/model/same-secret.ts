/** Whether the keys file still has a connection's secret. Both are local, so this need not be constant-time. */
export function isSameSecret(current: Uint8Array | undefined, proved: Uint8Array | undefined): boolean {
  return current !== undefined && proved !== undefined && (current === proved || Buffer.compare(current, proved) === 0);
}
