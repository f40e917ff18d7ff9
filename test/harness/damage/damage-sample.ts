import { type DamageReport, type DamageShard, Damages } from './damages.js';
import { RecoveryChecker } from './judge.js';
import { logSample, type SampleName } from './log-sample.js';

/** Samples too large to damage exhaustively: only every n-th case is tried. */
const STRIDES: Readonly<Partial<Record<SampleName, number>>> = { chain: 16, compacted: 16 };
/** Flips in the zeros after the log are all alike, so only every n-th byte there is tried. */
const ZERO_STRIDE = 61;

/** Runs recovery on this sample log for each damage case in `shard`. */
export function damageSample(name: SampleName, shard: DamageShard): DamageReport {
  const sample = logSample(name);
  const parts = shard.parts * (STRIDES[name] ?? 1);
  const damages = new Damages(sample, new RecoveryChecker(sample), { part: shard.part, parts });
  // The stack traces of the expected errors are never read.
  const { stackTraceLimit } = Error;
  Error.stackTraceLimit = 0;
  damages.flipBits(ZERO_STRIDE);
  damages.truncate();
  damages.tearTail();
  damages.loseFiles();
  Error.stackTraceLimit = stackTraceLimit;
  return damages.report;
}
