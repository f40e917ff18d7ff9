import { type Client, MemDbError } from '@memdb/client';
import { type Command, Option } from 'commander';
import { withSpool } from '../../backup/spool.js';
import { Mirror } from '../../migrate/compare/mirror.js';
import type { EntryOrRejection } from '../../migrate/entry.js';
import { type FileOptions, readFile } from '../../migrate/files/read-file.js';
import { checkRdbFile } from '../../migrate/files/read-rdb-file.js';
import { countWithNoun, Omissions } from '../../migrate/omissions.js';
import type { Origin } from '../../migrate/origin.js';
import { Selection } from '../../migrate/selection.js';
import { SourceError } from '../../migrate/source/redis-connection.js';
import { RedisSource, type RedisSourceOptions } from '../../migrate/source/redis-source.js';
import { heldJobsNote } from '../../migrate/space-extras.js';
import { type ImportResult, importEntries } from '../../migrate/target/import-entries.js';
import { ImportRoom } from '../../migrate/target/import-room.js';
import { raiseStamps } from '../../migrate/target/raise-stamps.js';
import type { ReadOptions } from '../../migrate/target/read-options.js';
import { scanSelection } from '../../migrate/target/scan-database.js';
import type { GuardOptions } from '../../migrate/target/space-guard.js';
import { CLIENT_COUNTER_MAX } from '../../model/lamport-clock.js';
import { openEncryptedScratchFile } from '../../platform/disk/encrypted-scratch-file.js';
import { readClusterClock } from '../../provisioning/node-statuses.js';
import { CliError, ExitCode } from '../../terminal/cli-error.js';
import { keyPrefixOfClient } from '../cluster/client-views.js';
import { addDataOptions, withClient } from '../cluster/connection.js';
import { Place } from '../cluster/place.js';
import { callOfCluster } from '../cluster/server-call.js';
import { type CliContext, confirm, makeProgressPrinter } from '../context/cli-context.js';
import {
  addSourceOptions,
  redisSourceOptions,
  refuseUrlAsFile,
  type SourceOptions,
  TIMEOUT_MS,
  URL_OF_SOURCE,
} from './source-options.js';

interface ImportOptions extends SourceOptions {
  readonly from?: string;
  readonly ifAbsent?: true;
  readonly encoding?: string;
  readonly dryRun?: true;
  readonly follow?: true;
  readonly psync: boolean;
  readonly mirror?: true;
  readonly mergeSpaces?: true;
  readonly replaceSpaces?: true;
  readonly skipSizeCheck?: true;
  readonly yes?: true;
}

type FileHooks = Pick<FileOptions, 'beforeRdb' | 'onOrigin' | 'onNote'>;

/** Clusters that import each other's exports raise each other's stamps. The rest is left for promotions and restores. */
const IMPORTED_STAMP_MAX: number = CLIENT_COUNTER_MAX / 2;

