import { type JOB_STATES, ONCE_MS } from '@memdb/protocol';
import type { ExecutionContext } from 'ava';
import { commandsFor } from '../../src/cli/command-table.js';
import { BackupStage } from '../backup/backup-stage.js';
import { staged } from '../client/support/staged.js';
import { intercepted } from '../harness/support/intercepted-client.js';
import { commit, RawSpace } from '../harness/support/raw-space.js';
import { application, fileWith, linesOf } from './sim-application.js';

/** What restores and imports do with jobs, receipts and indexes, beyond the table in `test/stored-things`. */

// Loading a command takes real time, in which the simulated time would run on.
await commandsFor([]);

const [EMAIL, STATUS] = ['["user:",1,"email"]', '["user:",0,"status"]'];
const RECEIPT = 'r'.repeat(16);
/** A space of the first size takes one request, and one of the second is staged. */
const SIZES = [6, 2400];
const row = (at: number | string): string => JSON.stringify({ email: `${at}@example.com`, status: 'open' });

/** Copies the application `shop` and writes it back, with a backup or an export. Its methods return the exit code and the text. */
async function toolOf(stage: BackupStage, name: 'restore' | 'import') {
  const shop = await application(stage, 'shop');
  const shown = ({ code, text }: { code: number; text: string }) => `${code} ${text}`;
  let file = '';
  return {
    space: (space = 't') => new RawSpace(stage.db, `shop:${space}`, 'shop:hooks'),
    copy: async () => {
      if (name === 'restore') await stage.beginMemdb('backup --to B');
      else file = (await shop.memdb(['export'])).text;
    },
    /** The options are those of an import. */
    write: async (options = '') => {
      const words = options.split(' ').filter(Boolean);
      if (name === 'import') return shown(await shop.memdb(['import', 'f.jsonl', ...words], fileWith(file)));
      const flags = words.map((word) =>
        word.replace('--replace-spaces', '--overwrite').replace('--if-absent', '--merge'),
      );
      return shown(await stage.beginMemdb(['restore', '--from', 'B', '--app', 'shop', ...flags]));
    },
  };
}

function forBoth(
  title: string,
  body: (t: ExecutionContext, tool: Awaited<ReturnType<typeof toolOf>>, stage: BackupStage) => Promise<void>,
) {
  for (const name of ['restore', 'import'] as const)
    staged(`${name}: ${title}`, {}, async (t, stage) => body(t, await toolOf(stage, name), stage));
}

forBoth(
  'jobs come back held and in the order of their key, except failed and cancelled ones',
  async (t, tool, { db }) => {
    for (const size of SIZES) {
      const space = tool.space();
      await space.enqueue('"\xff fails"');
      await space.failNext('no route');
      await space.enqueue('"cancelled"', 'gone');
      await space.take();
      await space.run('memdb.cancel', space.queue, 'gone');
      await space.enqueueMany(size, (at) => `key ${at % 3}`);
      await space.enqueue('"later"', '', 86_400_000);
      const [, retried] = await space.take(2);
      await space.run('memdb.fail', space.queue, 25, 1, 'try again', ...retried.lease);
      const listed = async (...states: (typeof JOB_STATES)[number][]) =>
        (await Promise.all(states.map((state) => space.jobs(state))))
          .flat()
          .toSorted((one, other) => (one.id < other.id ? -1 : 1));
      const withoutTimes = (jobs: Awaited<ReturnType<typeof listed>>) => jobs.map(({ timeMs: _, ...job }) => job);
      const [failed, open] = [
        await listed('failed'),
        (await listed('running', 'waiting')).filter(({ key }) => key !== 'gone'),
      ];
      await tool.copy();
      await space.run('memdb.drop');

      const text = await tool.write();
      t.regex(text, RegExp(`^0 .*; ${size + 2} jobs (re)?stored`, 's'));
      t.regex(text, RegExp(`${size + 1} jobs are held until \`memdb jobs resume( --app shop)?\``));
      t.deepEqual(await space.counts(), { failed: 1, held: size + 1 });
      t.deepEqual([await listed('failed'), withoutTimes(await listed('held'))], [failed, withoutTimes(open)]);
      while (await space.run('memdb.resume', space.queue));
      for (let first = 0; first < 6; first += 3) {
        const jobs = await space.take(10);
        t.deepEqual(jobs.map(({ data }) => Number(data)).sort(), [first, first + 1, first + 2]);
        for (const job of jobs) await space.done(job);
      }
      t.deepEqual(await Array.fromAsync(db.keys()), ['shop:t'], 'no staging key is left');
      await space.run('memdb.drop');
    }
  },
);

