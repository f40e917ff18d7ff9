import { keyOf, type Space, table } from '@memdb/client';
import { PIN_MS } from '@memdb/protocol';
import type { BackupStage } from '../backup/backup-stage.js';
import { asOtherTask } from './support/client-stage.js';
import { beforeUpgrade, pinningNode, pinsIn, staged } from './support/staged.js';

const nameOf = (at: number): string => `k${String(at).padStart(5, '0')}`;
const NAMES = Array.from({ length: 2500 }, (_, at) => nameOf(at));
const sumOf = (rows: readonly { value: string | undefined }[]) =>
  rows.reduce((sum, { value }) => sum + Number(value), 0);

async function accounts({ db }: BackupStage): Promise<Space> {
  await db.space('bank').setMany(NAMES.map((name) => [name, '10']));
  return db.space('bank');
}

/** Moves money from the first account to the last, and adds and removes an empty one, until it is stopped. */
function keepMoving(bank: Space) {
  const state = { moves: 0, isStopped: false };
  const moving = (async () => {
    for (; !state.isStopped; state.moves++)
      await bank.transaction((tx) => {
        tx.add(NAMES[0], -1);
        tx.add(NAMES[2499], 1);
        tx.set(state.moves % 2 ? 'k00000x' : 'k02498x', '0');
        tx.delete(state.moves % 2 ? 'k02498x' : 'k00000x');
      });
  })();
  return async (): Promise<number> => {
    state.isStopped = true;
    await moving;
    return state.moves;
  };
}

/** A space of 20 MiB, which is more than a range reads ahead. */
async function largeSpace({ db }: BackupStage): Promise<Space> {
  const large = db.space('large');
  for (const name of NAMES.slice(0, 80)) await large.set(name, 'a'.repeat(256 * 1024));
  return large;
}
const LARGE = { nodes: 3, valueBytesMax: 512 * 1024, segmentBytes: 4 * 1024 * 1024, hasUsualFuel: true };

staged(
  'range, entries, keys and getMany show one moment beside a writer, and leave no pin',
  // A read that runs in a thread gets no pin.
  { nodes: 3, hasUsualFuel: true },
  async (t, stage) => {
    const bank = await accounts(stage);
    const stop = keepMoving(bank);
    await stage.pause(50);
    const torn: number[] = [];
    for (let round = 0; round < 4; round++) {
      t.is(sumOf(await Array.fromAsync(bank.range({ reverse: round % 2 === 0 }))), 25_000);
      t.is(sumOf(await Array.fromAsync(bank.entries())), 25_000);
      t.is(sumOf(await bank.getMany(NAMES)), 25_000);
      t.is((await Array.fromAsync(bank.keys())).length, 2501);
      t.is(
        (await Array.fromAsync(bank.json<number>().range())).reduce((sum, { value }) => sum + value, 0),
        25_000,
      );
      torn.push(sumOf(await Array.fromAsync(bank.range({ snapshot: false }))));
    }
    t.true(
      torn.some((sum) => sum !== 25_000),
      'the writer is fast enough to tear pages',
    );
    await stop();
    await stage.pause(100);
    t.is(pinsIn(stage), 0);
  },
);

staged(
  'a range pins nothing at its limit, and a small one only briefly, however slow its loop is',
  { nodes: 3 },
  async (t, stage) => {
    const bank = await accounts(stage);
    await bank.hash('k00001x').set('f', 'v');
    for (const limited of [bank.range({ limit: 20 }), bank.json().range({ limit: 20 })]) {
      const before = stage.db.stats.operations;
      t.is((await limited.nextPage())?.rows.length, 20);
      t.deepEqual([pinsIn(stage), stage.db.stats.operations - before], [0, 1]);
    }
    const slow = bank.range({ start: 'k00002' });
    await slow.next();
    await stage.pause(100);
    t.is(pinsIn(stage), 0);
    await bank.drop();
    await stage.pause(PIN_MS.most + 5000);
    t.is((await Array.fromAsync(slow)).length, 2497);
  },
);

staged(
  'a large range keeps its moment while it renews its pin, and fails once that is too old',
  LARGE,
  async (t, stage) => {
    const large = await largeSpace(stage);
    const [patient, late, left] = [large.range(), large.range(), large.range()];
    for (const range of [patient, late]) await range.next();
    for await (const _ of left) break;
    await large.set(NAMES[79], 'new');
    await stage.pause(2 * PIN_MS.idle);
    t.is(pinsIn(stage), 2);
    t.is((await Array.fromAsync(patient)).at(-1)?.value?.[0], 'a');
    await stage.pause(PIN_MS.most);
    t.is(pinsIn(stage), 0);
    const keys: string[] = [];
    const readOn = async (): Promise<string | undefined> => {
      let last: string | undefined;
      for (let step = await late.next(); !step.done; step = await late.next())
        [last] = [step.value.value, keys.push(step.value.key)];
      return last;
    };
    await t.throwsAsync(readOn(), { code: 'snapshot-lost', message: /snapshot: false/ });
    t.is(await readOn(), 'new');
    t.deepEqual(keys, NAMES.slice(1, 80));
  },
);

staged(
  'a range outlives the node of its pin if only the rows that it has yielded have changed',
  LARGE,
  async (t, stage) => {
    const large = await largeSpace(stage);
    const [rewriting, overtaken] = [large.range({ end: NAMES[79] }), large.range()];
    for (const range of [rewriting, overtaken]) await range.next();
    await stage.pause(5000);
    await large.setMany([NAMES[0], NAMES[79]].map((name) => [name, 'new']));
    stage.cluster.crash(pinningNode(stage));
    t.is((await Array.fromAsync(rewriting)).length, 78);
    await t.throwsAsync(Array.fromAsync(overtaken), { code: 'snapshot-lost' });
  },
);

