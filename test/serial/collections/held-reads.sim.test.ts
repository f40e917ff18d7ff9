import { FRAME_HEADER_BYTES } from '@memdb/protocol';
import test, { type ExecutionContext } from 'ava';
import { HELD_REPLY_BYTES_MAX } from '../../../src/serial/collections/held-reads.js';
import { SpaceStage } from '../../collections/spaces/space-stage.js';
import { hashedKey } from '../../harness/simulator/checks/hashed-key.js';
import { metricSum } from '../../harness/simulator/world/sim-anti-entropy.js';

/** A space whose proposer is n1. */
async function stageOf(t: ExecutionContext) {
  const stage = new SpaceStage({ hasOneOrder: true });
  for (const value of ['first', 'old']) await stage.write('acme', `set k ${value}`);
  await stage.pass(100);
  const replication = stage.cluster.node('n1').replication ?? t.fail();
  const { coordinator } = replication.serial;
  /** Keeps back the answers to n1's comparisons. Each function delivers one, as a confirmation or as a refusal. */
  const holdAnswers = () => {
    const answers: ((isConfirmed: boolean) => void)[] = [];
    const { batchReads } = replication;
    const onReply = batchReads.onReply.bind(batchReads);
    batchReads.onReply = (link, bytes, _view, start, end) => {
      const copy = Uint8Array.from(bytes.subarray(start, end));
      answers.push((isConfirmed) => {
        batchReads.onReply = onReply;
        if (!isConfirmed) copy.fill(0, FRAME_HEADER_BYTES);
        onReply(link, copy, new DataView(copy.buffer), 0, copy.length);
      });
    };
    return answers;
  };
  const count = (name: string): number => metricSum(stage.cluster, `serial_${name}_total`);
  return { stage, replication, coordinator, holdAnswers, count };
}

test('a read of an idle space takes no driver, and its key counts as busy until the confirmation', async (t) => {
  const { stage, replication, coordinator, holdAnswers, count } = await stageOf(t);
  const { hash } = hashedKey('acme', stage.store().placement);
  const [answers, rounds] = [holdAnswers(), count('rounds')];
  const read = stage.read('acme', 'get k');
  await stage.until(() => answers.length === 1);
  t.deepEqual([coordinator.inFlight.size, coordinator.pending, replication.keys.isBusyWith(hash)], [0, 1, true]);
  answers[0](true);
  t.deepEqual(await read, ['old']);
  t.deepEqual([count('held_reads'), count('rounds'), coordinator.pending], [1, rounds, 0]);
  t.false(replication.keys.isBusyWith(hash));
});

test('a write waits for the earlier reads of its connection, and not for the later ones', async (t) => {
  const { stage, holdAnswers } = await stageOf(t);
  const answers = holdAnswers();
  const before = stage.read('acme', 'get k');
  await stage.until(() => answers.length === 1);
  const calls = [stage.write('acme', 'set k new'), stage.read('acme', 'get k')];
  await stage.pass(20);
  t.is(answers.length, 1);
  answers[0](false);
  t.deepEqual(await Promise.all([before, ...calls]), [['old'], ['OK'], ['new']]);
});

test('a read behind a write of its connection sees that write', async (t) => {
  const { stage } = await stageOf(t);
  t.deepEqual(await Promise.all([stage.write('acme', 'set k new'), stage.read('acme', 'get k')]), [['OK'], ['new']]);
});

test('a read is not answered before an earlier one of its connection, which may still see a later state', async (t) => {
  const { stage, holdAnswers } = await stageOf(t);
  const answers = holdAnswers();
  const first = stage.read('acme', 'get k');
  await stage.until(() => answers.length === 1);
  const second = stage.read('acme', 'get k');
  await stage.until(() => answers.length === 2);
  stage.login('n1');
  t.deepEqual(await stage.write('acme', 'set k new'), ['OK'], 'the write of another connection does not wait');
  answers[1](true);
  answers[0](false);
  t.deepEqual(await Promise.all([first, second]), [['new'], ['new']]);
});

test('a pin of an unconfirmed record is released', async (t) => {
  const { stage, coordinator, holdAnswers } = await stageOf(t);
  const { pins } = coordinator.options.commands;
  const answers = holdAnswers();
  const read = stage.read('acme', 'memdb.pin');
  await stage.until(() => answers.length === 1);
  t.is(pins.size, 1);
  answers[0](false);
  await read;
  t.is(pins.size, 1);
});

