/** `npm run explore -- [--minutes 10]`: runs the random checks with fresh seeds. The last one may overrun. */
import { spawnSync } from 'node:child_process';
import { randomInt } from 'node:crypto';
import { parseArgs } from 'node:util';
import { SimRandom } from '../simulator/world/sim-random.js';
import { type ExploreCommand, exploreCommands } from './turns.js';

const USAGE = 'npm run explore -- [--minutes M]    M is above 0; default 10';

process.exitCode = main();

function main(): number {
  const minutes = minutesOf(process.argv.slice(2));
  if (!(minutes > 0)) {
    console.error(USAGE);
    return 2;
  }
  const endMs = Date.now() + minutes * 60_000;
  const passed = new Map<string, number>();
  const failed: string[] = [];
  for (const turn of exploreCommands(new SimRandom(randomInt(2 ** 31)))) {
    const args = argumentsOf(turn);
    const command = `${turn.testSeed === undefined ? '' : `TEST_SEED=${turn.testSeed} `}node ${args.join(' ')}`;
    console.log(`=== ${command}`);
    const env = { ...process.env, TEST_SEED: turn.testSeed?.toString() };
    const { status } = spawnSync(process.execPath, args, { env, stdio: 'inherit' });
    if (status === 0) passed.set(turn.kind, (passed.get(turn.kind) ?? 0) + 1);
    else failed.push(command);
    if (Date.now() >= endMs) break;
  }
  console.log(`=== turns that passed: ${[...passed].map(([kind, count]) => `${kind} ${count}`).join(', ') || 'none'}`);
  for (const command of failed) console.log(`FAILED: ${command}`);
  return failed.length === 0 ? 0 : 1;
}

function minutesOf(args: string[]): number {
  try {
    return Number(parseArgs({ args, options: { minutes: { type: 'string', default: '10' } } }).values.minutes);
  } catch {
    return Number.NaN;
  }
}

function argumentsOf({ words: [script, ...rest] }: ExploreCommand): string[] {
  return ['--enable-source-maps', `dist/test/harness/${script}`, ...rest];
}
