import { type Job, type MemDbError, queue, type Worker } from '@memdb/client';
import { ONCE_MS } from '@memdb/protocol';
import { z } from 'zod';
import type { BackupStage } from '../backup/backup-stage.js';
import { clientOn, proposerOf } from './support/client-stage.js';
import { beforeUpgrade, staged } from './support/staged.js';

const Hook = z.object({ n: z.number() });
const hooks = queue('hooks', Hook, { attempts: 3, backoffMs: 100 });
const NONE = { waiting: 0, running: 0, failed: 0, held: 0 };
const quiet = { onError: () => {} };

async function until(stage: BackupStage, isDone: () => unknown): Promise<void> {
  while (!(await isDone())) await stage.pause(20);
}

const drained = (stage: BackupStage, space = 'acme', of = hooks) =>
  until(stage, async () => {
    const { waiting, running } = await stage.db.space(space).jobs(of).count();
    return waiting + running === 0;
  });

const whenAborted = ({ signal }: Job): Promise<never> =>
  new Promise((_, reject) => signal.addEventListener('abort', () => reject(signal.reason)));

staged('a job exists exactly if its commit has happened, and runs when it is due', { nodes: 3 }, async (t, stage) => {
  const { db, world } = stage;
  const acme = db.space('acme');
  const seen: [number, number][] = [];
  await using _ = db.work(hooks, ({ data }) => seen.push([data.n, world.nowMs - startMs]));
  await stage.pause(1000);
  const startMs = world.nowMs;
  await t.throwsAsync(
    acme.transaction((tx) => [tx.enqueue(hooks, { n: 0 }), tx.add('stock', -1, { min: 0 })]),
    { code: 'out-of-bounds' },
  );
  await acme.transaction((tx) => {
    tx.set('k', 'v');
    tx.enqueue(hooks, { n: 1 });
    tx.enqueue(hooks, { n: 3 }, { delayMs: 90_000.5 });
  });
  t.regex(
    (await acme.enqueue(hooks, { n: 2 }, { at: new Date(stage.ports.clock.wallMs() + 5000) })) as string,
    /^[0-9a-f]{32}$/,
  );
  await stage.pause(6000);
  t.like(await acme.size(), { keys: 1, jobs: 1, receipts: 0 });
  const before = db.stats.operations;
  await stage.pause(80_000);
  t.is(db.stats.operations - before, 3, 'an idle worker renews one poll at each node in a minute');
  await drained(stage);
  t.deepEqual(
    seen.map(([n, ms]) => [n, Math.floor(ms / 200)]),
    [
      [1, 0],
      [2, 25],
      [3, 450],
    ],
  );
  t.deepEqual(Object.keys(await acme.size()), ['keys', 'bytes']);
});

staged(
  'jobs with one key run in order, one at a time, and can be replaced, skipped and cancelled',
  {},
  async (t, stage) => {
    const acme = stage.db.space('acme');
    await Promise.all([1, 2, 3].map((n) => acme.enqueue(hooks, { n }, { key: 7 })));
    await acme.enqueue(hooks, { n: 10 }, { key: 'r', delayMs: 60_000 });
    await acme.enqueue(hooks, { n: 11 }, { key: 'r', ifWaiting: 'replace', delayMs: 5000 });
    t.is(await acme.enqueue(hooks, { n: 12 }, { key: 'r', ifWaiting: 'skip' }), undefined);
    for (const key of ['c', 'd']) await acme.enqueue(hooks, { n: 20 }, { key });
    await acme.transaction((tx) => tx.cancel(hooks, 'c'));
    t.deepEqual([await acme.cancel(hooks, 'd'), await acme.cancel(hooks, 'd')], [1, 0]);
    const steps: string[] = [];
    await using _ = stage.db.work(
      hooks,
      async ({ data, key, attempt }) => {
        steps.push(`${key}:${data.n}`);
        await stage.pause(100);
        if (data.n === 1 && attempt === 1) throw new Error('not yet');
        steps.push('done');
      },
      quiet,
    );
    await drained(stage);
    t.is(steps.join(' '), '7:1 7:1 done 7:2 done 7:3 done r:11 done');
  },
);

