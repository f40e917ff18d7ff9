import test from 'ava';
import { Target } from '../../../src/migrate/follow/target.js';

const [FROM, TO, OTHER] = ['from', 'to', 'other'].map((name) => String.fromCharCode(16) + name);

test('a list that gets an element out of a stale list is stale too', async (t) => {
  const stale = new Set([FROM]);
  const target = new Target({
    relay: {
      relayCommands: (_: unknown, commands: unknown[]) =>
        Promise.resolve({ replies: commands.map(() => Buffer.from(':1\r\n')) }),
    },
    nowMs: () => 0,
    timeoutMs: 1000,
    onStale: (id: string) => stale.add(id),
    isStale: (id: string) => stale.has(id),
  } as never);
  await target.apply([
    { words: ['lmove', 'from', 'to', 'left', 'right'], written: [FROM, TO] },
    { words: ['rpush', 'other', 'y'], written: [OTHER] },
  ]);
  t.deepEqual([...stale], [FROM, TO]);
});
