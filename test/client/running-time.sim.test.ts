import type { BackupStage } from '../backup/backup-stage.js';
import { libraryClient } from '../harness/simulator/actors/connections.js';
import { cutOff } from './support/client-stage.js';
import { staged } from './support/staged.js';

/** A client of its own machine, whose monotonic clock leaps by `stand`, as it does while the program computes. */
async function program({ world, cluster }: BackupStage) {
  const ports = world.createPorts('program', true);
  let leapsMs = 0;
  const timers = new Map<object, { dueAtMs: number; callback: () => void; real: object }>();
  const nowMs = (): number => ports.clock.monotonicMs() + leapsMs;
  const arm = (handle: object, dueAtMs: number, callback: () => void): object => {
    const real = ports.timers.start(Math.max(0, dueAtMs - nowMs()), () => timers.delete(handle) && callback());
    timers.set(handle, { dueAtMs, callback, real });
    return handle;
  };
  const stop = (handle: object): void => {
    ports.timers.stop(timers.get(handle)?.real ?? {});
    timers.delete(handle);
  };
  const leaping = {
    ...ports,
    clock: { monotonicMs: nowMs, wallMs: () => ports.clock.wallMs() + leapsMs },
    timers: {
      start: (delayMs: number, callback: () => void) => arm({}, nowMs() + delayMs, callback),
      stop,
      endOfTurn: (callback: () => void) => ports.timers.endOfTurn(callback),
    },
  };
  const db = libraryClient(cluster, leaping as unknown as typeof ports, { timeoutMs: 2000 });
  await db.cas('warm', undefined, '');
  const stand = (ms: number): void => {
    leapsMs += ms;
    for (const [handle, { dueAtMs, callback }] of [...timers]) {
      stop(handle);
      arm(handle, dueAtMs, callback);
    }
  };
  return { db, stand, turn: () => new Promise<void>((resolve) => ports.timers.endOfTurn(resolve)) };
}

staged(
  'a pause of the program fails neither the calls before it nor those after it',
  { nodes: 3 },
  async (t, stage) => {
    const { db, stand, turn } = await program(stage);
    for (const isSent of [true, false]) {
      const calls = (name: string) => [
        db.get(name),
        db.set(name, 'v', { timeoutMs: 200 }),
        db.cas(`${name} cas`, undefined, 'v'),
        db.counter(name).add(1n),
        db.atomic().transaction(async (tx) => tx.set(name, `${await tx.get(name)}`)),
      ];
      const before = calls(`before ${isSent}`);
      if (isSent) await turn();
      stand(3000);
      await t.notThrowsAsync(Promise.all([...before, ...calls(`after ${isSent}`)]));
    }
    t.like(db.stats, { unknown: 0, connectionsLost: 0 });
  },
);

staged('a call to a dead cluster still ends, although the program pauses all the time', {}, async (t, stage) => {
  const { db, stand } = await program(stage);
  cutOff(stage.cluster, 'program');
  let error: unknown;
  db.get('a').catch((thrown) => (error = thrown));
  for (let pauses = 0; error === undefined && pauses < 100; pauses++) {
    stand(300);
    await stage.pause(1);
  }
  t.like(error, { outcome: 'not-applied' });
});

for (const how of ['frozen', 'suspended'])
  staged(`the first write of a program that was ${how} goes to a new connection`, { nodes: 3 }, async (t, stage) => {
    const { world, cluster } = stage;
    const { db, stand } = await program(stage);
    if (how === 'frozen') stand(40_000);
    else world.jumpWallClock('program', 40_000);
    for (const node of cluster.names) world.reset(node, 'program');
    await Promise.all([db.set('a', '1'), db.delete('b'), db.counter('c').add(1n), db.set('a', '2')]);
    t.deepEqual([await db.get('a'), db.stats.connectionsLost], ['2', 3]);
  });
