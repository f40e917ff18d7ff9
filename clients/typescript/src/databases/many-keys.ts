import { MemDbError, withoutOutcome } from '@memdb/protocol';
import type { Key } from '../options.js';
import type { ManyResult } from '../request/many-result.js';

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

/** Returns the results of a batch if all its keys have succeeded. Otherwise throws the first key's error, with all `results`. */
export function checkedResults<Result>(results: ManyResult<Result>[], isWrite: boolean): ManyResult<Result>[] {
  const first = results.find(({ error }) => error !== undefined);
  if (first?.error === undefined) return results;
  const { code, message, retryable, node, isLasting } = first.error;
  const count = results.filter(({ error }) => error !== undefined).length;
  const mayHaveWritten = isWrite && results.some(({ error }) => error?.outcome !== 'not-applied');
  const outcome = mayHaveWritten ? 'unknown' : 'not-applied';
  const reason = outcome === first.error.outcome ? message : `${withoutOutcome(message)}. Other keys may be written.`;
  const summary = `${count} of ${results.length} keys failed (see error.results), the first at index ${results.indexOf(first)}`;
  throw new MemDbError(code, `${summary}: ${reason}`, {
    outcome,
    retryable,
    node,
    isLasting,
    results,
    cause: first.error,
  });
}

/** The results of a batch, also if some of its keys have failed. */
export function resultsOf<Result>(batch: Promise<ManyResult<Result>[]>): Promise<ManyResult<Result>[]> {
  return batch.catch(
    (error: MemDbError) => (error.results as ManyResult<Result>[] | undefined) ?? Promise.reject(error),
  );
}
