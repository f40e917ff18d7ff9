import type { Client } from '@memdb/client';
import type { WireSetting } from '@memdb/protocol';
import { databaseLimitsOf } from '../../config/cluster-settings.js';
import type { StoreEntry } from '../../migrate/entry.js';
import { ExtraCounts } from '../../migrate/space-extras.js';
import { raiseStamps, restoreMarginOf } from '../../migrate/target/raise-stamps.js';
import { FITS_AS_IT_IS, type Fit, Room } from '../../migrate/target/room.js';
import { exceededLimit } from '../../migrate/target/size-limits.js';
import type { DatabaseOwners } from '../../model/database-names.js';
import { isAtomicDatabase } from '../../model/database-prefix.js';
import type { SizeLimits } from '../../model/long-commands.js';
import { ApplicationRegistry, type RegistryOptions } from '../../provisioning/application-registry.js';
import { requireAllPartitions } from '../../provisioning/away-nodes.js';
import { readClusterClock } from '../../provisioning/node-statuses.js';
import { CliError, ExitCode } from '../../terminal/cli-error.js';
import { showValue } from '../../terminal/value-text.js';
import type { BackupManifest } from '../backup-manifest.js';
import { BackupContents, type BackupCounts, type ContentsOptions } from '../contents/backup-contents.js';
import { type ApplicationPart, type PartOptions, RestorePart } from '../contents/restore-part.js';
import type { LocalBackup } from '../local-backup.js';
import { describeTorn, salvageShortfalls } from '../salvaged-text.js';
import { requireEmpty } from './require-empty.js';
import {
  existingApplication,
  findRival,
  placeApplications,
  placeOfApplication,
  planApplications,
  requireDatabases,
  reserveApplication,
  savedApplication,
} from './restore-applications.js';
import { requireNoCounters } from './restore-counters.js';
import { RestoreMarkers } from './restore-markers.js';
import { bringSecretsBack, isOpen } from './restore-secrets.js';
import { settingsOf } from './restore-settings.js';
import {
  NOTHING_WRITTEN,
  type RestorePlan,
  RestoreWriter,
  type WriterOptions,
  type Written,
} from './restore-writer.js';

/** A backup of which only the manifest has been read. */
export interface BackupSource {
  readonly manifest: Pick<BackupManifest, 'cluster' | 'begun' | 'keys' | 'applications'>;
  open<Result>(work: (backup: LocalBackup) => Promise<Result>): Promise<Result>;
}

export interface RestoreOptions extends Omit<WriterOptions, 'client' | 'part'>, Omit<ContentsOptions, 'onEntry'> {
  /** The client of the target cluster; undefined for a dry run, which only counts keys. */
  readonly client: Client | undefined;
  /** If a key exceeds them, the restore fails before its first write. */
  readonly limits?: SizeLimits | undefined;
  /** Restores what is left of a damaged backup, even if acknowledged writes may be lost, and skips keys beyond `limits`. */
  readonly allowsLoss?: boolean | undefined;
  readonly skipsSizeCheck?: boolean | undefined;
  /** Applications get the secrets of the backup, even revoked ones. */
  readonly keepsSecrets?: boolean | undefined;
  /** Gets the empty atomic databases that have turned `LOADING`, before the backup is read. */
  readonly onReserved?: (databases: readonly number[], owners: DatabaseOwners) => void;
  /** Called once all checks have passed, before the first key is changed. */
  readonly onWriting?: () => void;
}

export interface RestoreResult extends BackupCounts, Written {
  /** The jobs and receipts of a space that is restored under another name. They are not among `extras`. */
  readonly extrasLeftOut: ExtraCounts;
  /** The nodes whose logs are damaged. */
  readonly damagedNodes: readonly number[];
  /** The cluster's settings in the backup; none for a part. */
  readonly settings: readonly WireSetting[];
  /** The applications that have got a new secret. */
  readonly newSecrets: readonly string[];
}

/**
 * Writes the newest version of every key of a backup into a cluster of any size, as ordinary quorum writes with fresh
 * stamps. Deleted keys and expired values are left out; future expiry times are kept. Counters are set to their value
 * in the backup. A collection or space appears whole or not at all, and an atomic database serves only once it is whole.
 *
 * All data is there if the result has no `shortfalls`. After an interruption, a run with `merge` continues without
 * rewriting the keys that exist.
 */