/** `memdb import FILE`, `memdb import -`, `memdb import --from redis://HOST`. */
export function registerImport(program: Command, context: CliContext): void {
  const command = program
    .command('import')
    .description('store the keys of a file (JSON Lines, CSV or RDB), or of a running Redis or Valkey')
    .argument(
      '[file]',
      'JSON Lines as `memdb export` writes them, CSV with a header, or a dump.rdb; - reads standard input',
    )
    .option('--from <url>', `read a running server instead: ${URL_OF_SOURCE}`)
    .option('--dry-run', 'store nothing; say what MemDB lacks, how much memory it needs, and which database to take')
    .option('--follow', 'with --from: after the copy, apply every write of the server, until Ctrl-C')
    .option('--no-psync', 'with --follow: follow keyspace notifications, even if the server takes replicas')
    .option('--mirror', 'remove the chosen keys that the source lacks, and copy only those that differ')
    .option('--yes', 'do not ask before --mirror')
    .addOption(
      new Option('--if-absent', 'keys and counters that have a value stay as they are').conflicts(['follow', 'mirror']),
    )
    .addOption(
      new Option('--merge-spaces', 'an existing space keeps the keys and jobs that the file lacks').conflicts([
        'from',
        'mirror',
      ]),
    )
    .addOption(
      new Option('--replace-spaces', 'an existing space loses the keys and jobs that the file lacks').conflicts([
        'from',
        'mergeSpaces',
        'ifAbsent',
      ]),
    )
    .option('--skip-size-check', 'write even if the data does not seem to fit the nodes')
    .option('--encoding <name>', 'of a file that is not UTF-8, such as windows-1252');
  addDataOptions(addSourceOptions(command), { timeout: '10s' }).action(
    async (file: string | undefined, options: ImportOptions) => {
      if ((file === undefined) === (options.from === undefined))
        throw new CliError('usage', ExitCode.usage, 'give either a file (- for standard input) or --from redis://HOST');
      refuseUrlAsFile(file, '--from');
      if (options.follow && file !== undefined)
        throw new CliError('usage', ExitCode.usage, '--follow needs a running server: give --from redis://HOST');
      const { io, report } = context;
      const server = options.from === undefined ? undefined : redisSourceOptions(options.from, options, context);
      const chosen = server?.selection ?? new Selection({ ...options, source: options.fromDatabase });
      const path = file ?? '-';
      let nowMs = (): number => io.nowMs();
      let keyPrefix = '';
      const entriesOfFile = (selection: Selection, hooks?: FileHooks): AsyncIterable<EntryOrRejection> =>
        readFile(io.readChunks(path), {
          path,
          encoding: options.encoding,
          nowMs,
          keyPrefix,
          selection,
          reread: io.isFile(path) ? () => io.readChunks(path) : undefined,
          needsEntries: options.mirror === true,
          ...hooks,
        });
      const onNote = (text: string): void => report.note(`memdb: ${text}`);
      if (options.dryRun) {
        const { runDryRun } = await import('./import-dry-run.js');
        return runDryRun(context, { ...options, ...rulesOf(options) }, (range, application, prefix) => {
          keyPrefix = prefix;
          const selection = chosen.within(range, application);
          return server === undefined
            ? { selection, lines: entriesOfFile(selection, { onNote }) }
            : { ...server, selection };
        });
      }
      if (options.mirror) await confirm(mirrorQuestion(chosen, options), options.yes === true, context);
      context.mayWrite = true;
      await withClient(context, { ...options, needsQuorum: true }, async (client) => {
        const timeoutMs = options.timeout ?? TIMEOUT_MS;
        // The times of a server's keys are already on this machine's clock.
        if (server === undefined) nowMs = await readClusterClock(client, { timeoutMs, nowMs });
        keyPrefix = keyPrefixOfClient(client);
        const place = await Place.of(client);
        const selection = chosen.within(place.range, place.application);
        const redis = server && { ...server, selection };
        const warn = async (): Promise<void> => {
          if (!options.mirror && (await hasChosenKeys(client, selection, timeoutMs)))
            report.note(
              'memdb: warning: the target has keys, and an import removes nothing. With --mirror it removes those that the source lacks',
            );
        };
        const omissions = new Omissions((text) => (report.json ? undefined : report.note(`memdb: ${text}`)));
        if (redis !== undefined) await warn();
        const room = await ImportRoom.open({
          ...{ client, timeoutMs, nowMs },
          pause: (milliseconds) => io.pause(milliseconds),
          keepsExisting: options.ifAbsent === true,
          mergesSpaces: options.mergeSpaces === true,
          skipsSizeCheck: options.skipSizeCheck === true,
        });
        const checkRdb = async (): Promise<void> => {
          if (io.isFile(path)) await checkRdbFile(io.readChunks(path), path, selection);
        };
        // Nothing checks the room while a server is followed.
        const wantsSize = room.wantsSize || (options.follow && !options.skipSizeCheck);
        if (wantsSize && redis !== undefined) await requireRoom(room, redis);
        else if (room.wantsSize && io.isFile(path))
          await room.requireForFile(() => entriesOfFile(selection, { beforeRdb: checkRdb }));
        context.partlyDone = 'some keys may be stored already, and the same import can be repeated';
        if (redis !== undefined && options.follow) {
          const { runFollow } = await import('./import-follow.js');
          return runFollow(context, client, redis, room, omissions, options);
        }
        const beforeRdb = async (): Promise<void> => {
          if (!room.wantsSize) await checkRdb();
          await warn();
        };
        const onOrigin = (origin: Origin | undefined): Promise<void> => passTokens(context, client, origin, timeoutMs);
        const lines =
          redis === undefined ? entriesOfFile(selection, { beforeRdb, onOrigin, onNote }) : entriesOf(redis);
        await withSpool(openEncryptedScratchFile, (spool) =>
          copy(context, { client, timeoutMs, nowMs, spool }, lines, selection, room, omissions, options),
        );
        const spared = options.mirror && selection.sparedStore;
        const [store, databases] = spared === 'main' ? ['main store', [0]] : ['Redis store', place.range.databases];
        if (spared && (await hasChosenKeys(client, selection, timeoutMs, databases)))
          report.note(
            `memdb: ${place.application}'s ${store} keeps its keys, since the source has no key of a ${store}`,
          );
      });
    },
  );
}

