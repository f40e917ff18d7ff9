import { join } from 'node:path';
import { setTimeout as delay } from 'node:timers/promises';
import { type Client, connect, MemDbError } from '@memdb/client';
import test, { type ExecutionContext } from 'ava';
import { lead } from '../../../examples/leader.js';
import { acquire } from '../../../examples/lock.js';
import { RateLimiter } from '../../../examples/rate-limiter.js';
import { UniqueIds } from '../../../examples/unique-ids.js';
import { type DevCluster, startDev, stopDev } from './dev-process.js';
import { Program, repository, startMemDb, temporaryDirectory } from './memdb-process.js';

const LEASE_MS = 1000;
const WORKERS = 3;
/** Steps of each recipe before the nodes die, and after they came back. */
const STEPS = 3;

/** Counts steps, and lets a test wait for them. */
class Progress {
  #steps = 0;
  #waiting: { readonly from: number; readonly go: () => void }[] = [];

  step(): void {
    this.#steps++;
    for (const { go } of this.#waiting.filter(({ from }) => from <= this.#steps)) go();
    this.#waiting = this.#waiting.filter(({ from }) => from > this.#steps);
  }

  more(steps: number): Promise<void> {
    const from = this.#steps + steps;
    return new Promise((go) => this.#waiting.push({ from, go }));
  }
}

/** The resource behind a lock. Records a problem if a fencing token does not rise, or if two holders overlap. */
class Resource {
  readonly problems: string[] = [];
  #highest = 0;
  #holder: string | undefined;

  enter(who: string, token: number): void {
    if (token <= this.#highest) this.problems.push(`${who} came with token ${token} after ${this.#highest}`);
    if (this.#holder !== undefined) this.problems.push(`${who} came in while ${this.#holder} was inside`);
    this.#highest = Math.max(this.#highest, token);
    this.#holder = who;
  }

  /** A holder whose lease ends calls this before the others consider the lease expired. */
  leave(): void {
    this.#holder = undefined;
  }
}

class Recipes {
  readonly locked: Progress = new Progress();
  readonly led: Progress = new Progress();
  readonly numbered: Progress = new Progress();
  readonly allowed: Progress = new Progress();
  readonly resource: Resource = new Resource();
  readonly office: Resource = new Resource();
  readonly ids: bigint[] = [];
  permits = 0;
  readonly #stop: AbortController = new AbortController();
  readonly #loops: Promise<void>[] = [];

  start(db: Client, worker: number): void {
    const name = `worker ${worker}`;
    const ids = new UniqueIds(db, 'recipes:ids', 10n);
    const limiter = new RateLimiter(db, 'recipes:limit', LIMIT);
    this.#loop(() => this.#lock(db, name));
    this.#loop(() => this.#lead(db, name));
    this.#loop(async () => {
      this.ids.push(await ids.next());
      this.numbered.step();
      await delay(5);
    });
    this.#loop(async () => {
      if (await limiter.allow()) {
        this.permits++;
        this.allowed.step();
      }
      await delay(20);
    });
  }

  async stop(): Promise<void> {
    this.#stop.abort();
    await Promise.all(this.#loops);
  }

  async #lock(db: Client, name: string): Promise<void> {
    const lock = await acquire(db, 'recipes:lock', { leaseMs: LEASE_MS, signal: this.#stop.signal });
    if (lock.isHeld()) {
      this.resource.enter(name, lock.token);
      for (let step = 0; step < 3 && lock.isHeld(); step++) await delay(5);
      this.resource.leave();
      this.locked.step();
    }
    await lock.release();
  }

  async #lead(db: Client, name: string): Promise<void> {
    const options = { leaseMs: LEASE_MS, signal: this.#stop.signal };
    await lead(db, 'recipes:leader', options, async ({ token, signal }) => {
      if (signal.aborted) return;
      this.office.enter(name, token());
      // For longer than a renewal takes to come.
      await delay(LEASE_MS / 2, undefined, { signal }).catch(() => undefined);
      this.office.leave();
      this.led.step();
    });
  }

  #loop(step: () => Promise<void>): void {
    const run = async (): Promise<void> => {
      while (!this.#stop.signal.aborted) {
        try {
          await step();
        } catch (error) {
          if (this.#stop.signal.aborted) return;
          if (!(error instanceof MemDbError)) throw error;
          await delay(50);
        }
      }
    };
    this.#loops.push(run());
  }
}

const LIMIT = { perSecond: 40, burst: 5 };

/** Kills two nodes of three at once, and starts them again. */
async function killTwo(t: ExecutionContext, dev: DevCluster): Promise<void> {
  const victims = [1, 2];
  for (const at of victims) process.kill(dev.cluster().nodes[at]?.pid ?? 0, 'SIGKILL');
  await delay(200);
  const again = victims.map((at) => startMemDb(t, ['dev', 'start', `${at + 1}`], { directory: dev.directory }));
  await Promise.all(again.map((program) => program.printed(/serves again/)));
}

test('the lock, leader, unique id and rate limiter recipes stay correct while two nodes restart', async (t) => {
  const dev = await startDev(t, temporaryDirectory(t));
  const beganMs = performance.now();
  const clients = await Promise.all(
    Array.from({ length: WORKERS }, () => connect(dev.cluster().clientUrl, { connectTimeoutMs: 60_000 })),
  );
  const recipes = new Recipes();
  for (const [worker, db] of clients.entries()) recipes.start(db, worker);
  const { locked, led, numbered, allowed } = recipes;
  const all = [locked, led, numbered, allowed];
  await Promise.all(all.map((progress) => progress.more(STEPS)));
  t.log(`${Math.round(performance.now() - beganMs)} ms until they die`);
  await killTwo(t, dev);
  t.log(`${Math.round(performance.now() - beganMs)} ms until they serve again`);
  await Promise.all(all.map((progress) => progress.more(STEPS)));
  t.log(`${Math.round(performance.now() - beganMs)} ms until all go on`);
  await recipes.stop();
  const seconds = (performance.now() - beganMs) / 1000;
  await Promise.all(clients.map((db) => db.close()));

  t.deepEqual(recipes.resource.problems, []);
  t.deepEqual(recipes.office.problems, []);
  t.is(new Set(recipes.ids).size, recipes.ids.length);
  t.true(recipes.permits <= LIMIT.burst + LIMIT.perSecond * seconds, `${recipes.permits} permits in ${seconds} s`);
  t.is(await stopDev(dev), 0);
});

test('the demo of the example recipes (lock, leader election and others) can be run repeatedly', async (t) => {
  const dev = await startDev(t, temporaryDirectory(t));
  const words = [join(repository, 'examples/recipes.ts'), []] as const;
  for (const round of [1, 2]) {
    const { code, stdout, stderr } = await new Program(t, ...words, dev).ended;
    t.is(code, 0, `round ${round}: ${stderr}`);
    for (const line of [/holds the lock/, /leads/, /has the numbers/, /had \d+ permits/]) {
      t.is(stdout.toString().match(new RegExp(line, 'g'))?.length, WORKERS);
    }
  }
  t.is(await stopDev(dev), 0);
});
