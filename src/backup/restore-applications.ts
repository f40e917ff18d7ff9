import { MemDbError, ownerOfDatabase, Removal, type WireApplication } from '@memdb/protocol';
import { DatabaseRange } from '../model/database-range.js';
import { ApplicationRegistry, findApplication, type RegistryOptions } from '../provisioning/application-registry.js';
import { addApplication, requireApplication } from '../provisioning/applications.js';
import { CliError, ExitCode } from '../terminal/cli-error.js';
import type { BackupContents } from './backup-contents.js';
import { BackupLogs } from './backup-logs.js';
import type { LocalBackup } from './local-backup.js';
import { RestorePart } from './restore-part.js';

interface ApplicationOptions extends RegistryOptions {
  readonly onWarning: (text: string) => void;
}

/** The applications that a restore must enter. Throws `CliError` if it would give the data of one application to another. */
export async function planApplications(
  { logs, atomicDatabases }: BackupContents,
  options: ApplicationOptions & { readonly part: RestorePart },
): Promise<WireApplication[]> {
  const { part } = options;
  if (part.application !== undefined || part.isMoved) return [];
  const saved = logs.topology?.applications?.all ?? [];
  const entered = part.isWhole ? saved : [];
  const databases = [
    ...atomicDatabases.map(({ target }) => target),
    ...entered.flatMap(({ first, count }) => new DatabaseRange(first, count).databases),
  ];
  if (databases.length === 0) return [];
  const present = (await new ApplicationRegistry(options).tryRead())?.newest.all ?? [];
  const isSame = (one: WireApplication, other: WireApplication): boolean =>
    one.name === other.name && one.first === other.first && one.count === other.count && !one.removal && !other.removal;
  const rival = present.find(
    (held) =>
      !saved.some((one) => isSame(one, held)) &&
      (entered.some(({ name }) => name === held.name) || databases.some((one) => ownerOfDatabase([held], one))),
  );
  if (rival === undefined) return entered.filter((one) => !present.some((held) => isSame(one, held)));
  const message = `nothing is restored, because the application ${rival.name} has other databases than in the backup, or is being removed. Restore each application with --app, and other databases with --database and --as`;
  throw new CliError('cluster-not-empty', ExitCode.failed, message);
}

/** Enters applications, after their data, so that none of their programs finds a part of it. Returns the shortfalls. */
export async function restoreApplications(
  applications: readonly WireApplication[],
  options: ApplicationOptions,
): Promise<string[]> {
  const registry = new ApplicationRegistry(options);
  for (const [at, saved] of applications.entries()) {
    try {
      // A removal begins anew, and so deletes what the backup still had.
      const { newest } = await registry.change(saved.name, () => ({
        ...saved,
        removal: Math.min(saved.removal, Removal.revoked),
      }));
      if (saved.removal === Removal.none) warnOfSecrets(saved, newest.rootDigest, options);
    } catch (error) {
      if (!(error instanceof MemDbError)) throw error;
      const names = applications.slice(at).map(({ name }) => name);
      return [
        `the applications ${names.join(', ')} cannot reach their data yet (${error.message}). Restore again with --merge and an admin key`,
      ];
    }
  }
  return [];
}

/** The part for `--app`. It enters the application if the cluster lacks it. A dry run has no `options`. */
export async function partOfApplication(
  name: string,
  backup: LocalBackup,
  options: ApplicationOptions | undefined,
): Promise<RestorePart> {
  const all = (new BackupLogs(backup, () => {}).topology?.applications?.all ?? []).filter(
    ({ removal }) => removal === Removal.none,
  );
  const saved = all.find((one) => one.name === name);
  if (saved === undefined) {
    const message = `this restore point has no application ${JSON.stringify(name)}; it has ${all.map((one) => one.name).join(', ') || 'none'}. Choose another with --at`;
    throw new CliError('nothing-to-restore', ExitCode.failed, message);
  }
  if (options === undefined) return new RestorePart({ application: { saved, first: saved.first } });
  let view = await new ApplicationRegistry(options).read();
  if (findApplication(view, name) === undefined) {
    view = await addApplication(saved, options);
    warnOfSecrets(saved, view.newest.rootDigest, options);
  }
  const { first, count } = requireApplication(view, name);
  if (count >= saved.count) return new RestorePart({ application: { saved, first } });
  throw new CliError(
    'limit-exceeded',
    ExitCode.failed,
    `${name} has ${count} databases, and ${saved.count} in the backup; remove it, and restore again`,
  );
}

function warnOfSecrets(
  { name }: WireApplication,
  rootDigest: string | undefined,
  { onWarning }: ApplicationOptions,
): void {
  onWarning(
    rootDigest === undefined
      ? `the application ${name} is back, but cannot connect until the keys file has its key of role "apps"`
      : `the application ${name} is back. With the same key of role "apps" it has the secrets of the backup, even revoked ones`,
  );
}