forBoth('indexes are built anew, and keep their old duplicates', async (t, tool) => {
  for (const size of SIZES) {
    const space = tool.space();
    for (let at = 0; at < size; at += 6)
      await space.run('mset', ...[0, 1, 2, 3, 4, 5].flatMap((step) => [`user:${at + step}`, row(at + step)]));
    await space.run('set', 'user:twin', row(1));
    for (const definition of [EMAIL, STATUS]) await space.build(definition);
    const indexes = await space.run('memdb.indexes');
    await tool.copy();
    for (const options of ['', '--replace-spaces']) {
      await (options === '' ? space.run('memdb.drop') : space.run('del', 'user:twin'));
      t.regex(await tool.write(options), /^0 .*2 indexes (re)?stored/s);
      t.deepEqual(await space.run('memdb.indexes'), indexes);
      t.deepEqual(await space.run('memdb.duplicates', EMAIL, ''), [null, ['user:1', 'user:twin']]);
      t.regex(await space.run('set', 'user:new', row(2)), /^DUPLICATE/);
    }
    await space.run('memdb.drop');
  }
});

forBoth(
  'a merge adds what the space lacks, never a job twice, and names a row that a unique index refuses',
  async (t, tool) => {
    for (const size of SIZES) {
      const space = tool.space();
      await space.run(...commit(['set', 'user:1', row(1)], ['memdb.keep', RECEIPT, 2e12, 'yes']));
      await space.build(STATUS);
      await space.enqueueMany(size);
      await tool.copy();
      const [finished] = await space.take(2);
      await space.done(finished);
      await space.failNext('no');
      await space.run('memdb.prune', 'user:');
      t.regex(await tool.write('--if-absent'), /^1 .*lacks 1 job and 1 index of the (file|backup)/s);
      t.regex(await tool.write('--merge-spaces'), /^0 (?=.*1 job and 1 index (re)?stored).*1 job is stored as failed/s);
      t.notRegex(await tool.write('--merge-spaces'), /jobs? (re)?stored|held/);
      t.deepEqual(await space.counts(), { waiting: size - 3, running: 1, failed: 2 });
      t.regex(`${(await space.jobs('failed')).find(({ id }) => id === finished.id)?.error}`, /had probably finished/);
      t.is(await space.run('memdb.count', STATUS, '', ''), 1);

      await space.run('memdb.drop');
      await space.run(...commit(['memdb.define', EMAIL], ['set', 'user:2', row(1)]));
      t.regex(
        await tool.write('--merge-spaces'),
        /^1 .*"user:1" is not stored: .*unique index on "email", and its row "user:2"/s,
      );
      t.deepEqual([await space.counts(), await space.run('memdb.receipt', RECEIPT, 2e12)], [{ failed: size }, 'yes']);
      await space.run('memdb.drop');
    }
  },
);

forBoth('a replaced space loses its newer jobs, receipts and indexes, which are counted', async (t, tool) => {
  const space = tool.space();
  await space.run('set', 'user:1', row(1));
  await tool.copy();
  await space.run(...commit(['memdb.define', EMAIL], space.enqueuing('"new"'), ['memdb.keep', RECEIPT, 2e12, 'yes']));
  t.regex(await tool.write(), /^1 /);
  t.regex(await tool.write('--replace-spaces'), /^0 .*; 1 job, 1 receipt and 1 index removed/s);
  t.deepEqual(
    [await space.run('memdb.size'), await space.run('memdb.indexes')].map(({ length }) => length),
    [3, 0],
  );
});

forBoth(
  'a job keeps its first due time, and a receipt is left out once it has had its time',
  async (t, tool, stage) => {
    const space = tool.space();
    const oldMs = Math.floor(stage.ports.clock.wallMs()) - ONCE_MS - 3_590_000;
    await space.run('memdb.load', space.queue, 'held', 'j'.repeat(16), '', 0, oldMs, oldMs, '"old"', '');
    for (const one of [space, tool.space('other')]) await one.run('memdb.keep', RECEIPT, oldMs, 'yes', 'load');
    await tool.copy();
    for (const one of [space, tool.space('other')]) await one.run('memdb.drop');
    await stage.pause(20_000);
    t.regex(await tool.write(), /^0 .*; 1 job (re)?stored/s);
    t.like(await space.jobs('held'), [{ firstDueMs: oldMs }]);
    t.deepEqual(await Array.fromAsync(stage.db.keys()), ['shop:t']);
  },
);

