import { MemDbError } from '@memdb/client';
import test from 'ava';
import { AtomicStore } from '../../../src/migrate/target/batch-stores.js';

test('a string that fits no batch of an atomic database is sent alone, and refused by name if that fails too', async (t) => {
  const stored: string[] = [];
  const attempt = async (_key: unknown, commands: unknown[][], _isWrite: boolean, isIndivisible: boolean) => {
    if ((isIndivisible ? /huge/ : /huge|long/).test(`${commands}`))
      throw new MemDbError('value-too-large', 'too large');
    stored.push(`${commands[0][1]}`);
    return commands.map(() => 'OK');
  };
  const store = new AtomicStore({ attempt } as never, { nowMs: () => 0 } as never);
  const outcomes = await store.write(
    ['short', 'long', 'huge'].map((name) => ({
      kind: 'key',
      key: Buffer.from(name),
      value: Buffer.from('v'),
      expiresAtMs: undefined,
    })),
  );
  t.deepEqual(stored.sort(), ['long', 'short']);
  t.deepEqual(outcomes.slice(0, 2), [undefined, undefined]);
  t.regex(`${outcomes[2]}`, /the string "huge" is not stored: too large/);
});
