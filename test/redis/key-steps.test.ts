import type { ChangeReply, KeyChange } from '@memdb/protocol';
import test from 'ava';
import { applyChange, type KeyContent } from '../../src/model/apply-change.js';
import { KeySteps } from '../../src/redis/commands/key-steps.js';
import type { KeyStep } from '../../src/redis/commands/key-view.js';
import { planAdd } from '../../src/redis/commands/numbers.js';
import { RedisError, type Reply } from '../../src/redis/commands/reply.js';

const KEY = Buffer.from('a');

/** One key in memory. */
class OneKey {
  content: KeyContent = { value: undefined, expiresAtMs: 0, stamp: { counter: 1, node: 1 } };
  changes = 0;
  /** Called before each change, to simulate concurrent writers. */
  before: () => void = () => {};

  async get(): Promise<KeyContent> {
    return this.content;
  }

  async change(_key: Uint8Array, change: KeyChange): Promise<ChangeReply> {
    this.before();
    this.changes++;
    const changed = applyChange(this.content, change, 100);
    if (changed.kind === 'applied') this.set(`${changed.value === undefined ? '' : Buffer.from(changed.value)}`);
    return { applied: changed.kind === 'applied', stamp: this.content.stamp, expiresAtMs: 0, value: undefined };
  }

  set(text: string): void {
    const { stamp } = this.content;
    this.content = { value: Buffer.from(text), expiresAtMs: 0, stamp: { counter: stamp.counter + 1, node: 1 } };
  }
}

const increment: KeyStep<Reply> = async (view) => view.run(planAdd(1n));

test('read-modify-writes that queue on a key run in order and share one write', async (t) => {
  const key = new OneKey();
  const steps = new KeySteps(key);
  const fails: KeyStep<Reply> = async () => {
    throw new RedisError('ERR no');
  };
  const all = await Promise.allSettled(
    [increment, increment, fails, increment].map((step) => steps.run(KEY, key.content, step)),
  );
  t.deepEqual(
    all.map((result) => (result.status === 'fulfilled' ? result.value : `${result.reason}`)),
    [1n, 2n, 'RedisError: ERR no', 3n],
  );
  t.is(key.changes, 2);
  t.is(await steps.run(KEY, key.content, increment), 4n);
});

test('a read-modify-write is retried after a concurrent write, a limited number of times', async (t) => {
  const key = new OneKey();
  const steps = new KeySteps(key);
  key.before = () => {
    key.set('10');
    key.before = () => {};
  };
  t.is(await steps.run(KEY, key.content, increment), 11n);
  t.is(key.changes, 2);
  key.before = () => key.set('10');
  await t.throwsAsync(steps.run(KEY, key.content, increment), { code: 'overloaded' });
  key.before = () => {};
  t.is(await steps.run(KEY, key.content, increment), 11n);
});

test('a read-modify-write that is given a cached version skips its read only if it writes', async (t) => {
  const key = new OneKey();
  let reads = 0;
  const steps = new KeySteps({ change: key.change.bind(key), get: () => key.get().finally(() => reads++) });
  key.set('1');
  const stale = key.content;
  t.deepEqual([await steps.run(KEY, stale, increment), reads], [2n, 0]);
  const isAsBefore: KeyStep<boolean> = async (view) => view.isUnchangedSince(stale);
  t.deepEqual([await steps.run(KEY, stale, isAsBefore), reads], [false, 1]);
});

test('a read-modify-write does not resurrect a value that expired after the read', async (t) => {
  const key = new OneKey();
  key.content = { ...key.content, value: Buffer.from('41'), expiresAtMs: 5000 };
  key.before = () => {
    key.content = { ...key.content, value: undefined, expiresAtMs: 0 };
  };
  t.is(await new KeySteps(key).run(KEY, key.content, increment), 1n);
});
