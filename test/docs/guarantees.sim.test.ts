import { isDeepStrictEqual } from 'node:util';
import type { Client, Lock } from '@memdb/client';
import test, { type ExecutionContext } from 'ava';
import { clientOn, cutOff, failureOf, pass, withClient } from '../client/support/client-stage.js';
import type { SimCluster } from '../harness/simulator/world/sim-cluster.js';
import { CELLS } from './guarantees.js';
import { EXAMPLES, type Examples, LOOPS, type Place } from './guarantees-examples.js';

/** One call, the place that it has to itself, and that place as other clients see it. */
interface Trial {
  readonly call: string;
  readonly place: Place;
  readonly others: readonly Place[];
  readonly cluster: SimCluster;
}

const OPTIONS = { timeoutMs: 20_000 };

/** Asserts that each cell with this letter says yes exactly if `observe` does. */
function checkCells(
  t: ExecutionContext,
  letter: string,
  nodes: number,
  observe: (trial: Trial) => Promise<boolean>,
): Promise<void> {
  const program = async (client: Client, cluster: SimCluster): Promise<void> => {
    const observers = await Promise.all([...'abc'].map((machine) => clientOn(cluster, machine, OPTIONS)));
    for (const [number, cell] of CELLS.entries()) {
      if (cell.letter !== letter) continue;
      const key = `${number}:`;
      const placeOf = (db: Client): Place => {
        const space = db.space(`space ${number}`);
        return { db, space, store: cell.store === 'db' ? db : space, key };
      };
      const trial = { call: cell.call, place: placeOf(client), others: observers.map(placeOf), cluster };
      t.is(await observe(trial), cell.answer === 'yes', `${cell.call} in ${cell.store}`);
    }
    await Promise.all(observers.map((db) => db.close()));
  };
  // The simulator would otherwise move random short reads to a thread, where they get no pin.
  return withClient({ nodes, hasUsualFuel: true }, program, OPTIONS);
}

function exampleOf(kind: 'reads' | 'writes', call: string): Examples & { run: Examples['fill'] } {
  for (const examples of EXAMPLES) {
    const run = examples[kind]?.[call];
    if (run !== undefined) return { ...examples, run };
  }
  throw new Error(`${call} has no example`);
}

/** Whether other clients, which `read` again and again during `write`, see only the state before it and that after it. */
async function showsNoHalf(trial: Trial, write: Examples['fill'], read: Examples['fill']): Promise<boolean> {
  const before = await read(trial.place);
  const seen: unknown[] = [];
  let isDone = false;
  const readers = trial.others.map(async (other) => {
    while (!isDone) seen.push(await read(other));
  });
  await pass(trial.cluster, 3);
  await write(trial.place);
  isDone = true;
  await Promise.all(readers);
  const after = await read(trial.place);
  if (isDeepStrictEqual(before, after)) throw new Error(`the write for ${trial.call} has changed nothing`);
  return seen.every((state) => isDeepStrictEqual(state, before) || isDeepStrictEqual(state, after));
}

test('a read of one moment shows no half of a concurrent write', (t) =>
  checkCells(t, 'M', 3, async (trial) => {
    const { fill, change, run } = exampleOf('reads', trial.call);
    await fill(trial.place);
    return showsNoHalf(trial, change as Examples['fill'], run);
  }));

test('only a loop of one moment yields all its items if they are deleted after the first', (t) =>
  checkCells(t, 'L', 1, async ({ call, place, others }) => {
    const found = LOOPS.find(({ loops }) => call in loops);
    if (found === undefined) throw new Error(`${call} has no example`);
    await found.fill(place);
    let missing = (await Array.fromAsync(found.loops[call](place))).length;
    t.true(missing > 1, call);
    let clearing: Promise<unknown> | undefined;
    for await (const _ of found.loops[call](place)) {
      clearing ??= found.clear(others[0]);
      await clearing;
      missing--;
    }
    return missing === 0;
  }));

test('concurrent readers see no half of an atomic write', (t) =>
  checkCells(t, 'A', 3, async (trial) => {
    const { fill, state, run } = exampleOf('writes', trial.call);
    await fill(trial.place);
    return showsNoHalf(trial, run, state);
  }));

test('a second call changes nothing exactly if the write is safe to repeat', (t) =>
  checkCells(t, 'R', 3, async ({ call, place }) => {
    const { fill, state, run } = exampleOf('writes', call);
    await fill(place);
    const before = await state(place);
    await run(place);
    const once = await state(place);
    t.notDeepEqual(once, before, call);
    await run(place);
    return isDeepStrictEqual(await state(place), once);
  }));

test('a call for a lock that has failed as unknown can be repeated', (t) =>
  checkCells(t, 'G', 3, async ({ call, place: { db, key }, others: [other], cluster }) => {
    const calls: Record<string, (timeoutMs: number) => Promise<Lock | undefined>> = {
      lock: (timeoutMs) => db.lock(key, { timeoutMs }),
      tryLock: (timeoutMs) => db.tryLock(key, { timeoutMs }),
      'election.campaign': (timeoutMs) => db.election(key).campaign('me', { timeoutMs }),
    };
    await (await db.lock(key)).release();
    cutOff(cluster, 'client', true);
    t.regex(await failureOf(calls[call](100)), /^\S+ unknown/, call);
    cluster.world.heal();
    await pass(cluster, 1000);
    const lock = await calls[call](20_000);
    const isHeld = lock?.isHeld() === true;
    await lock?.release();
    return isHeld && !(await other.db.contains(key));
  }));
