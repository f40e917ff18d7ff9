import {
  hasUnevenApplications,
  isBalanced,
  isRestoring,
  MemDbError,
  ownerOfDatabase,
  RESTORING_SALT,
  Removal,
  type WireApplication,
  type WireTopology,
} from '@memdb/protocol';
import { openCountOf, withoutShrinking } from '@memdb/protocol/internal';
import { withEvennessNoted } from '../../cluster/epochs/even-applications.js';
import type { DatabaseOwner } from '../../model/database-names.js';
import { DatabaseRange } from '../../model/database-range.js';
import { keyIdOfApplication, ownerOfApplicationKey } from '../../model/key-owner.js';
import { ApplicationRegistry, findApplication, type RegistryOptions } from '../../provisioning/application-registry.js';
import { beingRemoved } from '../../provisioning/applications.js';
import { findFreeRange, isFreeRange, requireFreeName } from '../../provisioning/free-place.js';
import { afterRebalance } from '../../provisioning/reconfiguration-room.js';
import { CliError, ExitCode } from '../../terminal/cli-error.js';
import type { BackupContents } from '../contents/backup-contents.js';
import { BackupLogs } from '../contents/backup-logs.js';
import type { ApplicationPart, RestorePart } from '../contents/restore-part.js';
import type { LocalBackup } from '../local-backup.js';
import { type SecretOptions, withChosenSecrets } from './restore-secrets.js';

/** How long a restore waits for the end of a removal, while all nodes answer. */
const REMOVAL_WAIT_MS = 120_000;
const REBALANCE_WAIT_MS = 60_000;

interface ApplicationOptions extends RegistryOptions {
  readonly onWarning: (text: string) => void;
}

/** The applications that a restore must enter. Throws `CliError` if it would give the data of one application to another. */
export async function planApplications(
  { logs, atomicDatabases }: BackupContents,
  options: ApplicationOptions & SecretOptions & { readonly part: RestorePart },
): Promise<WireApplication[]> {
  const { part } = options;
  if (part.application !== undefined) {
    const targets = atomicDatabases.map(({ target }) => target);
    requireWhole(part.application.saved.name, logs);
    requireDatabases(part, targets);
    await requireUnchanged(part.application, targets, options);
    const { saved, first, held } = part.application;
    return withChosenSecrets([{ ...saved, first, count: (held ?? saved).count }], held ? [held] : [], options);
  }
  const saved = logs.topology?.applications?.all.map(withoutShrinking) ?? [];
  const targets = atomicDatabases.map(({ target }) => target);
  const { present, rival } = await findRival(saved, targets, options);
  if (rival === undefined) return withChosenSecrets(part.isWhole ? saved : [], present, options);
  const message = `nothing is restored, because the application ${rival.name} has other databases than in the backup, or is being removed. Restore each application with --app, and other databases with --database and --as`;
  throw new CliError('cluster-not-empty', ExitCode.failed, message);
}

/** An application of a backup. Its manifest does not say whether that was being removed. */
type SavedOwner = DatabaseOwner & Partial<Pick<WireApplication, 'removal'>>;

function isSame(one: SavedOwner, other: WireApplication): boolean {
  return (
    one.name === other.name && one.first === other.first && one.count === other.count && !one.removal && !other.removal
  );
}

/** For a restore without `--app`: an application of the cluster that has a name or database which the backup gives to another. */
export async function findRival(
  saved: readonly SavedOwner[],
  targets: readonly number[],
  options: RegistryOptions & { readonly part: RestorePart },
): Promise<{ readonly present: readonly WireApplication[]; readonly rival?: WireApplication | undefined }> {
  const { part } = options;
  const { as } = part;
  // An application may have taken the database over since. With `--as`, the operator has chosen it, whoever has it now.
  const isChosen =
    part.isMoved || (as !== undefined && !saved.some(({ first, count }) => first <= as && as < first + count));
  const entered = part.isWhole ? saved : [];
  const databases = [...targets, ...entered.flatMap(({ first, count }) => new DatabaseRange(first, count).databases)];
  if (isChosen || databases.length === 0) return { present: [] };
  const present = (await new ApplicationRegistry(options).tryRead())?.newest.all ?? [];
  const rival = present.find(
    (held) =>
      !saved.some((one) => isSame(one, held)) &&
      (entered.some(({ name }) => name === held.name) || databases.some((one) => ownerOfDatabase([held], one))),
  );
  return { present, rival };
}

