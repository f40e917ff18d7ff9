import { inParallel } from '@memdb/client/tools';
import { mayBeDamage } from '../../ports/object-store.js';
import type { ScratchFile } from '../../ports/scratch-file.js';
import { CliError, ExitCode, messageOf } from '../../terminal/cli-error.js';
import { requireKnownRecords, segmentChecksum, segmentFile } from '../backup-manifest.js';
import type { BackupDamage, LocalBackup, LocalSegment } from '../local-backup.js';
import { type Spool, withSpool } from '../spool.js';
import { verifyFiles } from '../verify-backup.js';
import type { Decryption } from './age.js';
import { type History, listIds } from './history.js';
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
  /** Opens the file for the index, and for segments that cannot be read in place. It gets them decrypted, and must encrypt them itself. */
  readonly openSpool: () => ScratchFile;
  /** Random hexadecimal digits. */
  readonly run: string;
  readonly nowMs: () => number;
  readonly onProgress: (doneBytes: number, allBytes: number) => void;
  readonly onWarning: (text: string) => void;
}

/** For how long a reader that was killed keeps its restore point from being pruned. */
const HOLD_MS: number = 24 * 3_600_000;

/**
 * Verifies every object of a restore point, and then runs `work` on its segments, of which some may be damaged. Pruning
 * spares it meanwhile.
 */
export async function withLocalBackup<Result>(
  history: History,
  point: RestorePoint,
  options: ReadOptions,
  work: (backup: LocalBackup) => Promise<Result>,
): Promise<Result> {
  const { target, single } = history;
  const { disk, name: directory } = target;
  requireKnownRecords(point, directory);
  if (point.recipients.length > 0 && options.decryption === undefined) {
    const message = `restore point ${point.id} is encrypted to ${point.recipients.join(', ')}; give the file with the identity as --identity FILE`;
    throw new CliError('identity-needed', ExitCode.failed, message);
  }
  return withSpool(options.openSpool, (spool) => {
    if (single !== undefined && disk !== undefined)
      return work({ disk, directory, manifest: verifyFiles(disk, single), spool });
    return whileHeld(history, point, options, async () => work(await fetchSegments(history, point, spool, options)));
  });
}

/** Compares every object of a restore point with its checksum, which needs no identity. */
export function verifyObjects(history: History, point: RestorePoint, options: ReadOptions): Promise<BackupDamage[]> {
  return whileHeld(history, point, options, async () => {
    const reader = new PartReader(history, point, options);
    return (
      await inParallel(partsOf(point), SEGMENTS_IN_FLIGHT, async (part) => (await reader.read(part)).damage)
    ).flat();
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
  history: History,
  point: RestorePoint,
  spool: Spool,
  options: ReadOptions,
): Promise<LocalBackup> {
  const { disk, name } = history.target;
  const reader = new PartReader(history, point, options);
  const isReadInPlace = disk !== undefined && point.recipients.length === 0;
  const local = new LocalSegments(disk, isReadInPlace ? undefined : spool);
  const fetched = new Map<StoredSegment, LocalSegment>();
  const all = point.nodes.flatMap(({ node, segments }) => segments.map((segment) => ({ node, segment })));
  await inParallel(all, disk === undefined ? SEGMENTS_IN_FLIGHT : 1, async ({ node, segment }) => {
    const { id, generation, parts } = segment;
    const ranges: LocalRange[] = [];
    const damage: BackupDamage[] = [];
    for (const part of parts) {
      const found = await reader.read(part);
      damage.push(...found.damage);
      ranges.push({ ...part, content: await reader.decrypt(found, part.bytes) });
    }
    const file = segmentFile(node, id, generation);
    local.add(file, ranges);
    fetched.set(segment, {
      file,
      generation,
      bytes: bytesOfParts(parts),
      damage: damage.length > 0 ? damage : undefined,
    });
  });
  const nodes = point.nodes.map((log) => ({ ...log, segments: log.segments.flatMap((one) => fetched.get(one) ?? []) }));
  return { disk: local, directory: name, manifest: { ...point, nodes }, spool };
}

/** What a target has of an object. */
interface FoundObject {
  readonly stored: Uint8Array;
  /** Empty if the object is sound. */
  readonly damage: readonly BackupDamage[];
}

/** Reads, verifies and decrypts the objects of a restore point. */
class PartReader {
  readonly #history: History;
  readonly #point: RestorePoint;
  readonly #options: ReadOptions;
  readonly #allBytes: number;
  #doneBytes = 0;

  constructor(history: History, point: RestorePoint, options: ReadOptions) {
    this.#history = history;
    this.#point = point;
    this.#options = options;
    this.#allBytes = bytesOfParts(partsOf(point));
  }

  async read({ object, bytes, storedBytes, checksum }: SegmentPart): Promise<FoundObject> {
    const whole = await this.#fetch(object);
    this.#doneBytes += bytes;
    this.#options.onProgress(this.#doneBytes, this.#allBytes);
    if (typeof whole === 'string')
      return { stored: new Uint8Array(0), damage: [{ file: object, offset: 0, reason: whole }] };
    const stored = whole.subarray(0, storedBytes);
    const isSound = segmentChecksum(isSegmentFile(object) ? stored : whole) === checksum;
    return { stored, damage: isSound ? [] : [{ file: object, offset: 0, reason: 'has changed' }] };
  }

  async decrypt({ stored, damage }: FoundObject, bytes: number): Promise<Uint8Array> {
    const { id, recipients } = this.#point;
    if (recipients.length === 0) return stored;
    const content = new Uint8Array(bytes);
    if ((await this.#options.decryption?.(stored, content)) || damage.length > 0) return content;
    const message = `the identity does not open restore point ${id}, which is encrypted to ${recipients.join(', ')}. \`age-keygen -y FILE\` prints the recipient of an identity`;
    throw new CliError('wrong-identity', ExitCode.failed, message);
  }

  /** An object, or why it cannot be had. */
  async #fetch(object: string): Promise<Uint8Array | string> {
    try {
      return (await this.#history.target.store.read(object)) ?? 'is missing';
    } catch (error) {
      if (!mayBeDamage(error)) throw error;
      // This throws if the whole target is away.
      await listIds(this.#history.target.store);
      return `cannot be read: ${error.message}`;
    }
  }
}
