import type { MemDbError } from '@memdb/client';
import test from 'ava';
import { libraryClient } from '../harness/simulator/actors/connections.js';
import { SimCluster } from '../harness/simulator/world/sim-cluster.js';
import { SimWorld } from '../harness/simulator/world/sim-world.js';

const WORKERS = 3;
const PUSHES = 40;

/** Workers of two clients push to one list while links fail. Returns the elements that are there too often or never. */
async function wrongElements(seed: number): Promise<{ readonly wrong: string[]; readonly retries: number }> {
  const world = new SimWorld(seed);
  const { random } = world;
  const cluster = new SimCluster(world, { nodes: 3, partitions: 4 });
  cluster.start();
  cluster.awaitReady();
  const names = ['one', 'other'];
  const clients = names.map((name) => libraryClient(cluster, world.createPorts(name), {}));
  const pass = (ms: number): Promise<void> => new Promise((resolve) => world.at(world.nowMs + ms, resolve));
  const ends: (readonly [element: string, error: MemDbError | undefined, client: number])[] = [];
  const push = async (client: number, worker: number): Promise<void> => {
    for (let count = 0; count < PUSHES; count++) {
      const element = `${client}.${worker}.${count}`;
      const pushed = clients[client].list('jobs').pushLast(element, { timeoutMs: random.pick([80, 300, 1000]) });
      ends.push([element, await pushed.then(() => undefined).catch((error) => error), client]);
      await pass(random.below(100));
    }
  };
  const run = async () => {
    await Promise.all(clients.map((db) => db.ready()));
    world.repeat(random, 150, world.nowMs + 3000, () => {
      const [from, to] = [random.pick([...cluster.names, ...names]), random.pick([...cluster.names, ...names])];
      if (from === to) return;
      world.cut(from, to, { oneWay: true });
      world.at(world.nowMs + random.below(600), () => {
        if (random.chance(0.3)) world.reset(from, to);
        world.heal(from, to);
      });
    });
    await Promise.all(Array.from({ length: 2 * WORKERS }, (_, at) => push(at % 2, at)));
    await pass(3000);
    const retries = clients[0].stats.repeats + clients[1].stats.repeats;
    const verdicts: string[] = [];
    for (const [, error, client] of ends) {
      const id = error?.outcome === 'unknown' ? error.operationId : undefined;
      verdicts.push(id === undefined ? (error?.outcome ?? 'applied') : await clients[client].resolve(id));
    }
    const stored = await clients[0].list('jobs').range(0, -1);
    const wrong = ends.flatMap(([element], at) => {
      const times = stored.filter((one) => one === element).length;
      const isRight = verdicts[at] === 'unknown' ? times <= 1 : times === Number(verdicts[at] === 'applied');
      return isRight ? [] : [`${element} is ${verdicts[at]}, and stored ${times} times`];
    });
    return { wrong: [...wrong, ...cluster.fatalTexts()], retries };
  };
  return await world.settle(run(), world.nowMs + 600_000);
}

test('while keys drop answered ids, a retried push is stored once and resolve tells the truth', async (t) => {
  let allRetries = 0;
  for (let seed = 1; seed <= 80; seed++) {
    const { wrong, retries } = await wrongElements(seed);
    t.deepEqual(wrong, [], `seed ${seed}`);
    allRetries += retries;
  }
  t.true(allRetries > 0, 'no call was repeated');
});
