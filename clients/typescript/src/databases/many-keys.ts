import type { MemDbError } from '@memdb/protocol';
import type { Key } from '../options.js';
import type { ManyResult } from '../request/batch.js';

/** What one key of a `getMany` or `setMany` has come to. */
export type Outcome<Result> = Omit<ManyResult<Result>, 'key'>;

export function failed(error: unknown): Outcome<never> {
  return { value: undefined, error: error as MemDbError };
}

/**
 * Runs a `getMany` or `setMany`. A key for which `prepare` throws fails alone, and `run` gets what `prepare` has made of
 * the others. It returns an outcome for each of those, and never rejects.
 */
export async function forManyKeys<Prepared, Result>(
  keys: readonly Key[],
  prepare: (key: Key, index: number) => Prepared,
  run: (prepared: Prepared[]) => Promise<readonly Outcome<Result>[]>,
): Promise<ManyResult<Result>[]> {
  const prepared: Prepared[] = [];
  const refusals = keys.map((key, index) => {
    try {
      prepared.push(prepare(key, index));
      return undefined;
    } catch (error) {
      return failed(error);
    }
  });
  const outcomes = await run(prepared);
  let next = 0;
  return keys.map((key, index) => ({ ...(refusals[index] ?? outcomes[next++]), key }) as ManyResult<Result>);
}