staged(
  'an import removes no job unless it is asked to, and a dry run and compare name what it would',
  {},
  async (t, stage) => {
    const { memdb } = await application(stage, 'shop');
    const [space, other] = ['t', 'other'].map((name) => new RawSpace(stage.db, `shop:${name}`, 'shop:hooks'));
    await space.run(...commit(['set', 'k', 'v'], space.enqueuing('"old"')));
    const file = fileWith((await memdb(['export'])).text);
    const run = async (line: string, wrap?: Parameters<typeof memdb>[2]) => {
      const { code, text } = await memdb(line.replace(/\w+/, '$& f.jsonl').split(' '), file, wrap);
      return `${code} ${text}`;
    };
    t.regex(await run('import --mirror --yes'), /^0 0 keys stored; 1 unchanged; 0 removed\n$/);
    t.deepEqual(await space.counts(), { waiting: 1 });
    let count = 0;
    const late = (names: string[]) => names.includes('memdb.commit') && count++ === 0 && space.enqueue('"late"');
    t.regex(await run('import', (client) => intercepted(client, late)), /^1 .*it has 1 job that the file lacks\. Use/);
    await other.enqueue('"only a job"');
    await space.failNext('no');
    t.regex(await run('import --dry-run'), /^1 .*it has 1 job that the file lacks/s);
    t.regex(await run('import --dry-run --mirror'), /^0 .*to remove +2 jobs/s);
    const differences = await run('compare');
    t.regex(differences, /^3 .*1 key and 1 job of the source compared: 3 differences/s);
    t.regex(differences, /space "t": job \w{32} of "shop:hooks": its state is "unfinished" .* "failed"/);
    t.regex(differences, /space "other": job \w{32} of "shop:hooks": only in MemDB/);
    t.deepEqual([await space.counts(), await other.counts()], [{ waiting: 1, failed: 1 }, { waiting: 1 }]);
    const [json] = /{.*}/.exec(await run('import --mirror --yes --json')) ?? [''];
    t.like(JSON.parse(json), { jobs: 1, jobsHeld: 1, jobsRemoved: 2, removed: 0 });
    t.deepEqual([await space.counts(), await other.counts()], [{ held: 1 }, {}]);
    await space.run('memdb.resume', space.queue);
    t.regex(await run('import'), /^0 .*1 job stored/);
    t.deepEqual(await space.counts(), { held: 1 });
  },
);

staged('an import into another application gives queues its prefix', {}, async (t, stage) => {
  const [shop, copy] = [await application(stage, 'shop'), await application(stage, 'copy')];
  const space = new RawSpace(stage.db, 'shop:t', 'shop:hooks');
  await space.run(...commit(['memdb.define', EMAIL], ['set', 'user:1', row(1)], space.enqueuing('{"a":1}', '7')));
  await space.run('memdb.keep', RECEIPT, 2e12, 'true');
  const [job] = await space.jobs('waiting');
  const { text } = await shop.memdb(['export']);
  const [key, ...lines] = text
    .trim()
    .split('\n')
    .map((line) => JSON.parse(line));
  const [firstDueAt, head] = [new Date(job.firstDueMs).toISOString(), { store: 'main', space: 't' }];
  const id = Buffer.from(job.id, 'latin1').toString('hex');
  t.like(key, { key: 'user:1' });
  t.deepEqual(lines, [
    {
      ...head,
      queue: 'hooks',
      job: id,
      state: 'waiting',
      jobKey: '7',
      attempts: 0,
      firstDueAt,
      dueAt: firstDueAt,
      data: '{"a":1}',
    },
    { ...head, receipt: '72'.repeat(16), firstDueAt: '2033-05-18T03:33:20.000Z', result: 'true' },
    { ...head, index: ['email'], prefix: 'user:', unique: true, bytes: lines[2].bytes, 'export:ends': null },
  ]);
  t.like(await copy.memdb(['import', 'f.jsonl'], fileWith(text)), { code: 0 });
  t.deepEqual(await new RawSpace(stage.db, 'copy:t', 'copy:hooks').jobs('held'), [job]);
  t.like(await copy.memdb(['compare', 'f.jsonl'], fileWith(text)), { code: 0 });

  await new RawSpace(stage.db, 'shop:t', 'shared').enqueue('"of an operator"');
  t.regex((await shop.memdb(['export'])).text, /"queue":"shared","absolute":true/);
});

