import type { Client } from '@memdb/client';
import { addToValue } from '@memdb/clustermanager/parts/data/add.js';
import { addToCounter, tryAddToCounter } from '@memdb/clustermanager/parts/data/counters.js';
import type { DataContext } from '@memdb/clustermanager/parts/data/data-context.js';
import { KeyedAdds, type SendAdd } from '@memdb/clustermanager/parts/data/keyed-adds.js';
import { KEYED_ADDS_PER_MINUTE_MAX } from '@memdb/clustermanager/parts/limits.js';
import type { World } from '@memdb/clustermanager/parts/platform/world.js';
import { ApiError } from '@memdb/clustermanager/parts/requests/problem.js';
import test from 'ava';
import type { BackupStage } from '../backup/backup-stage.js';
import { staged } from '../client/support/staged.js';
import { libraryClient } from '../harness/simulator/actors/connections.js';

const THREE = { nodes: 3 };
const PRINCIPAL = { role: 'client', name: 'app', expiresAtMs: undefined } as never;
const NEVER = new Promise<never>(() => {});

/** The part of a manager that makes adds, with a client of its own. */
function managerOf({ cluster, ports, world }: BackupStage, db: Client = libraryClient(cluster, ports, {})) {
  const clock = {
    monotonicMs: () => world.nowMs,
    after: (ms: number, callback: () => void) => world.at(world.nowMs + ms, callback),
    nonce: () => [0, 1].map(() => ports.random.uint32().toString(16).padStart(8, '0')).join(''),
  };
  const adds = new KeyedAdds(() => db, clock as unknown as World);
  const context = { keyLinks: { hasKeys: true }, data: { hasKey: true, client: db } } as unknown as DataContext;
  const name = Buffer.from('c');
  const sends = {
    value: (options) => addToValue(context, { principal: PRINCIPAL }, name, 1n, options),
    inSpace: (options) => addToValue(context, { principal: PRINCIPAL, space: Buffer.from('s') }, name, 1n, options),
    counter: (options) => addToCounter(context, PRINCIPAL, { name, amount: 1n, consistency: 'quorum' }, options),
    one: (options) => addToCounter(context, PRINCIPAL, { name, amount: 1n, consistency: 'one' }, options),
    limit: (options) => tryAddToCounter(context, PRINCIPAL, { name, amount: 1n, max: 1n }, options),
  } satisfies Record<string, SendAdd>;
  const add = async (key: string, kind: keyof typeof sends, around = (send: SendAdd) => send) =>
    await adds.answer({ sender: 'app', key, request: kind }, around(sends[kind]));
  return { add, db };
}

staged(
  'requests with one idempotency key at several managers count once, and leave no visible key',
  THREE,
  async (t, stage) => {
    const managers = [1, 2, 3].map(() => managerOf(stage));
    for (const [kind, sum] of [
      ['value', '1'],
      ['counter', '1'],
      ['one', '2'],
    ] as const) {
      const answers = await Promise.all(managers.map(({ add }) => add(kind, kind)));
      answers.push(await managerOf(stage).add(kind, kind));
      t.deepEqual(
        answers.map(({ body }) => body),
        [sum, sum, sum, sum],
      );
    }
    await t.throwsAsync(managers[1].add('value', 'counter'), { code: 'idempotency-key-reused' });
    t.deepEqual([await stage.db.get('c'), await stage.db.counter('c').get()], ['1', 2n]);
    t.deepEqual([await Array.fromAsync(stage.db.keys()), stage.cluster.node('n1').store?.stats().keys], [['c'], 1]);
  },
);

staged(
  'the add of a manager that dies counts once, whether it was sent, is late, or was not',
  THREE,
  async (t, stage) => {
    const [dying, next] = [managerOf(stage), managerOf(stage)];
    void dying.add('sent', 'counter', (send) => (options) => send(options).then(() => NEVER));
    void dying.add('unsent', 'counter', () => () => NEVER);
    const late = dying.add('late', 'counter', (send) => (options) => stage.pause(2000).then(() => send(options)));
    await stage.pause(1000);
    for (const [at, key] of ['sent', 'unsent', 'late'].entries())
      t.is((await next.add(key, 'counter')).body, `${at + 1}`);
    t.deepEqual([(await late).body, await stage.db.counter('c').get()], ['3', 3n]);
  },
);

staged('a refusal stays one, unless a repeat has counted before it was stored', THREE, async (t, stage) => {
  const [one, other] = [managerOf(stage), managerOf(stage)];
  const counter = stage.db.counter('c');
  await counter.add(1n);
  t.regex((await one.add('refused', 'limit')).body, /"added":false/);
  const overtaken = await one.add('overtaken', 'limit', (send) => async (options) => {
    const refusal = await send(options);
    await counter.subtract(1n);
    t.regex((await other.add('refused', 'limit')).body, /"added":false/);
    t.regex((await other.add('overtaken', 'limit')).body, /"added":true/);
    return refusal;
  });
  t.regex(overtaken.body, /"added":true/);
  t.is(await counter.get(), 1n);
});

staged('adds with idempotency keys outlast the death of each node', THREE, async (t, stage) => {
  const { add } = managerOf(stage);
  for (const name of stage.cluster.names) {
    const answers = Promise.all(
      Array.from({ length: 20 }, (_, at) => stage.pause(at).then(() => add(name + at, 'counter'))),
    );
    await stage.pause(15);
    stage.cluster.crash(name);
    t.deepEqual(
      (await answers).filter(({ status }) => status !== 200),
      [],
    );
    stage.cluster.start([name]);
    await stage.pause(5000);
  }
  t.is(await stage.db.counter('c').get(), 60n);
});

test('a sender can leave only so many records a minute', async (t) => {
  let nowMs = 0;
  const disconnected = (): never => {
    throw new Error('reached the cluster');
  };
  const adds = new KeyedAdds(disconnected, { monotonicMs: () => nowMs, nonce: () => '' } as World);
  const isRefused = (sender: string) =>
    adds.answer({ sender, key: 'k', request: '' }, () => NEVER).catch((error) => error instanceof ApiError);
  for (let at = 1; at < KEYED_ADDS_PER_MINUTE_MAX; at++) await isRefused('a');
  t.deepEqual([await isRefused('a'), await isRefused('a'), await isRefused('b')], [false, true, false]);
  nowMs += 60_000;
  t.false(await isRefused('a'));
});

staged('an add in a space counts once although its manager dies after it has sent it', THREE, async (t, stage) => {
  void managerOf(stage).add('sent', 'inSpace', (send) => (options) => send(options).then(() => NEVER));
  await stage.pause(1000);
  t.is((await managerOf(stage).add('sent', 'inSpace')).body, '1');
  t.is(await stage.db.space('s').get('c'), '1');
});
