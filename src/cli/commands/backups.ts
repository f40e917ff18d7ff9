import { type Command, Option } from 'commander';
import { type BackupManifest, keysWithSpaces } from '../../backup/backup-manifest.js';
import { BackupContents } from '../../backup/contents/backup-contents.js';
import { type DamagedPoint, History } from '../../backup/history/history.js';
import { prune, type Retention } from '../../backup/history/prune.js';
import { verifyObjects, withLocalBackup } from '../../backup/history/read-restore-point.js';
import { partsOf, type RestorePoint } from '../../backup/history/restore-point.js';
import { type Side, sideOf } from '../../backup/history/sides.js';
import { describeTorn, salvageShortfalls } from '../../backup/salvaged-text.js';
import { withKeysCounted } from '../../backup/take/back-up.js';
import { describeDamage } from '../../backup/verify-backup.js';
import { countWithNoun } from '../../migrate/omissions.js';
import { databaseName, ownedAs } from '../../model/database-names.js';
import { openEncryptedScratchFile } from '../../platform/disk/encrypted-scratch-file.js';
import { CliError, ExitCode } from '../../terminal/cli-error.js';
import { formatBytesCompact, textTable } from '../../terminal/text-table.js';
import type { CliContext } from '../context/cli-context.js';
import {
  addSourceOptions,
  byteProgress,
  openTarget,
  parseRetention,
  readOptionsOf,
  requireApplication,
  type SourceOptions,
  timeText,
  whileLocked,
} from './backup-target.js';
import { listSpace } from './backups-of-space.js';
import { spaceOption } from './database-option.js';

interface BackupsOptions extends SourceOptions {
  readonly verify?: true;
  readonly prune?: Retention;
  readonly app?: string;
  readonly space?: string;
}

const SIDE_NOTES = { old: '(old side)', promoted: '(first since a promotion)' } as const;

/** `memdb backups --from TARGET`: lists the restore points of a target, verifies one, or prunes them. */
export function registerBackups(program: Command, context: CliContext): void {
  const command = program.command('backups').description('list the restore points of a directory or of S3');
  addSourceOptions(command)
    .addOption(new Option('--app <name>', 'show only the keys of this application').conflicts(['verify', 'prune']))
    .addOption(
      spaceOption('read the restore points, the newest first, and show the keys of this space').conflicts([
        'verify',
        'prune',
      ]),
    )
    .option('--verify', 'read one restore point whole; exits with 1 if it is damaged')
    .addOption(
      new Option('--prune <keep>', 'first remove those that `memdb backup --keep` would')
        .argParser(parseRetention)
        .conflicts(['verify', 'at']),
    )
    .action(async (options: BackupsOptions) => {
      const target = await openTarget(options.from, options, context);
      const history = await History.require(target);
      if (options.verify) return verify(history, options, context);
      if (options.space !== undefined) return listSpace(history, options.space, options, context);
      if (options.prune === undefined) return list(history, options, context);
      const warn = (text: string): void => context.report.note(`memdb: warning: ${text}`);
      const { removed } = await whileLocked(target, context, () =>
        prune(target, options.prune, context.io.nowMs(), warn),
      );
      context.report.note(`memdb: restore points pruned: ${removed.length}`);
      return list(await History.read(target), options, context);
    });
}

async function list(history: History, { at, app }: BackupsOptions, context: CliContext): Promise<void> {
  const listed = await history.points();
  const everyPoint = listed.filter((point): point is RestorePoint => !('damage' in point));
  const all = at === undefined ? listed : [await history.choose(at)];
  const damaged = all.filter((point): point is DamagedPoint => 'damage' in point);
  const counting = { onRead: byteProgress(context, 'counting keys: read'), openSpool: openEncryptedScratchFile };
  const sizes = new Map<string, number>();
  const points: ReturnType<typeof pointJson>[] = [];
  const rows: string[][] = [];
  const uncounted: number[] = [];
  if (app !== undefined) requireApplication(app, everyPoint);
  for (const found of all) {
    if ('damage' in found) continue;
    const point = await withKeysCounted(history, found, counting);
    const figures = figuresOf(point).filter(({ application }) => application === (app ?? application));
    const shown = pointJson(point, sizes, sideOf(found, everyPoint));
    const isUncounted = point.mainStores === undefined && point.keys?.[0] !== undefined;
    if (isUncounted) uncounted.push(point.id);
    const isUnknown = point.keys === undefined || (isUncounted && app !== undefined);
    points.push(shown);
    rows.push([
      `${point.id}`,
      timeText(point),
      formatBytesCompact(shown.bytes),
      formatBytesCompact(shown.newBytes),
      point.recipients.length > 0 ? 'yes' : 'no',
      isUnknown ? 'unknown' : `${figures.reduce((sum, { keys }) => sum + (keys ?? 0), 0)}`,
      `${figuresText(figures)} ${shown.side === null ? '' : SIDE_NOTES[shown.side]}`.trim(),
    ]);
    for (const { object, storedBytes } of partsOf(point)) sizes.set(object, storedBytes);
  }
  if (uncounted.length > 0 && !context.report.json)
    context.report.note(
      `memdb: ${uncounted.length} restore points, the last of which is ${uncounted.at(-1)}, have one count for database 0: db0 includes the main store of each application, and a space is one key. --verify --at ID counts them all`,
    );
  for (const { damage } of damaged) context.report.note(`memdb: ${damage}`);
  for (const warning of history.warnings) context.report.note(`memdb: warning: ${warning}`);
  if (damaged.length > 0) context.exitCode = ExitCode.failed;
  const storedBytes = [...sizes.values()].reduce((sum, bytes) => sum + bytes, 0);
  context.report.result(
    {
      target: history.target.name,
      storedBytes,
      restorePoints: points,
      damaged: damaged.map((point) => ({ ...point })),
    },
    textTable([['ID', 'COMPLETED', 'SIZE', 'NEW', 'ENCRYPTED', 'KEYS', 'BY DATABASE'], ...rows]),
  );
}