export async function restoreBackup(source: BackupSource, given: RestoreOptions): Promise<RestoreResult> {
  const { client, existing, timeoutMs, part = new RestorePart() } = given;
  if (client === undefined) {
    // Placing the keys shows a name that the other database cannot have.
    const onEntry = part.isMoved ? (): void => {} : undefined;
    return source.open(async (backup) => resultOf(readContents(backup, given, onEntry), part, NOTHING_WRITTEN, []));
  }
  const { cluster, begun, keys = {}, applications = [] } = source.manifest;
  if (!isAtomicDatabase(part.database ?? 0)) await requireAllPartitions(client, 'nothing is restored');
  const options = { ...given, client, part, nowMs: await readClusterClock(client, given) };
  if (existing === 'refuse') await requireEmpty(client, part, timeoutMs);
  const absent = part.application?.held === undefined ? part.application : undefined;
  // The databases of an application are not marked before they are its own.
  const markers = new RestoreMarkers(absent ? { ...options, existing: 'overwrite' } : options, `${cluster}/${begun}`);
  let isWriting = false;
  try {
    // Reading the backup takes long, and programs must not begin on an empty database meanwhile.
    const listed = Object.keys(keys)
      .map(Number)
      .filter((database) => isAtomicDatabase(database) && part.hasDatabase(database) && part.prefix === '')
      .map((database) => part.targetOf(database));
    requireDatabases(part, listed);
    // Only the logs say for certain that a restore is refused for another application. Until then it touches nothing.
    if (part.application !== undefined || (await findRival(applications, listed, options)).rival === undefined)
      await markers.reserve(listed);
    if (markers.marked.length > 0) options.onReserved?.(markers.marked, part.owners);
    return await source.open(async (backup) => {
      const plan = await planRestore(backup, markers, options);
      const { highestCounter, topology } = plan.contents.logs;
      const stamp = highestCounter + restoreMarginOf(topology?.highestNumber ?? 0);
      await raiseStamps(client, { clusterId: cluster, stamp }, timeoutMs);
      if (absent !== undefined) await reserveApplication(absent, options);
      isWriting = true;
      options.onWriting?.();
      const written = await new RestoreWriter(plan, options).run();
      const renewed = given.keepsSecrets ? [] : plan.applications.filter(isOpen).map(({ name }) => name);
      return resultOf(plan.contents, part, written, renewed);
    });
  } catch (error) {
    if (!isWriting)
      await markers.cancel().catch(() => options.onWarning('some atomic databases stay LOADING; go on with --merge'));
    throw error;
  }
}

/**
 * After a restore that has given applications new secrets, gives them those of the backup, and writes no key. Returns their
 * names, which are none if there has been no such restore.
 */
export async function restoreSecrets(
  source: BackupSource,
  name: string | undefined,
  options: RegistryOptions,
): Promise<string[]> {
  const present = (await new ApplicationRegistry(options).tryRead())?.newest.all ?? [];
  if (!present.some((one) => isOpen(one) && one.name === (name ?? one.name))) return [];
  return source.open((backup) => bringSecretsBack(backup, name, options));
}

/** Restores one application, or the part of it that `chosen` names. */
export async function restoreApplication(
  name: string,
  source: BackupSource,
  given: RestoreOptions,
  chosen: PartOptions = {},
): Promise<RestoreResult> {
  const { client } = given;
  const options = client && { ...given, client };
  const isPart =
    options !== undefined && (chosen.database ?? chosen.prefix ?? chosen.space ?? chosen.store) !== undefined;
  const restore = (from: BackupSource, application: ApplicationPart): Promise<RestoreResult> =>
    restoreBackup(from, { ...given, part: new RestorePart({ ...chosen, application }) });
  const listed = source.manifest.applications?.find((one) => one.name === name);
  // A part needs only what the manifest says, so its database turns LOADING before the backup is read.
  if (isPart && listed !== undefined) return restore(source, await existingApplication(listed, options));
  if (client !== undefined && !isPart) await requireAllPartitions(client, 'nothing is restored');
  return source.open(async (backup) => {
    const saved = savedApplication(name, backup);
    const application = await (isPart ? existingApplication(saved, options) : placeOfApplication(saved, options));
    return restore({ ...source, open: (work) => work(backup) }, application);
  });
}

/** Throws `CliError` if damage may have cost acknowledged writes, unless that is allowed. */
function readContents(
  backup: LocalBackup,
  options: RestoreOptions,
  onEntry: ContentsOptions['onEntry'],
): BackupContents {
  const contents = new BackupContents(backup, { ...options, onEntry });
  const { damage } = contents.logs;
  if (damage === undefined) return contents;
  const loss = damage.lossIn(options.part?.database);
  if (loss !== undefined && !options.allowsLoss) {
    const advice = `Too few logs are whole, so ${loss}. Nothing is restored. Choose another restore point with --at, or add --allow-loss to restore the ${contents.counts.keys} keys that are left`;
    throw new CliError(
      'backup-damaged',
      ExitCode.failed,
      ['the backup is damaged:', ...damage.lines, advice].join('\n'),
    );
  }
  for (const line of damage.lines) options.onWarning(line);
  if (loss === undefined)
    options.onWarning(
      `the log of node ${damage.nodes.join(' and of node ')} is left out. The others have every write that was acknowledged at quorum; the last writes at consistency one may be missing`,
    );
  return contents;
}

