import { MemDbError } from '@memdb/protocol';
import test from 'ava';
import { KeyConcurrencyLimiter } from '../../../../src/redis/commands/core/key-window.js';

test('a command on many keys fails with its first error, unless a later one is unexpected', async (t) => {
  const [first, second] = ['first', 'second'].map((text) => new MemDbError('timeout', text));
  const fault = new TypeError('a fault');
  const failWith = (...errors: Error[]) => new KeyConcurrencyLimiter().map(errors, (error) => Promise.reject(error));
  await t.throwsAsync(failWith(first, second), { is: first });
  await t.throwsAsync(failWith(first, fault, second), { is: fault });
});
