/** `npm run grow`: grows and shrinks a cluster of real processes under load (docs/design/testing.md#real-processes). */
import { writeFileSync } from 'node:fs';
import { parseArgs } from 'node:util';
import { ProgramTeardown } from '../../system/e2e/teardown.js';
import { RealCluster } from '../../system/fault/real-cluster.js';
import { FOUNDERS, growAndShrink } from './growth.js';

const USAGE = 'npm run grow -- [--keys 2000000] [--nodes 12] [--by 1] [--log FILE]';

process.exitCode = await main();

async function main(): Promise<number> {
  const text = { type: 'string' } as const;
  const { values } = parseArgs({ options: { keys: text, nodes: text, by: text, log: text } });
  const [keys, nodes, by] = [values.keys ?? 2_000_000, values.nodes ?? 12, values.by ?? 1].map(Number);
  if (![keys, nodes - FOUNDERS, by].every((count) => Number.isInteger(count) && count > 0)) {
    console.error(USAGE);
    return 2;
  }
  const teardown = new ProgramTeardown();
  try {
    const cluster = await RealCluster.start(teardown, { nodes, initialMembers: FOUNDERS });
    const problems = await growAndShrink(teardown, cluster, keys, by);
    for (const problem of problems) console.log(problem);
    if (values.log !== undefined) writeFileSync(values.log, cluster.programs.map(({ stderr }) => stderr).join(''));
    return problems.length === 0 ? 0 : 1;
  } finally {
    await teardown.end();
  }
}
