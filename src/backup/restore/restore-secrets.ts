import { createHash } from 'node:crypto';
import { formatUuid, isRestoring, Removal, type WireApplication } from '@memdb/protocol';
import { rotatedSalt } from '../../model/key-owner.js';
import { ApplicationRegistry, findApplication, type RegistryOptions } from '../../provisioning/application-registry.js';
import { requireApplication } from '../../provisioning/applications.js';
import { topologyOf } from '../cluster-snapshot.js';
import { BackupLogs } from '../contents/backup-logs.js';
import type { LocalBackup } from '../local-backup.js';

/** No backup knows what was revoked after it, so a restore gives no application the secrets of the backup unless it is asked to. */
export interface SecretOptions extends RegistryOptions {
  /** Asks for them. */
  readonly keepsSecrets?: boolean | undefined;
  readonly onWarning: (text: string) => void;
}

/** A new salt ends with so many digits of the one that it replaces. A later restore recognizes it by them. */
const MARK_DIGITS = 8;

export function isOpen(application: WireApplication): boolean {
  return application.removal === Removal.none && !isRestoring(application);
}

/** Those of the `saved` applications that a restore must enter or change, each with its secrets to come. It announces these. */
export function withChosenSecrets(
  saved: readonly WireApplication[],
  present: readonly WireApplication[],
  { keepsSecrets, client, nowMs, onWarning }: SecretOptions,
): WireApplication[] {
  return saved.flatMap((one) => {
    const { name, salts } = one;
    const held = present.find((other) => other.name === name && isOpen(other));
    if (held !== undefined && !(keepsSecrets && isOpen(one) && `${held.salts}` !== `${salts}`)) return [];
    if (!isOpen(one)) return one;
    if (keepsSecrets) {
      onWarning(`${name} gets the secrets of the backup, even if they were revoked since`);
      return { ...(held ?? one), salts };
    }
    onWarning(
      `${name} gets a new secret, since that of the backup may have been revoked. If it was not, this command with --keep-secrets brings it back, also afterwards`,
    );
    // A salt is no secret. It must only differ from all earlier ones.
    const unique = createHash('sha256')
      .update(`${topologyOf(client).clusterId} ${nowMs()} ${salts}`)
      .digest();
    const salt = rotatedSalt(salts[salts.length - 1], formatUuid(unique, 0));
    return { ...one, salts: [salt.slice(0, -MARK_DIGITS) + salts[0].slice(-MARK_DIGITS)] };
  });
}

/**
 * Gives the secrets of a backup back to the applications whose restore has replaced them, or only to the one of this `name`.
 * Returns their names. It reads no key.
 */
export async function bringSecretsBack(
  backup: LocalBackup,
  name: string | undefined,
  options: RegistryOptions,
): Promise<string[]> {
  const registry = new ApplicationRegistry(options);
  const view = await registry.read();
  const saved = new BackupLogs(backup, () => {}).topology?.applications?.all ?? [];
  const replaced = saved.filter((one) => {
    const salts = findApplication(view, one.name)?.salts ?? [];
    const isMeant = isOpen(one) && one.name === (name ?? one.name) && salts.length === 1;
    return isMeant && salts[0] !== one.salts[0] && salts[0].endsWith(one.salts[0].slice(-MARK_DIGITS));
  });
  for (const one of replaced)
    await registry.change(one.name, (_held, now) => ({ ...requireApplication(now, one.name), salts: one.salts }));
  return replaced.map((one) => one.name);
}
