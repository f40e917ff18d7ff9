/** The last four bytes of the id of a cluster whose manager needs TLS beyond loopback (PROTOCOL.md, "Clusters without disks"). */
const MARK = '8c27e5b9';

export function markAsDemandingTls(clusterId: Uint8Array): void {
  clusterId.set(Buffer.from(MARK, 'hex'), clusterId.length - MARK.length / 2);
}

export function demandsTls(clusterId: string): boolean {
  return clusterId.endsWith(MARK);
}
