import { setTimeout as sleep } from 'node:timers/promises';
import { connect, type MemDbError } from '@memdb/client';
import type { Context } from '../context.js';
import { withMemdb } from '../peers/memdb.js';
import { aligned } from '../report.js';

const [CALLERS, CLIENTS, WARM_MS, AFTER_MS] = [64, 4, 2000, 2500];
const KEY_COUNTS = [6000, 4];

/** Callers of several clients `set` the same keys at full speed while the first replica is killed. Counts the calls that fail. */
export async function countUnknownWrites(context: Context): Promise<void> {
  const lines = [['sets of shared keys, in each round with a kill', 'calls', 'unknown', 'failed otherwise']];
  for (const keys of KEY_COUNTS) {
    const rounds: number[][] = [];
    while (rounds.length < context.options.rounds) rounds.push(await countInRound(context, keys));
    lines.push([`${keys} keys`, ...[0, 1, 2].map((column) => rounds.map((counts) => counts[column]).join(', '))]);
    context.progress(lines.at(-1)?.join('; ') as string);
  }
  context.notes.push(...aligned(lines));
}

function countInRound({ children }: Context, keys: number): Promise<number[]> {
  return withMemdb(children, { durability: 'sync', nodes: 3, profileDirectory: undefined }, async (nodes) => {
    const clients = await Promise.all(Array.from({ length: CLIENTS }, () => connect(nodes.url)));
    const { topology } = clients[0];
    const { address } = topology?.nodes.find(({ number }) => number === topology.owners[0][0]) ?? {};
    let [isOn, calls, unknown, others] = [true, 0, 0, 0];
    const count = (error: MemDbError): number => (error.outcome === 'unknown' ? unknown++ : others++);
    const callers = Array.from({ length: CALLERS }, async (_, caller) => {
      while (isOn)
        await clients[caller % CLIENTS].set(`key:${Math.floor(Math.random() * keys)}`, `${calls++}`).catch(count);
    });
    await sleep(WARM_MS);
    process.kill(nodes.pids[nodes.ports.findIndex((port) => address?.endsWith(`:${port}`))], 'SIGKILL');
    await sleep(AFTER_MS);
    isOn = false;
    await Promise.all(callers);
    await Promise.all(clients.map((client) => client.close()));
    return [calls, unknown, others];
  });
}
