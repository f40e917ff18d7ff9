import { setTimeout as sleep } from 'node:timers/promises';
import type { Context } from '../context.js';
import { CpuLimits } from '../control-groups.js';
import { Burst, encoded } from '../generators/burst.js';
import { redisPassword } from '../generators/redis-opening.js';
import { memdbMetric, withMemdb } from '../peers/memdb.js';

const DATABASE = 16;
const VALUE = 'v'.repeat(100);
const [FREEZE_MS, GRACE_MS, WINDOW_MS] = [3000, 15_000, 15_000];

/** The rate of writes to a large atomic database after its proposer freezes, is killed, and returns. */
export function measureRecovery(context: Context, title: string, cores: number): Promise<void> {
  const keys = context.options.keys ?? 1_000_000;
  const set = (key: number) => encoded('SET', `key:${`${key}`.padStart(9, '0')}`, VALUE);
  return withMemdb(context.children, { durability: 'sync', nodes: 3, profileDirectory: undefined }, async (memdb) => {
    const { pids, httpPorts } = memdb;
    const doors = { ports: memdb.redisPorts, password: redisPassword(memdb.credentials) };
    await (await Burst.connect(doors, { database: DATABASE, connections: 6, depth: 256, command: set })).run(
      (sent) => sent >= keys,
    );
    const limits = new CpuLimits(cores);
    const command = () => set(Math.floor(Math.random() * keys));
    const burst = await Burst.connect(doors, { database: DATABASE, connections: 60, depth: 16, command });
    // A node that is down has replayed nothing.
    const metric = (name: string) => Promise.all(httpPorts.map((port) => memdbMetric(port, name).catch(() => 0)));
    const proposer = async (): Promise<number> => {
      const fuel = await metric('memdb_journal_replay_steps');
      return fuel.indexOf(Math.max(...fuel));
    };
    const rateAfterGrace = async (): Promise<number> => {
      await sleep(GRACE_MS);
      const { answered } = burst;
      await sleep(WINDOW_MS);
      return (1000 * (burst.answered - answered)) / WINDOW_MS;
    };
    let isOver = false;
    const running = burst.run(() => isOver);
    try {
      for (const pid of pids) limits.add(pid);
      let before = await rateAfterGrace();
      const after = async (incident: string, cause: () => unknown): Promise<void> => {
        const earlier = await metric('memdb_journal_replays_total');
        burst.errors.clear();
        await cause();
        const rate = await rateAfterGrace();
        const replays = (await metric('memdb_journal_replays_total')).reduce(
          (sum, count, at) => sum + Math.max(0, count - earlier[at]),
          0,
        );
        const line = `${title}, after ${incident}: ${Math.round(rate)}/s, ${(rate / before).toFixed(2)} × before, ${replays} replays, errors ${burst.errorText}`;
        context.notes.push(line);
        context.progress(line);
        before = rate;
      };
      const frozen = pids[await proposer()];
      await after('a freeze', async () => {
        process.kill(frozen, 'SIGSTOP');
        await sleep(FREEZE_MS);
        process.kill(frozen, 'SIGCONT');
      });
      const killed = await proposer();
      await after('a kill', () => process.kill(pids[killed], 'SIGKILL'));
      const returned = memdb.launch(killed);
      await after('a return', () => limits.add(returned.pid)).finally(() => returned.process.kill('SIGKILL'));
      await returned.ended;
    } finally {
      isOver = true;
      limits.lift();
      await running;
    }
  });
}