/** Reading a backup takes long. Throws `CliError` if the application has ended meanwhile, or has lost one of `targets`. */
async function requireUnchanged(
  { held }: ApplicationPart,
  targets: readonly number[],
  options: RegistryOptions,
): Promise<void> {
  if (held === undefined) return;
  const { name, first } = held;
  const ownerOf = ({ salts }: WireApplication): string => ownerOfApplicationKey(keyIdOfApplication(name, salts[0]));
  const now = findApplication(await new ApplicationRegistry(options).read(), name);
  const isKept = now?.removal === Removal.none && now.first === first && ownerOf(now) === ownerOf(held);
  if (isKept && targets.every((target) => target < first + openCountOf(now))) return;
  const change = isKept ? 'has given databases back' : 'has been removed or replaced';
  const message = `nothing is restored, because ${name} ${change} meanwhile; see memdb app list, and restore again`;
  throw new CliError('name-in-use', ExitCode.failed, message);
}

/** Throws `CliError` if the backup has only a part of the application's data. */
function requireWhole(name: string, { topology }: BackupLogs): void {
  const saved = topology?.applications?.all.find((one) => one.name === name);
  if (saved === undefined || (saved.removal === Removal.none && !isRestoring(saved))) return;
  const doing = saved.removal === Removal.none ? 'restored' : 'removed';
  const message = `nothing is restored, because ${name} was being ${doing} during this backup, which may lack any of its data. Choose another restore point with --at`;
  throw new CliError('nothing-to-restore', ExitCode.failed, message);
}

/**
 * Enters an application that the cluster lacks, without a secret. So its name and its databases stay its own, also after an
 * interruption, while none of its programs can connect.
 */
export async function reserveApplication({ saved, first }: ApplicationPart, options: RegistryOptions): Promise<void> {
  const { name, count } = saved;
  await new ApplicationRegistry(options).change(name, async (held, view) => {
    if (held === undefined) await requireFreeName(name, view, options);
    const isFree = held === undefined && (await isFreeRange(new DatabaseRange(first, count), view, options));
    if (isFree) return { ...saved, first, salts: [RESTORING_SALT] };
    const message = `nothing is restored, because the cluster's applications or databases have changed meanwhile; restore again`;
    throw new CliError('name-in-use', ExitCode.failed, message);
  });
}

/**
 * Spreads the applications of a whole restore over an empty cluster, if they would crowd some nodes. They are entered without a secret
 * for that, and the rebalance has nothing to copy yet. `requireRoom` gets the placement to come, before anything has changed.
 */
