import { type Context, OTHER, profileFolder } from '../context.js';
import type { RunResult } from '../generators/jobs.js';
import { type Command, FRESH, KEY, OK, repeat, value, write } from '../generators/load.js';
import { withMemdb } from '../peers/memdb.js';
import { pipelinesTo } from './pipelines.js';
import { inRounds, KEYS, WARM_SECONDS } from './rounds.js';
import { atMost, rowOfCpu } from './row.js';
import { ACQUIRE, RELEASE, TOKEN_BYTES } from './workload-loads.js';

const DEPTH = 64;
/** More than the keys of one round. */
const FRESH_KEYS_APART = 1e8;
const RENEW = write(['SET', KEY, value(TOKEN_BYTES)], OK);

/** The CPU time of the script that releases a lock over that of a plain SET, on one node without a log. */
export async function scriptRows(context: Context): Promise<void> {
  const { otherCheckout } = context.options;
  for (const isFresh of [false, true]) {
    const title = `lock release by script, ${isFresh ? 'fresh' : 'known'} keys`;
    context.progress(title);
    const commands = [isFresh ? ACQUIRE : RENEW, RELEASE];
    const memdb = await roundsOf(context, commands, isFresh);
    context.rows.push(
      rowOfCpu(title, 'plain SET', { memdb, peer: await roundsOf(context, [RENEW], isFresh) }, atMost(6)),
    );
    if (otherCheckout !== undefined)
      context.rows.push(
        rowOfCpu(title, OTHER, { memdb, peer: await roundsOf(context, commands, isFresh, otherCheckout) }),
      );
  }
}

/** In each round the commands go through the same keys, one after the other. Only the last is measured. */
function roundsOf(
  context: Context,
  commands: readonly Command[],
  isFresh: boolean,
  checkout?: string,
): Promise<RunResult[]> {
  const row = `${commands.includes(RELEASE) ? 'script' : 'set'}-${isFresh ? 'fresh' : 'known'}`;
  const profileDirectory = checkout === undefined ? profileFolder(context, row) : undefined;
  return withMemdb(context.children, { durability: 'none', nodes: 1, checkout, profileDirectory }, async (memdb) => {
    const { generator, pids } = await pipelinesTo(context, memdb);
    let firstAction = 0;
    const run = async (seconds: number): Promise<RunResult> => {
      if (isFresh) firstAction += FRESH_KEYS_APART;
      const job = { kind: 'load', depth: DEPTH, firstAction, serverPids: pids } as const;
      const first = await generator.measure({ ...job, load: repeat(FRESH, commands[0]), seconds, actions: KEYS });
      if (commands.length === 1) return first;
      return await generator.measure({ ...job, load: repeat(FRESH, commands[1]), actions: first.operations });
    };
    const { seconds, warmSeconds = WARM_SECONDS } = context.options;
    for (const endMs = performance.now() + 1000 * warmSeconds; performance.now() < endMs;) await run(seconds);
    const rounds = await inRounds(context, run);
    await generator.stop();
    return rounds;
  });
}
