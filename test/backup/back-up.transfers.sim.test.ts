import type { Client } from '@memdb/client';
import { withMethods } from '../../src/cli/cluster/client-views.js';
import { commandsFor } from '../../src/cli/command-table.js';
import { fileWith } from '../cli/sim-application.js';
import { staged } from '../client/support/staged.js';
import { commit, RawSpace, type TakenJob } from '../harness/support/raw-space.js';
import { BackupStage } from './backup-stage.js';

// Loading a command takes real time, in which the simulated time would run on.
await commandsFor([]);

const add = (amount: number) => ['memdb.add', 'credit', amount, -1e9, 1e9];

/** Moves one unit from a space to another, in the steps that a program and its worker take. */
class Transfer {
  readonly source: RawSpace;
  readonly target: RawSpace;
  #job: TakenJob | undefined;

  constructor(db: Client, source: string, target: string) {
    this.source = new RawSpace(db, source);
    this.target = new RawSpace(db, target);
  }

  readonly steps = [
    () => this.source.run(...commit(add(-1), this.source.enqueuing('"pay"'))),
    async () => {
      [this.#job] = await this.source.take();
    },
    () => this.#job && this.target.run(...commit(['memdb.keep', this.#job.id, this.#job.firstDueMs, 'paid'], add(1))),
    () => this.#job && this.source.run(...commit(['memdb.finish', this.source.queue, ...this.#job.lease])),
  ];

  async run(from = 0, to = 4): Promise<void> {
    for (const step of this.steps.slice(from, to)) await step();
  }

  /** Resumes the held jobs, and runs them as another worker. Returns the credits of both spaces. */
  async settle(): Promise<number[]> {
    const worker = new Transfer(this.source.db, this.source.name, this.target.name);
    await this.source.run('memdb.resume', this.source.queue);
    while ((await this.source.counts()).waiting) await worker.run(1);
    return Promise.all([this.source, this.target].map(async (space) => Number(await space.run('get', 'credit'))));
  }
}

for (const tool of ['restore', 'import'])
  staged(`a transfer is paid once, wherever a copy catches it and the ${tool} meets it`, {}, async (t, stage) => {
    const transfer = new Transfer(stage.db, 'source', 'target');
    const { source, target } = transfer;
    // Each number is that of the steps before it. Where both spaces go back, the old worker may go on between the two.
    for (let copied = 0; copied <= 4; copied++)
      for (let stopped = copied; stopped <= 4; stopped++)
        for (const spaces of [['source'], ['source', 'target'], ['target', 'source']])
          for (const isHasty of spaces.length === 1 ? [false] : [false, true]) {
            for (const space of [source, target]) await space.run(...commit(['memdb.drop'], add(0)));
            await transfer.run(0, copied);
            const { text } = await stage.beginMemdb(tool === 'restore' ? 'backup --to B --keep 1' : 'export');
            await transfer.run(copied, stopped);
            for (const space of spaces) {
              const words = tool === 'restore' ? 'restore --from B --overwrite' : 'import f.jsonl --replace-spaces';
              t.like(await stage.beginMemdb(`${words} --space ${space}`, fileWith(text)), { code: 0 });
              if (isHasty && copied > 0 && space === spaces[0]) await transfer.run(stopped);
            }
            if (!isHasty && copied > 0) await transfer.run(stopped);
            // A source that goes back to before the transfer takes back only its own half.
            const isTorn = copied === 0 && spaces.length === 1 && stopped >= 3;
            const credits = copied === 0 ? [0, Number(isTorn)] : [-1, 1];
            t.deepEqual(await transfer.settle(), credits, JSON.stringify({ copied, stopped, spaces, isHasty }));
          }
  });

staged('what a payment has passed on to a space that is not restored is passed on again', {}, async (t, stage) => {
  const [first, onward] = [new Transfer(stage.db, 'a', 'b'), new Transfer(stage.db, 'b', 'c')];
  await first.target.run(...add(0));
  await first.run(0, 1);
  await stage.beginMemdb('backup --to B');
  await first.run(1);
  await onward.run();
  for (const space of ['a', 'b']) await stage.beginMemdb(`restore --from B --overwrite --space ${space}`);
  await first.settle();
  await onward.run();
  t.deepEqual(
    [await first.settle(), await onward.settle()],
    [
      [-1, 0],
      [0, 2],
    ],
  );
});

const CLUSTER = { nodes: 5, partitions: 16 };

/** A client whose requests for a snapshot reach each node after a delay. */
function delayed(stage: BackupStage, delayMs: (node: number, opening: number) => number): Client {
  const openings = new Map<number, number>();
  const openSnapshot: Client['openSnapshot'] = async (node, options) => {
    openings.set(node, (openings.get(node) ?? 0) + 1);
    await stage.pause(delayMs(node, openings.get(node) as number));
    return stage.db.openSnapshot(node, options);
  };
  return withMethods(stage.db, { openSnapshot });
}

/** Takes a backup amid transfers. Returns how many a restore of it leaves torn, and the time that the slowest has taken. */
async function backUpAmidTransfers(stage: BackupStage, client: Client, pauseMs = 0) {
  const transfersOf = (db: Client) => Array.from({ length: 16 }, (_, at) => new Transfer(db, `from${at}`, `to${at}`));
  let [isWorking, slowestMs] = [true, 0];
  const working = transfersOf(stage.db).map(async (transfer, at) => {
    for (await stage.pause(at); isWorking; await stage.pause(pauseMs)) {
      const beganMs = stage.world.nowMs;
      await transfer.run();
      slowestMs = Math.max(slowestMs, stage.world.nowMs - beganMs);
    }
  });
  await stage.pause(50);
  slowestMs = 0;
  await stage.beginBackup({ client });
  isWorking = false;
  await Promise.all(working);
  const other = new BackupStage(2, { awaits: true });
  await other.restore({ target: stage.target() });
  const credits = await other.settle(Promise.all(transfersOf(other.db).map((transfer) => transfer.settle())));
  return { torn: credits.filter(([debit, credit]) => debit + credit !== 0).length, slowestMs };
}

staged('a whole backup tears no transfer, and delays one only while its snapshots open', CLUSTER, async (t, stage) => {
  const { torn, slowestMs } = await backUpAmidTransfers(
    stage,
    delayed(stage, (node) => 10 * node),
  );
  t.deepEqual([torn, stage.warnings], [0, []]);
  t.true(slowestMs > 50 && slowestMs < 400, `${slowestMs}`);
});

staged('a backup that outlasts the hold opens its snapshots again', CLUSTER, async (t, stage) => {
  const client = delayed(stage, (node, opening) => (opening === 2 ? 300 : 10) * node);
  const { torn, slowestMs } = await backUpAmidTransfers(stage, client, 50);
  t.deepEqual([torn, stage.warnings], [0, []]);
  t.true(slowestMs > 900 && slowestMs < 2300, `${slowestMs}`);
});

staged('a backup that always outlasts the hold can tear a transfer, and says so', CLUSTER, async (t, stage) => {
  const { torn } = await backUpAmidTransfers(
    stage,
    delayed(stage, (node) => (node === 5 ? 2500 : 0)),
    400,
  );
  t.true(torn > 0);
  t.regex(stage.warnings.join(), /may hold half of a transfer/);
});

staged(
  'the end of a job waits too, and the hold of a backup that has died lapses after a second',
  {},
  async (t, stage) => {
    const transfer = new Transfer(stage.db, 'source', 'target');
    for (const [step, waitsMs] of [0, 0, 1000, 1000].entries()) {
      await (await stage.db.openSnapshot(1)).close();
      const beganMs = stage.world.nowMs;
      await transfer.run(step, step + 1);
      t.true(Math.abs(stage.world.nowMs - beganMs - waitsMs) < 100, `step ${step}`);
      await stage.pause(1000);
    }
    t.deepEqual(await transfer.settle(), [-1, 1]);
  },
);
