import test from 'ava';
import { SimZones } from '../harness/simulator/world/sim-zones.js';
import { FAULTS, FORMAT_7, LONGEST_MS, NODES, REST_MS, Stage } from './support/silence-stage.js';

for (const words of [
  ['INCR', 'number'],
  ['GET', 'number'],
  ['SUBSCRIBE', 'news'],
  ['CLIENT', 'LIST'],
])
  test(`a resting node answers ${words[0]} soon after a peer has frozen`, (t) =>
    new Stage().play(async (stage) => {
      const [first, second] = [await stage.connect('n1'), await stage.connect('n3')];
      await stage.msOf(first, ['INCR', 'number']);
      await stage.pass(REST_MS);
      stage.world.pause('n1');
      const ms = await stage.msOf(second, words);
      t.true(ms < LONGEST_MS, `${ms} ms`);
    }));

test('a subscriber that was confirmed without a peer is closed only if it has missed a message', (t) =>
  new Stage().play(async (stage) => {
    const [publisher, early, missing, other] = await Promise.all(
      ['n1', 'n2', 'n2', 'n2'].map((node) => stage.connect(node)),
    );
    early.onPush = () => {};
    await stage.msOf(early, ['SUBSCRIBE', 'known']);
    await stage.msOf(publisher, ['PUBLISH', 'other', 'before']);
    stage.world.cut('n2', 'n1', { oneWay: true });
    await Promise.all([stage.msOf(missing, ['SUBSCRIBE', 'news']), stage.msOf(other, ['SUBSCRIBE', 'other'])]);
    for (const channel of ['news', 'known']) await stage.msOf(publisher, ['PUBLISH', channel, 'v']);
    stage.world.heal();
    await stage.pass(1000);
    t.deepEqual([early.isClosed, missing.isClosed, other.isClosed], [false, true, false]);
  }));

for (const [what, fault] of Object.entries(FAULTS))
  test(`a working node leaves a peer that ${what} quickly, but not below format 8`, async (t) => {
    const waitsMs: number[] = [];
    for (const options of [{}, FORMAT_7])
      await new Stage(options).play(async (stage) => {
        await stage.keepWriting('n1');
        fault(stage.world, 'n2', true);
        const health = stage.cluster.node('n1').replication?.health;
        const { number } = stage.cluster.node('n2');
        let ms = 0;
        for (; health?.isAnswering(number) && !health.isDiskStalled(number); ms++) await stage.pass(1);
        waitsMs.push(ms);
      });
    t.true(
      waitsMs[0] >= 50 && waitsMs[0] <= (what === 'has a hung disk' ? 160 : 100) && waitsMs[1] > 500,
      `${waitsMs}`,
    );
  });

test('a peer that has paused twice gets twice its longest pause', (t) =>
  new Stage().play(async (stage) => {
    await stage.keepWriting('n1');
    for (const ms of [150, 150]) await stage.pause('n2', ms).then(() => stage.pass(300));
    stage.world.pause('n2');
    const ms = await stage.msUntilLeft('n1', 'n2');
    t.true(ms > 250 && ms < 400, `${ms} ms`);
  }));

test('a pause of its own makes a node leave nobody', (t) =>
  new Stage().play(async (stage) => {
    await stage.keepWriting('n1');
    for (let count = 0; count < 5; count++) {
      await stage.pause('n1', 300);
      t.is(await stage.msUntilLeft('n1', 'n2', 130 + count), Number.POSITIVE_INFINITY);
    }
  }));

test('neither distance nor syncs of 200 ms move a key again and again', async (t) => {
  for (const stage of [new Stage({}, new SimZones([140, 70, 200])), new Stage()])
    await stage.play(async () => {
      const connections = await Promise.all(NODES.map((node) => stage.connect(node)));
      const addAtAll = async (times: number): Promise<void> => {
        for (let count = 0; count < times; count++)
          await Promise.all(connections.map((one) => stage.msOf(one, ['INCR', 'number'])));
      };
      if (stage.world.network.zones === undefined)
        for (const node of NODES) Object.assign(stage.world.disk(node).behaviour, { syncMsMin: 200, syncMsMax: 200 });
      await addAtAll(5);
      const moves = stage.total('proposer_moves_total', { reason: 'unfit' });
      await addAtAll(20);
      t.is(stage.total('proposer_moves_total', { reason: 'unfit' }), moves);
    });
});
