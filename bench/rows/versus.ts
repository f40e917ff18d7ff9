import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { GENERATOR_CORE } from '../children.js';
import type { Context } from '../context.js';
import { type GeneratorHandle, startClient, startGenerator } from '../generators/generator-handle.js';
import type { RunResult } from '../generators/jobs.js';
import { COUNTER_NAME } from '../generators/memdb-serial-wire.js';
import type { Operation } from '../generators/request-pool.js';
import { CHECKOUT, type MemdbOptions, type MemdbPeer, startMemdb } from '../peers/memdb.js';
import { untilCompiled } from './beside-etcd.js';
import { CONNECTIONS, fill, KEYS } from './beside-redis.js';
import { SERIAL_KEYS } from './cas.js';
import { memdbFootprint } from './memory.js';
import { placementOf, portOfCounter } from './placement.js';
import { filledMemdb, restartRow } from './restart.js';
import { closedRounds, prepare, SEED, type Side } from './rounds.js';
import { atLeast, atMost, rowOfBytes, rowOfRounds, type Targets, type UnderTest } from './row.js';

const OTHER = 'other checkout';
const NO_SLOWER: Targets = { floor: atLeast(0.97) };
const NO_MORE: Targets = { floor: atMost(1.03, 'ratio') };
const MANY_KEYS = 1_000_000;
const CLUSTER_CLIENTS = 51;
/** Two processes of the same program differ by several percent as long as they live, so the servers are started anew. */
const ROUNDS_FOR_EACH_START = 10;

/** This checkout and the other one, in the order in which they are started and loaded. */
interface Duel {
  readonly context: Context;
  readonly checkouts: readonly string[];
  measure(title: string, sides: readonly Side[], depth: number, underTest?: UnderTest): Promise<void>;
}

/** The main rows of `node`, with another built checkout of MemDB as the peer: shows whether a change made anything slower. */
export async function versusRows(context: Context): Promise<void> {
  const { otherCheckout: other, rounds } = context.options;
  if (other === undefined) throw new Error('name the other checkout with --other DIR');
  const results = new Map<string, { memdb: RunResult[]; peer: RunResult[]; underTest: UnderTest }>();
  for (let start = 0; start * ROUNDS_FOR_EACH_START < rounds; start++) {
    const left = Math.min(ROUNDS_FOR_EACH_START, rounds - start * ROUNDS_FOR_EACH_START);
    const part: Context = { ...context, options: { ...context.options, rounds: left } };
    const isOursFirst = start % 2 === 0;
    const duel: Duel = {
      context,
      checkouts: isOursFirst ? [CHECKOUT, other] : [other, CHECKOUT],
      measure: async (title, sides, depth, underTest = 'server') => {
        context.progress(title);
        const { memdb: first, peer: second } = await closedRounds(part, sides[0], sides[1], depth);
        const result = results.get(title) ?? { memdb: [], peer: [], underTest };
        result.memdb.push(...(isOursFirst ? first : second));
        result.peer.push(...(isOursFirst ? second : first));
        results.set(title, result);
      },
    };
    for (const measure of [memoryOnly, durable, clients, cluster]) {
      await measure(duel);
      await context.children.killAll();
    }
  }
  const { rows } = context;
  for (const [title, result] of results) rows.push(rowOfRounds(title, OTHER, result, NO_SLOWER, result.underTest));
  context.progress('memory of a million keys, and a restart with them');
  const ours = await memdbFootprint(context);
  const theirs = await memdbFootprint(context, other);
  rows.push(rowOfBytes('1 million keys, accounted', OTHER, ours.accounted, theirs.accounted, NO_MORE));
  rows.push(rowOfBytes('1 million keys, RSS growth', OTHER, ours.resident, theirs.resident, NO_MORE));
  rows.push(await restartRow(context, await filledMemdb(context), await filledMemdb(context, other), OTHER, NO_MORE));
}

async function memoryOnly(duel: Duel): Promise<void> {
  const sides = await connected(duel, await startBoth(duel, 'none', 1), CONNECTIONS);
  await fill(sides, 0, KEYS);
  for (const depth of [64, 1]) {
    await plainRow(duel, `GET, depth ${depth}`, sides, 'get', KEYS, depth);
    await plainRow(duel, `SET, memory only, depth ${depth}`, sides, 'set', KEYS, depth);
  }
  await fill(sides, KEYS, MANY_KEYS - KEYS);
  await plainRow(duel, 'GET, depth 64, 1 million keys', sides, 'get', MANY_KEYS, 64);
  await plainRow(duel, 'SET, depth 64, 1 million keys', sides, 'set', MANY_KEYS, 64);
}

