import type { NodeFindings } from '@memdb/protocol';
import type { FilesState } from '../ports/host-process.js';

/** The alert rule `MemDbCertificateExpires` has the same period. */
const CERTIFICATE_WARNING_MS = 14 * 86_400_000;

/** What an operator must know about a node's files and clock. `aheadMs` compares its clock with those of most members. */
export function findingsOf(files: FilesState | undefined, nowMs: number, aheadMs: number): NodeFindings {
  const { reloadRefusal, certificateRefusal, missingTls, needRestart = [], certificateExpiresMs } = files ?? {};
  const problems: string[] = [];
  const warnings: string[] = [];
  if (certificateExpiresMs !== undefined && certificateExpiresMs - nowMs < CERTIFICATE_WARNING_MS) {
    const at = new Date(certificateExpiresMs).toISOString().replace('.000', '');
    if (certificateExpiresMs > nowMs) warnings.push(`the certificate or its issuer expires at ${at}: renew it`);
    else problems.push(`the certificate or its issuer expired at ${at}, and nobody can connect anew: renew it`);
  }
  if (certificateRefusal !== undefined) warnings.push(certificateRefusal);
  if (missingTls !== undefined) warnings.push(missingTls);
  if (reloadRefusal !== undefined) {
    const reasons = reloadRefusal.replaceAll('\n', '; ');
    warnings.push(`the keys file or the configuration was refused, and a restart would fail: ${reasons}`);
  }
  if (needRestart.length > 0) warnings.push(`only a restart applies the change of ${needRestart.join(', ')}`);
  if (aheadMs !== 0) {
    const offset = `${Math.round(Math.abs(aheadMs) / 1000)} s ${aheadMs > 0 ? 'ahead of' : 'behind'}`;
    warnings.push(`the clock is ${offset} those of most members: see that all machines keep time (NTP)`);
  }
  return { problems, warnings };
}
