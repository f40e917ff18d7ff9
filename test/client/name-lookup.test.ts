import { setTimeout as sleep } from 'node:timers/promises';
import { NameLookup } from '@memdb/client/parts/platform/name-lookup.js';
import test from 'ava';

const v4 = (address: string) => [{ address, family: 4 }];

/** A machine whose look-ups run until the test ends them. */
function machine() {
  const clock = { nowMs: 0 };
  const running = new Map<string, (answer: string) => void>();
  const names = new NameLookup({
    monotonicMs: () => clock.nowMs,
    getaddrinfo: (name) =>
      new Promise((resolve, reject) =>
        running.set(name, (answer) => (answer.startsWith('E') ? reject({ code: answer }) : resolve(v4(answer)))),
      ),
  });
  const ask = (name: string): Promise<string> =>
    names.addressesOf(name).then(
      ([{ address }]) => address,
      ({ code }) => code,
    );
  /** Timers fire in order, so the look-ups that may begin have begun after this one. */
  const begun = async (): Promise<string[]> => {
    await sleep(1);
    await sleep(1);
    return [...running.keys()];
  };
  const end = async (name: string, answer: string): Promise<string[]> => {
    await begun();
    const finish = running.get(name) as (answer: string) => void;
    running.delete(name);
    finish(answer);
    return await begun();
  };
  const resolve = async (name: string, answer: string): Promise<string> =>
    (await Promise.all([ask(name), end(name, answer)]))[0];
  return { clock, ask, begun, end, resolve };
}

test('names that have failed share one look-up, and wait behind all others', async (t) => {
  const { clock, ask, begun, end, resolve } = machine();
  for (const name of ['spare1', 'spare2', 'spare3']) await resolve(name, 'EAI_AGAIN');
  await resolve('restarted', '10.0.0.1');
  await resolve('restarted', 'ENOTFOUND');
  await resolve('working', '10.0.0.2');
  clock.nowMs += 1000;
  for (const name of ['spare1', 'spare1', 'spare2', 'spare3', 'restarted']) void ask(name);
  t.deepEqual(await begun(), ['spare1']);
  for (const name of ['new1', 'new2', 'working']) void ask(name);
  t.deepEqual(await end('new1', '10.0.0.3'), ['spare1', 'working']);
  t.deepEqual(await end('working', '10.0.0.2'), ['spare1', 'new2']);
  t.deepEqual(await end('new2', '10.0.0.4'), ['spare1']);
  t.deepEqual(await end('spare1', 'EAI_AGAIN'), ['restarted']);
  t.deepEqual(await end('restarted', '10.0.0.5'), ['spare2']);
});

test('a name that fails is looked up ever more rarely, and at least every 3.2 s', async (t) => {
  const { clock, ask, begun, resolve } = machine();
  for (const pauseMs of [100, 200, 400, 800, 1600, 3200, 3200]) {
    t.is(await resolve('missing', 'ENOTFOUND'), 'ENOTFOUND');
    clock.nowMs += pauseMs - 1;
    t.is(await ask('missing'), 'ENOTFOUND');
    t.deepEqual(await begun(), []);
    clock.nowMs++;
  }
  t.is(await resolve('missing', '10.0.0.1'), '10.0.0.1');
});

test('a name keeps its last address while its servers fail or are slow, until they deny it', async (t) => {
  const { clock, ask, end, resolve } = machine();
  await resolve('db', '10.0.0.1');
  t.is(await resolve('db', 'EAI_AGAIN'), '10.0.0.1');
  clock.nowMs += 1000;
  t.is(await ask('db'), '10.0.0.1');
  await end('db', '10.0.0.2');
  t.is(await ask('db'), '10.0.0.2');
  await end('db', 'ENOTFOUND');
  t.is(await ask('db'), 'ENOTFOUND');
});
