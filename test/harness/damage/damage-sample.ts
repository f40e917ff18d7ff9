import { type DamageReport, Damages, type Stratum } from './damages.js';
import { Judge } from './judge.js';
import { logSample, type SampleName } from './log-sample.js';

/** Samples too large to damage exhaustively: only every n-th case is tried. */
const STRIDES: Readonly<Partial<Record<SampleName, number>>> = { chain: 16, compacted: 16 };
/** Flips in the zeros after the log are all alike, so only every n-th byte there is tried. */
const ZERO_STRIDE = 61;

/** Runs recovery on this sample log for each damage case in `stratum`. */
export function damageSample(name: SampleName, stratum: Stratum): DamageReport {
  const sample = logSample(name);
  const parts = stratum.parts * (STRIDES[name] ?? 1);
  const damages = new Damages(sample, new Judge(sample), { part: stratum.part, parts });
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
