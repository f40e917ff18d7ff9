import { parseDurationMs, parseExpiresAtMs } from '@memdb/protocol';
import { type Command, InvalidArgumentError, Option } from 'commander';
import type { ReadProgress } from '../../backup/contents/backup-logs.js';
import { decryptionWith, looksLikeIdentity } from '../../backup/history/age.js';
import { DirectoryStore } from '../../backup/history/directory-store.js';
import type { PointChoice, Target } from '../../backup/history/history.js';
import type { Retention } from '../../backup/history/prune.js';
import type { ReadOptions } from '../../backup/history/read-restore-point.js';
import type { RestorePoint } from '../../backup/history/restore-point.js';
import { openEncryptedScratchFile } from '../../platform/disk/encrypted-scratch-file.js';
import { SystemRandom } from '../../platform/process/system-random.js';
import { DiskError } from '../../ports/disk.js';
import { IDENTITY_FILE } from '../../storage/recovery/identity-file.js';
import { CliError, ExitCode } from '../../terminal/cli-error.js';
import { showBytes } from '../../terminal/text-table.js';
import { type CliContext, makeProgressPrinter } from '../context/cli-context.js';

/** What `backup`, `backups` and `restore` have in common. */

export interface TargetOptions {
  readonly instanceMetadata?: true;
}

export interface SourceOptions extends TargetOptions {
  readonly from: string;
  readonly at?: PointChoice;
  readonly identity?: readonly string[];
}

export function instanceMetadataOption(): Option {
  return new Option('--instance-metadata', "for S3, ask this EC2 instance's metadata service for credentials");
}

export function addSourceOptions(command: Command): Command {
  return command
    .requiredOption('--from <target>', 'the directory or s3://BUCKET/PREFIX that `memdb backup` wrote')
    .option(
      '--at <point>',
      'the id of a restore point, or a time such as 2027-01-05T09:30Z (default: the newest)',
      parsePointChoice,
    )
    .option('--identity <file>', 'the age identity that opens an encrypted backup; may be repeated', collect)
    .addOption(instanceMetadataOption());
}

export function collect(text: string, earlier: readonly string[] = []): string[] {
  return [...earlier, text];
}

export function parseRetention(text: string): Retention {
  const count = /^\s*\d{1,9}\s*$/.test(text) ? Number(text) : undefined;
  const ageMs = parseDurationMs(text);
  if (count) return { count };
  if (ageMs) return { ageMs };
  throw new InvalidArgumentError('Give a number of restore points from 1 up, or a time such as 36h, 14d or 8w.');
}

function parsePointChoice(text: string): PointChoice {
  // Ten digits are a Unix time, unless they are the name of a manifest.
  if (/^\s*0*\d{1,9}\s*$/.test(text)) return { id: Number(text) };
  const atMs = parseExpiresAtMs(text);
  if (typeof atMs === 'number') return { atMs };
  throw new InvalidArgumentError(`It ${atMs}. The id of a restore point also does.`);
}

/** Opens a directory, or a prefix of a bucket. Only the latter loads the library for S3. */
export async function openTarget(text: string, options: TargetOptions, { io, report }: CliContext): Promise<Target> {
  const [, scheme, bucket = '', path = ''] = /^\s*([a-z][a-z0-9+]+):\/{1,2}([^/]*)\/*(.*?)[/\s]*$/is.exec(text) ?? [];
  const isS3 = scheme?.toLowerCase() === 's3';
  if (!isS3 && text.trim() !== '' && !text.includes('://')) {
    const disk = io.openDirectory(text);
    return { name: text, store: new DirectoryStore(disk), disk };
  }
  // The text is not quoted, since a URL may have a password.
  if (!isS3 || !/^[\w.-]+$/.test(bucket.trim())) {
    const message =
      'a target is a directory or s3://BUCKET/PREFIX. The address of a compatible store goes into AWS_ENDPOINT_URL, and credentials into AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY';
    throw new CliError('usage', ExitCode.usage, message);
  }
  const prefix = path === '' ? '' : `${path}/`;
  const { openS3Store } = await import('../../platform/network/s3-store.js');
  const store = await openS3Store({
    bucket: bucket.trim(),
    prefix,
    usesInstanceMetadata: options.instanceMetadata === true,
    onWarning: (warning) => report.note(`memdb: warning: ${warning}`),
  });
  return { name: `s3://${bucket.trim()}/${path}`.replace(/\/$/, ''), store };
}

/** Runs `work` with the lock of a directory. It learns whether that keeps out all other backups. */
export async function whileLocked<Result>(
  { name, disk }: Target,
  { report }: CliContext,
  work: (isAlone: boolean) => Promise<Result>,
): Promise<Result> {
  let unsure: string | undefined;
  try {
    unsure = disk?.lock();
  } catch (error) {
    if (!(error instanceof DiskError && error.kind === 'locked' && !disk?.exists(IDENTITY_FILE))) throw error;
    const message = `another backup is writing to ${name}, and its LOCK file says which; try again when that has ended`;
    throw new CliError('disk-locked', ExitCode.failed, message, error);
  }
  if (unsure !== undefined) report.note(`memdb: ${unsure}`);
  try {
    return await work(disk !== undefined && unsure === undefined);
  } finally {
    disk?.unlock();
  }
}

/** Tells this run from others. */
export function newRunName(): string {
  const random = new SystemRandom();
  return [random.uint32(), random.uint32()].map((word) => word.toString(16).padStart(8, '0')).join('');
}

/** Prints the progress of a pass over a backup. */
export function byteProgress(context: CliContext, doing: string): ReadProgress {
  const show = makeProgressPrinter(context);
  return (done, all) => show(`${doing} ${showBytes(done)} of ${showBytes(all)}`);
}

export async function readOptionsOf(
  identities: readonly string[] | undefined,
  context: CliContext,
): Promise<ReadOptions> {
  const { io, report } = context;
  if (identities?.some(looksLikeIdentity))
    throw new CliError('usage', ExitCode.usage, '--identity takes the name of a file, and not the identity itself');
  return {
    decryption: identities && (await decryptionWith(identities.map((path) => ({ path, bytes: io.readFile(path) })))),
    openSpool: () => openEncryptedScratchFile(),
    run: newRunName(),
    nowMs: () => io.nowMs(),
    onProgress: byteProgress(context, 'fetched'),
    onWarning: (text) => report.note(`memdb: warning: ${text}`),
  };
}

/** When a restore point was completed, to the second. */
export function timeText({ completed }: RestorePoint): string {
  return completed.replace(/\.\d+Z$/, 'Z');
}

/** Throws `CliError` unless one of these restore points has the application, so that a misspelt name does not look like a loss. */
export function requireApplication(name: string, points: readonly RestorePoint[]): void {
  const names = new Set(points.flatMap(({ applications = [] }) => applications.map((one) => one.name)));
  if (names.has(name)) return;
  const message = `no restore point has an application ${JSON.stringify(name)}; they have ${[...names].join(', ') || 'none'}`;
  throw new CliError('not-found', ExitCode.notFound, message);
}