/** Reads the backup, and throws `CliError` if the cluster cannot take it. */
async function planRestore(
  backup: LocalBackup,
  markers: RestoreMarkers,
  options: RestoreOptions & WriterOptions,
): Promise<RestorePlan> {
  const { client, part, existing, timeoutMs, nowMs } = options;
  const limits = options.allowsLoss ? undefined : options.limits;
  const demand = (await Room.read(options)).newDemand();
  const examine = (entry: StoreEntry): void => {
    requireWithin(limits, entry, part);
    demand.add(entry);
  };
  const contents = readContents(backup, options, examine);
  const { atomicDatabases, libraries, logs, counts } = contents;
  const applications = await planApplications(contents, options);
  for (const entry of libraries) requireWithin(limits, entry, part);
  for (const counter of contents.counters()) demand.addCounter(counter);
  await markers.reserve(atomicDatabases.map(({ target }) => target));
  // An element may lie in two pages.
  const mayExceed = limits !== undefined && logs.pageBytes > Math.min(limits.valueBytes, limits.elementBytes / 2);
  for (const snapshot of atomicDatabases) {
    const treatment = markers.treatmentOf(snapshot.target);
    if (treatment === 'add') for (const entry of snapshot.entries(nowMs())) examine(entry);
    if (treatment !== 'replace') continue;
    demand.replace(snapshot.target, snapshot.count(nowMs()));
    if (mayExceed) for (const entry of snapshot.entries(nowMs())) requireWithin(limits, entry, part);
  }
  if (existing === 'refuse') {
    // A prefix must be free only in the databases that get keys, so that rights to those suffice.
    if (part.prefix !== '' && part.database === undefined)
      await requireEmpty(
        client,
        part,
        timeoutMs,
        Object.keys(counts.databases).map((one) => part.targetOf(Number(one))),
      );
    await requireNoCounters(client, contents.counters(), timeoutMs);
  }
  let room = await Room.read(options);
  const present = new Map(room.topology.settings.map(({ name, value }) => [name, value]));
  const differing = (part.isWhole ? settingsOf(logs) : []).filter(({ name, value }) => present.get(name) !== value);
  // An old limit could make a database evict keys that are not the backup's.
  const isOfLiveDatabase = (setting: WireSetting): boolean =>
    [...databaseLimitsOf([setting]).keys()].some(
      (database) => room.liveBytesOf(database) > 0 && (markers.treatmentOf(database) ?? 'keep') === 'keep',
    );
  const settings = differing.filter(
    (one) => (existing === 'overwrite' || !present.has(one.name)) && !isOfLiveDatabase(one),
  );
  function* entries(): Generator<StoreEntry, void> {
    yield* contents.entries();
    for (const snapshot of atomicDatabases)
      if (markers.treatmentOf(snapshot.target) === 'add') yield* snapshot.entries(nowMs());
  }
  const fitting = {
    keepsExisting: existing === 'merge',
    mergesSpaces: options.mergesSpaces === true,
    stagingPrefix: part.stagingPrefix,
    settings,
    entries,
  };
  const requireFit = async (into: Room): Promise<Fit> =>
    options.skipsSizeCheck ? FITS_AS_IT_IS : into.require(demand, 'nothing is restored', fitting);
  if (existing === 'refuse' && part.isWhole && applications.length > 0) {
    await placeApplications(applications, options, (topology) => requireFit(room.placedAs(topology)));
    room = await Room.read(options);
  }
  return {
    fit: await requireFit(room),
    contents,
    markers,
    room,
    demand,
    applications,
    settings,
    settingsKept: differing.filter((one) => !settings.includes(one)),
  };
}

function requireWithin(limits: SizeLimits | undefined, entry: StoreEntry, part: RestorePart): void {
  const problem = limits && exceededLimit(entry, limits);
  if (problem === undefined) return;
  const place = entry.database === undefined ? '' : ` of ${part.describeTarget(entry.database)}`;
  const message = `nothing is restored, because the cluster cannot store the key ${showValue(entry.key)}${place}: ${problem}. Raise that setting on all nodes, or add --allow-loss to restore all that they can store`;
  throw new CliError('limit-exceeded', ExitCode.failed, message);
}

function resultOf(
  { counts, logs, torn }: BackupContents,
  part: RestorePart,
  written: Written,
  newSecrets: readonly string[],
): RestoreResult {
  const loss = logs.damage?.lossIn(part.database);
  const { jobs, receipts, indexes } = counts.extras;
  const damaged = loss === undefined ? [] : [`the backup is damaged, so ${loss}`];
  return {
    ...counts,
    ...written,
    extras: part.isRenamed ? new ExtraCounts().add({ indexes }) : counts.extras,
    extrasLeftOut: new ExtraCounts().add(part.isRenamed ? { jobs, receipts } : {}),
    newSecrets,
    damagedNodes: logs.damage?.nodes ?? [],
    settings: part.isWhole ? settingsOf(logs) : [],
    shortfalls: [
      ...damaged,
      ...salvageShortfalls(logs.salvaged),
      ...torn.map((key) => describeTorn(key, logs.topology?.applications?.all)),
      ...written.shortfalls,
    ],
  };
}
