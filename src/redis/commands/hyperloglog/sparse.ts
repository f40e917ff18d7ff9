import { RedisError } from '../core/reply.js';
import { REGISTERS } from './registers.js';

/**
 * The sparse encoding of registers, as runs of equal ones: `00xxxxxx` is 1 to 64 zeros, `01xxxxxx xxxxxxxx` is 1 to
 * 16,384 zeros, and `1vvvvvxx` is 1 to 4 registers with a rank of 1 to 32.
 */

const [SHORT_ZEROS_MAX, RANKS_IN_RUN_MAX, SPARSE_RANK_MAX] = [64, 4, 32];
/** After a change Redis tries this often to join neighbours. Doing the same gives the same bytes. */
const JOIN_ATTEMPTS = 5;

export const NO_REGISTERS_SET: string = encodeRun(0, REGISTERS);

function corruptError(): RedisError {
  return new RedisError('INVALIDOBJ Corrupted HLL object detected');
}

function encodeRun(rank: number, count: number): string {
  if (count === 0) return '';
  if (rank !== 0) return String.fromCharCode(128 | ((rank - 1) << 2) | (count - 1));
  if (count <= SHORT_ZEROS_MAX) return String.fromCharCode(count - 1);
  return String.fromCharCode(64 | ((count - 1) >>> 8), (count - 1) & 255);
}

function bytesOfRun(runs: string, at: number): number {
  return runs.charCodeAt(at) >>> 6 === 1 ? 2 : 1;
}

function rankOfRun(runs: string, at: number): number {
  const code = runs.charCodeAt(at);
  return code >= 128 ? ((code >>> 2) & 31) + 1 : 0;
}

function countOfRun(runs: string, at: number): number {
  const code = runs.charCodeAt(at);
  return 1 + (code >= 128 ? code & 3 : code < 64 ? code : ((code & 63) << 8) | runs.charCodeAt(at + 1));
}

/** Raises each of the registers to its rank in `runs`. Throws RedisError unless those cover exactly all. */
export function mergeRuns(runs: string, registers: Uint8Array): void {
  let index = 0;
  for (let at = 0; at < runs.length; at += bytesOfRun(runs, at)) {
    const rank = rankOfRun(runs, at);
    const end = index + countOfRun(runs, at);
    if (end > REGISTERS) throw corruptError();
    for (; rank !== 0 && index < end; index++) registers[index] = Math.max(registers[index], rank);
    index = end;
  }
  if (index !== REGISTERS) throw corruptError();
}

/**
 * The runs with a register raised to `rank`. Undefined if they cannot hold that rank, or would grow beyond `bytesMax`.
 * Throws RedisError if they end before the register.
 */
export function raiseInRuns(runs: string, index: number, rank: number, bytesMax: number): string | undefined {
  if (rank > SPARSE_RANK_MAX) return undefined;
  let [previous, at, first] = [0, 0, 0];
  for (; at < runs.length && first + countOfRun(runs, at) <= index; at += bytesOfRun(runs, at)) {
    first += countOfRun(runs, at);
    previous = at;
  }
  if (at >= runs.length) throw corruptError();
  const old = rankOfRun(runs, at);
  if (old >= rank) return runs;
  const after = first + countOfRun(runs, at) - index - 1;
  const split = encodeRun(old, index - first) + encodeRun(rank, 1) + encodeRun(old, after);
  const next = runs.slice(0, at) + split + runs.slice(at + bytesOfRun(runs, at));
  return next.length > Math.max(runs.length, bytesMax) ? undefined : joinedFrom(next, previous);
}

function joinedFrom(split: string, from: number): string {
  let runs = split;
  for (let [at, left] = [from, JOIN_ATTEMPTS]; left > 0 && at < runs.length; left--) {
    const rank = rankOfRun(runs, at);
    const count = countOfRun(runs, at) + countOfRun(runs, at + 1);
    if (rank === 0 || rank !== rankOfRun(runs, at + 1) || count > RANKS_IN_RUN_MAX) at += bytesOfRun(runs, at);
    else runs = runs.slice(0, at) + encodeRun(rank, count) + runs.slice(at + 2);
  }
  return runs;
}
