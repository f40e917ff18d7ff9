import type { Keyspace, ManyResult } from '@memdb/client';

/** One call on each of these names. A call of many keys makes one call of all. */
export type Call<Handle> = (handle: Handle, names: readonly string[]) => Promise<unknown>[];
export type Calls<Handle> = Readonly<Record<string, Call<Handle>>>;
export type Pair = readonly [first: string, second: string];

export function each<Handle>(call: (handle: Handle, name: string) => Promise<unknown>): Call<Handle> {
  return (handle, names) => names.map((name) => call(handle, name));
}

/** One call whose keys end with the names. */
export function many(
  call: (handle: Keyspace, keys: string[]) => Promise<ManyResult<unknown>[]>,
  fillersOf: (names: number) => string[],
): Call<Keyspace> {
  return (handle, names) => {
    const results = call(handle, [...fillersOf(names.length), ...names]);
    return names.map(async (_, at) => {
      const { value, error } = (await results).at(at - names.length) ?? {};
      return error?.code ?? value;
    });
  };
}

export function pairsOf(firsts: object, seconds: object): Pair[] {
  return Object.keys(firsts).flatMap((first) => Object.keys(seconds).map((second): Pair => [first, second]));
}

export interface Subject<Handle> {
  readonly calls: Calls<Handle>;
  /** The handles of the first and of the second call. */
  readonly handles: () => readonly [Handle, Handle];
  readonly prepare: (name: string) => Promise<unknown>;
  readonly inspect: (name: string) => Promise<unknown>;
}

let runs = 0;

/** The pairs whose results, or whose effect, depend on whether the first call is awaited. */
export async function unorderedPairs<Handle>(subject: Subject<Handle>, pairs: readonly Pair[]): Promise<string[]> {
  const awaited = await outcomesOf(subject, pairs, true);
  const unawaited = await outcomesOf(subject, pairs, false);
  return pairs.flatMap((pair, at) =>
    awaited[at] === unawaited[at] ? [] : `${pair.join(', then ')}: ${unawaited[at]}, not ${awaited[at]}`,
  );
}

async function outcomesOf<Handle>(subject: Subject<Handle>, pairs: readonly Pair[], awaits: boolean) {
  const run = runs++;
  const names = pairs.map((_, at) => `${run}:${at}`);
  await Promise.all(names.map(subject.prepare));
  const handles = subject.handles();
  const begin = (side: 0 | 1): Promise<unknown[]> => {
    const results: Promise<unknown>[] = [];
    for (const call of new Set(pairs.map((pair) => pair[side]))) {
      const places = [...pairs.keys()].filter((at) => pairs[at][side] === call);
      const begun = subject.calls[call](
        handles[side],
        places.map((at) => names[at]),
      );
      for (const [index, at] of places.entries()) results[at] = begun[index].catch(codeOf);
    }
    return Promise.all(results);
  };
  const first = begin(0);
  if (awaits) await first;
  const outcomes = await Promise.all([first, begin(1)]);
  outcomes.push(await Promise.all(names.map(subject.inspect)));
  return pairs.map((_, at) =>
    JSON.stringify(
      outcomes.map((side) => side[at]),
      shown,
    ),
  );
}

/** Any other error is a fault of the test, and would be the same whether awaited or not. */
export function codeOf(error: { readonly code?: string }): string {
  if (error.code === 'wrong-type' || error.code === 'no-number') return error.code;
  throw error;
}

function shown(name: string, value: unknown): unknown {
  if (name === 'stamp') return undefined;
  if (name === 'expiresAt') return value !== undefined;
  return typeof value === 'bigint' ? `${value}` : value instanceof Set || value instanceof Map ? [...value] : value;
}
