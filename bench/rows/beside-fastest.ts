import { GENERATOR_CORE } from '../children.js';
import { type Context, skip } from '../context.js';
import { startGenerator } from '../generators/generator-handle.js';
import type { Operation } from '../generators/request-pool.js';
import { MEMCACHED_INSTALL, memcachedVersion, startMemcached } from '../peers/memcached.js';
import { startMemdb } from '../peers/memdb.js';
import type { Peer } from '../peers/peer.js';
import { REDIS_INSTALL, redisVersion, startRedis, startValkey, VALKEY_INSTALL, valkeyVersion } from '../peers/redis.js';
import { CONNECTIONS } from './beside-redis.js';
import { closedRoundsOfAll, prepare, type Side } from './rounds.js';
import { rowOfRounds, type Targets } from './row.js';

type Durability = 'none' | 'sync';

/** A server that one node is compared with. */
interface Rival {
  readonly name: string;
  readonly program: string;
  readonly install: string;
  readonly wire: 'redis' | 'memcached';
  version(): string | undefined;
  start(context: Context, durability: Durability): Promise<Peer>;
}

const PERSISTENCE = { none: 'none', sync: 'always' } as const;

const RIVALS: readonly Rival[] = [
  {
    name: 'Redis',
    program: 'redis-server',
    install: REDIS_INSTALL,
    wire: 'redis',
    version: redisVersion,
    start: ({ children }, durability) => startRedis(children, PERSISTENCE[durability]),
  },
  {
    name: 'Valkey',
    program: 'valkey-server',
    install: VALKEY_INSTALL,
    wire: 'redis',
    version: valkeyVersion,
    start: ({ children }, durability) => startValkey(children, PERSISTENCE[durability]),
  },
  {
    name: 'memcached',
    program: 'memcached',
    install: MEMCACHED_INSTALL,
    wire: 'memcached',
    version: memcachedVersion,
    start: ({ children }) => startMemcached(children),
  },
];

/** One node of MemDB and its rivals, each pinned to the servers' core and with a generator of its own. */
interface Field {
  /** MemDB is the first. */
  readonly sides: readonly Side[];
  /** Adds the row of MemDB beside the rival that is fastest in it, and a note of what each of them reached. */
  measure(title: string, operation: Operation, keys: number, depth: number, targets: Targets): Promise<void>;
}

/**
 * Measures one node, which is spoken to in the protocol `wire`, beside those rivals that are installed. memcached keeps
 * nothing on disk and does not speak the protocol of Redis: it takes part only where neither is asked for.
 */
export async function besideFastest(
  context: Context,
  durability: Durability,
  wire: 'memdb' | 'redis',
  work: (field: Field) => Promise<void>,
): Promise<void> {
  const { children, options } = context;
  const able = RIVALS.filter((rival) => rival.wire === 'redis' || (durability === 'none' && wire === 'memdb'));
  const rivals = able.filter((rival) => isInstalled(context, rival));
  if (rivals.length === 0) return;
  const memdb = await startMemdb(children, { durability, nodes: 1, profileDirectory: options.profileDirectory });
  const servers: Peer[] = [memdb];
  const own = startGenerator(children, wire, GENERATOR_CORE, memdb.credentials);
  const sides: Side[] = [{ generator: own, pids: memdb.pids }];
  await own.connect(wire === 'memdb' ? memdb.ports : memdb.redisPorts, CONNECTIONS);
  for (const rival of rivals) {
    const server = await rival.start(context, durability);
    const generator = startGenerator(children, rival.wire, GENERATOR_CORE);
    await generator.connect(server.ports, CONNECTIONS);
    servers.push(server);
    sides.push({ generator, pids: server.pids });
  }
  const names = rivals.map(({ name }) => (durability === 'sync' ? `${name} always` : name));
  await work({
    sides,
    measure: async (title, operation, keys, depth, targets) => {
      context.progress(title);
      await prepare(sides, operation, keys);
      const [ours, ...theirs] = await closedRoundsOfAll(context, sides, depth);
      const rows = theirs.map((peer, index) => rowOfRounds(title, names[index], { memdb: ours, peer }, targets));
      context.rows.push(rows.reduce((fastest, row) => (row.theirs.median > fastest.theirs.median ? row : fastest)));
      const reached = rows.map(({ peer, theirs, cpu }) => {
        return `${peer} ${whole(theirs.median)}/s at ${whole(cpu?.peer.median ?? Number.NaN)} ns`;
      });
      context.notes.push(`${title}: ${reached.join(', ')}`);
    },
  });
  for (const { generator } of sides) await generator.stop();
  for (const server of servers) await server.stop();
}

function isInstalled(context: Context, rival: Rival): boolean {
  if (rival.version() !== undefined) return true;
  skip(context, rival.program, rival.install);
  return false;
}

function whole(value: number): string {
  return Math.round(value).toLocaleString('en');
}