staged(
  'a job that keeps failing is kept with its error, which reaches the log, and can be retried or deleted',
  {},
  async (t, stage) => {
    const acme = stage.db.space('acme');
    const id = (await acme.enqueue(hooks, { n: 1 }, { key: 'k' })) as string;
    const malformed = (await acme.enqueue(queue('hooks'), 'of a newer program')) as string;
    const logged: unknown[] = [];
    let isDown = true;
    const handler = () =>
      isDown ? Promise.reject(new Error('fetch failed', { cause: new Error('ECONNREFUSED') })) : 0;
    await using _ = stage.db.work(hooks, handler, {
      onError: (error, job) => job?.id === id && logged.push([(error as Error).message, job.attempt]),
    });
    await drained(stage);
    t.deepEqual(
      logged,
      [1, 2, 3].map((attempt) => ['fetch failed', attempt]),
    );
    const failed = await Array.fromAsync(acme.jobs(hooks).list('failed'));
    t.like(failed, [
      { id, key: 'k', attempts: 3, data: { n: 1 } },
      { id: malformed, data: 'of a newer program' },
    ]);
    t.regex(failed[0].error as string, /^Error: fetch failed\ncaused by Error: ECONNREFUSED\n {4}at /);
    t.regex(failed[1].error as string, /does not match the schema/);
    isDown = false;
    t.deepEqual(
      [
        await acme.jobs(hooks).retry(id),
        await acme.jobs(hooks).delete(malformed),
        await acme.jobs(hooks).retry(malformed),
      ],
      [true, true, false],
    );
    await drained(stage);
    t.deepEqual(await acme.jobs(hooks).count(), NONE);
  },
);

staged('without onError, errors go to the console', {}, async (t, stage) => {
  const lines: unknown[][] = [];
  const { error } = console;
  console.error = (...words) => lines.push(words);
  t.teardown(() => Object.assign(console, { error }));
  await stage.db.space('a\u001b').enqueue(hooks, { n: 1 });
  await using _ = stage.db.work(hooks, () => Promise.reject('no'));
  await until(stage, () => lines.length);
  t.regex(lines[0].join(' '), /attempt 1 of the job \w+ in the queue "hooks" of the space "a\\u001b" has failed: no$/);
});

staged('tenants take turns, and no worker or space runs more than its share', { nodes: 3 }, async (t, stage) => {
  const limited = queue('limited', Hook, { perSpace: 3 });
  const fill = (space: string, of: typeof hooks, count: number) =>
    stage.db.space(space).transaction((tx) => Array.from({ length: count }, (_, n) => tx.enqueue(of, { n })));
  await Promise.all([fill('busy', hooks, 400), fill('busy', limited, 40)]);
  const running = { hooks: 0, limited: 0 };
  const [most, begun] = [{ ...running }, [] as unknown[]];
  const handlerOf =
    (name: keyof typeof running) =>
    async ({ space }: Job) => {
      most[name] = Math.max(most[name], ++running[name]);
      if (name === 'hooks') begun.push(space.name);
      await stage.pause(50);
      running[name]--;
    };
  const workers = [
    stage.db.work(hooks, handlerOf('hooks'), { concurrency: 8 }),
    ...[1, 2].map(() => stage.db.work(limited, handlerOf('limited'))),
  ];
  for (const name of ['a', 'b', 'c', 'd']) {
    await stage.pause(330);
    await fill(name, hooks, 1);
    const before = begun.length;
    await until(stage, () => begun.includes(name));
    t.true(begun.indexOf(name) - before <= 8, `${begun.indexOf(name) - before} jobs have passed`);
  }
  await Promise.all([drained(stage, 'busy'), drained(stage, 'busy', limited)]);
  t.deepEqual([most, begun.length], [{ hooks: 8, limited: 3 }, 404]);
  await Promise.all(workers.map((worker) => worker.stop()));
});

