import { byteText, databaseKeyPrefix, Opcode } from '@memdb/protocol';
import test from 'ava';
import { failureOf } from '../client/support/client-stage.js';
import { staged } from '../client/support/staged.js';
import { SpaceStage } from '../collections/spaces/space-stage.js';
import { BareClient } from '../harness/simulator/actors/bare-client.js';
import { SIM_PORT } from '../harness/simulator/world/sim-cluster.js';
import { written } from '../harness/support/protocol-frames.js';
import { writeFrame } from '../harness/support/wire.js';
import { ROWS } from '../server/client-operations.js';

const ROOT = databaseKeyPrefix(16);

staged('no listing names the key of a database, and no plain write reaches it', { nodes: 3 }, async (t, { db }) => {
  await db.database(16).set('job', 'waiting');
  await db.set('plain', 'v');
  const watched: unknown[] = [];
  for await (const { kind, key } of db.watch({ collections: true })) if (kind === 'synced' || !watched.push(key)) break;
  const { keys } = await db.admin.valuePage(undefined);
  t.deepEqual(
    [
      await Array.fromAsync(db.keys()),
      (await Array.fromAsync(db.range())).map(({ key }) => key),
      watched.slice(1),
      keys.map(({ key }) => byteText(key)),
    ],
    Array(4).fill(['plain']),
  );
  const writes = (key: Uint8Array) => [
    db.set(key, 'v'),
    db.set(key, 'v', { consistency: 'serial' }),
    db.setMany([[key, 'v']]),
    db.cas(key, undefined, 'v'),
    db.change(key, { then: { set: 'v' } }),
  ];
  const deletions = [db.delete(ROOT), db.delete(ROOT, { consistency: 'serial' }), db.deleteMany([ROOT])];
  const calls = [...deletions, ...writes(ROOT), ...writes(databaseKeyPrefix(17))];
  for (const failure of await Promise.all(calls.map(failureOf))) t.regex(failure, /^wrong-type not-applied/);
  t.deepEqual([await db.database(16).get('job'), await db.database(17).get('job')], ['waiting', undefined]);
});

for (const format of [9, 10]) {
  test(`in format ${format}, FLUSHALL empties the atomic databases`, async (t) => {
    const stage = new SpaceStage({ nodes: 1, formats: new Map([['n1', format]]) });
    await stage.call('n1', ['SELECT', '20'], ['SET', 'k', 'v'], ['SELECT', '0'], ['SET', 'k', 'v'], ['FLUSHALL']);
    const [ofMain, , ofAtomic] = await stage.call('n1', ['EXISTS', 'k'], ['SELECT', '20'], ['DBSIZE']);
    t.deepEqual([ofMain, ofAtomic], [':0\r\n', ':0\r\n']);
  });

  test(`in format ${format}, the export of release 0.9.0 is ${format === 9 ? 'served' : 'refused'}`, (t) => {
    const { world } = new SpaceStage({ nodes: 1, formats: new Map([['n1', format]]) });
    // It states no format, as that release.
    const client = new BareClient(world.createPorts('older'), { host: 'n1', port: SIM_PORT });
    world.runUntil(() => client.ready, world.nowMs + 1000);
    const refusals: boolean[] = [];
    for (const [at, [name, , bodyOf]] of ROWS.entries()) {
      if (name !== 'valueScan' && name !== 'databasePages') continue;
      client.expectRaw(at, ({ error }) => refusals.push(/upgrade the command memdb/.test(`${error?.message}`)));
      client.sendRaw(written((out) => writeFrame(out, Opcode[name], 0, at, 0, 1, 0, bodyOf(new Uint8Array(0)))));
    }
    world.runUntil(() => refusals.length === 2, world.nowMs + 1000);
    t.deepEqual(refusals, [format === 10, format === 10]);
  });
}
