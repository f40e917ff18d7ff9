/**
 * Shows the recipes at work in a running development cluster: three workers, each with a client of its own as if it were a
 * process of its own, share a lock, elect a leader, number things and keep to one rate.
 *
 *     npm start                                          # in one terminal
 *     node examples/recipes.ts                           # in another: all of them
 *     node examples/recipes.ts lock                      # or some: lock, leader, unique-ids, rate-limiter
 *
 * Kill nodes meanwhile: while a majority is left, it goes on. Options: --data DIR (default .memdb).
 */
import { setTimeout as delay } from 'node:timers/promises';
import { parseArgs } from 'node:util';
import { type Client, connect } from '@memdb/client';
import { lead } from './leader.ts';
import { acquire } from './lock.ts';
import { RateLimiter } from './rate-limiter.ts';
import { explainFailures, RunningCluster } from './running-cluster.ts';
import { UniqueIds } from './unique-ids.ts';

const workers = 3;
const leaseMs = 2_000;
const workMs = 300;
/** The rate limiter is asked by each worker so many times, so often. */
const asks = 40;
const askEveryMs = 50;

type Work = (db: Client, worker: string) => Promise<void>;

const recipes: Readonly<Record<string, Work>> = {
  lock: async (db, worker) => {
    const lock = await acquire(db, 'recipes:lock', { leaseMs });
    say(`${worker} holds the lock, token ${lock.token}`);
    await delay(workMs);
    say(`${worker} gives it back`);
    await lock.release();
  },
  leader: async (db, worker) => {
    await lead(db, 'recipes:leader', { leaseMs }, async ({ token }) => {
      say(`${worker} leads, token ${token()}`);
      await delay(workMs);
      say(`${worker} steps down`);
    });
  },
  'unique-ids': async (db, worker) => {
    const ids = new UniqueIds(db, 'recipes:ids', 10n);
    const taken: bigint[] = [];
    while (taken.length < 5) taken.push(await ids.next());
    say(`${worker} has the numbers ${taken.join(', ')}`);
  },
  'rate-limiter': async (db, worker) => {
    const limiter = new RateLimiter(db, 'recipes:rate', { perSecond: 10, burst: 5 });
    let permits = 0;
    for (let ask = 1; ask <= asks; ask++) {
      if (await limiter.allow()) permits++;
      await delay(askEveryMs);
    }
    say(`${worker} asked ${asks} times and had ${permits} permits; all share 10 a second, and 5 at once`);
  },
};

const usage = `usage: recipes.ts [${Object.keys(recipes).join('] [')}] [--data DIR]\n`;
explainFailures('recipes', usage);
const { values: options, positionals } = parseArgs({
  allowPositionals: true,
  options: { data: { type: 'string', default: '.memdb' } },
});
const chosen = positionals.length === 0 ? Object.keys(recipes) : positionals;
if (!chosen.every((name) => Object.hasOwn(recipes, name))) {
  process.stderr.write(usage);
  process.exit(2);
}

const { clientUrl } = new RunningCluster('recipes', options.data);
const clients = await Promise.all(Array.from({ length: workers }, () => connect(clientUrl)));
try {
  // Without a majority a lock is waited for in silence. This tells the reader at once.
  await clients[0]?.get('recipes:lock', { consistency: 'serial' });
  for (const name of chosen) {
    say(`${name}:`);
    await Promise.all(clients.map((db, index) => recipes[name]?.(db, `  worker ${index + 1}`)));
  }
} finally {
  await Promise.all(clients.map((db) => db.close()));
}

function say(line: string): void {
  process.stdout.write(`${line}\n`);
}