staged(
  'a lease is renewed while its handler runs, and a frozen worker cannot finish after another',
  { nodes: 3 },
  async (t, stage) => {
    const acme = stage.db.space('acme');
    const frozen = await clientOn(stage.cluster, 'frozen');
    const outcomes: unknown[] = [];
    const thawed = Promise.withResolvers<void>();
    const handler = async (job: Job) => {
      if (job.attempt === 1) await thawed.promise;
      const finished = job.finish((tx) => void tx.add('paid', 1));
      outcomes.push([job.attempt, await finished.catch((error: MemDbError) => error.code), job.signal.aborted]);
    };
    frozen.work(hooks, handler, { leaseMs: 3000, ...quiet });
    await acme.enqueue(hooks, { n: 1 });
    await stage.pause(1000);
    await using _ = stage.db.work(hooks, handler);
    await stage.pause(20_000);
    t.like(await Array.fromAsync(acme.jobs(hooks).list('running')), [{ attempts: 1 }]);
    stage.world.pause('frozen');
    await drained(stage);
    stage.world.resume('frozen');
    await stage.pause(3000);
    thawed.resolve();
    await frozen.close();
    t.deepEqual(
      [outcomes, await acme.get('paid')],
      [
        [
          [2, undefined, false],
          [1, 'lease-lost', true],
        ],
        '1',
      ],
    );
  },
);

staged('a renewal that finds the lease lost amid finish leaves no rejection unhandled', {}, async (t, stage) => {
  const other = await clientOn(stage.cluster, 'other');
  const failure = Promise.withResolvers<unknown>();
  const slowly = (job: Job) => job.finish(() => stage.pause(1000));
  await using _ = stage.db.work(hooks, slowly, { leaseMs: 600, onError: failure.resolve });
  await other.space('acme').enqueue(hooks, { n: 1 });
  await stage.pause(100);
  await other.space('acme').drop();
  t.like(await failure.promise, { code: 'lease-lost' });
});

staged('a job that outlasts timeoutMs is aborted, and one that never ends frees its place', {}, async (t, stage) => {
  const once = queue('once', Hook, { attempts: 1 });
  for (const n of [1, 2]) await stage.db.space('acme').enqueue(once, { n });
  const options = { timeoutMs: 1000, leaseMs: 3000, concurrency: 1, ...quiet };
  await using _ = stage.db.work(once, (job) => (job.data.n === 1 ? new Promise(() => {}) : whenAborted(job)), options);
  await drained(stage, 'acme', once);
  const failed = await Array.fromAsync(stage.db.space('acme').jobs(once).list('failed'));
  t.deepEqual(
    failed.map(({ error }) => /over 1000 ms/.test(`${error}`)),
    [true, true],
  );
});

for (const [name, stop] of [
  ['stop', (worker: Worker) => worker.stop(10_000)],
  ['close', (_: Worker, db: BackupStage['db']) => db.close()],
] as const)
  staged(`${name} lets short jobs finish, and gives long ones back uncounted`, { nodes: 3 }, async (t, stage) => {
    const db = await clientOn(stage.cluster, 'worker');
    for (const n of [1, 2, 3, 4]) await stage.db.space('acme').enqueue(hooks, { n });
    const errors: unknown[] = [];
    const handler = async (job: Job<{ n: number }>) => {
      if (job.data.n === 1) return stage.pause(3000).then(() => job.finish((tx) => tx.set('short', 'done')));
      return job.data.n === 2 ? whenAborted(job) : new Promise(() => {});
    };
    const worker = db.work(hooks, handler, { concurrency: 3, onError: (error) => errors.push(error) });
    await stage.pause(500);
    const startMs = stage.world.nowMs;
    await stop(worker, db);
    t.is(Math.round((stage.world.nowMs - startMs) / 1000), 11);
    const waiting = await Array.fromAsync(stage.db.space('acme').jobs(hooks).list('waiting'));
    t.deepEqual(
      [waiting.map(({ attempts }) => attempts), errors, await stage.db.space('acme').get('short')],
      [[0, 0, 0], [], 'done'],
    );
  });

