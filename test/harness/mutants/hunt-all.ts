import type { Hunt } from './hunt-mutant.js';
import type { Mutant } from './mutants.js';

const TEXT_MAX = 160;

/** Hunts the mutants in turn, and returns the exit code: 0 only if all were caught, and no seed has failed without its mutant. */
export async function huntAll(
  mutants: readonly Pick<Mutant, 'name' | 'workload'>[],
  hunt: (name: string) => Promise<Hunt>,
  print: (line: string) => void,
): Promise<number> {
  const unsound = new Set<string>();
  let caught = 0;
  for (const { name, workload } of mutants) {
    try {
      const result = await hunt(name);
      if (result.caught !== undefined) caught++;
      for (const what of result.unsound) unsound.add(what);
      print(line(name, workload, result));
    } catch (error) {
      print(`CANNOT HUNT ${name}: ${error instanceof Error ? error.message : String(error)}`);
    }
  }
  print(`${caught} of ${mutants.length} mutants were caught`);
  for (const what of unsound) print(`FAILS WITHOUT ANY MUTANT: ${what}`);
  return caught === mutants.length && unsound.size === 0 ? 0 : 1;
}

function line(name: string, workload: string | undefined, { caught, seeds }: Hunt): string {
  const load = workload === undefined ? '' : ` of the load ${workload}`;
  if (caught === undefined) return `SURVIVED ${name} for ${seeds === undefined ? 'its test' : `${seeds} seeds${load}`}`;
  const { seed, broken } = caught;
  const how = seed === undefined ? 'by a test' : `after ${seeds} seeds, seed ${seed}${load}`;
  return `caught ${name} ${how}: ${broken.split('\n')[0].slice(0, TEXT_MAX)}`;
}