export async function placeApplications(
  applications: readonly WireApplication[],
  options: ApplicationOptions,
  requireRoom: (topology: WireTopology) => Promise<unknown>,
): Promise<void> {
  const { client, timeoutMs, onWarning } = options;
  const registry = new ApplicationRegistry(options);
  const placed = applications.filter(({ removal }) => removal === Removal.none);
  const view = placed.length === 0 ? undefined : await registry.tryRead();
  if (view === undefined) return;
  const absent = placed.filter(({ name }) => findApplication(view, name) === undefined);
  const all = [...view.newest.all, ...absent];
  const entered = withEvennessNoted({ ...view.topology, applications: { revision: 0, all } });
  if (!hasUnevenApplications(entered)) return;
  const warn = (why: string): void =>
    onWarning(`the applications will lie unevenly (${why}); run memdb rebalance afterwards`);
  if (view.absent.length > 0) return warn(`node ${view.absent.join(' and node ')} is away`);
  await requireRoom(afterRebalance(entered));
  try {
    for (const saved of absent)
      await registry.change(
        saved.name,
        (held) => held ?? { ...saved, eviction: 'noeviction', salts: [RESTORING_SALT] },
      );
    onWarning(
      'the applications are first spread over the nodes. They stay listed as restoring until a restore has ended',
    );
    await client.admin.change({ kind: 'rebalance' }, { timeoutMs });
    const { topology } = await registry.until((now) => isBalanced(now.topology), REBALANCE_WAIT_MS);
    if (!isBalanced(topology)) warn('their move has not ended in time');
  } catch (error) {
    if (!(error instanceof MemDbError)) throw error;
    warn(error.message);
  }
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
      if (saved.removal === Removal.none) warnIfClosed(saved, newest.rootDigest, options);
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

/** An application as the logs of a backup have it. */
export function savedApplication(name: string, backup: LocalBackup): WireApplication {
  const logs = new BackupLogs(backup, () => {});
  requireWhole(name, logs);
  const all = (logs.topology?.applications?.all.map(withoutShrinking) ?? []).filter(
    (one) => one.removal === Removal.none && !isRestoring(one),
  );
  const saved = all.find((one) => one.name === name);
  if (saved === undefined) {
    const message = `this restore point has no application ${JSON.stringify(name)}; it has ${all.map((one) => one.name).join(', ') || 'none'}. Choose another with --at. If ${name} has taken over an access key since, leave out --app, and restore each database with --database N --as N, where N counts from that key's atomic_from`;
    throw new CliError('nothing-to-restore', ExitCode.failed, message);
  }
  return saved;
}

/** A part is restored only into an application that serves, which would otherwise open without the rest of its data. */
export async function existingApplication(saved: DatabaseOwner, options: RegistryOptions): Promise<ApplicationPart> {
  const { name, first, count } = saved;
  const held = findApplication(await new ApplicationRegistry(options).read(), name);
  if (held !== undefined && held.removal === Removal.none && !isRestoring(held))
    return { saved: { ...held, first, count }, first: held.first, held };
  const message = `nothing is restored, because the cluster has no open application ${name}. Restore all of it, with --app ${name} alone, or first run memdb app create`;
  throw new CliError('not-found', ExitCode.failed, message);
}

/** Where a whole application goes. It changes nothing in the cluster. A dry run has no `options`. */
export async function placeOfApplication(
  saved: WireApplication,
  options: ApplicationOptions | undefined,
): Promise<ApplicationPart> {
  const { name } = saved;
  if (options === undefined) return { saved, first: saved.first };
  const registry = new ApplicationRegistry(options);
  let view = await registry.read();
  const isEnding = (now = view): boolean => Boolean(findApplication(now, name)?.removal) && now.absent.length === 0;
  if (isEnding()) {
    options.onWarning(`waiting for the removal of the earlier ${name}, which takes about a minute`);
    view = await registry.until((now) => !isEnding(now), REMOVAL_WAIT_MS);
  }
  const held = findApplication(view, name);
  if (held === undefined) {
    await requireFreeName(name, view, options);
    return { saved, first: await findFreeRange(saved.count, view, options) };
  }
  if (held.removal !== Removal.none) throw beingRemoved(name, view);
  return { saved, first: held.first, held };
}

/** Throws `CliError` if the backup has keys in a database that the application has given back since. */
export function requireDatabases(part: RestorePart, targets: readonly number[]): void {
  const beyond = targets.find((target) => part.isGivenBack(target));
  if (beyond === undefined || part.application === undefined) return;
  const { saved, first, held = saved } = part.application;
  const message = `nothing is restored, because ${saved.name} has ${held.count} databases, and the backup has keys in its database ${beyond - first}. Restore its main store with --store main, and each database with --database and --as. Or remove the application, and restore again`;
  throw new CliError('limit-exceeded', ExitCode.failed, message);
}

function warnIfClosed(saved: WireApplication, rootDigest: string | undefined, { onWarning }: ApplicationOptions): void {
  const { name } = saved;
  if (isRestoring(saved))
    onWarning(
      `the application ${name} was being restored during this backup, and stays closed. Restore it from another restore point with --app ${name} --overwrite`,
    );
  else if (rootDigest === undefined)
    onWarning(`the application ${name} is back, but cannot connect until the keys file has its key of role "apps"`);
}
