import { setFlagsFromString } from 'node:v8';
import { containerMemory } from './container-memory.js';

/** A smaller container may have no room for the additional garbage. */
const CONTAINER_BYTES_MIN: number = 1024 * 1024 * 1024;

/**
 * After one burst of long requests, V8 would make the objects of all later ones in its old generation, where they keep each request's
 * garbage alive (docs/decisions/runtime.md#garbage-that-dies-young).
 */
export function keepGarbageYoung(): void {
  setFlagsFromString('--no-allocation-site-pretenuring');
}

/**
 * Lets the heap and new buffers grow to four times the live heap between two full garbage collections
 * (docs/decisions/runtime.md).
 */
export function collectGarbageLessOften(limitBytes: number | undefined = containerMemory()?.limitBytes): void {
  if (limitBytes === undefined || limitBytes >= CONTAINER_BYTES_MIN) setFlagsFromString('--heap-growing-percent=300');
}