async function durable(duel: Duel): Promise<void> {
  const sides = await connected(duel, await startBoth(duel, 'sync', 1), CONNECTIONS);
  for (const depth of [64, 1]) await plainRow(duel, `SET after fdatasync, depth ${depth}`, sides, 'set', KEYS, depth);
}

/** Each client library speaks to the node of its own checkout. */
async function clients(duel: Duel): Promise<void> {
  const servers = await startBoth(duel, 'none', 1);
  const sides = servers.map(({ url, pids }, index): Side => {
    const library = pathToFileURL(join(duel.checkouts[index], 'clients/typescript/dist/index.js'));
    return { generator: startClient(duel.context.children, library, GENERATOR_CORE, url), pids };
  });
  await fill(sides, 0, KEYS);
  for (const operation of ['get', 'set'] as const) {
    await prepare(sides, operation, KEYS);
    await duel.measure(`client ${operation}, 64 callers`, sides, 64, 'client');
  }
}

async function cluster(duel: Duel): Promise<void> {
  const clusters = await startBoth(duel, 'sync', 3);
  const sides = await connected(duel, clusters, CLUSTER_CLIENTS);
  await prepare(sides, 'set', KEYS);
  for (const side of sides) await untilCompiled(side, 64);
  for (const depth of [64, 1]) await duel.measure(`quorum SET, 3 nodes, depth ${depth}`, sides, depth);
  await serialRow(duel, 'CAS, 3 nodes, distinct keys', clusters, 'cas');
  await serialRow(duel, 'CAS, 3 nodes, keys never touched before', clusters, 'create');
  await serialRow(duel, 'serial adds to one counter, 3 nodes', clusters, 'add');
}

async function plainRow(
  duel: Duel,
  title: string,
  sides: readonly Side[],
  operation: Operation,
  keys: number,
  depth: number,
): Promise<void> {
  await prepare(sides, operation, keys);
  await duel.measure(title, sides, depth);
}

async function serialRow(duel: Duel, title: string, clusters: MemdbPeer[], operation: Operation): Promise<void> {
  const sides: Side[] = [];
  for (const nodes of clusters) {
    const placement = await placementOf(nodes);
    if (operation === 'cas') {
      const filler = await generatorOf(duel, nodes, 'memdb', nodes.ports, CLUSTER_CLIENTS);
      await filler.ask({ kind: 'fill', first: 0, count: SERIAL_KEYS, depth: 1 });
      await filler.stop();
    }
    const ports = operation === 'add' ? [portOfCounter(placement, COUNTER_NAME)] : nodes.ports;
    const generator = await generatorOf(duel, nodes, 'memdb-serial', ports, CLUSTER_CLIENTS);
    if (operation === 'add') await generator.ask({ kind: 'prepare', operation, keyCount: 1, seed: SEED });
    else await generator.ask({ kind: 'prepare', operation, keyCount: SERIAL_KEYS, seed: SEED, placement });
    const side = { generator, pids: nodes.pids };
    if (operation === 'cas') await untilCompiled(side, 1);
    sides.push(side);
  }
  await duel.measure(title, sides, 1);
  for (const { generator } of sides) await generator.stop();
}

async function startBoth(
  { context, checkouts }: Duel,
  durability: MemdbOptions['durability'],
  nodes: MemdbOptions['nodes'],
): Promise<MemdbPeer[]> {
  const { profileDirectory } = context.options;
  const servers: MemdbPeer[] = [];
  for (const checkout of checkouts) {
    servers.push(await startMemdb(context.children, { durability, nodes, checkout, profileDirectory }));
  }
  return servers;
}

async function connected(duel: Duel, servers: readonly MemdbPeer[], connections: number): Promise<Side[]> {
  const sides: Side[] = [];
  for (const server of servers) {
    sides.push({ generator: await generatorOf(duel, server, 'memdb', server.ports, connections), pids: server.pids });
  }
  return sides;
}

async function generatorOf(
  { context }: Duel,
  server: MemdbPeer,
  wire: 'memdb' | 'memdb-serial',
  ports: readonly number[],
  connections: number,
): Promise<GeneratorHandle> {
  const core = server.pids.length === 1 ? GENERATOR_CORE : undefined;
  const generator = startGenerator(context.children, wire, core, server.credentials);
  await generator.connect(ports, connections);
  return generator;
}