staged('once commits in another space for only one attempt, and later ones get its result', {}, async (t, stage) => {
  const { db } = stage;
  const [results, refusals]: unknown[][] = [[], []];
  await db.space('acme').enqueue(hooks, { n: 5 });
  await using _ = db.work(
    hooks,
    async (job) => {
      results.push(await job.once(db.space('payee'), (tx) => [tx.add('credit', job.data.n)].length + job.attempt));
      results.push(await job.once(db.space('absent'), async (tx) => (await tx.get('open')) !== undefined));
      results.push(await job.once(db.space('adder'), (tx) => tx.add('credit', 1)));
      await job.once(db.space('payee'), () => 0).catch((error: MemDbError) => refusals.push(error.code));
      if (job.attempt === 1)
        await db
          .space('absent')
          .set('open', 'late')
          .then(() => Promise.reject(new Error('crash')));
      // The worker waits for a call that the handler has not awaited.
      void job.finish((tx) => tx.set('state', 'paid'));
    },
    quiet,
  );
  await drained(stage);
  t.deepEqual(
    [results, refusals],
    [
      [2, false, undefined, 2, false, undefined],
      ['bad-request', 'bad-request'],
    ],
  );
  t.deepEqual([await db.space('payee').get('credit'), await db.space('acme').get('state')], ['5', 'paid']);
  t.deepEqual(await Array.fromAsync(db.space('payee').keys()), ['credit']);
  t.like(await db.space('payee').size(), { keys: 1, jobs: 0, receipts: 1 });
});

staged('two attempts that overlap pay once', {}, async (t, stage) => {
  const frozen = await clientOn(stage.cluster, 'frozen');
  const [hasRead, isPaid] = [Promise.withResolvers<void>(), Promise.withResolvers<void>()];
  const results: unknown[] = [];
  const pay = (db: typeof frozen) => async (job: Job) => {
    results.push(
      await job.once(
        db.space('payee'),
        async (tx) => {
          hasRead.resolve();
          if (job.attempt === 1) await isPaid.promise;
          tx.add('credit', 1);
          return job.attempt;
        },
        { timeoutMs: 60_000 },
      ),
    );
    isPaid.resolve();
  };
  frozen.work(hooks, pay(frozen), { leaseMs: 1000, ...quiet });
  await stage.db.space('acme').enqueue(hooks, { n: 1 });
  await hasRead.promise;
  stage.world.pause('frozen');
  await using _ = stage.db.work(hooks, pay(stage.db));
  await isPaid.promise;
  stage.world.resume('frozen');
  await frozen.close();
  t.deepEqual([results, await stage.db.space('payee').get('credit')], [[2, 2], '1']);
});

staged('once fails its job at once when the receipt may be gone', {}, async (t, stage) => {
  await stage.db.space('acme').enqueue(hooks, { n: 1 });
  stage.world.jumpWallClock('n1', ONCE_MS + 1000);
  await using _ = stage.db.work(hooks, (job) => job.once(stage.db.space('payee'), (tx) => tx.add('credit', 1)), quiet);
  await drained(stage);
  const [{ attempts, error }] = await Array.fromAsync(stage.db.space('acme').jobs(hooks).list('failed'));
  t.deepEqual(
    [attempts, /seven days/.test(`${error}`), await stage.db.space('payee').get('credit')],
    [1, true, undefined],
  );
});

staged('jobs go on while each node in turn is dead', { nodes: 3 }, async (t, stage) => {
  const done: string[] = [];
  await using _ = stage.db.work(
    hooks,
    (job) => job.finish((tx) => tx.add('done', 1)).then(() => done.push(job.id)),
    quiet,
  );
  for (const node of stage.cluster.names) {
    stage.cluster.crash(node);
    const startMs = stage.world.nowMs;
    const ids = await Promise.all(Array.from({ length: 12 }, (_, n) => stage.db.space(`t${n}`).enqueue(hooks, { n })));
    await until(stage, () => ids.every((id) => done.includes(id as string)));
    t.true(stage.world.nowMs - startMs < 4000, `${stage.world.nowMs - startMs} ms`);
    stage.cluster.start([node]);
    await stage.pause(5000);
  }
  t.is(new Set(done).size, done.length);
});

staged('a worker gets only the jobs of its keyPrefix, and learns that it lacks a right', {}, async (t, stage) => {
  const shop = await clientOn(stage.cluster, 'shop', { keyPrefix: 'shop:' });
  const [seen, errors]: unknown[][] = [[], []];
  await Promise.all([
    shop.space('acme').enqueue(hooks, { n: 1 }),
    stage.db.space('shop:acme').enqueue(hooks, { n: 2 }),
  ]);
  shop.work(hooks, ({ space, data }) => seen.push([space.name, data.n]));
  const reader = await stage.restricted({ read: [''] });
  reader.work(hooks, () => seen.push('by the reader'), { onError: (error) => errors.push((error as MemDbError).code) });
  await stage.pause(20_000);
  await Promise.all([shop.close(), reader.close()]);
  t.deepEqual([seen, errors], [[['acme', 1]], ['not-permitted']]);
});

