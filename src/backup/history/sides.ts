import { EPOCH_JUMP } from '../../cluster/reconfiguration/promotion.js';
import { CliError, ExitCode } from '../../terminal/cli-error.js';
import type { RestorePoint } from './restore-point.js';

/** Both sides of a promotion have the cluster's id. The side that was given up stays in lower epochs (docs/design/promotion.md). */

type Point = Pick<RestorePoint, 'id' | 'epoch'>;

/** Whether a restore point was taken from the old side after one from the promoted side. Releases before 0.7.0 allowed that. */
export function isOfOldSide({ id, epoch }: Point, all: readonly Point[]): boolean {
  return all.some((other) => other.id < id && other.epoch > epoch);
}

/** `promoted` marks the first restore point since a promotion without a majority. */
export type Side = 'old' | 'promoted' | null;

export function sideOf(point: Point, all: readonly Point[]): Side {
  if (isOfOldSide(point, all)) return 'old';
  const earlier = all.filter(({ id }) => id < point.id);
  return earlier.length > 0 && earlier.every(({ epoch }) => epoch + EPOCH_JUMP <= point.epoch) ? 'promoted' : null;
}

/** Throws `CliError` if a target has a restore point of a later epoch than the one in which the nodes are. */
export function requireNewestSide(epoch: number, all: readonly Point[], target: string): void {
  const later = all.find((point) => point.epoch > epoch);
  if (later === undefined) return;
  const message = `these nodes are in epoch ${epoch}, and restore point ${later.id} of ${target} is of epoch ${later.epoch}, so the cluster has gone on without them, as after memdb promote. Nothing was taken. Stop them and their schedule; to save what they hold, name another target`;
  throw new CliError('old-side', ExitCode.failed, message);
}
