import { inParallel } from '@memdb/client/tools';
import type { ScratchFile } from '../../ports/scratch-file.js';
import { CliError, ExitCode, messageOf } from '../../terminal/cli-error.js';
import type { LocalBackup } from '../backup-logs.js';
import { type BackupSegment, requireKnownRecords, segmentChecksum, segmentFile } from '../backup-manifest.js';
import type { BackupDamage } from '../verify-backup.js';
import type { Decryption } from './age.js';
import type { History, Target } from './history.js';
import { type LocalRange, LocalSegments } from './local-segments.js';
import {
  bytesOfParts,
  holdName,
  isSegmentFile,
  partsOf,
  type RestorePoint,
  type SegmentPart,
  type StoredSegment,
} from './restore-point.js';
import { SEGMENTS_IN_FLIGHT } from './store-logs.js';

export interface ReadOptions {
  readonly decryption?: Decryption | undefined;
  /** Opens the file for segments that cannot be read in place. It gets them decrypted, and must encrypt them itself. */
  readonly openSpool: () => ScratchFile;
  /** Random hexadecimal digits. */
  readonly run: string;
  readonly nowMs: () => number;
  readonly onProgress: (doneBytes: number, allBytes: number) => void;
  readonly onWarning: (text: string) => void;
}

/** For how long a reader that was killed keeps its restore point from being pruned. */
const HOLD_MS: number = 24 * 3_600_000;
const DAMAGE_NAMED_MAX = 10;

/** Objects of a restore point are missing or changed. */
export class DamagedObjects extends CliError {
  readonly damage: readonly BackupDamage[];

  constructor(target: Target, { id }: RestorePoint, damage: readonly BackupDamage[]) {
    const lines = damage.slice(0, DAMAGE_NAMED_MAX).map(({ file, reason }) => `${target.name}/${file} ${reason}`);
    if (damage.length > lines.length) lines.push(`and ${damage.length - lines.length} more`);
    const advice =
      'Nothing of it is restored. Choose another with --at; `memdb backup --full` takes one that shares no object';
    super('backup-damaged', ExitCode.failed, [`restore point ${id} is damaged:`, ...lines, advice].join('\n'));
    this.damage = damage;
  }
}

/** Whether `withLocalBackup` copies the restore point to this machine. */
export function needsSpool({ disk }: Target, { recipients }: RestorePoint): boolean {
  return disk === undefined || recipients.length > 0;
}

/** Verifies every object of a restore point, and then runs `work` on its segments. Pruning spares it meanwhile. */
export async function withLocalBackup<Result>(
  history: History,
  point: RestorePoint,
  options: ReadOptions,
  work: (backup: LocalBackup) => Promise<Result>,
): Promise<Result> {
  const { target, single } = history;
  requireKnownRecords(point, target.name);
  if (single !== undefined && target.disk !== undefined)
    return work({ disk: target.disk, directory: target.name, manifest: single });
  if (point.recipients.length > 0 && options.decryption === undefined) {
    const message = `restore point ${point.id} is encrypted to ${point.recipients.join(', ')}; give the file with the identity as --identity FILE`;
    throw new CliError('identity-needed', ExitCode.failed, message);
  }
  return whileHeld(history, point, options, async () => {
    const spool = needsSpool(target, point) ? options.openSpool() : undefined;
    try {
      return await work(await fetchSegments(target, point, spool, options));
    } finally {
      spool?.close();
    }
  });
}

/** Compares every object of a restore point with its checksum, which needs no identity. Throws `DamagedObjects`. */
export function verifyObjects(history: History, point: RestorePoint, options: ReadOptions): Promise<void> {
  return whileHeld(history, point, options, async () => {
    const reader = new PartReader(history.target, point, options);
    await inParallel(partsOf(point), SEGMENTS_IN_FLIGHT, async (part) => void (await reader.read(part)));
    reader.requireNoDamage();
  });
}