staged(
  'what is beyond a limit, or a slip, is refused, and stores nothing',
  { valueBytesMax: 1024 * 1024, segmentBytes: 4 * 1024 * 1024 },
  async (t, { db }) => {
    const acme = db.space('acme');
    const any = queue('any');
    for (const [code, slip] of [
      ['value-too-large', () => acme.enqueue(any, 'x'.repeat(262_143))],
      ['value-too-large', () => acme.enqueue(any, 1, { key: 'k'.repeat(257) })],
      ['value-too-large', () => queue('q'.repeat(201))],
      [
        'value-too-large',
        () => acme.transaction((tx) => Array.from({ length: 33 }, (_, at) => tx.enqueue(queue(`q${at}`), 1))),
      ],
      // @ts-expect-error
      ['bad-request', () => acme.enqueue(hooks, { n: 'text' })],
      // @ts-expect-error
      ['bad-request', () => acme.enqueue('hooks', 1)],
      // @ts-expect-error
      ['bad-request', () => acme.enqueue(any, 1, { delay: 5 })],
      ['bad-request', () => acme.enqueue(any, undefined)],
      ['bad-request', () => acme.enqueue(any, 1, { ifWaiting: 'skip' })],
      ['bad-request', () => acme.enqueue(any, 1, { at: new Date(1.9e9) })],
      ['bad-request', () => acme.enqueue(any, 1, { delayMs: Number.NaN })],
      ['bad-request', () => db.work(any, () => {}, { concurrency: 0 })],
      ['not-supported', () => db.database(16).transaction((tx) => tx.enqueue(any, 1))],
    ] as const)
      await t.throwsAsync(async () => slip(), { code }, `${slip}`);
    t.deepEqual(await acme.size(), { keys: 0, bytes: 0 });
    t.truthy(await acme.enqueue(any, 'x'.repeat(262_142)));
  },
);

const { options, upgrade } = beforeUpgrade();
staged('a worker that starts before format 10 says so, and begins with the switch', options, async (t, stage) => {
  const errors: unknown[] = [];
  await using _ = stage.db.work(hooks, () => {}, { onError: (error) => errors.push((error as MemDbError).code) });
  await t.throwsAsync(
    stage.db.space('acme').transaction((tx) => tx.enqueue(hooks, { n: 1 })),
    { code: 'not-supported' },
  );
  await upgrade(stage);
  await stage.db.space('acme').enqueue(hooks, { n: 1 });
  await drained(stage);
  t.deepEqual(errors, ['not-supported']);
});

staged(
  'an asynchronous schema keeps the order of jobs, and its refusal takes the commit back',
  {},
  async (t, stage) => {
    const Slow = z.number().refine((ms) => stage.pause(ms).then(() => ms !== 13));
    const [slow, acme] = [queue('slow', Slow), stage.db.space('acme')];
    const commit = (...all: number[]) => acme.transaction((tx) => all.map((ms) => tx.enqueue(slow, ms, { key: 'k' })));
    await commit(50, 1);
    await t.throwsAsync(commit(2, 13), { code: 'bad-request' });
    await Promise.all([40, 3].map((ms) => acme.enqueue(slow, ms, { key: 'k' })));
    t.deepEqual(
      (await Array.fromAsync(acme.jobs(slow).list('waiting'))).map(({ data }) => data),
      [50, 1, 40, 3],
    );
  },
);

staged(
  'a worker that cannot reach the proposer of a busy space gets its job from another node',
  { nodes: 3 },
  async (t, stage) => {
    const { db, cluster, world } = stage;
    const acme = db.space('acme');
    await acme.enqueue(hooks, { n: 1 });
    await using other = await clientOn(cluster, 'worker');
    world.cut(await proposerOf(db, cluster, 'acme'), 'worker');
    let hasRun = false;
    other.work(hooks, () => (hasRun = true), quiet);
    for (let writes = 0; writes < 100 && !hasRun; writes++, await stage.pause(200)) await acme.set('k', `${writes}`);
    t.true(hasRun);
  },
);
