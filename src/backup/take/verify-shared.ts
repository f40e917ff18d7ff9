import { inParallel } from '@memdb/client/tools';
import { mayBeDamage, type ObjectStore } from '../../ports/object-store.js';
import { segmentChecksum } from '../backup-manifest.js';
import type { Target } from '../history/history.js';
import { isSegmentFile, partsOf, type RestorePoint, type SegmentPart } from '../history/restore-point.js';
import { SEGMENTS_IN_FLIGHT } from '../history/store-logs.js';

/** The objects fall into so many slices, one for each hour of a day. */
const SLICES = 24;
const HOUR_MS = 3_600_000;

interface SharedVerdict {
  /** The objects on which the new backup must not build. */
  readonly unusable: ReadonlySet<string>;
  /** For the new manifest. */
  readonly nextSlice: number;
}

export interface VerifySharedOptions {
  /** Whether a listing has the object, with its length. */
  readonly isPresent: (part: SegmentPart) => boolean;
  readonly nowMs: number;
  readonly onWarning?: ((text: string) => void) | undefined;
}

/**
 * Reads some of the objects that a backup may share with `base`: a slice for each hour since then, and at least one. Damage
 * seldom comes alone, so after finding some it reads all.
 */
export async function verifyShared(
  { name, store }: Target,
  base: RestorePoint | undefined,
  { isPresent, nowMs, onWarning }: VerifySharedOptions,
): Promise<SharedVerdict> {
  if (base === undefined) return { unusable: new Set(), nextSlice: 0 };
  const first = base.nextSlice ?? 0;
  const count = Math.max(1, Math.floor(nowMs / HOUR_MS) - Math.floor(Date.parse(base.begun) / HOUR_MS));
  const isDue = (part: SegmentPart): boolean => (sliceOf(part) + SLICES - first) % SLICES < count;
  const parts = partsOf(base);
  const faults = new Map(
    parts.flatMap((part) => (isPresent(part) ? [] : [[part.object, 'is missing or has another length']])),
  );
  const verify = (some: readonly SegmentPart[]): Promise<unknown> =>
    inParallel(some, SEGMENTS_IN_FLIGHT, async (part) => {
      const fault = faults.get(part.object) ?? (await faultOf(store, part));
      if (fault !== undefined) faults.set(part.object, fault);
    });
  await verify(parts.filter(isDue));
  if (faults.size > 0) {
    await verify(parts.filter((part) => !isDue(part)));
    const [[object, fault]] = faults;
    const others = faults.size === 1 ? '' : `, and ${faults.size - 1} more objects cannot be used`;
    onWarning?.(
      `${name}/${object} ${fault}${others}. This backup stores that data anew, but earlier restore points may be damaged: check the target's storage`,
    );
  }
  return { unusable: new Set(faults.keys()), nextSlice: (first + count) % SLICES };
}

function sliceOf({ checksum }: SegmentPart): number {
  return Number.parseInt(checksum.slice(0, 8), 16) % SLICES;
}

async function faultOf(
  store: ObjectStore,
  { object, storedBytes, checksum }: SegmentPart,
): Promise<string | undefined> {
  try {
    const stored = await store.read(object);
    if (stored === undefined) return 'is missing';
    return segmentChecksum(isSegmentFile(object) ? stored.subarray(0, storedBytes) : stored) === checksum
      ? undefined
      : 'has changed';
  } catch (error) {
    // A bad sector or an archived object must not stop every later backup. If the whole target fails, so does the next write.
    if (!mayBeDamage(error)) throw error;
    return `cannot be read (${error.message})`;
  }
}