/** `earlier` has the objects of the restore points before it. */
function pointJson(point: RestorePoint, earlier: ReadonlyMap<string, number>, side: Side) {
  const { id, cluster, epoch, begun, completed, recipients, unfinished = [], applications = [] } = point;
  let [bytes, newBytes] = [0, 0];
  for (const { object, storedBytes } of partsOf(point)) {
    bytes += storedBytes;
    if (!earlier.has(object)) newBytes += storedBytes;
  }
  return {
    id,
    cluster,
    epoch,
    side,
    begun,
    completed,
    bytes,
    newBytes,
    recipients,
    keys: keysWithSpaces(point) ?? null,
    mainStores: point.mainStores ?? null,
    unfinished,
    applications,
  };
}

/** The keys of a database or main store. They are undefined for a database that a restore had not finished. */
interface Figure {
  readonly label: string;
  readonly application: string | undefined;
  readonly keys: number | undefined;
}

function figuresOf({
  keys = {},
  mainStores,
  unfinished = [],
  applications,
}: Pick<BackupManifest, 'keys' | 'mainStores' | 'unfinished' | 'applications'>): Figure[] {
  const ofDatabase = (database: number, keys?: number): Figure => {
    const application = ownedAs(applications, database)?.application;
    return { label: application ? databaseName(applications, database) : `db${database}`, application, keys };
  };
  return [
    ...(mainStores ?? []).map(({ application, keys }) =>
      application === '' ? ofDatabase(0, keys) : { label: `${application}/main`, application, keys },
    ),
    ...Object.entries(keys)
      .filter(([database]) => database !== '0' || mainStores === undefined)
      .map(([database, count]) => ofDatabase(Number(database), count)),
    ...unfinished.map((database) => ofDatabase(database)),
  ];
}

function figuresText(figures: readonly Figure[]): string {
  return figures.map(({ label, keys }) => `${label}=${keys ?? 'LOADING'}`).join(' ');
}

async function verify(history: History, options: BackupsOptions, context: CliContext): Promise<void> {
  const { report } = context;
  const reading = await readOptionsOf(options.identity, context);
  const point = await history.choose(options.at);
  await history.verifyCopy(point.id);
  for (const warning of history.warnings) report.note(`memdb: ${warning}`);
  const hasSoundManifest = history.damagedCopies.size === 0;
  if (!hasSoundManifest) context.exitCode = ExitCode.failed;
  const document = { target: history.target.name, restorePoint: point.id };
  const head = `${history.target.name}: restore point ${point.id}`;
  if (point.recipients.length > 0 && reading.decryption === undefined) {
    const lines = describeDamage(history.target.name, await verifyObjects(history, point, reading));
    if (lines.length > 0)
      throw damagedError(point, lines, 'With --identity, this command says what a restore would lose');
    const text = `${head} has all its objects, and none has changed. With --identity they are also decrypted and read.\n`;
    report.result({ ...document, valid: hasSoundManifest, decrypted: false }, text);
    return;
  }
  const counting = {
    nowMs: () => Date.parse(point.begun),
    progressOf: (doing: string) => byteProgress(context, doing),
  };
  const contents = await withLocalBackup(
    history,
    point,
    reading,
    async (backup) => new BackupContents(backup, counting),
  );
  const { keys, databases, mainStores, counters, torn, extras } = contents.counts;
  const applications = contents.logs.topology?.applications?.all;
  for (const key of contents.torn) report.note(`memdb: in a restore, ${describeTorn(key, applications)}`);
  const { damage } = contents.logs;
  if (damage !== undefined) {
    const loss = damage.lossIn(undefined);
    throw damagedError(
      point,
      damage.lines,
      loss === undefined
        ? 'A restore still gets every write that was acknowledged at quorum, from the other logs'
        : `A restore needs --allow-loss, since ${loss}`,
    );
  }
  const shortfalls = salvageShortfalls(point.salvaged);
  for (const shortfall of shortfalls) report.note(`memdb: ${shortfall}`);
  const isWhole = torn + shortfalls.length === 0;
  if (!isWhole) context.exitCode = ExitCode.failed;
  const figures = keys === 0 ? '' : ` (${figuresText(figuresOf({ keys: databases, mainStores, applications }))})`;
  const counts = `${keys} keys${figures} and ${countWithNoun(counters, 'counter')}`;
  report.result(
    {
      ...document,
      valid: hasSoundManifest && isWhole,
      decrypted: point.recipients.length > 0,
      keys: databases,
      mainStores,
      counters,
      ...extras.document(),
      torn,
    },
    `${head} is ${isWhole ? 'sound' : 'not whole'}: ${[counts, ...extras.clauses('in spaces')].join('; ')}\n`,
  );
}

function damagedError({ id }: RestorePoint, lines: readonly string[], outlook: string): CliError {
  const advice = `${outlook}. \`memdb backup --full\` takes a restore point that shares no object`;
  return new CliError(
    'backup-damaged',
    ExitCode.failed,
    [`restore point ${id} is damaged:`, ...lines, advice].join('\n'),
  );
}
