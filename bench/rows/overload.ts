import { setTimeout as sleep } from 'node:timers/promises';
import { chosen } from '../choices.js';
import { attempt, type Context, type Part, profileFolder } from '../context.js';
import { CpuLimits } from '../control-groups.js';
import { Burst, type BurstLoad, type Doors, encoded } from '../generators/burst.js';
import { startBystander } from '../generators/bystander.js';
import { redisPassword } from '../generators/redis-opening.js';
import { memdbMetric, withMemdb } from '../peers/memdb.js';
import { startReplicatedValkey } from '../peers/valkey.js';
import { residentBytes } from '../usage.js';
import { measureLockBurst } from './lock-burst.js';
import { measureRecovery } from './recovery.js';

const MiB: number = 1024 * 1024;
const CONNECTIONS = [50, 500, 2000];
const OFFERED_BYTES_MAX = 1e9;
const DATA_BYTES_MAX = 1e8;

interface Load {
  readonly bytes: number;
  /** How many of its first commands store every key. */
  readonly filling: number;
  readonly command: BurstLoad['command'];
}

/** SET and GET in turns. */
function values(bytes: number): Load {
  const keys = Math.min(10_000, DATA_BYTES_MAX / bytes);
  const value = bytes > 1000 ? Buffer.alloc(bytes, 'v') : 'v'.repeat(bytes);
  const command: Load['command'] = (number) =>
    number % 2 === 0
      ? encoded('SET', `key:${(number / 2) % keys}`, value)
      : encoded('GET', `key:${(number * 7919) % keys}`);
  return { bytes, filling: 2 * keys, command };
}

const SCRIPT = "local n = 0 for i = 1, 200 do n = n + i end return redis.call('INCRBY', KEYS[1], n)";
const LOADS: Readonly<Record<string, () => Load>> = {
  '100b': () => values(100),
  '100kb': () => values(100_000),
  '1mb': () => values(1_000_000),
  incr: () => ({ bytes: 1, filling: 0, command: () => encoded('INCR', 'one') }),
  script: () => ({ bytes: 1, filling: 0, command: (number) => encoded('EVAL', SCRIPT, '1', `key:${number % 100}`) }),
};
const CHOICES = {
  loads: [...Object.keys(LOADS), 'recovery', 'locks'],
  databases: ['0', '16'],
  depths: ['1', '64'],
  cores: ['all', '0.25', '0.1'],
};

export const overload: Part = {
  about:
    'three nodes with up to 2,000 connections and 1 GB at once, beside durable Valkey; a limit on cores needs root',
  choices: CHOICES,
  async measure(context) {
    const { choices } = context.options;
    for (const name of chosen(choices, CHOICES, 'loads'))
      for (const limit of chosen(choices, CHOICES, 'cores')) {
        const cores = limit === 'all' ? Number.POSITIVE_INFINITY : Number(limit);
        const title = `${name}, ${limit} cores`;
        await attempt(context, title, () => {
          if (name === 'recovery') return measureRecovery(context, title, cores);
          if (name === 'locks') return measureLockBurst(context, title, cores);
          return measureLoad(context, title, LOADS[name](), cores);
        });
      }
  },
};

interface Side {
  readonly doors: Doors;
  readonly database: number;
  readonly pids: readonly number[];
  /** What `storage.max_memory` would count at each server. */
  readonly accountedBytes: () => Promise<number[]>;
}

async function measureLoad(context: Context, title: string, load: Load, cores: number): Promise<void> {
  const valkey = await startReplicatedValkey(context.children);
  const doors = { ports: valkey.ports, password: undefined };
  const side = { doors, database: 0, pids: valkey.pids, accountedBytes: async () => [] };
  const theirs = await measureSide(context, `${title}, Valkey`, side, load, cores, []).finally(() => valkey.stop());
  for (const database of chosen(context.options.choices, CHOICES, 'databases').map(Number)) {
    const options = {
      durability: 'sync',
      nodes: 3,
      profileDirectory: profileFolder(context, `overload-${database}`),
    } as const;
    await withMemdb(context.children, options, ({ redisPorts, httpPorts, credentials, pids }) => {
      const doors = { ports: redisPorts, password: redisPassword(credentials) };
      const accountedBytes = () => Promise.all(httpPorts.map((port) => memdbMetric(port, 'memdb_accounted_bytes')));
      return measureSide(
        context,
        `${title}, database ${database}`,
        { doors, database, pids, accountedBytes },
        load,
        cores,
        theirs,
      );
    });
  }
}

/** Reports a line for each number of connections and depth, and returns the rates. */
async function measureSide(
  context: Context,
  title: string,
  side: Side,
  load: Load,
  cores: number,
  theirs: readonly number[],
): Promise<number[]> {
  const { doors, database, pids } = side;
  const { choices, rounds, seconds } = context.options;
  const { bytes, command, filling } = load;
  await (await Burst.connect(doors, { database, command, connections: 10, depth: 1 })).run((sent) => sent >= filling);
  const limits = new CpuLimits(cores);
  const rates: number[] = [];
  let accounted = 0;
  try {
    for (const pid of pids) limits.add(pid);
    for (const depth of chosen(choices, CHOICES, 'depths').map(Number)) {
      // Half of the commands carry a value.
      const most = Math.floor((2 * OFFERED_BYTES_MAX) / (depth * bytes));
      for (const connections of new Set(CONNECTIONS.map((count) => Math.min(count, most)))) {
        const burst = await Burst.connect(doors, { database, command, connections, depth });
        const stopBystander = await startBystander(doors);
        const beganMs = performance.now();
        let [resident, tookMs] = [0, 0];
        void burst
          .run(() => performance.now() - beganMs > 1000 * rounds * seconds)
          .then(() => {
            tookMs = performance.now() - beganMs;
          });
        for (let look = 0; tookMs === 0; look++, await sleep(100)) {
          resident = Math.max(resident, ...pids.map(residentBytes));
          if (look % 10 === 0) accounted = Math.max(accounted, ...(await side.accountedBytes()));
        }
        const felt = await stopBystander();
        const rate = (1000 * burst.answered) / tookMs;
        const ratio = theirs.length === 0 ? '' : ` (${(rate / theirs[rates.length]).toFixed(2)} × Valkey)`;
        const counted = accounted === 0 ? '' : ` for ${Math.round(accounted / MiB)} counted`;
        const line = `${title}, ${connections} × ${depth}: ${Math.round(rate)}/s${ratio}, errors ${burst.errorText}; light client p99 ${Math.round(felt.p99Ms)} ms, errors ${felt.errors}; peak ${Math.round(resident / MiB)} MiB${counted}`;
        rates.push(rate);
        context.notes.push(line);
        context.progress(line);
      }
    }
  } finally {
    limits.lift();
  }
  return rates;
}
