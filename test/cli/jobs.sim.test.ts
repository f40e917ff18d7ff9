import { JOB_STATES, ONCE_MS } from '@memdb/protocol';
import { commandsFor } from '../../src/cli/command-table.js';
import type { BackupStage } from '../backup/backup-stage.js';
import { staged } from '../client/support/staged.js';
import { commit, RawSpace, type Words } from '../harness/support/raw-space.js';
import { application } from './sim-application.js';

// Loading a command takes real time, in which the simulated time would run on.
await commandsFor([]);

const CLUSTER = { nodes: 5, partitions: 16 };
const hex = (id: string): string => Buffer.from(id, 'latin1').toString('hex');

async function shopOf(stage: BackupStage) {
  const { memdb } = await application(stage, 'shop');
  const run = async (line: string, io = {}): Promise<string> => {
    const { code, text } = await memdb(`jobs ${line}`.trim().split(' '), io);
    return `${code} ${text}`;
  };
  let made = 0;
  return {
    run,
    json: async (line: string) => JSON.parse(/{.*}/.exec(await run(`${line} --json`.trim()))?.[0] ?? ''),
    space: (name: string, queue = 'hooks') => new RawSpace(stage.db, `shop:${name}`, `shop:${queue}`),
    /** Stores jobs that were first due so long ago. */
    load: async (space: RawSpace, state: string, count: number, ageMs = 0) => {
      const dueMs = Math.floor(stage.ports.clock.wallMs()) - ageMs;
      const job = (): Words => [
        'memdb.load',
        space.queue,
        state,
        `${++made}`.padStart(16),
        '',
        3,
        dueMs,
        dueMs,
        '1',
        '',
      ];
      for (let left = count; left > 0; left -= 200)
        await space.run(...commit(...Array.from({ length: Math.min(left, 200) }, job)));
    },
  };
}

/** A metric of the running nodes, by its labels. */
function metric(
  { cluster }: BackupStage,
  name: string,
  join: (one: number, other: number) => number,
  nodes = cluster.names,
) {
  const values: Record<string, number> = {};
  for (const node of nodes)
    for (const [labels, value] of cluster.ports(node).telemetry.series.get(name)?.() ?? []) {
      const id = Object.values(labels).join(' ');
      values[id] = join(values[id] ?? 0, value);
    }
  return values;
}
const plus = (one: number, other: number): number => one + other;

staged(
  'memdb jobs, the status and the metrics have the figures of the cluster, also without a node',
  CLUSTER,
  async (t, stage) => {
    const { run, json, space, load } = await shopOf(stage);
    await space('t7').enqueue('"the oldest"');
    await space('dead', 'mails').enqueue('"its worker dies"');
    await space('dead', 'mails').take(1, 100_000);
    await stage.pause(130_000);
    for (let at = 0; at < 20; at++) {
      const tenant = space(`t${at}`);
      await tenant.enqueueMany(at === 7 ? 0 : 2);
      await tenant.enqueue('"tomorrow"', '', 86_400_000);
      if (at < 3) await tenant.take(1, 3_600_000);
      await load(tenant, at % 4 ? 'held' : 'failed', 1, at === 9 ? 4 * 86_400_000 : 0);
    }
    await new RawSpace(stage.db, 'other', 'plain').enqueue('"of no application"');
    const counts = { waiting: 56, running: 3, failed: 5, held: 15 };
    for (const nodes of [stage.cluster.names, stage.cluster.names.slice(1)]) {
      if (nodes.length === 4) stage.cluster.crash('n1');
      await stage.pause(nodes.length === 4 ? 10_000 : 100);
      t.regex(await run(''), /^0 APPLICATION .*\nshop +56 +3 +5 +15 +2m +"hooks"\nshop +0 +1 +0 +0 +\S+ +"mails"\n/);
      t.like(await json('--queue hooks'), {
        queues: [{ application: 'shop', queue: 'hooks', ...counts, oldest: { space: 't7' } }],
      });
      t.regex((await stage.beginMemdb('status')).text, /warning +15 jobs are held .* memdb jobs resume/);
      const sums = metric(stage, 'jobs', plus, nodes);
      t.deepEqual(
        JOB_STATES.map((state) => sums[`shop hooks ${state}`]),
        Object.values(counts),
      );
      const [due, stopped] = ['due', 'stopped'].map((age) =>
        metric(stage, `jobs_oldest_${age}_seconds`, Math.max, nodes),
      );
      t.deepEqual([Math.floor(due['shop hooks'] / 60), Math.round(due['shop hooks'] - due['shop mails'])], [2, 100]);
      t.deepEqual(
        [Math.floor(stopped['shop hooks'] / 3600), stopped['shop mails'], sums[' plain waiting']],
        [96, 0, 1],
      );
    }
    t.regex(await run('--space t7'), /\nshop +2 +0 +0 +1 +2m +"hooks"\n$/);
    t.regex((await stage.beginMemdb('jobs')).text, /\n- +1 .*"plain"\nshop +56 .*"shop:hooks"\n/);
  },
);