/** What the options say about the keys and spaces that the cluster has. */
function rulesOf({
  ifAbsent,
  mirror,
  mergeSpaces,
  replaceSpaces,
}: ImportOptions): Pick<GuardOptions, 'keepsExisting' | 'existingSpaces'> {
  return {
    keepsExisting: ifAbsent === true,
    existingSpaces: mirror || replaceSpaces ? 'replace' : mergeSpaces ? 'merge' : 'refuse',
  };
}

/** Lets the cluster's fencing tokens pass those of a file's origin, or says that they may not. */
async function passTokens(
  { report }: CliContext,
  client: Client,
  origin: Origin | undefined,
  timeoutMs: number,
): Promise<void> {
  const isOwn = origin?.clusterId === client.topology?.clusterId;
  if (origin !== undefined && (isOwn || origin.stamp <= IMPORTED_STAMP_MAX))
    return raiseStamps(client, origin, timeoutMs);
  report.note(
    origin === undefined
      ? "memdb: only an export of MemDB 0.8.0 or later tells its cluster's fencing tokens. If this data comes from another cluster, the tokens of locks may be lower here than there"
      : "memdb: warning: the fencing tokens of the file's cluster are too high for an import to pass them, so those of locks may be lower here. A restore of a backup passes them",
  );
}

/** A source may allow replicas, and refuse the commands that a sample needs. */
async function requireRoom(room: ImportRoom, redis: RedisSourceOptions): Promise<void> {
  // The copy opens the source again, and gives its notes then.
  const silent = { ...redis, onNote: () => {} };
  const source = await RedisSource.open(silent);
  await room
    .requireForServer(source, redis.selection, () => entriesOf(silent))
    .catch((error: unknown) => {
      if (!(error instanceof SourceError)) throw error;
      redis.onNote(`warning: whether the data fits is not known before the copy: ${error.message}`);
    });
}

async function* entriesOf(redis: RedisSourceOptions): AsyncGenerator<EntryOrRejection, void, undefined> {
  yield* (await RedisSource.open(redis)).entries();
}

function mirrorQuestion({ targets, prefix, hasAllDatabases }: Selection, { app, space }: ImportOptions): string {
  if (space !== undefined)
    return `Make the space ${JSON.stringify(space)} equal to that of the source, also in its jobs?`;
  const databases =
    targets.length === 1
      ? `database ${targets[0]}`
      : `the databases ${targets[0]} to ${targets.at(-1)}, and any other that the source has,`;
  const keys =
    prefix.length === 0 ? 'every key and space' : `every key and space that begins with ${JSON.stringify(`${prefix}`)}`;
  const stores = hasAllDatabases
    ? `${app}'s main store and Redis store, or from the one that the source holds,`
    : `${databases} of ${app}'s Redis store`;
  return `Remove from ${app === undefined ? databases : stores} ${keys} that the source does not have, and likewise the jobs, receipts and indexes of spaces?`;
}

