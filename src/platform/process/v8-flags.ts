import { setFlagsFromString } from 'node:v8';
import { containerMemory } from './container-memory.js';

/** A smaller container may have no room for the additional garbage. */
const CONTAINER_BYTES_MIN: number = 1024 * 1024 * 1024;

/**
 * Lets the heap and new buffers grow to four times the live heap between two full garbage collections
 * (docs/decisions/runtime.md).
 */
export function collectGarbageLessOften(limitBytes: number | undefined = containerMemory()?.limitBytes): void {
  if (limitBytes === undefined || limitBytes >= CONTAINER_BYTES_MIN) setFlagsFromString('--heap-growing-percent=300');
}

/** V8's limits of inlining: those of Node.js 20, and higher ones. */
const INLINING: readonly (readonly [flag: string, usual: number, higher: number])[] = [
  ['max-inlined-bytecode-size', 460, 2000],
  ['max-inlined-bytecode-size-cumulative', 920, 12_000],
  ['max-inlined-bytecode-size-absolute', 4600, 24_000],
  ['max-inlined-bytecode-size-small', 27, 80],
];
let isInliningMore = false;

/** A lone node has a short hot path, which gains from more inlining. In a cluster that costs more than it gains. */
export function fitInliningTo(members: number): void {
  if (isInliningMore === (members === 1)) return;
  isInliningMore = members === 1;
  for (const [flag, usual, higher] of INLINING) setFlagsFromString(`--${flag}=${isInliningMore ? higher : usual}`);
}