async function whileHeld<Result>(
  history: History,
  { id }: RestorePoint,
  { run, nowMs, onWarning }: ReadOptions,
  work: () => Promise<Result>,
): Promise<Result> {
  if (history.single !== undefined) return work();
  const { store } = history.target;
  const hold = holdName(id, nowMs() + HOLD_MS, run);
  // Whoever may only read the target can still restore.
  await store.write(hold, new Uint8Array(0)).catch((error: unknown) => {
    onWarning(
      `a backup could prune restore point ${id} while it is read, since no hold can be written: ${messageOf(error)}`,
    );
  });
  try {
    if ((await history.point(id)) === undefined)
      throw new CliError('no-restore-point', ExitCode.failed, `restore point ${id} has just been pruned`);
    return await work();
  } finally {
    // A hold that stays lapses.
    await store.remove(hold).catch(() => {});
  }
}

async function fetchSegments(
  target: Target,
  point: RestorePoint,
  spool: ScratchFile | undefined,
  options: ReadOptions,
): Promise<LocalBackup> {
  const reader = new PartReader(target, point, options);
  const local = new LocalSegments(target.disk, spool);
  const fetched = new Map<StoredSegment, BackupSegment>();
  const all = point.nodes.flatMap(({ node, segments }) => segments.map((segment) => ({ node, segment })));
  await inParallel(all, SEGMENTS_IN_FLIGHT, async ({ node, segment }) => {
    const { id, generation, parts } = segment;
    const ranges: LocalRange[] = [];
    for (const part of parts) {
      const stored = await reader.read(part);
      if (stored !== undefined) ranges.push({ object: part.object, content: await reader.decrypt(stored, part.bytes) });
    }
    if (ranges.length < parts.length) return;
    const file = segmentFile(node, id, generation);
    local.add(file, ranges);
    const bytes = bytesOfParts(parts);
    const checksum = segmentChecksum(...ranges.map(({ content }) => content));
    fetched.set(segment, { file, id, generation, bytes, capacity: bytes, checksum });
  });
  reader.requireNoDamage();
  const nodes = point.nodes.map((log) => ({ ...log, segments: log.segments.flatMap((one) => fetched.get(one) ?? []) }));
  return { disk: local, directory: `${target.name} (restore point ${point.id})`, manifest: { ...point, nodes } };
}

/** Reads objects, and collects those that are missing or changed. */
class PartReader {
  readonly #target: Target;
  readonly #point: RestorePoint;
  readonly #options: ReadOptions;
  readonly #damage: BackupDamage[] = [];
  readonly #allBytes: number;
  #doneBytes = 0;

  constructor(target: Target, point: RestorePoint, options: ReadOptions) {
    this.#target = target;
    this.#point = point;
    this.#options = options;
    this.#allBytes = bytesOfParts(partsOf(point));
  }

  async read({ object, bytes, storedBytes, checksum }: SegmentPart): Promise<Uint8Array | undefined> {
    const whole = await this.#target.store.read(object);
    const stored = isSegmentFile(object) ? whole?.subarray(0, storedBytes) : whole;
    this.#doneBytes += bytes;
    this.#options.onProgress(this.#doneBytes, this.#allBytes);
    if (stored !== undefined && segmentChecksum(stored) === checksum) return stored;
    this.#damage.push({ file: object, offset: 0, reason: stored === undefined ? 'is missing' : 'has changed' });
    return undefined;
  }

  async decrypt(stored: Uint8Array, bytes: number): Promise<Uint8Array> {
    const { id, recipients } = this.#point;
    if (recipients.length === 0) return stored;
    const content = new Uint8Array(bytes);
    if (await this.#options.decryption?.(stored, content)) return content;
    const message = `the identity does not open restore point ${id}, which is encrypted to ${recipients.join(', ')}. \`age-keygen -y FILE\` prints the recipient of an identity`;
    throw new CliError('wrong-identity', ExitCode.failed, message);
  }

  requireNoDamage(): void {
    const damage = this.#damage.sort((one, other) => one.file.localeCompare(other.file));
    if (damage.length > 0) throw new DamagedObjects(this.#target, this.#point, damage);
  }
}