test('a read that meets an expired key takes a round', async (t) => {
  const { stage, count } = await stageOf(t);
  await stage.write('acme', 'set short 1 px 5');
  await stage.pass(6);
  const rounds = count('rounds');
  t.deepEqual(await stage.read('acme', 'exists short'), [0]);
  t.true(count('rounds') > rounds);
});

test('the first read of a new space takes no round, unless a peer does not confirm openings', async (t) => {
  const { stage, holdAnswers, count } = await stageOf(t);
  await stage.write('new', 'set k 1');
  const rounds = count('rounds');
  t.deepEqual(await stage.read('new', 'get k'), ['1']);
  t.is(count('rounds'), rounds);
  t.not(stage.stateOf('new').base, undefined);
  const answers = holdAnswers();
  const read = stage.read('new', 'get k');
  await stage.until(() => answers.length === 1);
  answers[0](false);
  t.deepEqual(await read, ['1']);
  t.is(stage.stateOf('new').base, undefined);
});

test('an opening that one replica lacks is made firm before it is read', async (t) => {
  const { stage, coordinator } = await stageOf(t);
  const { world, cluster } = stage;
  world.cut('n1', 'n3');
  world.cut('n2', 'n1', { oneWay: true });
  const write = stage.write('new', 'set k 1');
  await stage.until(() => stage.stateOf('new', 'n2').base !== undefined);
  coordinator.failAllOperations({ code: 'timeout', outcome: 'unknown', message: 'the round was given up' });
  t.regex(`${await write}`, /^timeout/);
  world.heal();
  const before = metricSum(cluster, 'serial_held_reads_total');
  t.deepEqual(await stage.read('new', 'get k'), ['1']);
  t.is(metricSum(cluster, 'serial_held_reads_total'), before);
  t.is(stage.stateOf('new').base, undefined);
});

test('while rounds wait for their share of a turn, reads queue behind them', async (t) => {
  const { stage, coordinator, count } = await stageOf(t);
  const { work } = coordinator.options.commands.pages;
  const flush = coordinator.flush.bind(coordinator);
  const behind: boolean[] = [];
  coordinator.flush = () => {
    const isFirstTurnOfWrite = coordinator.inFlight.size === 1 && behind.length === 0;
    // Reads on arrival have used up the turn.
    if (isFirstTurnOfWrite) work.spent += 10_000_000;
    flush();
    if (isFirstTurnOfWrite || behind.length === 1) behind.push(coordinator.isBehind);
  };
  t.deepEqual(await stage.write('other', 'set k new'), ['OK']);
  t.deepEqual(behind, [true, false]);
  coordinator.isBehind = true;
  t.deepEqual(await stage.read('acme', 'get k'), ['old']);
  t.is(count('held_reads'), 0);
  t.deepEqual(await stage.read('acme', 'get k'), ['old']);
  t.is(count('held_reads'), 1);
});

test('a read that comes back before its coordinator has heard of a new epoch gets the quorum of that epoch', async (t) => {
  const { coordinator } = await stageOf(t);
  const [old] = coordinator.options.sets.sets;
  t.deepEqual(coordinator.majorityOf(old), { current: 2, next: 0 });
  const moving = { ...old, members: [...old.members, 4], nextMask: 0b1110, nextMajority: 2 };
  t.deepEqual(coordinator.majorityOf(moving), { current: 2, next: 2 });
});

test('held replies take bounded memory', async (t) => {
  const { stage, coordinator, holdAnswers } = await stageOf(t);
  const value = 'v'.repeat(2 ** 18);
  const names = Array.from({ length: 20 }, (_, at) => `large${at}`);
  for (const name of names) for (const text of ['', value]) await stage.write(name, ['set', 'k', text]);
  const answers = holdAnswers();
  const reads = names.flatMap((name) => Array.from({ length: 4 }, () => stage.read(name, 'get k')));
  await stage.until(() => coordinator.pending === reads.length);
  t.true(coordinator.held.inFlight.size > 0);
  t.true(coordinator.held.inFlight.size <= HELD_REPLY_BYTES_MAX / value.length + 1);
  await stage.until(() => answers.length !== 0);
  for (const answer of answers) answer(true);
  t.true((await Promise.all(reads)).every(([reply]) => reply === value));
});