/** False also if a restricted key may not look. */
async function hasChosenKeys(
  client: Client,
  selection: Selection,
  timeoutMs: number,
  databases?: readonly number[],
): Promise<boolean> {
  try {
    for await (const _ of scanSelection(client, selection, timeoutMs, databases)) return true;
  } catch (error) {
    const cause = error instanceof CliError ? error.cause : error;
    if (!(cause instanceof MemDbError && cause.code === 'not-permitted')) throw error;
  }
  return false;
}

async function copy(
  context: CliContext,
  reading: ReadOptions,
  lines: AsyncIterable<EntryOrRejection>,
  selection: Selection,
  room: ImportRoom,
  omissions: Omissions,
  options: ImportOptions,
): Promise<void> {
  const [{ report }, { client }] = [context, reading];
  const mirror = options.mirror && new Mirror(reading);
  const showProgress = makeProgressPrinter(context);
  const result = await importEntries({
    ...reading,
    source: mirror?.changes(lines) ?? lines,
    ...rulesOf(options),
    call: callOfCluster(client, context),
    room,
    unchanged: room.unchanged,
    omissions,
    onProgress: (stored) => showProgress(`${stored} so far`),
  });
  const { libraries, spaces, keysInSpaces, extras, removed: replaced, ...counts } = result;
  let removed = replaced;
  if (mirror?.isComplete)
    await mirror.removeOthers(selection, (contents) => {
      removed += contents.keys ?? 0;
      extras.removed.add(contents);
    });
  const removes = mirror !== undefined || options.replaceSpaces === true;
  const isHeldBack = mirror?.isComplete === false && removed === 0;
  const removal = isHeldBack ? 'none removed, since the source was not read completely' : `${removed} removed`;
  report.result(
    {
      ...counts,
      ...(spaces > 0 && { spaces, keysInSpaces }),
      ...{ ...extras.stored.document(), ...extras.kept.document('Kept'), ...extras.removed.document('Removed') },
      ...(extras.stored.jobs > 0 && { jobsHeld: extras.stored.held }),
      ...(libraries > 0 && { libraries }),
      ...(mirror && { unchanged: mirror.unchanged }),
      ...(removes && { removed }),
      ...omissions.document,
    },
    importResultText(result, [
      ...(mirror ? [`${mirror.unchanged} unchanged`] : []),
      ...(removes ? [removal] : []),
      ...extras.removed.clauses('removed'),
      ...omissions.clauses,
    ]),
  );
  for (const note of heldJobsNote(extras.stored, 'export', options.app)) report.note(note);
  if (!omissions.hasAllKeys(options.skipOtherTypes === true)) context.exitCode = ExitCode.failed;
}

function importResultText(result: ImportResult, more: readonly string[]): string {
  const { keys, keysInSpaces, spaces, counters, libraries, kept, expired, extras } = result;
  const inSpaces = spaces === 0 ? '' : ` (${countWithNoun(keysInSpaces, 'key')} in ${countWithNoun(spaces, 'space')})`;
  const stored = [
    countWithNoun(keys, 'key'),
    ...(counters === 0 ? [] : [countWithNoun(counters, 'counter')]),
    ...(libraries === 0 ? [] : [countWithNoun(libraries, 'function library', 'function libraries')]),
  ];
  const rest = [
    ...extras.stored.clauses('stored'),
    ...(kept === 0 ? [] : [`${kept} existed and ${kept === 1 ? 'stays as it is' : 'stay as they are'}`]),
    ...extras.kept.clauses('existed already'),
    ...(expired === 0 ? [] : [`${expired} had expired`]),
  ];
  return `${[`${stored.join(' and ')} stored${inSpaces}`, ...rest, ...more].join('; ')}\n`;
}
