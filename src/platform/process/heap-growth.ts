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