staged(
  'getMany reads values that fit no single reply, and follows the earlier writes of its client',
  LARGE,
  async (t, stage) => {
    const large = await largeSpace(stage);
    const names = Array.from({ length: 4 }, () => NAMES.slice(0, 80)).flat();
    t.true((await large.getMany(names)).every(({ value }) => value?.length === 256 * 1024));
    const bank = await accounts(stage);
    const writes = Array.from({ length: 5 }, (_, at) => bank.cas(NAMES[2499], `${10 + at}`, `${11 + at}`));
    t.is((await bank.getMany(NAMES)).at(-1)?.value, '15');
    await Promise.all(writes);
  },
);

staged('close frees the pins of its client', LARGE, async (t, stage) => {
  await (await largeSpace(stage)).range().next();
  await stage.pause(5000);
  t.is(pinsIn(stage), 1);
  await stage.db.close();
  t.is(pinsIn(stage), 0);
});

staged('no writer starves a transaction that only reads', { nodes: 3 }, async (t, stage) => {
  const bank = await accounts(stage);
  const stop = keepMoving(bank);
  let runs = 0;
  const sums = await bank.transaction(async (tx) => {
    runs++;
    const first = Number(await tx.get(NAMES[0]));
    await stage.pause(100);
    return [first + Number(await tx.get(NAMES[2499])), sumOf(await Array.fromAsync(tx.range()))];
  });
  t.deepEqual([sums, runs], [[20, 25_000], 2]);
  t.true((await stop()) > 20);
  await stage.pause(100);
  t.is(pinsIn(stage), 0);
});

staged('a run on a pinned root that writes after all commits only if its reads still hold', {}, async (t, { db }) => {
  const acme = db.space('acme');
  const other = db.space('acme');
  let runs = 0;
  let disturb: Promise<unknown> = Promise.resolve();
  const wake = Array.from({ length: 2 }, () => Promise.withResolvers<void>());
  const written = wake.map(({ promise }, at) => promise.then(() => other.set('a', `${at + 1}`)));
  await acme.transaction(async (tx) => {
    const a = await tx.get('a');
    wake[runs]?.resolve();
    disturb = written[runs++] ?? disturb;
    await disturb;
    await tx.get('b');
    tx.set('copy', a ?? '');
  });
  t.deepEqual([await acme.get('copy'), runs], ['2', 3]);
});

const { options, upgrade } = beforeUpgrade();
staged(
  'before format 10 each page has its own moment, and the calls that need more say so',
  options,
  async (t, stage) => {
    const bank = await accounts(stage);
    t.is(sumOf(await Array.fromAsync(bank.range())), 25_000);
    t.is(sumOf(await bank.getMany(NAMES)), 25_000);
    for (const call of [
      Array.fromAsync(bank.range({ snapshot: true })),
      Array.fromAsync(bank.changes()),
      bank.transaction((tx) => Array.fromAsync(tx.range())),
    ])
      await t.throwsAsync(call, { code: 'not-supported', message: /format 10/ });
    const begun = bank.range();
    await begun.next();
    await upgrade(stage);
    t.is((await Array.fromAsync(begun)).length, 2499);
    t.is(sumOf(await bank.transaction((tx) => Array.fromAsync(tx.range()))), 25_000);
  },
);

staged('only a space promises one moment', {}, async (t, { db }) => {
  for (const store of [db, db.database(16)]) {
    t.deepEqual(await Array.fromAsync(store.range({ snapshot: false })), []);
    for (const list of [
      () => store.range({ snapshot: true }),
      () => store.keys({ snapshot: true }),
      () => store.entries({ snapshot: true }),
    ])
      t.throws(list, { code: 'bad-request', message: /only the keys of a space/ });
  }
  await t.throwsAsync(
    db.database(16).transaction((tx) => Array.fromAsync(tx.range())),
    { code: 'not-supported', message: /Use a space/ },
  );
});

staged('a loop that its signal has ended leaves no pin', LARGE, async (t, stage) => {
  const large = await largeSpace(stage);
  for (const open of [
    (signal: AbortSignal) => large.range({ signal }),
    (signal: AbortSignal) => large.changes({ signal }),
    (signal: AbortSignal) => large.changes({ signal, live: true }),
  ]) {
    const stopper = new AbortController();
    const loop = async (): Promise<void> => {
      for await (const _ of open(stopper.signal)) {
        if (!stopper.signal.aborted) t.is(pinsIn(stage), 1);
        stopper.abort();
      }
    };
    await t.throwsAsync(loop, { code: 'aborted' });
    await stage.pause(100);
    t.is(pinsIn(stage), 0);
  }
});

staged('a run on a pinned root gets an index that is built meanwhile', {}, async (t, { db }) => {
  const acme = db.space('acme');
  await acme.setMany(NAMES.map((_, id) => [keyOf('ticket', id), '{"status":"open"}']));
  let runs = 0;
  const count = acme.transaction(async (tx) => {
    await tx.get('a');
    if (++runs === 1) await asOtherTask(() => acme.set('a', 'changed'));
    return tx
      .table(table('ticket', undefined, { byStatus: ['status'] }))
      .by('byStatus', 'open')
      .count();
  });
  t.deepEqual([await count, runs], [NAMES.length, 2]);
});
