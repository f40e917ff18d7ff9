import type { MemDbError, Transaction } from '@memdb/client';
import test from 'ava';
import { asOtherTask, clientOn, cutOff, failureOf, pass, proposerOf, withClient } from './support/client-stage.js';
import { SPACE, storeOf, titleOf } from './support/stores.js';

async function move(tx: Transaction, from: string, to: string): Promise<void> {
  const [left, got] = await Promise.all([tx.get(from), tx.get(to)]);
  tx.set(from, `${Number(left ?? 0) - 1}`);
  tx.set(to, `${Number(got ?? 0) + 1}`);
}

for (const store of [16, SPACE]) {
  test(`in ${titleOf(store)}, a transaction sees its own writes, returns its result, and reads in one request for each tick`, (t) =>
    withClient({}, async (db, cluster) => {
      const bank = storeOf(db, store);
      await bank.setMany(['a', 'b', 'gone'].map((key) => [key, key]));
      const before = db.stats.operations;
      const seen = await bank.transaction(async (tx) => {
        const first = await Promise.all([tx.get('a'), tx.get('b'), tx.get('none'), tx.get('a')]);
        tx.set('a', Uint8Array.of(255));
        tx.set('brief', 'x', { ttlMs: 1000 });
        tx.set('dated', 'y', { expiresAt: new Date('2030-01-01Z') });
        tx.delete('gone');
        return [first, await tx.getBytes('a'), await tx.get('gone'), await tx.get('b')];
      });
      t.deepEqual(seen, [['a', 'b', undefined, 'a'], Uint8Array.of(255), undefined, 'b']);
      t.is(db.stats.operations - before, 2);
      t.deepEqual([await bank.getBytes('a'), await bank.contains('gone')], [Uint8Array.of(255), false]);
      t.deepEqual((await bank.getVersion('dated')).expiresAt, new Date('2030-01-01Z'));
      t.is(await bank.get('brief'), 'x');
      await pass(cluster, 1100);
      t.is(await bank.get('brief'), undefined);
    }));

  test(`in ${titleOf(store)}, a transaction never sees two states, also if it only reads, or swallows the conflict`, (t) =>
    withClient({}, async (db) => {
      const bank = storeOf(db, store);
      const seen: unknown[] = [];
      let runs = 0;
      const result = await bank.transaction(async (tx) => {
        const a = await tx.get('a');
        if (++runs < 3) await asOtherTask(() => bank.transaction((other) => move(other, 'a', 'b')));
        const [b, c] = [tx.get('b'), tx.get('c')];
        seen.push([a, await (runs === 1 ? b.catch(() => 'swallowed') : b)]);
        return runs === 1 ? 'wrong' : [await c, runs];
      });
      // The second run in a space reads a pinned root, and so meets no conflict.
      const moves = typeof store === 'number' ? 2 : 1;
      t.deepEqual(result, [undefined, moves + 1]);
      t.deepEqual(seen, [
        [undefined, 'swallowed'],
        [`-${moves}`, `${moves}`],
      ]);
    }));

  test(`in ${titleOf(store)}, a transaction writes nothing if its function throws, forgets an await, or one write is refused`, (t) =>
    withClient({ valueBytesMax: 4096 }, async (db) => {
      const bank = storeOf(db, store);
      await bank.set('kept', 'x');
      await bank.list('list').pushLast('x');
      const afterWrites = (rest: (tx: Transaction) => unknown, isDeleted = true): Promise<string> =>
        failureOf(
          bank.transaction((tx) => {
            tx.set('new', 'x');
            if (isDeleted) tx.delete('kept');
            return rest(tx);
          }),
        );
      t.is(await afterWrites(() => Promise.reject(new Error('no'))), 'no MemDbError: Error: no');
      for (const isDeleted of [false, true])
        t.regex(await afterWrites((tx) => tx.set('long', 'x'.repeat(4097)), isDeleted), /^value-too-large not-applied/);
      t.regex(await afterWrites((tx) => tx.set('long', 'x'.repeat(400_000))), /^batch-too-large not-applied/);
      t.regex(await afterWrites((tx) => tx.set('k', 7 as never)), /^bad-request.*not number/);
      t.regex(await afterWrites((tx) => tx.set('k', 'v', { ttlMs: 0 })), /^bad-request.*ttlMs/);
      t.regex(await afterWrites((tx) => tx.get('list')), /^wrong-type/);
      t.regex(await afterWrites((tx) => void tx.get('k')), /^bad-request.*await each/);
      t.deepEqual([await bank.get('new'), await bank.get('kept')], [undefined, 'x']);
      const leaked = await bank.transaction((tx) => tx);
      t.throws(() => leaked.set('k', 'v'), { message: /has ended/ });
      t.regex(await failureOf(bank.transaction('work' as never)), /takes a function/);
    }));

  test(`in ${titleOf(store)}, a transaction pauses longer after its first conflicts and then shorter, and ends with its time or its signal`, (t) =>
    withClient({}, async (db, cluster) => {
      const { world } = cluster;
      const bank = storeOf(db, store);
      const startsMs: number[] = [];
      const doomed = async (tx: Transaction): Promise<void> => {
        startsMs.push(world.nowMs);
        await move(tx, 'a', 'b');
        await asOtherTask(() => bank.set('a', '0'));
      };
      t.regex(await failureOf(bank.transaction(doomed, { timeoutMs: 600 })), /^timeout not-applied.*600 ms.*\d+ times/);
      t.true(world.nowMs - startsMs[0] < 620);
      const gapMs = (after: number): number => startsMs[after + 1] - startsMs[after];
      t.true(gapMs(0) < 32 && gapMs(3) > 128 && gapMs(6) < 32, `${startsMs}`);
      for (const work of [doomed, () => new Promise(() => {})]) {
        const stopper = new AbortController();
        const failure = failureOf(bank.transaction(work, { signal: stopper.signal, timeoutMs: 60_000 }));
        await pass(cluster, 50);
        stopper.abort();
        t.regex(await failure, /^aborted/);
      }
      t.regex(await failureOf(bank.transaction(() => new Promise(() => {}))), /^timeout not-applied.*took too long/);
      t.is(await bank.get('b'), undefined);
    }));

  test(`in ${titleOf(store)}, no transaction fails, or counts twice, when the proposer is killed`, (t) =>
    withClient({}, async (db, cluster) => {
      const bank = storeOf(db, store);
      const proposer = await proposerOf(db, cluster, store);
      let done = 0;
      const moveTenTimes = async (pair: number): Promise<string | undefined> => {
        for (let count = 0; count < 10; count++) {
          await bank.transaction((tx) => move(tx, `from${pair}`, `to${pair}`));
          if (++done === 110) cluster.crash(proposer);
        }
        return bank.get(`to${pair}`);
      };
      t.deepEqual(await Promise.all(Array.from({ length: 20 }, (_, pair) => moveTenTimes(pair))), Array(20).fill('10'));
    }));

  test(`in ${titleOf(store)}, one client's transactions on the same keys take turns, and one that waits for a later one goes on`, (t) =>
    withClient({}, async (db) => {
      const bank = storeOf(db, store);
      let runs = 0;
      const counted = (tx: Transaction): Promise<void> => {
        runs++;
        return move(tx, 'a', 'b');
      };
      await Promise.all(Array.from({ length: 100 }, () => bank.transaction(counted)));
      t.deepEqual([await bank.get('b'), runs], ['100', 199]);
      runs = 0;
      await bank.transaction(async (tx) => {
        await counted(tx);
        if (runs < 3) await asOtherTask(() => bank.transaction((inner) => move(inner, 'a', 'b')));
      });
      t.is(await bank.get('b'), '103');
    }));

  test(`in ${titleOf(store)}, a client has fewer commits in flight than their replicas remember`, (t) =>
    withClient({}, async (db, cluster) => {
      const bank = storeOf(db, store);
      const commits = Array.from({ length: 300 }, (_, index) => bank.transaction((tx) => tx.set(`${index}`, 'x')));
      await pass(cluster, 0.01);
      t.is(db.stats.inProgress - db.stats.queued, 128);
      await Promise.all(commits);
      t.is(await bank.get('299'), 'x');
    }));

  for (const isCommitted of [true, false]) {
    test(`in ${titleOf(store)}, a commit without an answer runs no function again, and resolve settles it: committed ${isCommitted}`, (t) =>
      withClient({}, async (db, cluster) => {
        const bank = storeOf(db, store);
        const deaf = await clientOn(cluster, 'deaf');
        await bank.set('other', 'x');
        await bank.set('brief', 'x', { ttlMs: isCommitted ? 60_000 : 200 });
        const { expiresAt } = await bank.getVersion('brief');
        let runs = 0;
        const transaction = storeOf(deaf, store).transaction(async (tx) => {
          runs++;
          tx.set('copy', `${await tx.get('brief')}`);
          // The commit is the first to meet the expired key. It removes that, and so counts as a write.
          if (!isCommitted) await pass(cluster, Number(expiresAt) - cluster.world.clock('n1').wallMs() + 1);
          cutOff(cluster, 'deaf', true);
        });
        const { outcome, operationId = '' } = (await transaction.catch((error) => error)) as MemDbError;
        t.deepEqual([outcome, runs], ['unknown', 1]);
        t.is(await db.resolve(operationId), isCommitted ? 'applied' : 'not-applied');
        t.is(await bank.contains('copy'), isCommitted);
      }));
  }

  test(`in ${titleOf(store)}, a long transaction does not send its earlier reads again, and still sees one state`, (t) =>
    withClient({}, async (db) => {
      const bank = storeOf(db, store);
      const rows = Array.from({ length: 24 }, (_, row) => `row${row}`);
      await bank.setMany(['kept', 'changed', 'deleted'].map((key) => [key, 'old']));
      /** Changes a key that the transaction has read, so that any guard fails. Returns what it reads then, and in which run. */
      const readAfter = (key: string, change?: () => Promise<void>): Promise<unknown> => {
        let runs = 0;
        return bank.transaction(async (tx) => {
          for (const row of rows) await tx.get(row);
          if (++runs === 1) await asOtherTask(() => bank.set(rows[0], key).then(change));
          return [await tx.get(key), runs];
        });
      };
      t.deepEqual(await readAfter('kept'), ['old', 1]);
      t.deepEqual(await readAfter('absent'), [undefined, 1]);
      t.deepEqual(await readAfter('changed', () => bank.set('changed', 'new')), ['new', 2]);
      t.deepEqual(await readAfter('deleted', () => bank.delete('deleted')), [undefined, 2]);
    }));
}
