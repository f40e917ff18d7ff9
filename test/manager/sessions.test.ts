import { setImmediate as turn } from 'node:timers/promises';
import { type Client, MemDbError } from '@memdb/client';
import { type Session, Sessions } from '@memdb/clustermanager/parts/auth/sessions.js';
import { Tokens } from '@memdb/clustermanager/parts/auth/tokens.js';
import { LOGOUTS_MAX, SESSION_LEASE_MS } from '@memdb/clustermanager/parts/limits.js';
import test from 'ava';
import { managerApp } from '../harness/support/manager-app.js';

const keys = [{ id: 'ops', secret: new Uint8Array(32).fill(7) }];

/** Managers of one cluster, on a clock that moves only when one of them waits. */
function staged() {
  const cluster = { nowMs: 0, answers: ['one', 'quorum', 'serial'], reads: 0, delay: Promise.resolve() };
  const records = new Set<string>();
  const requireAnswer = (consistency: string): void => {
    if (!cluster.answers.includes(consistency)) throw new MemDbError('unavailable', 'too few replicas');
  };
  const db = {
    getVersion: async (key: Uint8Array, { consistency }: { consistency: string }) => {
      cluster.reads++;
      const bytes = records.has(`${key}`) ? new Uint8Array(0) : undefined;
      await cluster.delay;
      requireAnswer(consistency);
      return { bytes };
    },
    set: async (key: Uint8Array, _value: string, { consistency }: { consistency: string }) => {
      requireAnswer(consistency);
      records.add(`${key}`);
    },
  } as unknown as Client;
  const world = {
    wallMs: () => cluster.nowMs,
    monotonicMs: () => cluster.nowMs,
    nonce: () => '',
    after: (ms: number, callback: () => void) => {
      cluster.nowMs += ms;
      setImmediate(callback);
      return () => {};
    },
  };
  const tokens = new Tokens([
    { role: 'admin', keys, configured: 'fixed' },
    { role: 'client', keys, configured: undefined },
  ]);
  const manager = (onEnded = () => {}) => new Sessions({ tokens, db: async () => db, world, onEnded });
  let logins = 0;
  const logIn = (role: 'admin' | 'client' = 'admin') => {
    const token = tokens.issue(role, 'ops', 3_600_000, `${++logins}`);
    return { token, session: tokens.verify(token, 0) as Session };
  };
  return { cluster, manager, logIn };
}

test('when a logout has returned, no manager admits its token, and a login of the same millisecond goes on', async (t) => {
  const { manager, logIn } = staged();
  const [first, second] = [manager(), manager()];
  const [one, other] = [logIn(), logIn()];
  for (const each of [first, second]) t.truthy(await each.admit(one.token));
  await first.end(one.session);
  for (const each of [first, second, manager()]) {
    t.is(await each.admit(one.token), undefined);
    t.truthy(await each.admit(other.token));
  }
});

test('a manager that was frozen during a read does not admit a token by its old answer', async (t) => {
  const { cluster, manager, logIn } = staged();
  const [frozen, { token, session }] = [manager(), logIn()];
  let thaw = (): void => {};
  cluster.delay = new Promise((resolve) => {
    thaw = resolve;
  });
  frozen.current(token);
  await turn();
  await manager().end(session);
  const admitted = frozen.admit(token);
  thaw();
  t.is(await admitted, undefined);
});

test('a session costs one read for each lease, and a fixed token none', async (t) => {
  const { cluster, manager, logIn } = staged();
  const [sessions, { token }] = [manager(), logIn()];
  for (const _ of [1, 2]) await Promise.all([token, token, 'fixed', 'forged'].map((one) => sessions.admit(one)));
  t.is(cluster.reads, 1);
  cluster.nowMs += SESSION_LEASE_MS;
  await sessions.admit(token);
  t.is(cluster.reads, 2);
});

test('a feed that only follows its token hears of a logout at another manager', async (t) => {
  const { manager, logIn } = staged();
  const { token, session } = logIn();
  await manager().end(session);
  await new Promise<void>((resolve) => t.truthy(manager(resolve).current(token)));
});

test('without a quorum sessions go on, and one replica is enough to keep out an ended one', async (t) => {
  const { cluster, manager, logIn } = staged();
  const [ended, open] = [logIn(), logIn()];
  await manager().end(ended.session);
  cluster.answers = ['one'];
  t.is(await manager().admit(ended.token), undefined);
  t.truthy(await manager().admit(open.token));
  cluster.answers = [];
  t.truthy(await manager().admit(open.token));
});

test('a token for data waits only once for a quorum that is gone', async (t) => {
  const { cluster, manager, logIn } = staged();
  const [sessions, { token }] = [manager(), logIn('client')];
  cluster.answers = ['one'];
  await sessions.admit(token);
  cluster.delay = new Promise(() => {});
  cluster.nowMs += SESSION_LEASE_MS;
  t.truthy(await sessions.admit(token));
});

test('a logout that the cluster cannot store fails, holds at its manager, and reaches the others later', async (t) => {
  const { cluster, manager, logIn } = staged();
  const [sessions, { token, session }] = [manager(), logIn()];
  cluster.answers = [];
  await t.throwsAsync(sessions.end(session), { code: 'unavailable' });
  await sessions.tick();
  t.is(await sessions.admit(token), undefined);
  cluster.answers = ['quorum', 'serial'];
  await sessions.tick();
  t.is(await manager().admit(token), undefined);
});

test('POST /logout ends a token of any role, can be repeated, and refuses a fixed token', async (t) => {
  const app = managerApp({});
  for (const [key, request] of [
    [{ adminKey: app.adminKey }, '/api/v1/nodes'],
    [{ clientKey: app.clientKey }, '/v1/kv/k'],
  ] as const) {
    const { token } = (await (await app.call('POST', '/login', key)).json()) as { token: string };
    const headers = { Authorization: `Bearer ${token}` };
    for (const _ of [1, 2]) t.is((await app.call('POST', '/logout', undefined, headers)).status, 204);
    t.is((await app.ask('GET', request, undefined, headers)).status, 401);
  }
  t.deepEqual(
    app.context.events.recent.map(({ message }) => message),
    ['ops logged in.', 'ops logged out.', 'app logged in.', 'app logged out.'],
  );
  t.regex(await (await app.call('POST', '/logout')).text(), /A fixed token cannot log out/);
  t.is((await app.call('POST', '/logout', undefined, { Authorization: 'Bearer forged' })).status, 401);
});

test('an access key cannot fill the cluster with logouts', async (t) => {
  const app = managerApp({});
  const { tokens, world } = app.context;
  Object.assign(world, { after: (_ms: number, callback: () => void) => callback() });
  let logins = 0;
  const logOut = async (role: 'admin' | 'client', id: string): Promise<number> => {
    const headers = { Authorization: `Bearer ${tokens.issue(role, id, world.wallMs() + 60_000, `${++logins}`)}` };
    return (await app.call('POST', '/logout', undefined, headers)).status;
  };
  for (let count = 0; count < LOGOUTS_MAX; count++) await logOut('client', 'app');
  t.deepEqual([await logOut('client', 'app'), await logOut('admin', 'ops')], [503, 204]);
});