staged('the series of queues are bounded, add up, and end with their jobs', {}, async (t, stage) => {
  const { space } = await shopOf(stage);
  for (let at = 0; at < 60; at++) await space(`t${at % 2}`, `q${100 + at}`).enqueue('"data"');
  await new RawSpace(stage.db, 'other', 'z').enqueue('"data"');
  const waiting = () => Object.entries(metric(stage, 'jobs', plus)).filter(([labels]) => labels.endsWith('waiting'));
  t.deepEqual(
    [waiting().length, waiting().slice(49)],
    [
      52,
      [
        ['shop q149 waiting', 1],
        ['shop (other) waiting', 10],
        [' z waiting', 1],
      ],
    ],
  );
  for (const name of ['t0', 't1']) await space(name).run('memdb.drop');
  t.is(waiting().length, 1);
});

staged('failed jobs are listed, opened, retried and deleted', CLUSTER, async (t, stage) => {
  const { run, json, space, load } = await shopOf(stage);
  const [acme, large, mails] = [space('acme'), space('large'), space('acme', 'mails')];
  await acme.enqueue('{"url":"x"}', 'ticket 7');
  const id = hex((await acme.failNext('Error: no route\n    at post')).id);
  await load(large, 'failed', 1200);
  await load(mails, 'failed', 2);
  await stage.pause(100);
  t.regex(
    await run('failed --limit 1'),
    RegExp(`^0 ID .*\n${id} +\\S+Z +1 +"hooks" +"acme" +"Error: no route"\nmemdb: there are more`),
  );
  t.like(await json('failed --limit 2000'), { count: 1203, complete: true });
  t.like(await json('failed --queue mails'), { count: 2 });
  t.regex(
    await run(`show ${id}`),
    /space +"acme"\nkey +"ticket 7"\nattempts +1\n.*data\n {2}{"url":"x"}\nerror\n {2}Error: no route\n {6}at post\n$/s,
  );
  t.like(await json(`show ${id}`), { id, queue: 'hooks', space: 'acme', data: '{"url":"x"}', isLate: false });
  for (const line of ['retry', `retry ${id} --all`, 'delete', 'retry --all --queue=', 'delete --failed'])
    t.regex(await run(line), /^2 /, line);
  t.regex(await run('show 7'), /32 hexadecimal digits/);

  t.is(await run(`retry ${id}`), '0 retried 1 failed job\n');
  t.like(await acme.take(), [{ attempts: 1, data: '{"url":"x"}' }]);
  for (const verb of ['show', 'retry', 'delete']) t.regex(await run(`${verb} ${id}`), /^3 .*no failed job/);
  t.is(await run('retry --all --dry-run'), '0 1202 failed jobs; nothing was retried\n');
  t.is(await run('retry --all --space large'), '0 retried 1200 failed jobs\n');
  t.is(await run(`delete ${hex((await mails.jobs('failed'))[0].id)}`), '0 deleted 1 failed job\n');
  t.deepEqual([await large.counts(), await mails.counts()], [{ waiting: 1200 }, { failed: 1 }]);
  t.like(await json('delete --failed --yes'), { counted: 1, deleted: 1 });
  t.deepEqual([await mails.counts(), await acme.counts()], [{}, { running: 1 }]);
});

staged('held jobs are resumed or deleted, after a count of those that are too late for once', {}, async (t, stage) => {
  const { run, json, space, load } = await shopOf(stage);
  const tenants = Array.from({ length: 1001 }, (_, at) => space(`t${at}`));
  const [old, staging, neighbour] = [
    space('old', 'pay'),
    space('memdb-staging:0', 'pay'),
    new RawSpace(stage.db, 'other'),
  ];
  await Promise.all([...tenants, staging, neighbour].map((tenant) => load(tenant, 'held', 1)));
  await load(tenants[0], 'held', 1500);
  t.is(await run('resume --queue hooks'), '0 resumed 2501 held jobs\n');
  t.deepEqual(await tenants[0].counts(), { waiting: 1501 });

  for (const [state, verb, done] of [
    ['held', 'resume', 'resumed'],
    ['failed', 'retry --all', 'retried'],
  ]) {
    await load(old, state, 2, ONCE_MS + 1000);
    await load(old, state, 1, ONCE_MS - 60_000);
    const refusing = { inputIsTerminal: true, readLine: async () => 'n' };
    t.regex(
      await run(verb, refusing),
      RegExp(`^1 .*2 of 3 ${state} jobs were first due over seven days ago.*too-late`),
    );
    t.like(await json(`${verb} --dry-run`), { counted: 3, late: 2, [done]: 0 });
    t.like(await json(`${verb} --yes`), { counted: 3, late: 2, [done]: 3 });
  }
  await load(old, 'held', 4);
  t.like(await json('held'), { count: 4 });
  t.is(await run('delete --held --yes'), '0 deleted 4 held jobs\n');
  t.deepEqual(await Promise.all([old, staging, neighbour].map((one) => one.counts())), [
    { waiting: 6 },
    { held: 1 },
    { held: 1 },
  ]);
});

staged('memdb jobs says that format 9 has none', { formats: new Map([['n1', 9]]) }, async (t, stage) => {
  t.regex((await stage.beginMemdb('jobs')).text, /need cluster format 10/);
});