staged(
  'an import takes written lines as they are meant, and leaves out a space with an invalid one',
  {},
  async (t, stage) => {
    const { memdb } = await application(stage, 'shop');
    const job = {
      space: 't',
      queue: 'hooks',
      job: 'AB'.repeat(16),
      state: 'waiting',
      firstDueAt: '2027-01-31T12:00:00Z',
      data: { a: 1 },
    };
    const index = { space: 't', index: ['email'], prefix: 'user:', unique: true };
    const run = (...lines: object[]) => memdb(['import', 'f.jsonl'], fileWith(linesOf(...lines)));
    for (const [line, problem] of [
      [{ ...job, job: '7' }, /job must be an id of 32/],
      [{ ...job, state: 'done' }, /state must be one of/],
      [{ ...job, firstDueAt: 'today' }, /firstDueAt must be a time/],
      [{ ...job, data: undefined }, /needs either data or dataBase64/],
      [{ ...job, key: '7' }, /job has no field "key"/],
      [{ ...job, jobKey: 'k'.repeat(257) }, /257 bytes, and may have 256/],
      [{ ...index, index: 'email' }, /index must be a list of fields/],
      [{ ...index, index: [1] }, /definition of an index/],
    ] as const) {
      const { code, text } = await run({ space: 't', key: 'k', value: 'v' }, line);
      t.is(code, 1);
      t.regex(text, problem);
    }
    t.deepEqual(await Array.fromAsync(stage.db.keys()), []);
    t.like(await run(index, job, job, ...[1, 2].map((id) => ({ space: 't', key: `user:${id}`, value: row(1) }))), {
      code: 0,
    });
    const space = new RawSpace(stage.db, 'shop:t', 'shop:hooks');
    t.deepEqual(
      (await space.jobs('held')).map(({ data }) => data),
      ['{"a":1}'],
    );
    t.is(await space.run('memdb.count', EMAIL, '', ''), 2);
  },
);

staged('a cluster of format 9 refuses a space with jobs, and keeps no part of it', {}, async (t, stage) => {
  const space = new RawSpace(stage.db, 't');
  await stage.db.space('t').setMany(Array.from({ length: 2100 }, (_, at) => [`k${at}`, 'v']));
  await space.enqueue('"job"');
  await stage.beginBackup();
  const { text } = await stage.beginMemdb('export');
  const older = new BackupStage(2, { awaits: true, formats: new Map([['n1', 9]]) });
  const refusal = /"t".*jobs, receipts or indexes, which need cluster format 10/;
  t.like(await older.restore({ target: stage.target() }), { written: 0, missing: 2100 });
  t.regex(older.warnings.join(), refusal);
  for (const options of ['', ' --dry-run']) {
    const result = await older.memdb(`import f.jsonl${options}`, fileWith(text));
    t.is(result.code, 1);
    t.regex(result.text, refusal);
  }
  t.deepEqual(await older.settle(Array.fromAsync(older.db.keys())), []);
});

staged('a backup takes the end of jobs for no loss of keys', {}, async (t, stage) => {
  const spaces = Array.from({ length: 20 }, (_, at) => new RawSpace(stage.db, `t${at}`));
  await stage.db.set('plain', 'v');
  for (const space of spaces) await space.enqueueMany(3);
  await stage.beginMemdb('backup --to B --keep 1');
  for (const space of spaces) for (const job of await space.take(3)) await space.done(job);
  t.regex((await stage.beginMemdb('backup --to B --keep 1')).text, /^(?!.*this backup has).*1 kept, and 1 pruned/s);
});

staged('memdb compact erases what an index had of a deleted row, and all of a finished job', {}, async (t, stage) => {
  const { disk } = stage.cluster.ports('n1');
  const onDisk = (): string[] => {
    const log = disk.list('log').map((file) => Buffer.from(disk.read(`log/${file}`)).toString('latin1'));
    return [...new Set(log.join().match(/secret-(field|id|data|key|error)/g))].sort();
  };
  for (const size of [2, 600]) {
    const space = new RawSpace(stage.db, `t${size}`);
    const numbers = Array.from({ length: size }, (_, at) => at);
    await space.build(EMAIL);
    // Every other row and job stays, so that the secrets lie between those, and in the inner nodes too.
    for (const at of numbers) {
      const [id, email, data, key] = ['id', 'field', 'data', 'key'].map(
        (name) => `${at >> 1}${at % 2 ? `secret-${name}` : ''}`,
      );
      const job = space.enqueuing(`"${data.padEnd(at % 4 === 1 ? 600 : 0)}"`, key, at % 2 ? 0 : 86_400_000);
      await space.run(...commit(['memdb.define', EMAIL], ['set', `user:${id}`, row(email)], job));
    }
    for (const job of await space.take(size))
      await space.run('memdb.fail', space.queue, 25, 1, 'secret-error', ...job.lease);
    await stage.pause(100);
    t.is(onDisk().length, 5);
    for (const job of await space.take(size)) await space.done(job);
    for (const at of numbers) if (at % 2) await space.run('del', `user:${at >> 1}secret-id`);
    t.like(await stage.beginMemdb('compact'), { code: 0 });
    t.deepEqual([onDisk(), await space.counts()], [[], { waiting: size / 2 }]);
  }
});
