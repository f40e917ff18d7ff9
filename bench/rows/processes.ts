import { availableParallelism } from 'node:os';
import { GENERATOR_CORE } from '../children.js';
import type { Context } from '../context.js';
import { type GeneratorHandle, startGenerator } from '../generators/generator-handle.js';
import type { RunResult } from '../generators/jobs.js';
import { type MemdbPeer, startMemdb } from '../peers/memdb.js';
import { KEYS } from './beside-redis.js';
import { placementOf } from './placement.js';
import { rowOfCpu, rowOfRounds } from './row.js';
import { TARGETS } from './targets.js';

/** Of each of two generators: one could not keep two processes busy. */
const CONNECTIONS = 26;
const WARM_SECONDS = 3;

interface Loaded {
  readonly server: MemdbPeer;
  readonly generators: readonly GeneratorHandle[];
}

/**
 * A server of two processes beside one of one, memory only; each request goes to the owner of its key. With fewer than four cores
 * the processes share one and the generators another, and only the CPU time says something.
 */
export async function processRows(context: Context): Promise<void> {
  const hasCores = availableParallelism() >= 4;
  if (!hasCores) context.notes.push('2 processes: their throughput is not held to its target, which needs four cores');
  const [two, one] = [await startLoaded(context, 2, hasCores), await startLoaded(context, 1, hasCores)];
  for (const operation of ['get', 'set'] as const) {
    for (const { server, generators } of [two, one]) {
      const placement = await placementOf(server);
      for (const [seed, generator] of generators.entries()) {
        await generator.ask({ kind: 'prepare', operation, keyCount: KEYS, seed: 0x6d656d64 + 2 * seed, placement });
      }
    }
    for (const depth of [64, 1]) {
      const title = `${operation.toUpperCase()}, depth ${depth}, 2 processes`;
      context.progress(title);
      for (const side of [two, one]) await measure(side, depth, WARM_SECONDS);
      const rounds = { memdb: [] as RunResult[], peer: [] as RunResult[] };
      for (let round = 0; round < context.options.rounds; round++) {
        rounds.memdb.push(await measure(two, depth, context.options.seconds));
        rounds.peer.push(await measure(one, depth, context.options.seconds));
      }
      context.rows.push(rowOfCpu(`${title}: CPU for each`, '1 process', rounds, TARGETS.processesCpu));
      if (hasCores) context.rows.push(rowOfRounds(title, '1 process', rounds, TARGETS.processes));
    }
  }
  for (const { server, generators } of [two, one]) {
    for (const generator of generators) await generator.stop();
    await server.stop();
  }
}

async function startLoaded({ children, options }: Context, processes: number, hasCores: boolean): Promise<Loaded> {
  const { profileDirectory } = options;
  const settings = { durability: 'none', nodes: 1, processes, isPinned: !hasCores, profileDirectory } as const;
  const server = await startMemdb(children, settings);
  const core = hasCores ? undefined : GENERATOR_CORE;
  const generators = [1, 2].map(() => startGenerator(children, 'memdb', core, server.credentials));
  for (const generator of generators) await generator.connect(server.ports, CONNECTIONS);
  await generators[0].ask({ kind: 'fill', first: 0, count: KEYS, depth: 16 });
  return { server, generators };
}

/** Both generators at once, as one run. Each has seen the CPU time of the whole server. */
async function measure({ server, generators }: Loaded, depth: number, seconds: number): Promise<RunResult> {
  const job = { kind: 'closed', depth, seconds, serverPids: server.pids } as const;
  const [a, b] = await Promise.all(generators.map((generator) => generator.measure(job)));
  return {
    ...a,
    operations: a.operations + b.operations,
    serverCpuNs: (a.serverCpuNs + b.serverCpuNs) / 2,
    generatorCpuNs: a.generatorCpuNs + b.generatorCpuNs,
  };
}
