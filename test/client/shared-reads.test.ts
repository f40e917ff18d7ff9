import type { Turn } from '@memdb/client/parts/connection/turn.js';
import type { Routes } from '@memdb/client/parts/dispatch/routes.js';
import { SharedReads } from '@memdb/client/parts/dispatch/shared-reads.js';
import type { Call } from '@memdb/client/parts/request/call.js';
import { Consistency, Opcode } from '@memdb/protocol';
import test from 'ava';

test('a busy client goes round the replicas, and changes only between its turns', (t) => {
  const turn = { number: 0 };
  const reads = new SharedReads(turn as Turn, 0);
  const counts = [0, 0, 0];
  const routes = { pickReader: (_hash: number, run: number) => void counts[run % 3]++ } as Routes;
  const read = {
    request: { opcode: Opcode.get },
    context: { level: Consistency.quorum },
    failures: 0,
    hash: 0,
  } as Call;
  for (; turn.number < 3 * 656; turn.number++) for (let at = 0; at < 100; at++) reads.pick(read, routes);
  t.deepEqual(counts, [65_600, 65_600, 65_600]);
});
