import { GENERATOR_CORE } from '../children.js';
import { type Choices, chosen } from '../choices.js';
import { type Context, OTHER, type Part } from '../context.js';
import { startGenerator } from '../generators/generator-handle.js';
import type { Operation } from '../generators/request-pool.js';
import { startMemdb } from '../peers/memdb.js';
import type { Peer } from '../peers/peer.js';
import { startValkey } from '../peers/valkey.js';
import { alternate, fill, KEYS, prepare, type Side } from './rounds.js';
import { atLeast, rowOfRounds } from './row.js';
import { scriptRows } from './script.js';

const CONNECTIONS = 50;
const DEPTH = 64;
const MANY_KEYS = 1_000_000;
const REDIS_CHOICES: Choices = { loads: ['get', 'set', 'incr', 'script'] };

/** `least` is the target, as a ratio to Valkey. */
type Trial = readonly [operation: Operation, keys: number, least: number];
const OWN_TRIALS: readonly Trial[] = [
  ['get', KEYS, 1.3],
  ['set', KEYS, 1.05],
  ['get', MANY_KEYS, 1.3],
  ['set', MANY_KEYS, 1.05],
];
const REDIS_TRIALS: readonly Trial[] = [
  ['get', KEYS, 1],
  ['set', KEYS, 0.9],
  ['incr', KEYS, 0.5],
];

export const speed: Part = {
  about: "one node without a log, in MemDB's own protocol, beside Valkey",
  takesOther: true,
  measure: (context) => besideValkey(context, 'memdb', OWN_TRIALS),
};

export const redis: Part = {
  about: 'the same through the Redis endpoint',
  choices: REDIS_CHOICES,
  takesOther: true,
  async measure(context) {
    const loads = chosen(context.options.choices, REDIS_CHOICES, 'loads');
    const trials = REDIS_TRIALS.filter(([operation]) => loads.includes(operation));
    if (trials.length > 0) await besideValkey(context, 'redis', trials);
    if (loads.includes('script')) await scriptRows(context);
  },
};

/** Each server is pinned to the servers' core, and has a generator of its own. */
async function besideValkey(context: Context, wire: 'memdb' | 'redis', trials: readonly Trial[]): Promise<void> {
  const { children, options, rows } = context;
  const servers: Peer[] = [await startValkey(children, 'none')];
  const sides: Side[] = [{ generator: startGenerator(children, 'redis', GENERATOR_CORE), pids: servers[0].pids }];
  await sides[0].generator.connect(servers[0].ports, CONNECTIONS);
  for (const checkout of new Set([undefined, options.otherCheckout])) {
    const profileDirectory = checkout === undefined ? options.profileDirectory : undefined;
    const memdb = await startMemdb(children, { durability: 'none', nodes: 1, checkout, profileDirectory });
    const generator = startGenerator(children, wire, GENERATOR_CORE, memdb.credentials);
    await generator.connect(wire === 'memdb' ? memdb.ports : memdb.redisPorts, CONNECTIONS);
    servers.push(memdb);
    sides.push({ generator, pids: memdb.pids });
  }
  let stored = 0;
  for (const [operation, keys, least] of trials) {
    const title = `${wire === 'memdb' ? 'own' : 'Redis'} protocol: ${operation.toUpperCase()}, ${keys.toLocaleString('en')} keys`;
    context.progress(title);
    await fill(sides, stored, keys - stored);
    stored = keys;
    await prepare(sides, operation, keys);
    const [peer, memdb, other] = await alternate(context, sides, DEPTH);
    rows.push(rowOfRounds(title, 'Valkey', { memdb, peer }, atLeast(least)));
    if (other !== undefined) rows.push(rowOfRounds(title, OTHER, { memdb, peer: other }));
  }
  for (const { generator } of sides) await generator.stop();
  for (const server of servers) await server.stop();
}
