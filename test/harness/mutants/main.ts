/** `npm run mutants [-- NAME... --seeds K --minutes M --processes P --record --since COMMIT --sample N]`: every planted bug is caught by the simulator (docs/design/testing.md). */
import { execFileSync } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { availableParallelism } from 'node:os';
import { parseArgs } from 'node:util';
import { recordCatchingSeed } from './catching-seeds.js';
import { mutantsIn } from './changed-mutants.js';
import { huntAll } from './hunt-all.js';
import { BaselineRuns, type Hunt, huntMutant } from './hunt-mutant.js';
import { MUTANTS } from './mutants.js';
import { sampleOf } from './sample.js';

/** A mutant has survived when its hunt has reached one of these. */
const [SEEDS_MAX, MINUTES_MAX] = [500, 10];

process.exitCode = await main(process.argv.slice(2));

async function main(args: readonly string[]): Promise<number> {
  const { values, positionals: names } = parseArgs({
    args: [...args],
    allowPositionals: true,
    options: {
      seeds: { type: 'string' },
      minutes: { type: 'string' },
      processes: { type: 'string' },
      record: { type: 'boolean' },
      since: { type: 'string' },
      sample: { type: 'string' },
    },
  });
  const seedsMax = Number(values.seeds ?? SEEDS_MAX);
  const minutes = Number(values.minutes ?? MINUTES_MAX);
  const processes = Number(values.processes ?? availableParallelism());
  const unknown = names.filter((name) => !MUTANTS.some((mutant) => mutant.name === name));
  if (unknown.length > 0) {
    console.error(`there is no mutant ${unknown.join(', ')}; there are ${MUTANTS.map(({ name }) => name).join(', ')}`);
    return 2;
  }
  const changed = values.since && execFileSync('git', ['diff', '--name-only', values.since], { encoding: 'utf8' });
  const candidates = changed === undefined ? MUTANTS : mutantsIn(changed.split('\n'));
  const left = candidates.filter(({ name }) => names.length === 0 || names.includes(name));
  const size = Math.min(left.length, Number(values.sample ?? left.length));
  if (![size, seedsMax, minutes, processes].every((count) => Number.isInteger(count) && count > 0)) {
    console.error(
      'there is nothing to hunt: no mutant is chosen, or --sample, --seeds, --minutes or --processes is no positive number',
    );
    return 2;
  }
  const chosen = sampleOf(left, size, JSON.parse(readFileSync('package.json', 'utf8')).version);
  const sound = new BaselineRuns();
  const hunt = async (name: string): Promise<Hunt> => {
    const result = await huntMutant(name, seedsMax, processes, sound, 60_000 * minutes);
    if (result.caught?.seed !== undefined && values.record) recordCatchingSeed(name, result.caught.seed);
    return result;
  };
  return await huntAll(chosen, hunt, console.log).finally(() => sound.close());
}
