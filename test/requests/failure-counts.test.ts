import { Opcode } from '@memdb/protocol';
import test from 'ava';
import { FailureCounts } from '../../src/requests/failure-counts.js';
import { NullTelemetry } from '../harness/support/null-telemetry.js';

test('a read that finds a collection, as an export or MGET does, is no failed operation, but a write is', (t) => {
  const failures = new FailureCounts(new NullTelemetry());
  const count = (opcode: number, code: string): void => failures.count(opcode, { code, outcome: 'not-applied' });
  for (const opcode of [Opcode.get, Opcode.getMany, Opcode.quorumGet]) count(opcode, 'wrong-type');
  t.is(failures.total('wrong-type'), 0);
  count(Opcode.cas, 'wrong-type');
  count(Opcode.get, 'timeout');
  t.deepEqual([failures.total('wrong-type'), failures.total('timeout')], [1, 1]);
});
