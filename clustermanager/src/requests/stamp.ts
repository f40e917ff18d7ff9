import type { Stamp } from '@memdb/client';
import { badRequest } from './problem.js';

/**
 * Builds a stamp (Lamport timestamp) from a request. Throws ApiError if a number is out of range, since truncating it
 * would name another version.
 */
export function checkedStamp(counter: number, node: number): Stamp {
  if (Number.isSafeInteger(counter) && node <= 0xffff) return { counter, node };
  throw badRequest('No version has this stamp; give one that a read has answered with.');
}
