import test from 'ava';
import { unavailable } from '../../src/requests/write-errors.js';

test('the error for a lost majority names the replicas that are missing, and no others', (t) => {
  const set = { members: [4, 1, 6, 9], currentMask: 0b0111, nextMask: 0b1110 } as never;
  const messageFor = (reachable: number): string =>
    unavailable(reachable, { current: 2, next: 2 } as never, set).message;
  t.regex(messageFor(0b0100), /^1 of 3 .* \(node 4, node 1\)/);
  t.regex(messageFor(0b0011), /^1 of 3 .* \(node 6, node 9\)/);
});
